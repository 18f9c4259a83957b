package expectation

import (
	"cmp"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/option"
)

// linksShown is the maximum number of links that the heading of a difference names.
const linksShown = 3

// Difference is a value of an expectation that does not hold, with the same result on one or more links.
type Difference struct {
	File        string
	Line        int // of the value
	Expectation int // the index in the file
	Name        string
	Links       []string
	// Want and Got are the two lines of the diff. Why explains the result on the first link.
	Want, Got, Why string
	// Unreserved is set if the client may be missing a reservation.
	Unreserved bool
}

// Check tests the expectations on a Stage that has the configuration for which they were read.
func (f *File) Check(s *rehearsal.Stage) (out []*Difference) {
	definitions := s.View().Config().Config.Definitions()
	for i, e := range f.all {
		found := e.check(s, definitions)
		slices.SortStableFunc(found, func(a, b *Difference) int { return a.Line - b.Line })
		for _, d := range found {
			d.File, d.Expectation, d.Name = f.name, i, e.name
		}
		out = append(out, found...)
	}
	return out
}

// check returns the differences of one expectation.
func (e *expectation) check(s *rehearsal.Stage, definitions *option.Definitions) (out []*Difference) {
	add := func(sub *config.CompiledSubnet, line int, want, got, why string) *Difference {
		i := slices.IndexFunc(out, func(d *Difference) bool {
			return d.Line == line && d.Want == want && d.Got == got
		})
		if i < 0 {
			i, out = len(out), append(out, &Difference{Line: line, Want: want, Got: got, Why: why})
		}
		if name := sub.Prefix.String(); !slices.Contains(out[i].Links, name) {
			out[i].Links = append(out[i].Links, name)
		}
		return out[i]
	}
	served, why := false, ""
	for _, sub := range e.links {
		trials := e.try(s, sub)
		for i := range trials {
			served, why = served || answered(&trials[i]), cmp.Or(why, reason(nil, &trials[i]))
		}
		for _, v := range e.values {
			i := slices.IndexFunc(trials, func(t rehearsal.Trial) bool { return !v.holds(definitions, &t) })
			if i < 0 {
				continue
			}
			t := &trials[i]
			got, _ := v.found(definitions, t)
			if got == nil {
				got = none
			}
			want := v.shown(v.value)
			if v.never {
				want = "never " + want
			}
			add(sub, v.line, want, v.shown(got), reason(v, t)).Unreserved = v.unreserved(t)
			if !answered(t) {
				break // The other values are missing for the same reason.
			}
		}
	}
	if len(out) == 0 && !served && !slices.ContainsFunc(e.values, (*value).aboutService) {
		for _, sub := range e.links {
			add(sub, e.line, "answer: "+anything, "answer: "+none, why+" So the expectation tests nothing. "+
				"If the client must not be served, write gets: {address: none}.")
		}
	}
	return out
}

// answered reports whether the client gets settings.
func answered(t *rehearsal.Trial) bool {
	return t.Kind != rehearsal.Silence && t.Kind != rehearsal.Refusal
}

// aboutService reports whether v says something about a client that is not served.
func (v *value) aboutService() bool {
	return v.group == "" &&
		slices.Contains([]string{rehearsal.WhatAddress, keyPrefix, rehearsal.WhatAnswer, keyClasses}, v.key)
}

// unreserved reports whether v expects a single address for a client that has no reservation.
func (v *value) unreserved(t *rehearsal.Trial) bool {
	return !v.never && t.Reservation == nil && len(v.ranges) == 1 && v.ranges[0].First == v.ranges[0].Last
}

// reason returns sentences on why t does not fulfil v, which may be nil.
func reason(v *value, t *rehearsal.Trial) string {
	classes := "The client is in these classes: " + cmp.Or(strings.Join(t.Classes, ", "), none) + "."
	if !answered(t) {
		return strings.TrimSuffix("The client is not served: "+t.Explanation.Reason(), ".") + ". " + classes
	}
	if v == nil {
		return classes
	}
	if v.idle != "" {
		return "Class " + v.idle + " has no effect in the configuration, so no client is in the class."
	}
	if v.unreserved(t) {
		return "The client has no reservation on the link. " + classes
	}
	if v.group == "options" {
		for _, l := range t.Explanation.Options() {
			if uint16(l.Code) == v.code && l.Sent && l.From != "" {
				return "The value comes from " + l.From + ". " + classes
			} else if uint16(l.Code) == v.code && !l.Sent {
				return "The option is not sent: " + l.Why + ". " + classes
			}
		}
	}
	return classes
}

// try returns the answers that the client can get on the link of sub. A client without a reserved address can
// get an address of any pool that admits it, so the client also asks for an address of each pool.
func (e *expectation) try(s *rehearsal.Stage, sub *config.CompiledSubnet) []rehearsal.Trial {
	d := e.client.description(versionOf(sub.Prefix.Addr()), e.values)
	once := func() rehearsal.Trial {
		m := s.MessageOf(&d, sub)
		m.Ingress.Interface = cmp.Or(e.client.iface, m.Ingress.Interface)
		return s.Try(&m)
	}
	trials := []rehearsal.Trial{once()}
	if d.Asked.Addr.IsValid() || trials[0].IPv6 && d.Inform {
		return trials
	}
	if r := trials[0].Reservation; r != nil && r.Address.IsValid() && sub.Link.Contains(r.Address) &&
		!d.Delegation {
		return trials
	}
	for _, other := range sub.Link.Subnets {
		for _, p := range other.Pools {
			for _, a := range e.candidates(p) {
				if d.Asked = (rehearsal.Lease{Addr: a, Bits: p.Length}); p.Length > 0 {
					d.Asked.Addr = netip.PrefixFrom(a, int(p.Length)).Masked().Addr()
				}
				if p.Length == 0 || d.Delegation {
					trials = append(trials, once())
				}
			}
		}
	}
	return trials
}

// candidates returns the addresses of a pool that decide whether the expectation holds for the whole pool:
// the first address, and the addresses at the edges of the expected ranges.
func (e *expectation) candidates(p *config.CompiledPool) (out []netip.Addr) {
	if len(p.Ranges) == 0 {
		return nil
	}
	out = append(out, p.Ranges[0].First)
	for _, v := range e.values {
		for _, r := range v.ranges {
			for _, edge := range []netip.Addr{r.First, r.Last.Next()} {
				for _, part := range p.Ranges { // Find the first address of the pool from the edge on.
					if edge.IsValid() && edge.Compare(part.Last) <= 0 {
						out = append(out, slices.MaxFunc([]netip.Addr{edge, part.First}, netip.Addr.Compare))
						break
					}
				}
			}
		}
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}

// WriteDiff prints differences as a diff between the file of expectations and the named configuration.
func WriteDiff(w io.Writer, configuration string, all []*Difference) {
	for i, d := range all {
		if i == 0 {
			fmt.Fprintf(w, "--- %s\n+++ %s\n", d.File, configuration)
		}
		links := strings.Join(d.Links[:min(len(d.Links), linksShown)], ", ")
		if more := len(d.Links) - linksShown; more > 0 {
			links += " and " + rehearsal.Counted(more, "more link", "more links")
		}
		fmt.Fprintf(w, "@@ %s:%d: %s, on %s @@\n-%s\n+%s\n %s\n", d.File, d.Line, cmp.Or(d.Name, "the client"),
			links, d.Want, d.Got, d.Why)
	}
}
