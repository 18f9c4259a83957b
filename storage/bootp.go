package storage

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// bootpClient is clientOn for a client that speaks BOOTP.
func (s *State) bootpClient(c *Client, link *config.Link) linkClient {
	out := s.clientOn(c, link)
	out.bootp = true
	out.usualID = lease.ClientIDKey(append([]byte{c.HType}, c.CHAddr...)) // RFC 2132 §9.14
	return out
}

// suitableBOOTP is View.SuitableBOOTP.
func (s *State) suitableBOOTP(c Client, link string, wish netip.Addr, owned *lease.BucketSet,
	taken *lease.Space,
) (a netip.Addr, booked bool, r Refusal) {
	l, ok := s.link(link)
	if !ok {
		return netip.Addr{}, false, NoSuchLink
	}
	q := s.bootpClient(&c, l)
	if a, ok = q.choose([]netip.Addr{wish}, owned, taken); !ok {
		return netip.Addr{}, false, Exhausted
	}
	if _, ok := q.withinLimits(a); !ok {
		return netip.Addr{}, false, OverLimit
	}
	return a, q.standing(a), Granted
}

// standing says whether a is booked for the BOOTP client, and recorded as its own, for ever, so that telling
// it once more promises nothing new.
func (c *linkClient) standing(a netip.Addr) bool {
	l, ok := c.s.leases.Get(a)
	if !ok || l.Status != lease.Bound || l.Booked != lease.Never || !l.BOOTP || l.Client != c.key ||
		l.Restored != lease.NotRestored {
		return false
	}
	sub, ok := c.subnet(a)
	if !ok {
		return false
	}
	e := c.entitlementTo(sub, a, 0)
	return e.allowed && c.effective(e).BOOTP.Lease == lease.Infinite
}

// SlowPool is a pool of which BOOTP clients may use addresses that this cluster does not know of, after it
// was restored from a backup. They are told no time, and do not renew.
type SlowPool struct {
	lease.Range
	Until lease.Instant
}

// awaitBOOTP notes the pools of which BOOTP clients can have got addresses, where c was in force. The
// recovery of all others does not wait for that.
func (s *State) awaitBOOTP(c *config.Compiled) {
	for _, pool := range c.AllPools() {
		span := c.BOOTPLease(pool)
		if span == 0 || pool.Range.First.Is6() {
			continue
		}
		until := s.out(c, span)
		i := slices.IndexFunc(s.slowPools, func(p SlowPool) bool { return p.Range == lease.Range(pool.Range) })
		if i < 0 {
			s.slowPools = append(s.slowPools, SlowPool{lease.Range(pool.Range), until})
			continue
		}
		s.slowPools[i].Until = max(s.slowPools[i].Until, until)
	}
}

// slowUntil returns until when a BOOTP client may use a that this cluster does not know of; 0 if none can.
func (s *State) slowUntil(a netip.Addr) (until lease.Instant) {
	for _, p := range s.slowPools {
		if p.Contains(a) {
			until = max(until, p.Until)
		}
	}
	return until
}

// isSlow says whether no address of pool is given to new clients yet, because of BOOTP clients.
func (s *State) isSlow(pool *config.CompiledPool) bool {
	return slices.ContainsFunc(s.slowPools, func(p SlowPool) bool {
		return s.clock < p.Until && p.Contains(pool.Range.First) && p.Contains(pool.Range.Last)
	})
}

// isShut says whether new clients do not get a, whatever pool it is in.
func (s *State) isShut(a netip.Addr) bool { return s.isOwn(a) || s.clock < s.slowUntil(a) }
