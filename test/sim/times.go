package sim

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// This file gives pools, classes and reservations lease times of their own, for which a recovery must wait.

// timedClass is the class with a lease time of its own. A third of the devices and machines are in it.
const timedClass = "timed"

// giveOwnTimes draws lease times for a class, and for the pools and reservations of out. An edit of DHCPv6
// shares the rest of out with the configuration in force, so only6 leaves that rest unchanged.
func (c *cluster) giveOwnTimes(out *config.Config, only6 bool) {
	if !c.ownTimes {
		return
	}
	c.timeDraws++
	c.w.withOwnChance(chanceOfTimes+c.timeDraws, func() {
		for _, s := range out.Subnets {
			if only6 && s.Prefix.Addr().Is4() {
				continue
			}
			for i := range s.Pools {
				s.Pools[i].Lease = c.ownTime(out)
			}
			for i := range s.Reservations {
				s.Reservations[i].Lease = c.ownTime(out)
			}
		}
		if only6 {
			return
		}
		for i := range out.Reservations {
			out.Reservations[i].Lease = c.ownTime(out)
		}
		class := config.Class{Name: timedClass, Test: `pkt.hardware.matches("[147ad]$")`}
		class.Lease = c.ownTime(out)
		if class.Lease.Default != nil {
			out.Classes = append(out.Classes, class)
		}
	})
}

// ownTime draws no lease time, or one that is shorter or longer than the global time of conf.
func (c *cluster) ownTime(conf *config.Config) config.LeaseTimes {
	if c.w.oneIn(2) {
		return config.LeaseTimes{}
	}
	global := *conf.Lease.Default
	told := []lease.Seconds{max(global/2, *conf.Lease.Min), 2 * global, 4 * global}[c.w.chance.IntN(3)]
	return config.LeaseTimes{Default: &told, Max: &told}
}

// longestDefault returns the longest default lease time that conf has for address a: that of its pool, of any
// class, or of a reservation that is global or in its subnet (design/backups.md#recovery-time). A reserved
// address inherits from its subnet, even inside a pool.
func longestDefault(conf *config.Config, a netip.Addr, reserved bool) lease.Seconds {
	inherited := func(s *config.Settings, outer lease.Seconds) lease.Seconds {
		if s.Lease.Default == nil {
			return outer
		}
		return *s.Lease.Default
	}
	longest := *conf.Lease.Default
	reservations := conf.Reservations
	for _, s := range conf.Subnets {
		pool := slices.IndexFunc(s.Pools, func(p config.Pool) bool { return p.Range.Contains(a) })
		if pool < 0 && !s.Prefix.Contains(a) {
			continue
		}
		ofSubnet := inherited(&s.Settings, *conf.Lease.Default)
		longest = ofSubnet
		if pool >= 0 {
			longest = inherited(&s.Pools[pool].Settings, ofSubnet)
		}
		if reserved {
			longest = max(longest, ofSubnet)
		}
		reservations = slices.Concat(conf.Reservations, s.Reservations)
	}
	for i := range conf.Classes {
		longest = max(longest, inherited(&conf.Classes[i].Settings, 0))
	}
	for i := range reservations {
		longest = max(longest, inherited(&reservations[i].Settings, 0))
	}
	return longest
}
