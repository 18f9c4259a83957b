package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// dualStack is the office with IPv6 addresses and prefixes, and with reservations for machine 2.
func dualStack(four, six []config.Reservation) *config.Config {
	return office(func(c *config.Config) {
		prefixes := *poolOf(netip.MustParsePrefix("2001:db8:1000::/48"))
		prefixes.Length = 56
		c.Subnets[0].Reservations = four
		c.Subnets = append(c.Subnets, config.Subnet{
			Prefix:       netip.MustParsePrefix("2001:db8:67::/64"),
			Pools:        []config.Pool{{Range: span("2001:db8:67::10", "2001:db8:67::19")}, prefixes},
			Reservations: six,
		})
	})
}

// Machine 1 holds everything that is then reserved for machine 2. The pools have a lease time of an hour.
func TestBind_SubstituteHasThePoolsLeaseTime(t *testing.T) {
	binds := func(n byte) []Bind {
		return []Bind{
			{Client: client(n), Link: link, Addr: addr("10.67.0.10"), Mode: Rapid},
			{Client: host(n), Link: "2001:db8:67::/64", Addr: addr("2001:db8:67::10"), Mode: Rapid},
			{Client: router(n), Link: "2001:db8:67::/64", Addr: addr("2001:db8:1000::"), Bits: 56, Mode: Rapid},
		}
	}
	for name, c := range map[string]struct {
		level                  uint32
		taken, withoutAddress  bool
		reservedTime, wantTime lease.Seconds
	}{
		"a substitute":         {Level, true, false, lease.Infinite, 3600},
		"a shorter time":       {Level, true, false, 600, 600},
		"the reserved address": {Level, false, false, lease.Infinite, lease.Infinite},
		"only settings":        {Level, true, true, lease.Infinite, lease.Infinite},
		"an older level":       {feature.Substitutes - 1, true, false, lease.Infinite, lease.Infinite},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldAt(t, c.level, dualStack(nil, nil))
			for _, b := range binds(1) {
				if c.taken {
					w.must(b)
				}
			}
			own := config.Settings{Lease: config.LeaseTimes{Default: &c.reservedTime, Max: &c.reservedTime}}
			four := config.Reservation{Hardware: [][]byte{[]byte(client(2).CHAddr)}, Settings: own}
			six := config.Reservation{DUID: [][]byte{duid(2)}, Settings: own}
			if !c.withoutAddress {
				four.Address = addr("10.67.0.10")
				six.Address = addr("2001:db8:67::10")
				six.Prefix = netip.MustParsePrefix("2001:db8:1000::/56")
			}
			reserving := dualStack([]config.Reservation{four}, []config.Reservation{six})
			w.must(SetConfig{Expected: 1, Config: reserving})
			for _, b := range binds(2) {
				if r := w.must(b); r.AckedTime != c.wantTime {
					t.Errorf("%v: got %d s, want %d s", r.Lease.Addr, r.AckedTime, c.wantTime)
				}
			}
			greedy := binds(2)[0]
			greedy.AskedLease = lease.Infinite
			if got := w.must(greedy).AckedTime; (got == lease.Infinite) != (c.wantTime == lease.Infinite) {
				t.Errorf("a request for an infinite lease got %d s, next to a usual time of %d s", got, c.wantTime)
			}
		})
	}
}
