package storage

import (
	"fmt"
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

func oldDeviceGone(c *config.Config) { c.Identity.OldDeviceGone = new(true) }

func TestReplaced(t *testing.T) {
	const a = "10.67.0.12" // in the pool
	forCard := func(n ...byte) *config.Config { return office(oldDeviceGone, reserve(forCards(a, n...))) }
	none := office(oldDeviceGone)
	for name, tt := range map[string]struct {
		steps []*config.Config // Client 1 gets the address after the first step, and renews at each nil.
		want  bool
	}{
		"another card":                  {[]*config.Config{forCard(1), forCard(2)}, true},
		"deleted, and then added again": {[]*config.Config{forCard(1), none, forCard(2)}, true},
		"the rest of its booking":       {[]*config.Config{forCard(1), forCard(2), nil}, true},
		"reserved later, and renewed":   {[]*config.Config{none, forCard(1), nil, forCard(2)}, true},
		"without the setting":           {[]*config.Config{forCard(1), office(reserve(forCards(a, 2)))}, false},
		"a second card":                 {[]*config.Config{forCard(1), forCard(2, 1)}, false},
		"only deleted":                  {[]*config.Config{forCard(1), none}, false},
		"from the pool":                 {[]*config.Config{none, forCard(2), nil}, false},
		"renewed from the pool":         {[]*config.Config{forCard(1), none, nil, forCard(2)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, tt.steps[0])
			w.must(selecting(1, a))
			for _, c := range tt.steps[1:] {
				if c == nil {
					w.must(bindIn(Renewing, 1, a))
				} else {
					w.must(SetConfig{Expected: w.s.revision, Config: c})
				}
			}
			w = w.restored()
			if got := w.view().Replaced(new(w.lease(a))); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

// A renewal within a long booking must still reach the log if the address has become reserved, or a pool's.
func TestReplaced_ALocalRenewalUpdatesTheMark(t *testing.T) {
	const a = "10.67.0.12"
	reserved := office(reserve(forCards(a, 1)))
	for _, configs := range [][2]*config.Config{{reserved, office()}, {office(), reserved}} {
		w := newWorld(t, configs[0])
		l := w.must(selecting(1, a)).Lease
		w.must(SetConfig{Expected: 1, Config: configs[1]})
		for _, want := range []bool{true, false} {
			if _, extend, _, _ := w.view().Renewal(l.Addr, 0, new(client(1)), 0, w.s.clock); extend != want {
				t.Errorf("reserved at first: %t: got an extension %t, want %t", l.Reserved, extend, want)
			}
			w.must(Extend{Addr: l.Addr, Key: l.Client, HType: l.HType, CHAddr: l.CHAddr})
		}
	}
}

func TestReplaced_P16_TheLevelMarksStoredLeases(t *testing.T) {
	const reserved, dynamic = "10.67.0.11", "10.67.0.12"
	w := newWorldAt(t, feature.OldDevices-1, office(reserve(forCards(reserved, 1))))
	if w.must(selecting(1, reserved)).Lease.Reserved {
		t.Fatal("the lease has a mark that the last release cannot read")
	}
	w.must(selecting(2, dynamic))
	w.must(change(recordOf(3, dynamic)))
	w.must(PutNode{Node: Node{ID: nodeA, Name: "a", Level: Level}})
	w.must(SetLevel{Level: Level})
	if !w.lease(reserved).Reserved || w.lease(dynamic).Reserved {
		t.Errorf("got %+v and %+v, want a mark only on the first", w.lease(reserved), w.lease(dynamic))
	}
}

func TestBind_V4_146_ABootingHolderMovesOn(t *testing.T) {
	const a = "10.67.0.12"
	noPool := func(c *config.Config) { c.Subnets[0].Pools = nil }
	for name, tt := range map[string]struct {
		level  uint32
		change func(*config.Config)
		want   Refusal
	}{
		"the pool has moved":   {Level, otherPool, NotInPool},
		"reserved for another": {Level, reserve(forCards(a, 2)), Reserved},
		"no other address":     {Level, noPool, Granted},
		"an earlier level":     {feature.BootMoves - 1, otherPool, Granted},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldAt(t, tt.level, office())
			before := w.must(selecting(1, a)).Lease
			w.must(SetConfig{Expected: 1, Config: office(tt.change)})
			w.want(tt.want, bindIn(InitReboot, 1, a))
			if got := w.must(bindIn(Renewing, 1, a)).Lease; got.Booked != before.Booked {
				t.Errorf("booked until %d, want the old booking until %d", got.Booked, before.Booked)
			}
		})
	}
}

// placeCases are the three kinds of leases, each reserved for a port and for a class.
func placeCases() map[string]placeCase {
	prefix := netip.MustParsePrefix("2001:db8:100:500::/56")
	kinds := map[string]placeCase{
		"IPv4":   {client: client(1), link: link, unit: config.Reservation{Address: addr("10.67.0.5")}},
		"IPv6":   {client: host(1), link: "2001:db8::/64", unit: config.Reservation{Address: addr("2001:db8::5")}},
		"prefix": {client: router(1), link: "2001:db8::/64", unit: config.Reservation{Prefix: prefix}},
	}
	all := map[string]placeCase{}
	for name, c := range kinds {
		all[name+" at a port"] = c
		c.byClass = true
		all[name+" in a class"] = c
	}
	return all
}

type placeCase struct {
	client  Client
	link    string
	unit    config.Reservation
	byClass bool
}

// site reserves the address or prefix for a place.
func (c placeCase) site(place string) *config.Config {
	r := c.unit
	if c.byClass {
		r.Class = []string{place}
	} else {
		r.CircuitID = texts(place)
	}
	site := office(oldDeviceGone)
	site.Classes = []config.Class{{Name: "a", Test: "true"}, {Name: "b", Test: "true"}}
	prefixes := poolOf(netip.MustParsePrefix("2001:db8:100::/48"))
	prefixes.Length = 56
	site.Subnets = append(site.Subnets, config.Subnet{
		Prefix: netip.MustParsePrefix("2001:db8::/64"), Pools: []config.Pool{*prefixes},
	})
	subnet := &site.Subnets[1]
	if r.Address.Is4() {
		subnet = &site.Subnets[0]
	}
	subnet.Reservations = []config.Reservation{r}
	return site
}

// bind is a message of the client from a place. An IPv4 client that has left its port shows no port at all,
// because it would get a NAK otherwise.
func (c placeCase) bind(mode Mode, place string) Bind {
	b := Bind{Client: c.client, Link: c.link, Addr: c.unit.Address, Mode: mode}
	if c.unit.Prefix.IsValid() {
		b.Addr = c.unit.Prefix.Addr()
		b.Bits = uint8(c.unit.Prefix.Bits())
	}
	switch {
	case c.byClass:
		b.Client.Classes = []string{place}
		b.Client.RelayInfo = portInfo("trunk", "")
	case mode == Selecting || b.Addr.Is6():
		b.Client.RelayInfo = portInfo(place, "")
	default:
		b.Mode = InitReboot
	}
	return b
}

func TestReplaced_P6_AHolderThatLeavesItsPlaceIsNotGone(t *testing.T) {
	for name, c := range placeCases() {
		for _, level := range []uint32{feature.LeftPlaces - 1, Level} {
			t.Run(fmt.Sprint(name, " at level ", level), func(t *testing.T) {
				w := newWorldAt(t, level, c.site("a"))
				w.must(c.bind(Selecting, "a"))
				a := w.must(c.bind(Rebinding, "b")).Lease.Addr.String()
				if w.view().Replaced(new(w.lease(a))) {
					t.Error("got a replaced device, although no reservation has changed")
				}
				w.must(PutNode{Node: Node{ID: nodeA, Name: "a", Level: Level}})
				w.must(SetLevel{Level: Level})
				if w.view().Replaced(new(w.lease(a))) {
					t.Error("got a replaced device after the level was raised")
				}
			})
		}
	}
}

func TestReplaced_AnAddressPassesToAnotherPlace(t *testing.T) {
	for name, c := range placeCases() {
		w := newWorld(t, c.site("a"))
		a := w.must(c.bind(Selecting, "a")).Lease.Addr.String()
		w.must(SetConfig{Expected: 1, Config: c.site("b")})
		if !w.view().Replaced(new(w.lease(a))) {
			t.Errorf("%s: got no replaced device", name)
		}
	}
}
