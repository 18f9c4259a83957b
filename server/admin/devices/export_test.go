package devices

import (
	"context"
	"fmt"
	"net/netip"

	"port67/server/admin/configs"
)

// Shortcut holds the result of a search that skips leases, and the result if it reads all leases.
type Shortcut struct{ Got, Want string }

// Resolved describes the device with a name, according to an excerpt and to the whole roster. It also returns
// the number of leases in the excerpt.
func (s *Service) Resolved(ctx context.Context, name string) (_ Shortcut, leases int) {
	describe := func(r *roster) string {
		found, err := r.find("name", (*roster).presentAs, name)
		if err != nil {
			return err.Error()
		}
		text := r.describe(&found[0]).GetKey()
		for t := range r.chain(found[0].start) {
			text += fmt.Sprint(" ", t.kind, t.addr)
		}
		return text
	}
	part, _ := s.rosterFor(ctx, name)
	whole, _ := s.roster(ctx)
	return Shortcut{describe(part), describe(whole)}, part.leases
}

// Found lists the leases that match a text exactly, and then all leases of their devices.
func (s *Service) Found(ctx context.Context, words string) (out Shortcut) {
	w, _ := parseDeviceQuery(words)
	now, _ := configs.Current(ctx, s.Backend, true)
	var quick, slow deviceIndex
	for _, l := range s.exactLeases(ctx, w, nil) {
		quick.add(leaseIdentifiers(&l))
		out.Got += fmt.Sprintln(l.Addr)
	}
	for l := range s.Walk(ctx, netip.Prefix{}, netip.Addr{}) {
		if w.matchesExactly(&l) {
			slow.add(leaseIdentifiers(&l))
			out.Want += fmt.Sprintln(l.Addr)
		}
	}
	s.gather(ctx, &quick, &now)
	cards := slow.cards
	s.walkInto(ctx, &slow)
	if slow.cards > cards {
		s.walkInto(ctx, &slow)
	}
	for _, d := range quick.all {
		out.Got += fmt.Sprintln(len(d.has), d.identifiers)
	}
	for _, d := range slow.all {
		out.Want += fmt.Sprintln(len(d.has), d.identifiers)
	}
	return out
}

// walkInto is like gatherLeases, but reads all leases.
func (s *Service) walkInto(ctx context.Context, g *deviceIndex) {
	for _, d := range g.all {
		d.has = nil
	}
	for l := range s.Walk(ctx, netip.Prefix{}, netip.Addr{}) {
		if d := g.find(leaseIdentifiers(&l)); d != nil {
			g.add(leaseIdentifiers(&l))
			d.has = append(d.has, l)
		}
	}
}
