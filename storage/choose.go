package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// suitable is View.Suitable.
func (s *State) suitable(c Client, link string, asked netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, Refusal) {
	a, _, r := s.suitableIA(c, link, asked, 0, owned, taken)
	return a, r
}

// suitableIA is View.SuitableIA.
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

// wouldCrowd says whether a is new to a client that holds as many addresses as one may: it would be denied
// what it was offered. There are other places for it only where somebody uses what it has.
func (c *linkClient) wouldCrowd(a netip.Addr) bool {
	if len(c.leases()) == 0 && !c.tooManyIAs() { // Most who ask are new.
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

// choose picks the address that the client should have, by the rungs of RFC 2131 §4.3.1 with the
// administrator's promise in front (V4-100 … V4-104): reserved, held, held before, to be taken over from the
// same machine, one of wishes, had before by the same machine, free in the buckets owned (nil: in any),
// declined by itself. What is in taken is passed over unless it is promised to the client or booked for it.
func (c *linkClient) choose(wishes []netip.Addr, owned *lease.BucketSet, taken *lease.Space,
) (netip.Addr, bool) {
	c.s.trace.begins(owned)
	if a, ok := c.reservedAddress(netip.Addr{}); ok {
		return c.took(RungReserved, a), true
	}
	c.passedReserved()
	held := c.leases()
	if a, ok := c.own(held, taken); ok {
		return c.took(RungOwn, a), true
	}
	ofHardware := c.leasesOfHardware()
	if a, ok := c.takeover(ofHardware); ok {
		return a, true
	}
	for _, a := range wishes {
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
	if a, ok := c.lastOfHardware(ofHardware, taken); ok {
		return a, true
	}
	if c.s.recovering() && c.s.level < restoreLevel { // From that level on each pool has its own recovery.
		return netip.Addr{}, false
	}
	if a, ok := c.anyFree(owned, taken, c.outOfService(held)); ok {
		return c.took(RungFree, a), true
	}
	if a, ok := c.declinedFirst(held, taken); ok {
		return c.took(RungOwn, a), true
	}
	return netip.Addr{}, false
}

// anyFree returns an address of the link that nobody has, in the buckets owned and not in taken, for a client
// that has declined so many.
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
		w := lease.Wanted{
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

// own returns the address of the link that the client has or had and may still have: bound before on offer
// before past, and of these the one it spoke of last. One that anybody could have by now is passed over if
// it is in taken.
func (c *linkClient) own(held []lease.Lease, taken *lease.Space) (netip.Addr, bool) {
	var candidates []lease.Lease
	for _, l := range held {
		sub, _ := c.subnet(l.Addr)
		if c.s.level >= 3 && l.Status == lease.Declined { // As hasDeclined, for what is known to be the client's.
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
			cmp.Compare(preference(a.StatusAt(now)), preference(b.StatusAt(now))),
			cmp.Compare(c.otherName(&a), c.otherName(&b)),
			cmp.Compare(b.Last, a.Last),
			a.Addr.Compare(b.Addr),
		)
	}).Addr, true
}

// in says whether a, or the prefix that begins there, is in taken.
func (c *linkClient) in(taken *lease.Space, sub *config.CompiledSubnet, a netip.Addr) bool {
	if !c.router {
		return taken.Has(a)
	}
	return taken.HasPrefix(a, c.entitlementTo(sub, a, 0).bits)
}

// preference orders the leases of one client by how much it counts on them; less is more.
func preference(s lease.Status) int {
	switch s {
	case lease.Bound:
		return 0
	case lease.Offered:
		return 1
	}
	return 2
}

// otherName orders leases of a client that the hardware address alone identifies: those under the Key that
// it shows first, for it may be several that were told apart until lately.
func (c *linkClient) otherName(l *lease.Lease) int {
	if c.link.Identity.Match == config.MatchHardware && l.Client != c.key {
		return 1
	}
	return 0
}

// takeover returns the address that the client may take over, of several the one heard of last.
func (c *linkClient) takeover(ofHardware []lease.Lease) (a netip.Addr, ok bool) {
	return c.latest(ofHardware, func(l *lease.Lease) bool {
		return l.FreeFrom() > c.s.clock && c.mayTakeOver(l)
	})
}

// lastOfHardware returns the address of the link that the client's machine had last, if anybody can have it
// now: nothing is risked by giving it to this one. What it found in use before is left to the others.
func (c *linkClient) lastOfHardware(ofHardware []lease.Lease, taken *lease.Space) (netip.Addr, bool) {
	return c.latest(ofHardware, func(l *lease.Lease) bool {
		return l.Status != lease.Declined && !taken.HasPrefix(l.Addr, l.Bits)
	})
}

// latest returns the address of the lease that was heard of last, of those that fit and that the client can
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
