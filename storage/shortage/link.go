package shortage

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// audiencesMax is the maximum number of kinds of clients that OnLink examines for addresses, and again for
// prefixes. It bounds the work on links that have a pool for each switch port.
const audiencesMax = 16

// Usage counts the addresses of a pool by their use. Unlike View.PoolUsage, it leaves out the addresses of
// nodes and named hosts, because no new client is offered them.
func Usage(v storage.View, p *config.CompiledPool) lease.Usage {
	u := v.PoolUsage(p)
	if p.Limit > 0 && p.Size() >= uint64(p.Limit) { // The limit is reached before the addresses are used up.
		return u
	}
	for _, a := range withheld(v, p) {
		l, leased := v.Lease(a)
		held := leased && l.FreeFrom() > v.Clock()
		if !held && !v.Reservations().Has(a) && u.Size > u.Held {
			u.Size--
		}
	}
	return u
}

// withheld returns the addresses of members and named hosts in a pool, or the beginnings of the prefixes that
// contain addresses of members.
func withheld(v storage.View, p *config.CompiledPool) (out []netip.Addr) {
	add := func(a netip.Addr) {
		inside := slices.ContainsFunc(p.Ranges, func(r lease.Range) bool { return r.Contains(a) })
		if inside && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	for _, n := range v.Nodes() {
		for _, a := range slices.Concat(n.Addresses, n.Addresses6) {
			if n.Removed || !p.Range.Contains(a) {
				continue
			}
			if p.Length > 0 {
				a = netip.PrefixFrom(a, int(p.Length)).Masked().Addr()
			}
			add(a)
		}
	}
	for _, a := range v.Config().HostsIn(p.Range) {
		if p.Length == 0 && v.IsWithheld(a) {
			add(a)
		}
	}
	return out
}

// OnLink returns a Shortage for each group of clients that can get no address or no prefix on a link,
// although pools are open to them. now is the wall time, which decides about opening times.
//
// A full pool is not a shortage if its clients can use another pool. A single address for a class is not a
// shortage either, because such a pool serves as a reservation and is normally in use.
func OnLink(v storage.View, link *config.Link, now config.Moment) (out []Shortage) {
	for _, prefixes := range []bool{false, true} {
		all := Of(v, link, Client{Prefixes: prefixes})
		switch {
		case len(all.full) == 0:
		case all.Free == 0:
			out = append(out, all)
		default:
			out = append(out, ofClasses(v, all.full, link.DatedClassesAt(now))...)
		}
	}
	return out
}

// ofClasses returns the shortages for the typical clients of full pools, which are on one link and of one
// kind. All clients are in the classes dated.
func ofClasses(v storage.View, full []*config.CompiledPool, dated []string) (out []Shortage) {
	var examined [][]string
	for _, p := range full {
		for _, classes := range p.Audiences(audiencesMax) {
			if len(examined) == audiencesMax {
				return out
			}
			if slices.ContainsFunc(examined, func(o []string) bool { return slices.Equal(o, classes) }) {
				continue
			}
			examined = append(examined, classes)
			s := Of(v, p.Subnet.Link, Client{Classes: slices.Concat(classes, dated), Prefixes: p.Subnet.Delegates})
			forOne := s.Size <= 1 && len(classes) > 1
			listed := slices.ContainsFunc(out, func(o Shortage) bool { return slices.Equal(o.open, s.open) })
			if s.Open > 0 && s.Free == 0 && !forOne && !listed {
				out = append(out, s)
			}
		}
	}
	return out
}

// OpenPools returns the pools that are open to the client. The caller must not modify the slice.
func (s *Shortage) OpenPools() []*config.CompiledPool { return s.open }

// Waits reports whether at least one pool that is open to the client waits for the end of a recovery.
func (s *Shortage) Waits() bool { return s.waits }

// countOffers counts the free addresses as offered if all of them are in offered.
func (s *Shortage) countOffers(v storage.View, offered *lease.Space) {
	for _, p := range s.open {
		if slices.Contains(s.full, p) {
			continue
		}
		if _, ok := v.FreeIn(p, p.Range.First, nil, offered); ok {
			return
		}
	}
	s.Offered, s.Free = s.Offered+s.Free, 0
}

// place names the pools that are open to the client.
func (s *Shortage) place() string {
	switch s.Open {
	case s.Pools:
		return s.Link
	case 1:
		return "the pool " + s.open[0].Range.String() + " in " + s.Link
	}
	return "the pool " + s.open[0].Range.String() + " and the other pools for the same clients in " + s.Link
}
