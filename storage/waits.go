package storage

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// recoveryWaits holds, for each address, the time until which clients of the old cluster may use it after a
// restore. It is a step function over addresses instead of a list of pools, because pools may change during
// the recovery.
type recoveryWaits []recoveryWait

// recoveryWait applies to the addresses from its own up to that of the next wait.
type recoveryWait struct {
	from  netip.Addr
	until lease.Instant
}

// index returns the index of the wait that applies to a; -1 if a comes before all.
func (w recoveryWaits) index(a netip.Addr) int {
	i, found := slices.BinarySearchFunc(w, a, func(one recoveryWait, a netip.Addr) int {
		return one.from.Compare(a)
	})
	if found {
		return i
	}
	return i - 1
}

// latest returns the latest end of a wait in r. longest applies to addresses before the first wait.
func (w recoveryWaits) latest(r lease.Range, longest lease.Instant) (until lease.Instant) {
	for i, last := w.index(r.First), w.index(r.Last); i <= last; i++ {
		if i < 0 {
			return longest
		}
		until = max(until, w[i].until)
	}
	return until
}

// newWaits returns waits that begin at these addresses and last until 0.
func newWaits(bounds []netip.Addr) recoveryWaits {
	slices.SortFunc(bounds, netip.Addr.Compare)
	w := make(recoveryWaits, 0, len(bounds))
	for _, a := range slices.Compact(bounds) {
		if a.IsValid() { // No address follows the last one.
			w = append(w, recoveryWait{from: a})
		}
	}
	return w
}

func (w recoveryWaits) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(w)))
	for _, one := range w {
		b = binary.AppendVarint(appendText(b, one.from.AsSlice()), int64(one.until))
	}
	return b
}

func parseWaits(p *parser) (w recoveryWaits) {
	for range p.count() {
		w = append(w, recoveryWait{p.addr(), lease.Instant(p.varint())})
	}
	return w
}

// rangeWait is the wait of one pool or subnet.
type rangeWait struct {
	lease.Range
	until lease.Instant
}

// awaitLeases closes each address until all leases have ended that the old cluster may have given for it
// while c was in force.
func (s *State) awaitLeases(c *config.Compiled) {
	pools, subnets := s.rangeWaits(c)
	longest := s.out(c, c.UsualLease())
	bounds := []netip.Addr{netip.IPv6Unspecified()} // It follows the last address of IPv4.
	for _, r := range slices.Concat(pools, subnets) {
		bounds, longest = append(bounds, r.First, r.Last.Next()), max(longest, r.until)
	}
	for _, one := range s.waits {
		bounds = append(bounds, one.from)
	}
	ofPools := newWaits(bounds)
	ofSubnets := slices.Clone(ofPools)
	ofPools.raise(pools)
	ofSubnets.raise(subnets)
	for i := range ofPools {
		w := &ofPools[i]
		earlier := s.closedUntil(w.from, 0) // By an earlier recovery, or by another configuration.
		w.until = max(earlier, cmp.Or(w.until, ofSubnets[i].until, longest))
	}
	s.waits, s.recovery = ofPools, max(s.recovery, longest)
	s.doubt = max(s.doubt, s.recovery, s.out(c, c.LongestLease()))
	s.awaitBOOTP(c)
}

// raise makes the waits in each range last at least as long as that of the range. A wait begins at the first
// address of each range, and another one after its last.
func (w recoveryWaits) raise(ranges []rangeWait) {
	for _, r := range ranges {
		for i, last := w.index(r.First), w.index(r.Last); i <= last; i++ {
			w[i].until = max(w[i].until, r.until)
		}
	}
}

// rangeWaits returns the waits of the pools and subnets of c. A pool waits for its longest running lease,
// and for the lease of a client that asks for no time. Outside its pools a subnet waits as long as any of
// them, because a pool may have grown after the backup.
func (s *State) rangeWaits(c *config.Compiled) (pools, subnets []rangeWait) {
	ofPool, ofSubnet := s.longestTold(c)
	c.UsualLeases(func(sub *config.CompiledSubnet, pool *config.CompiledPool, usual lease.Seconds) {
		whole := lease.Range{First: sub.Prefix.Addr(), Last: config.LastAddr(sub.Prefix)}
		subnets = append(subnets, rangeWait{whole, s.out(c, max(usual, ofSubnet[sub]))})
		if pool != nil {
			pools = append(pools, rangeWait{lease.Range(pool.Range), s.out(c, max(usual, ofPool[pool]))})
		}
	})
	return pools, subnets
}

// longestTold returns the longest lease time that s remembers in each pool and in each subnet of c.
// A reserved address says nothing about the others, and BOOTP clients have awaitBOOTP.
func (s *State) longestTold(c *config.Compiled,
) (map[*config.CompiledPool]lease.Seconds, map[*config.CompiledSubnet]lease.Seconds) {
	ofPool := map[*config.CompiledPool]lease.Seconds{}
	ofSubnet := map[*config.CompiledSubnet]lease.Seconds{}
	for l := range s.leases.All(netip.Addr{}) {
		sub, ok := c.SubnetOf(l.Addr)
		if !ok || l.Status == lease.Declined || l.Status == lease.Offered || l.BOOTP {
			continue
		}
		if s.level >= feature.Recoveries && l.FreeFrom() <= s.clock {
			continue
		}
		if _, reserved := sub.ReservationAt(l.Addr); reserved {
			continue
		}
		ofSubnet[sub] = max(ofSubnet[sub], l.Told)
		pool, _ := sub.PoolOf(l.Addr)
		for i := 0; pool == nil && i < len(sub.Pools); i++ { // The address may have been excluded since.
			if sub.Pools[i].Range.Contains(l.Addr) {
				pool = sub.Pools[i]
			}
		}
		if pool != nil {
			ofPool[pool] = max(ofPool[pool], l.Told)
		}
	}
	return ofPool, ofSubnet
}

// closeAll closes every address at least until the given time.
func (s *State) closeAll(until lease.Instant) {
	s.recovery, s.waits = max(s.recovery, until), slices.Clone(s.waits)
	for i := range s.waits {
		s.waits[i].until = max(s.waits[i].until, until)
	}
}

// closedUntil returns the time until which DHCP clients of the old cluster may use a, or a part of the prefix
// a/bits.
func (s *State) closedUntil(a netip.Addr, bits uint8) lease.Instant {
	if !s.recovering() {
		return 0
	}
	return s.waits.latest(lease.Range{First: a, Last: lease.LastOf(a, bits)}, s.recovery)
}

// isClosed reports whether new clients get no address of pool yet. A pool opens as a whole, with the last of
// its addresses: a search cannot pass over a large range of closed addresses one by one.
func (s *State) isClosed(pool *config.CompiledPool) bool {
	return s.recovering() && s.clock < s.waits.latest(lease.Range(pool.Range), s.recovery) || s.isSlow(pool)
}

// ClosedUntil returns the time until which pool p is closed to new clients after a restore. It returns Never
// if an operator has to end the recovery, and 0 if the pool is open.
func (v View) ClosedUntil(p *config.CompiledPool) lease.Instant {
	if !v.s.isClosed(p) {
		return 0
	}
	until := v.s.waits.latest(lease.Range(p.Range), v.s.recovery)
	if v.s.isSlow(p) {
		until = max(until, v.s.slowUntil(p.Range.First))
	}
	return until
}
