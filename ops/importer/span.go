package importer

import (
	"net/netip"
	"slices"
)

// Span is an inclusive range of addresses.
type Span struct{ First, Last netip.Addr }

// Without returns the parts of s that none of the other spans covers.
func (s Span) Without(others []Span) []Span {
	others = slices.Clone(others)
	slices.SortFunc(others, func(a, b Span) int { return a.First.Compare(b.First) })
	var out []Span
	for _, x := range others {
		if x.Last.Less(s.First) || s.Last.Less(x.First) {
			continue
		}
		if s.First.Less(x.First) {
			out = append(out, Span{s.First, x.First.Prev()})
		}
		if !x.Last.Less(s.Last) {
			return out
		}
		s.First = x.Last.Next()
	}
	return append(out, s)
}
