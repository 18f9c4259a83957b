package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// movers is a site at which five clients of the class staff have addresses that they must leave.
type movers struct {
	*world
	bound []Bind
}

// newMovers binds the clients under the configuration before, and then applies after.
func newMovers(t *testing.T, level uint32, who func(byte) Client, before, after *config.Config) movers {
	m := movers{world: newWorldAt(t, level, before)}
	for n := range byte(5) {
		b := Bind{Client: who(n + 1), Link: before.Subnets[0].Prefix.String(), Mode: Rapid}
		b.Client.Classes = []string{"staff"}
		l := m.must(b).Lease
		b.Addr = l.Addr
		b.Bits = l.Bits
		m.bound = append(m.bound, b)
	}
	m.must(SetConfig{Expected: 1, Config: after})
	return m
}

// ask lets all clients ask for their addresses, and returns the requests with which the refused clients
// start again.
func (m movers) ask(mode Mode) (again []Bind) {
	for _, b := range m.bound {
		b.Mode = mode
		if m.do(b).Refusal != Granted {
			again = append(again, Bind{Client: b.Client, Link: b.Link, Mode: Rapid})
		}
	}
	return again
}

// staffSite returns a subnet with one pool, and the class staff with a limit.
func staffSite(prefix, first, last string, limit uint32) *config.Config {
	return &config.Config{
		Classes: []config.Class{{Name: "staff", Test: "true", Limit: limit}},
		Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix(prefix),
			Pools:  []config.Pool{{Range: span(first, last)}},
		}},
	}
}

func TestBind_P13_ClientsThatBootTogether(t *testing.T) {
	const six = "2001:db8::/64"
	host6 := func(n byte) Client { return host(n) }
	old4 := staffSite(link, "10.67.0.10", "10.67.0.19", 0)
	two4 := staffSite(link, "10.67.0.30", "10.67.0.31", 0)
	reserved := staffSite(link, "10.67.0.30", "10.67.0.30", 0)
	reserved.Subnets[0].Pools = nil
	reserved.Subnets[0].Reservations = []config.Reservation{
		{Class: []string{"staff"}, Address: addr("10.67.0.100")},
	}
	for name, c := range map[string]struct {
		who           func(byte) Client
		before, after *config.Config
		mode          Mode
		sent, served  int
	}{
		"IPv4": {client, old4, two4, InitReboot, 2, 2},
		"IPv6": {host6, staffSite(six, "2001:db8::10", "2001:db8::19", 0),
			staffSite(six, "2001:db8::30", "2001:db8::31", 0), InitReboot, 2, 2},
		"a limit with room for one": {client, staffSite(link, "10.67.0.10", "10.67.0.19", 6),
			staffSite(link, "10.67.0.30", "10.67.0.39", 6), InitReboot, 5, 1},
		"one reservation for all":  {client, old4, reserved, InitReboot, 1, 1},
		"the same, and they renew": {client, old4, reserved, Renewing, 1, 1},
	} {
		for level, want := range map[uint32][2]int{
			feature.HeldMoves - 1: {5, c.served}, feature.HeldMoves: {c.sent, c.sent},
		} {
			m := newMovers(t, level, c.who, c.before, c.after)
			again := m.ask(c.mode)
			served := 0
			for _, b := range again {
				if m.do(b).Refusal == Granted {
					served++
				}
			}
			if got := [2]int{len(again), served}; got != want {
				t.Errorf("%s, level %d: got %v clients sent away and served, want %v", name, level, got, want)
			}
		}
	}
}

func TestBind_P13_AMoveRespectsOtherClients(t *testing.T) {
	const only = "10.67.0.30"
	m := newMovers(t, Level, client, staffSite(link, "10.67.0.10", "10.67.0.19", 0),
		staffSite(link, only, only, 0))
	m.must(Offer{Client: client(9), Link: link})
	if again := m.ask(InitReboot); len(again) != 0 {
		t.Errorf("%d clients are sent away for an address that is on offer, want none", len(again))
	}
	m.after(OfferHold, Tick{})
	for range 2 { // The first NAK is lost.
		if again := m.ask(InitReboot); len(again) != 1 {
			t.Errorf("%d clients are sent away for one free address, want one", len(again))
		}
	}
	m.want(InUse, selecting(9, only))
	m.after(OfferHold, Tick{})
	m.must(selecting(9, only))
}

func TestBind_P13_AMoveOfAClientThatOmitsItsIdentifier(t *testing.T) {
	const old, only = "10.67.0.10", "10.67.0.30"
	named := client(1)
	named.Key = lease.ClientIDKey([]byte{0, 'p'})
	named.Varies = true
	for _, order := range [][2]Client{{named, client(1)}, {client(1), named}} {
		w := newWorld(t, office())
		w.must(Bind{Client: named, Addr: addr(old), Mode: Selecting})
		w.must(SetConfig{Expected: 1, Config: staffSite(link, only, only, 0)})
		w.want(NotInPool, Bind{Client: order[0], Link: link, Addr: addr(old), Mode: InitReboot})
		w.must(Offer{Client: order[1], Link: link})
	}
}

func TestBind_P13_AMoveLiftsNoLimitForOtherClients(t *testing.T) {
	m := newMovers(t, Level, client, staffSite(link, "10.67.0.10", "10.67.0.19", 6),
		staffSite(link, "10.67.0.30", "10.67.0.39", 6))
	newcomer := Bind{Client: client(9), Link: link, Mode: Selecting}
	newcomer.Client.Classes = []string{"staff"}
	newcomer.Addr = m.must(Offer{Client: newcomer.Client, Link: link}).Lease.Addr
	m.must(m.ask(InitReboot)[0])
	m.want(HolderWaits, newcomer)
}

// A router that boots rebinds, and gets its next prefix in the same command.
func TestBind_P13_RoutersThatBootTogetherKeepTheirPrefixes(t *testing.T) {
	site := func(prefix string) *config.Config {
		pool := poolOf(netip.MustParsePrefix(prefix))
		pool.Length = 56
		return &config.Config{Subnets: []config.Subnet{
			{Prefix: netip.MustParsePrefix("2001:db8::/64"), Pools: []config.Pool{*pool}},
		}}
	}
	c := site("2001:db8:200::/55")
	c.Subnets[0].Pools = append(c.Subnets[0].Pools, site("2001:db8:100::/48").Subnets[0].Pools...)
	c.Subnets[0].Pools[1].Classes = []string{config.Known}
	m := newMovers(t, Level, func(n byte) Client { return router(n) }, site("2001:db8:100::/48"), c)
	moved := 0
	for _, b := range m.bound {
		b.Mode = Rebinding
		next := b
		next.Mode = Rapid
		parts := m.must(Batch{Commands: []Command{b, next}}).Parts
		if parts[0].Refusal != Granted {
			t.Errorf("%v: got %v, want the rest of the booking", b.Addr, parts[0].Refusal)
		}
		if parts[1].Lease.Status == lease.Bound {
			moved++
		}
	}
	if moved != 2 {
		t.Errorf("%d routers got one of two free prefixes", moved)
	}
}
