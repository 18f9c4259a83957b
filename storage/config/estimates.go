package config

import "port67/storage/lease"

// The methods in this file estimate lease times without the inheritance that grants use, and can be too low.
// Only recoveries below feature.Ceilings use them, so their results must not change. New code reads
// Compiled.Ceilings.

// LongestLease estimates the longest lease time that any client can get. BOOTP clients get no lease time: see
// BOOTPLease.
func (c *Compiled) LongestLease() lease.Seconds { return c.longest(lease.Infinite) }

// UsualLease estimates the longest lease time for clients that do not request one.
func (c *Compiled) UsualLease() lease.Seconds { return c.longest(0) }

// longest returns the longest lease time for clients that request asked or nothing.
func (c *Compiled) longest(asked lease.Seconds) lease.Seconds {
	var longest lease.Seconds
	for s := range c.Config.everySettings {
		e := c.Global.under(s)
		longest = max(longest, e.LeaseTime(0), e.LeaseTime(asked))
	}
	return longest
}

// UsualLeases is UsualLease for each pool of each subnet and, with a nil pool, for the subnet outside its
// pools. Classes and global reservations apply everywhere, and other reservations on their whole link.
func (c *Compiled) UsualLeases(each func(*CompiledSubnet, *CompiledPool, lease.Seconds)) {
	var everywhere lease.Seconds
	for i := range c.Config.Classes {
		everywhere = max(everywhere, c.Config.Classes[i].longestDefault())
	}
	for i := range c.Config.Reservations {
		everywhere = max(everywhere, c.Config.Reservations[i].longestDefault())
	}
	for _, link := range c.Links {
		onLink := everywhere
		for _, sub := range link.Subnets {
			for i := range sub.Reservations {
				onLink = max(onLink, sub.Reservations[i].longestDefault())
			}
		}
		for _, sub := range link.Subnets {
			each(sub, nil, max(onLink, sub.Effective.longestDefault()))
			for _, pool := range sub.Pools {
				each(sub, pool, max(onLink, pool.Effective.longestDefault()))
			}
		}
	}
}

// longestDefault returns the longest default lease time that s sets for any class; 0 if it sets none.
func (s *Settings) longestDefault() (longest lease.Seconds) {
	for one := range s.all {
		if one.Lease.Default != nil {
			longest = max(longest, *one.Lease.Default)
		}
	}
	return longest
}

// longestDefault returns the default lease time, or a longer one that the levels of e set for some classes.
func (e *Effective) longestDefault() lease.Seconds {
	longest := e.LeaseDefault
	for v := e.overrides; v != nil; v = v.outer.overrides {
		for i := range v.level.ByClass {
			longest = max(longest, v.level.ByClass[i].longestDefault())
		}
	}
	return longest
}

// BOOTPLease estimates the longest lease that a BOOTP client of any class can get from p, or 0 if p does not
// serve BOOTP clients.
func (c *Compiled) BOOTPLease(p *CompiledPool) lease.Seconds {
	longest, dynamic := p.Effective.BOOTP.Lease, p.Effective.BOOTP.Dynamic
	look := func(s *Settings) {
		if b := &s.BOOTP; b.Lease != nil {
			longest = max(longest, *b.Lease)
		}
		dynamic = dynamic || s.BOOTP.Dynamic != nil && *s.BOOTP.Dynamic
	}
	for v := p.Effective.overrides; v != nil; v = v.outer.overrides {
		for i := range v.level.ByClass {
			look(&v.level.ByClass[i].Settings)
		}
	}
	for i := range c.Config.Classes {
		look(&c.Config.Classes[i].Settings)
	}
	if !dynamic {
		return 0
	}
	return longest
}
