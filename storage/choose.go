package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// suitable implements View.Suitable.
func (s *State) suitable(c Client, link string, asked netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, Refusal) {
	a, _, r := s.suitableIA(c, link, asked, 0, owned, taken)
	return a, r
}

// suitableIA implements View.SuitableIA.
func (s *State) suitableIA(c Client, link string, wish netip.Addr, bits uint8, owned *lease.BucketSet,
	taken *lease.Space, given ...netip.Addr,
) (netip.Addr, uint8, Refusal) {
	l, ok := s.link(link)
	if !ok {
		return netip.Addr{}, 0, NoSuchLink
	}
	q := s.clientOn(&c, l)
	q.length, q.given = bits, given
	a, ok := q.choose([]netip.Addr{wish}, owned, taken)
	if !ok {
		return netip.Addr{}, 0, Exhausted
	}
	if _, ok := q.withinLimits(a); !ok || q.wouldCrowd(a) {
		return netip.Addr{}, 0, OverLimit
	}
	if !q.router {
		return a, 0, Granted
	}
	sub, _ := q.subnet(a)
	return a, q.entitlementTo(sub, a, 0).bits, Granted
}

// wouldCrowd reports whether a is a new address for a client that has reached the limit of addresses per
// client, so that its REQUEST for the offer would be refused. Such a client needs a new address only if
// another device uses its own.
func (c *linkClient) wouldCrowd(a netip.Addr) bool {
	if len(c.leases()) == 0 && !c.clone && !c.tooManyIAs() { // Most clients that ask are new.
		return false
	}
	sub, _ := c.subnet(a)
	if l, has := c.s.leases.Get(a); has && l.FreeFrom() > c.s.clock && c.holds(sub, &l) {
		return false
	}
	return c.crowded(c.entitlementTo(sub, a, 0), c.leases())
}

func (s *State) link(name string) (*config.Link, bool) {
	if s.config == nil {
		return nil, false
	}
	return s.config.Link(name)
}

// choose returns the address for the client, by reservation first and then by the rules of RFC 2131 §4.3.1
// (V4-100 … V4-104). The order is: reserved, held, held before, taken over from the same machine, one of
// wishes, held before by the same machine, free in the buckets in owned (nil: all buckets), an edge (only if
// owned is nil), declined by the client. An address in taken is skipped unless it is reserved or booked for
// the client. A router that asks for a length gets its own prefix only if no other prefix fits better
// (V6-100).
func (c *linkClient) choose(wishes []netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	c.s.trace.begins(owned)
	if a, ok := c.reservedAddress(netip.Addr{}); ok {
		return c.took(RungReserved, a), true
	}
	c.passedReserved()
	held := c.leases()
	if a, ok := c.own(c.s.withoutOfferedEdges(held), taken); ok {
		if better, ok := c.nearerToHint(a, wishes, owned, taken); ok {
			return better, true
		}
		return c.took(RungOwn, a), true
	}
	ofHardware := c.leasesOfHardware()
	if a, ok := c.takeover(ofHardware); ok {
		return a, true
	}
	for _, a := range wishes {
		if c.s.wasOfferedEdge(held, a) { // The answering node repeats its offer as a wish.
			continue
		}
		sub, ok := c.subnet(a)
		if !ok || c.in(taken, sub, a) || c.hasDeclined(sub, a) {
			c.passed(RungAsked, sub, a)
			continue
		}
		if c.mayHave(sub, a, c.length) {
			return c.took(RungAsked, a), true
		}
		c.passed(RungAsked, sub, a)
	}
	if a, ok := c.lastOfHardware(c.s.withoutOfferedEdges(ofHardware), taken); ok {
		return a, true
	}
	if c.s.before(feature.Restore) && c.s.recovering() { // All pools share one recovery.
		return netip.Addr{}, false
	}
	first := c.s.firstChoice(owned, c.ia)
	if a, ok := c.anyFree(&first, taken, c.outOfService(held)); ok {
		return c.took(RungFree, a), true
	}
	if owned != nil && len(held) == 0 {
		return netip.Addr{}, false
	}
	if a, rung, ok := c.edge(held, taken); ok {
		if owned != nil { // The share of another node may have a better address.
			return netip.Addr{}, false
		}
		return c.took(rung, a), true
	}
	if a, ok := c.declinedFirst(held, taken); ok {
		return c.took(RungOwn, a), true
	}
	return netip.Addr{}, false
}

// anyFree returns a free address of the link that is in the buckets in owned and not in taken. declined is
// the number of addresses that the client has declined.
func (c *linkClient) anyFree(owned *lease.BucketSet, taken *lease.Space, declined uint64) (netip.Addr, bool) {
	if c.length > 0 {
		for _, pool := range c.nearest() {
			if a, ok := c.freeIn(pool, owned, taken, declined); ok {
				return a, true
			}
		}
		return netip.Addr{}, false
	}
	for _, sub := range c.link.Subnets {
		if !c.serves(sub) {
			continue
		}
		for _, pool := range sub.Pools {
			if a, ok := c.freeIn(pool, owned, taken, declined); ok {
				return a, true
			}
		}
	}
	return netip.Addr{}, false
}

// freeIn is anyFree in one pool.
func (c *linkClient) freeIn(pool *config.CompiledPool, owned *lease.BucketSet, taken *lease.Space,
	declined uint64,
) (netip.Addr, bool) {
	shut := !c.open(pool) || c.declinedTooMany(pool, declined) || c.s.isClosed(pool)
	if !shut && !c.s.isFull(pool) {
		w := lease.FreeQuery{
			Ranges: pool.Ranges, Bits: pool.Length, Start: c.startIn(pool), Buckets: lease.AllBuckets(),
			Early: pool.Subnet.EarlyReuse, Beside: taken, Reserved: c.s.reservations.Taken(), Taken: c.s.isShut,
			Now: c.s.clock,
		}
		if owned != nil {
			w.Buckets = *owned
		}
		if a, ok := c.s.leases.Free(w); ok {
			return a, true
		}
	}
	c.passedPool(pool, shut)
	return netip.Addr{}, false
}

// isWithheld reports whether the search for a free address skips a, because it is the address of a member, or
// of a host that the configuration names. The only address of a pool is meant for that host.
func (s *State) isWithheld(a netip.Addr) bool {
	if s.isOwn(a) {
		s.passedWithheld(a)
		return true
	}
	if s.before(feature.NamedHosts) || !s.config.NamesHost(a) {
		return false
	}
	if pool, ok := s.config.PoolOf(a); !ok || pool.Size() == 1 || pool.Length > 0 {
		return false
	}
	s.passedWithheld(a)
	return true
}

// own returns a current or past address of the client on the link that it may still have. It prefers those of
// the client's card, then bound to offered to past addresses, and then the most recently used. An address
// that any client could get by now is skipped if it is in taken.
func (c *linkClient) own(held []lease.Lease, taken *lease.Space) (netip.Addr, bool) {
	var candidates []lease.Lease
	for _, l := range held {
		sub, _ := c.subnet(l.Addr)
		declined := !c.s.before(feature.Declines) && l.Status == lease.Declined // Like hasDeclined.
		if declined || c.offerInUse && l.Status == lease.Offered {
			c.passed(RungOwn, sub, l.Addr)
			continue
		}
		if taken.HasPrefix(l.Addr, l.Bits) &&
			(l.FreeFrom() <= c.s.clock || givenBack(sub, &l) || l.Restored == lease.Uncertain) {
			c.passed(RungOwn, sub, l.Addr)
			continue
		}
		if c.mayHave(sub, l.Addr, l.Bits) {
			candidates = append(candidates, l)
		} else {
			c.passed(RungOwn, sub, l.Addr)
		}
	}
	if len(candidates) == 0 {
		return netip.Addr{}, false
	}
	now := c.s.clock
	return slices.MinFunc(candidates, func(a, b lease.Lease) int {
		return cmp.Or(
			cmp.Compare(c.cardRank(&a), c.cardRank(&b)),
			cmp.Compare(preference(a.StatusAt(now)), preference(b.StatusAt(now))),
			cmp.Compare(c.otherName(&a), c.otherName(&b)),
			cmp.Compare(b.Last, a.Last),
			a.Addr.Compare(b.Addr),
		)
	}).Addr, true
}

// in reports whether a, or the prefix that begins there, is in taken.
func (c *linkClient) in(taken *lease.Space, sub *config.CompiledSubnet, a netip.Addr) bool {
	if !c.router {
		return taken.Has(a)
	}
	return taken.HasPrefix(a, c.entitlementTo(sub, a, 0).bits)
}

// preference ranks the leases of one client by status. The lowest value is preferred.
func preference(s lease.Status) int {
	switch s {
	case lease.Bound:
		return 0
	case lease.Offered:
		return 1
	}
	return 2
}

// otherName ranks the leases of a client that is identified by its hardware address alone. Leases under the
// Key that the client sends come first, because several clients may have shared the hardware address until
// recently.
func (c *linkClient) otherName(l *lease.Lease) int {
	if c.link.Identity.Match == config.MatchHardware && l.Client != c.key {
		return 1
	}
	return 0
}

// takeover returns the most recently used address that the client may take over.
func (c *linkClient) takeover(ofHardware []lease.Lease) (a netip.Addr, ok bool) {
	return c.latest(ofHardware, func(l *lease.Lease) bool {
		return l.FreeFrom() > c.s.clock && c.mayTakeOver(l)
	})
}

// lastOfHardware returns the most recent address of the client's machine on the link, if any client could get
// it now, so that giving it to this client is safe. Addresses that the machine declined are left to other
// clients.
func (c *linkClient) lastOfHardware(ofHardware []lease.Lease, taken *lease.Space) (netip.Addr, bool) {
	return c.latest(ofHardware, func(l *lease.Lease) bool {
		return l.Status != lease.Declined && !taken.HasPrefix(l.Addr, l.Bits)
	})
}

// latest returns the address of the most recently used lease that satisfies fits and that the client can
// have.
func (c *linkClient) latest(leases []lease.Lease, fits func(*lease.Lease) bool) (a netip.Addr, ok bool) {
	var last lease.Instant
	for i := range leases {
		l := &leases[i]
		if ok && l.Last <= last || !fits(l) {
			continue
		}
		sub, _ := c.subnet(l.Addr)
		if c.mayHave(sub, l.Addr, l.Bits) {
			a, last, ok = l.Addr, l.Last, true
		}
	}
	return a, ok
}
