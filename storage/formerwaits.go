package storage

import (
	"cmp"
	"net/netip"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file holds what a recovery needs for clusters below feature.Ceilings. The rules that such a cluster
// applies in its log must not change, although they can open an address too early after a take-over
// (operations/upgrade.md#upgrading-from-an-older-release). That can happen if a pool has a shorter lease time
// than its subnet, or a subnet lies in a prefix pool with a shorter time; if a reservation has bootp
// settings, a lease.min above the maximum of a pool, or a prefix that covers a subnet; if keep-expiry is on
// and BOOTP devices have reserved addresses; or if a change during the recovery lengthens the lease time of a
// pool, enables BOOTP, widens a reserved prefix, or gives a one-device reservation to another class.

// ceilingAsOf returns the longest times that a cluster at the given feature level can have granted under c.
func ceilingAsOf(c config.Ceiling, level uint32) config.Ceiling {
	if level < feature.Ceilings {
		return formerCeiling(c)
	}
	return c
}

// formerCeiling returns the longest times that a cluster below feature.Ceilings can have granted under c.
func formerCeiling(c config.Ceiling) config.Ceiling {
	c.Usual = max(c.Usual, c.Least) // lease.min prevails over a shorter lease.max.
	c.Asked = max(c.Asked, c.Usual)
	if c.KeepsExpiry { // The successor of a BOOTP device gets lease.max without a request.
		c.Usual = c.Asked
	}
	return c
}

// awaitEstimates is awaitCeilings below feature.Ceilings.
func (s *State) awaitEstimates(c *config.Compiled) {
	var pools, subnets []rangeWait
	c.UsualLeases(func(sub *config.CompiledSubnet, pool *config.CompiledPool, usual lease.Seconds) {
		subnets = append(subnets, rangeWait{rangeOf(sub), s.out(c, usual)})
		if pool != nil {
			pools = append(pools, rangeWait{lease.Range(pool.Range), s.out(c, usual)})
		}
	})
	s.closeRanges(pools, subnets, s.out(c, c.UsualLease()))
	s.recovery.doubt = max(s.recovery.doubt, s.out(c, c.LongestLease()))
	var slow []lease.Range
	var ends []lease.Instant
	for _, p := range c.AllPools() {
		if span := c.BOOTPLease(p); span != 0 && p.Range.First.Is4() {
			slow = append(slow, lease.Range(p.Range))
			ends = append(ends, s.out(c, span))
		}
	}
	s.awaitBOOTP(slow, func(i int) lease.Instant { return ends[i] })
}

// awaitLongerEstimates begins all waits again if the new configuration c has longer leases in any subnet. It
// applies after a take-over that began its recovery below feature.Ceilings.
func (s *State) awaitLongerEstimates(c *config.Compiled) {
	if s.config == nil {
		return
	}
	ends := func(c *config.Compiled) map[netip.Prefix]lease.Instant {
		out := map[netip.Prefix]lease.Instant{}
		c.UsualLeases(func(sub *config.CompiledSubnet, _ *config.CompiledPool, usual lease.Seconds) {
			out[sub.Prefix] = max(out[sub.Prefix], s.out(c, usual))
		})
		return out
	}
	before, after, longest := ends(s.config), ends(c), s.out(s.config, s.config.UsualLease())
	for _, sub := range c.Subnets() {
		if after[sub.Prefix] > cmp.Or(before[sub.Prefix], longest) {
			s.awaitEstimates(c)
			s.awaitRunning(c, s.longestRunning(c))
			return
		}
	}
}
