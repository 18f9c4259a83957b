package config

import (
	"iter"
	"net/netip"
	"slices"

	"port67/storage/lease"
)

// This file holds the longest lease times that a configuration can give for each address. No grant
// exceeds them, and a recovery waits for them (design/backups.md#ceilings).

// Ceiling holds the longest lease times for some addresses.
type Ceiling struct {
	Usual lease.Seconds // for a client that requests no lease time
	Asked lease.Seconds // for a client that requests one; at least Usual
	Least lease.Seconds // the longest time to which a short request is raised
	BOOTP lease.Seconds // for a BOOTP client of a pool; 0 if no such client gets an address
	// KeepsExpiry is set if a client that requests no time can get the rest of a longer lease.
	KeepsExpiry bool
}

// Max returns the longer of each time.
func (c Ceiling) Max(other Ceiling) Ceiling {
	return Ceiling{
		Usual:       max(c.Usual, other.Usual),
		Asked:       max(c.Asked, other.Asked),
		Least:       max(c.Least, other.Least),
		BOOTP:       max(c.BOOTP, other.BOOTP),
		KeepsExpiry: c.KeepsExpiry || other.KeepsExpiry,
	}
}

// For returns the longest time for a DHCP client that requests asked, which is 0 if it requests no time.
func (c Ceiling) For(asked lease.Seconds) lease.Seconds {
	if asked == 0 {
		return c.Usual
	}
	return min(max(asked, c.Least), c.Asked)
}

// CeilingSpan is a range of addresses with their Ceiling.
type CeilingSpan struct {
	lease.Range
	Ceiling
}

// CeilingTable holds a Ceiling for every address. It is immutable.
type CeilingTable struct {
	spans   []CeilingSpan // ascending and disjoint
	highest Ceiling
}

// NewCeilingTable returns the table of spans, and keeps that slice. Where spans overlap, the longer times
// apply. An address outside all spans gets the longest times of any span and of elsewhere.
func NewCeilingTable(spans []CeilingSpan, elsewhere Ceiling) *CeilingTable {
	slices.SortFunc(spans, func(a, b CeilingSpan) int { return a.First.Compare(b.First) })
	t := &CeilingTable{spans: spans, highest: elsewhere}
	overlaps := false
	for i, s := range spans {
		t.highest = t.highest.Max(s.Ceiling)
		overlaps = overlaps || i > 0 && !spans[i-1].Last.Less(s.First)
	}
	if overlaps {
		t.spans = disjoint(spans)
	}
	return t
}

// disjoint cuts spans wherever one of them begins or ends, and joins the equal parts.
func disjoint(spans []CeilingSpan) []CeilingSpan {
	var cuts []netip.Addr
	for _, s := range spans {
		cuts = append(cuts, s.First)
		if next := s.Last.Next(); next.IsValid() {
			cuts = append(cuts, next)
		}
	}
	slices.SortFunc(cuts, netip.Addr.Compare)
	cuts = slices.Compact(cuts)
	parts := make([]CeilingSpan, len(cuts)) // A part that stays zero lies between the spans.
	for _, s := range spans {
		i, _ := slices.BinarySearchFunc(cuts, s.First, netip.Addr.Compare)
		for ; i < len(cuts) && s.Contains(cuts[i]); i++ {
			part := lease.Range{First: cuts[i], Last: s.Last}
			if i+1 < len(cuts) && s.Contains(cuts[i+1]) {
				part.Last = cuts[i+1].Prev()
			}
			parts[i] = CeilingSpan{part, parts[i].Max(s.Ceiling)}
		}
	}
	return slices.DeleteFunc(parts, func(s CeilingSpan) bool { return !s.First.IsValid() })
}

// At returns the Ceiling of address a, or of the prefix that begins at a.
func (t *CeilingTable) At(a netip.Addr) Ceiling {
	low, high := 0, len(t.spans) // Every grant calls At, and this search copies no Span.
	for low < high {
		middle := (low + high) / 2
		if t.spans[middle].Last.Less(a) {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == len(t.spans) || a.Less(t.spans[low].First) {
		return t.highest
	}
	return t.spans[low].Ceiling
}

// Highest returns the longest times of any address.
func (t *CeilingTable) Highest() Ceiling { return t.highest }

// Spans returns the ranges that have their own Ceiling, ascending and disjoint.
func (t *CeilingTable) Spans() iter.Seq[CeilingSpan] { return slices.Values(t.spans) }
