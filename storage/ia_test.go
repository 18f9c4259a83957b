package storage

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// floor is the link of all IPv6 clients in these tests.
const floor = "floor/6"

// duid is the DUID of machine n.
func duid(n byte) []byte { return []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, n} }

// host returns an IA_NA of machine n, router an IA_PD.
func host(n byte, iaid ...uint32) Client {
	return Client{Key: lease.AddressesKey(append(iaid, 1)[0], duid(n))}
}

func router(n byte, iaid ...uint32) Client {
	return Client{Key: lease.PrefixesKey(append(iaid, 1)[0], duid(n))}
}

func rapid6(c Client, wish string, bits uint8) Bind {
	b := Bind{Client: c, Link: floor, Bits: bits, Mode: Rapid}
	if wish != "" {
		b.Addr = addr(wish)
	}
	return b
}

// hosts returns a subnet with a pool of addresses. delegated returns a subnet with prefixes of the given
// length.
func hosts(net string) *config.CompiledSubnet {
	p := netip.MustParsePrefix(net)
	return &config.CompiledSubnet{Subnet: &config.Subnet{Prefix: p}, Pools: []*config.CompiledPool{{Pool: poolOf(p)}}}
}

func delegated(net string, length uint8) *config.CompiledSubnet {
	s := hosts(net)
	s.Delegates, s.Pools[0].Length = true, length
	return s
}

func poolOf(p netip.Prefix) *config.Pool {
	return &config.Pool{Range: config.AddrRange{First: p.Addr(), Last: lease.LastOf(p.Addr(), uint8(p.Bits()))}}
}

// pinnedBefore adds a reservation for machine n to a subnet.
func pinnedBefore(s *config.CompiledSubnet, n byte, a, prefix string) *config.CompiledSubnet {
	r := &config.CompiledReservation{Reservation: &config.Reservation{DUID: [][]byte{duid(n)}}}
	if a != "" {
		r.Address = addr(a)
	}
	if prefix != "" {
		r.Prefix = netip.MustParsePrefix(prefix)
	}
	s.Reserved = append(s.Reserved, r)
	return s
}

// new6 returns a world with the office and these IPv6 subnets.
func new6(t rapid.TB, subnets ...*config.CompiledSubnet) *world {
	w := newWorld(t, office())
	w.serve6(subnets...)
	return w
}

func (w *world) serve6(subnets ...*config.CompiledSubnet) {
	c, problems := config.Compile(office())
	if len(problems) > 0 {
		w.t.Fatal(problems)
	}
	c.AddIPv6(floor, subnets...)
	w.s.config = c
}

// TestJoint_EachIAHasAStatusOfItsOwn_P12_P17: a router gets its address even if no prefix is left, and vice
// versa.
func TestJoint_EachIAHasAStatusOfItsOwn_P12_P17(t *testing.T) {
	w := new6(t, hosts("2001:db8:67::/64"), delegated("2001:db8:1000::/55", 56))
	both := func(n byte) Batch {
		return Batch{Commands: []Command{rapid6(host(n), "", 0), rapid6(router(n), "::", 56)}}
	}
	for n, want := range map[byte][]Refusal{1: {Granted, Granted}, 2: {Granted, Granted}} {
		r := w.must(both(n))
		if got := []Refusal{r.Parts[0].Refusal, r.Parts[1].Refusal}; !slices.Equal(got, want) {
			t.Errorf("machine %d: %v", n, got)
		}
		if p := r.Parts[1].Lease; p.Bits != 56 || p.Client != router(n).Key {
			t.Errorf("machine %d got %+v", n, p)
		}
		again := w.must(both(n)) // P12
		if again.Parts[0].Lease.Addr != r.Parts[0].Lease.Addr || again.Parts[1].Lease.Addr != r.Parts[1].Lease.Addr {
			t.Errorf("P12: machine %d got %+v, then %+v", n, r.Parts, again.Parts)
		}
	}
	r := w.must(both(3))
	if r.Parts[0].Refusal != Granted || r.Parts[1].Refusal != Exhausted {
		t.Errorf("without a prefix left: %+v", r.Parts)
	}
	turned := w.must(Batch{Commands: []Command{rapid6(router(4), "::", 56), rapid6(host(4), "", 0)}})
	if turned.Parts[0].Refusal != Exhausted || !turned.Parts[1].Lease.Addr.IsValid() {
		t.Errorf("the prefix first: %+v", turned.Parts)
	}
	w.must(Batch{Commands: []Command{Release{Addr: r.Parts[0].Lease.Addr, Key: host(3).Key}}})
	if l, _ := w.s.leases.Get(r.Parts[0].Lease.Addr); l.Status != lease.Released {
		t.Errorf("released as a part: %+v", l)
	}
	anomalies := w.s.anomalies
	for _, c := range []Batch{{}, {Commands: []Command{Tick{}}}, {Commands: []Command{Batch{}}},
		{Commands: slices.Repeat([]Command{rapid6(host(1), "", 0)}, BatchCommandsMax+1)}} {
		w.want(Internal, c)
	}
	if w.s.anomalies != anomalies+4 {
		t.Errorf("%d anomalies", w.s.anomalies-anomalies)
	}
}

// TestJoint_APartSeesWhatTheOneBeforeItDid_P1: two IAs of one message never get the same address or prefix.
func TestJoint_APartSeesWhatTheOneBeforeItDid_P1(t *testing.T) {
	w := new6(t, hosts("2001:db8:67::/64"), delegated("2001:db8:1000::/52", 56))
	r := w.must(Batch{Commands: []Command{
		rapid6(router(1, 1), "2001:db8:1000:100::", 56), rapid6(router(1, 2), "2001:db8:1000:100::", 56),
		rapid6(host(1, 1), "2001:db8:67::7", 0), rapid6(host(1, 2), "2001:db8:67::7", 0),
	}})
	seen := map[netip.Addr]bool{}
	for i, p := range r.Parts {
		if p.Refusal != Granted || seen[p.Lease.Addr] {
			t.Errorf("part %d: %v, %v", i, p.Refusal, p.Lease.Addr)
		}
		seen[p.Lease.Addr] = true
	}
}

// Routers keep prefixes of the old length until their bookings end, and no client gets an overlapping prefix
// before R.
func TestBind_V6_ChangeOfLength_P1_P3_P6(t *testing.T) {
	w := new6(t, delegated("2001:db8:1000::/52", 56))
	old := w.must(rapid6(router(1), "", 0)).Lease
	for _, length := range []uint8{60, 54} {
		w.serve6(delegated("2001:db8:1000::/52", length))
		inside := netip.PrefixFrom(old.Addr, int(length)).Masked().Addr()
		for _, mode := range []Mode{Selecting, Renewing, Rebinding} {
			w.want(map[Mode]Refusal{Selecting: InUse, Renewing: InUse, Rebinding: InUse}[mode],
				Bind{Client: router(2), Link: floor, Addr: inside, Bits: length, Mode: mode})
		}
		for n := byte(2); n < 5; n++ {
			l := w.must(rapid6(router(n), inside.String(), length)).Lease
			if l.Bits != length || plotOf(&l).Overlaps(plotOf(&old)) {
				t.Errorf("router %d got %v/%d beside %v/%d", n, l.Addr, l.Bits, old.Addr, old.Bits)
			}
			w.must(DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true})
		}
		if r := w.must(Bind{Client: router(1), Link: floor, Addr: old.Addr, Bits: 56, Mode: Renewing}); r.Lease.Booked != old.Booked {
			t.Errorf("the booking of a prefix that is to leave was raised: %+v", r.Lease)
		}
	}
	w.serve6(delegated("2001:db8:1000::/52", 60))
	w.after(lease.Seconds(old.Reusable-w.s.clock), Tick{})
	l := w.must(Bind{Client: router(2), Link: floor, Addr: old.Addr, Bits: 60, Mode: Selecting}).Lease
	if _, ok := w.s.leases.At(old.Addr, 56, w.s.clock); !ok || l.Bits != 60 || w.s.leases.Len() != 1 {
		t.Errorf("after R the new prefix does not stand in the place of the old one: %+v", l)
	}
}

// A prefix that was offered to a router before the length changed does not come back.
func TestBind_V6_OverAnOldOffer_P3(t *testing.T) {
	w := new6(t, delegated("2001:db8:1000::/52", 60))
	inside, over := addr("2001:db8:1000:110::"), addr("2001:db8:1000:100::")
	w.must(Bind{Client: router(2), Link: floor, Addr: inside, Bits: 60, Mode: Selecting})
	w.after(100_000, Tick{})
	if l := w.must(Offer{Client: router(1), Link: floor, Wish: inside, Bits: 60}).Lease; l.Addr != inside || l.Booked == 0 {
		t.Fatalf("on offer is %+v", l)
	}
	w.after(100_000, Tick{})
	w.serve6(delegated("2001:db8:1000::/52", 56))
	w.must(rapid6(router(1), over.String(), 56))
	if l, ok := w.s.leases.Get(over); !ok || l.Bits != 56 || l.Client != router(1).Key {
		t.Errorf("the router got %v/56, and there is %+v", over, l)
	}
}

func plotOf(l *lease.Lease) netip.Prefix {
	if l.Bits == 0 {
		return netip.PrefixFrom(l.Addr, 128)
	}
	return netip.PrefixFrom(l.Addr, int(l.Bits))
}

// TestBind_V6_HintOfLength: a router gets the length that it prefers, otherwise a shorter prefix, otherwise a
// longer one.
func TestBind_V6_HintOfLength(t *testing.T) {
	w := new6(t, delegated("2001:db8:1000::/52", 64), delegated("2001:db8:2000::/52", 56), delegated("2001:db8:3000::/44", 48),
		hosts("2001:db8:67::/64"))
	for i, c := range []struct{ hint, want uint8 }{{0, 64}, {56, 56}, {60, 56}, {52, 48}, {40, 48}, {64, 64}, {72, 64}} {
		b := rapid6(router(byte(i)), "", 0)
		if c.hint > 0 {
			b = rapid6(router(byte(i)), "::", c.hint)
		}
		if got := w.must(b).Lease.Bits; got != c.want {
			t.Errorf("who would like /%d gets /%d, want /%d", c.hint, got, c.want)
		}
		o := Offer{Client: router(byte(100 + i)), Link: floor, Bits: c.hint}
		if got := w.must(o).Lease; got.Bits != c.want || got.Status != lease.Offered {
			t.Errorf("who would like /%d is offered %+v, want /%d", c.hint, got, c.want)
		}
	}
}

// The first IA of a machine gets the reservation, and a second IA gets something else. Other clients get
// nothing that overlaps a reserved prefix.
func TestBind_V6_Reserved_P5(t *testing.T) {
	net := pinnedBefore(hosts("2001:db8:67::/64"), 7, "2001:db8:67::100", "2001:db8:1000:800::/56")
	w := new6(t, net, delegated("2001:db8:1000::/52", 60))
	first, second := w.must(rapid6(host(7, 1), "", 0)).Lease, w.must(rapid6(host(7, 2), "", 0)).Lease
	if first.Addr != addr("2001:db8:67::100") || second.Addr == first.Addr {
		t.Errorf("the IAs of a machine got %v and %v", first.Addr, second.Addr)
	}
	w.want(InUse, Bind{Client: host(7, 2), Link: floor, Addr: first.Addr, Mode: Selecting})
	w.want(Reserved, Bind{Client: host(8), Link: floor, Addr: first.Addr, Mode: Selecting})
	if l := w.must(rapid6(router(7), "", 0)).Lease; l.Addr != addr("2001:db8:1000:800::") || l.Bits != 56 {
		t.Errorf("the router got %v/%d", l.Addr, l.Bits)
	}
	w.must(DeleteLease{Addr: addr("2001:db8:1000:800::"), Bits: 56, Force: true})
	w.want(NotInPool, Bind{Client: router(8), Link: floor, Addr: addr("2001:db8:1000:810::"), Bits: 60, Mode: Selecting})
	w.want(Reserved, Bind{Client: router(8), Link: floor, Addr: addr("2001:db8:1000:800::"), Bits: 60, Mode: Selecting})
}

// TestBind_V6_Limits: the limits of leases per pool and of IAs per machine hold, whichever address is
// requested.
func TestBind_V6_Limits(t *testing.T) {
	net := hosts("2001:db8:67::/64")
	net.Pools[0].Limit = 20
	w := new6(t, net)
	if size := w.view().PoolUsage(net.Pools[0]).Size; size != 20 {
		t.Errorf("the pool has room for %d", size)
	}
	for iaid := range uint32(iasPerMachine) {
		w.must(rapid6(host(1, iaid+1), "", 0))
	}
	w.want(TooMany, Bind{Client: host(1, 99), Link: floor, Addr: addr("2001:db8:67::99"), Mode: Selecting})
	for n := byte(2); n < 6; n++ {
		w.must(rapid6(host(n), "", 0))
	}
	w.want(Exhausted, rapid6(host(6), "", 0))
	w.want(Exhausted, rapid6(host(6), "2001:db8:67::99", 0))
	w.want(Exhausted, Bind{Client: host(6), Link: floor, Addr: addr("2001:db8:67::99"), Mode: Selecting})
	w.must(rapid6(host(2), "", 0))
	if use := w.view().Use(net.Pools[0]); use != 1000 {
		t.Errorf("the pool is in use by %d thousandths", use)
	}
}

// TestBind_V6_Refused: clients get no address of the other protocol, no invalid prefix, and nothing at all
// below feature level 3.
func TestBind_V6_Refused(t *testing.T) {
	subnets := []*config.CompiledSubnet{hosts("2001:db8:67::/64"), delegated("2001:db8:1000::/52", 56)}
	w := new6(t, subnets...)
	for name, b := range map[string]Bind{
		"IPv4 for an IA":            {Client: host(1), Link: link, Addr: addr("10.67.0.12")},
		"IPv6 for a DHCPv4 client":  {Client: client(1), Link: floor, Addr: addr("2001:db8:67::1")},
		"a prefix for an IA_NA":     {Client: host(1), Link: floor, Addr: addr("2001:db8:1000::"), Bits: 56},
		"an address for an IA_PD":   {Client: router(1), Link: floor, Addr: addr("2001:db8:67::1")},
		"a prefix with bits set":    {Client: router(1), Link: floor, Addr: addr("2001:db8:1000::1"), Bits: 56},
		"a prefix of length 128":    {Client: router(1), Link: floor, Addr: addr("2001:db8:1000::"), Bits: 128},
		"a length for IPv4":         {Client: client(1), Link: link, Addr: addr("10.67.0.12"), Bits: 24},
		"a length without a prefix": {Client: router(1), Link: floor, Bits: 56},
	} {
		if b.Mode = Selecting; w.do(b).Refusal != Internal {
			t.Errorf("%s: not refused", name)
		}
	}
	w.want(Exhausted, Bind{Client: client(1), Link: floor, Mode: Selecting})
	w.want(Exhausted, Bind{Client: host(1), Link: link, Mode: Selecting})
	low := newWorldAt(t, feature.IPv6-1, office())
	commands := []Command{
		rapid6(host(1), "", 0), Batch{Commands: []Command{rapid6(host(1), "", 0)}}, Offer{Client: router(1), Link: link},
	}
	for _, c := range commands {
		low.want(WrongLevel, c)
		if MinLevel(c) != 3 {
			t.Errorf("%#v is written below feature level 3", c)
		}
	}
	for _, c := range []Command{selecting(1, "10.67.0.12"), Offer{Client: client(1)}, Release{Key: client(1).Key}} {
		if MinLevel(c) != 1 {
			t.Errorf("%#v needs feature level %d", c, MinLevel(c))
		}
	}
	six := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("2001:db8::/64")}}}
	if MinLevel(SetConfig{Config: six}) != 3 || low.do(SetConfig{Config: six, Expected: 1}).Refusal != WrongLevel {
		t.Error("P16: a configuration with IPv6 is written below feature level 3")
	}
}

// TestBind_V6_Firmware: a boot loader uses a new IAID at each start. Its lease passes to the operating
// system, but only on the same machine (W-024).
func TestBind_V6_Firmware(t *testing.T) {
	w := new6(t, pinnedBefore(hosts("2001:db8:67::/64"), 7, "2001:db8:67::100", ""))
	loader := host(7, 0xdead)
	loader.Firmware = true
	w.must(rapid6(loader, "", 0))
	w.want(Reserved, Bind{Client: host(8), Link: floor, Addr: addr("2001:db8:67::100"), Mode: Selecting})
	if a := w.must(rapid6(host(7), "", 0)).Lease.Addr; a != addr("2001:db8:67::100") {
		t.Errorf("the system got %v, what is reserved has the loader", a)
	}
}

// TestSnapshot_V6_P14 restores leases of both kinds.
func TestSnapshot_V6_P14(t *testing.T) {
	w := new6(t, hosts("2001:db8:67::/64"), delegated("2001:db8:1000::/52", 56))
	w.must(Batch{Commands: []Command{rapid6(host(1), "", 0), rapid6(router(1), "", 0)}})
	w.must(selecting(1, "10.67.0.12"))
	var b bytes.Buffer
	if _, err := w.s.Freeze().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	again, err := Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	if again.Digest() != w.s.Digest() || again.leases.Len() != 3 {
		t.Errorf("%d leases restored", again.leases.Len())
	}
}

// claim is an address or a prefix that a client uses until an instant of real time, in milliseconds.
type claim struct {
	key   lease.Key
	what  netip.Prefix
	until int64
}

// A machine draws a new IAID at each start. It gets leases until it has taken its part of the pool.
func TestBind_V6_ReleasedIAs(t *testing.T) {
	const tries = 200
	for name, c := range map[string]struct {
		level    uint32
		subnet   *config.CompiledSubnet
		others   byte
		releases bool
		want     int
	}{
		"a large pool":      {Level, hosts("2001:db8:67::/64"), 0, true, tries},
		"256 prefixes":      {Level, delegated("2001:db8:1000::/48", 56), 0, true, iasPerMachine + 25},
		"a half-full pool":  {Level, delegated("2001:db8:1000::/48", 56), 128, true, iasPerMachine},
		"without a release": {Level, hosts("2001:db8:67::/64"), 0, false, iasPerMachine},
		"an older level":    {feature.ReleasedIAs - 1, hosts("2001:db8:67::/64"), 0, true, iasPerMachine},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldAt(t, c.level, office())
			w.serve6(c.subnet)
			ia := host
			if c.subnet.Delegates {
				ia = router
			}
			for n := range c.others {
				w.must(rapid6(ia(n+2), "", 0))
			}
			got := 0
			for iaid := range uint32(tries) {
				r := w.do(rapid6(ia(1, iaid), "", 0))
				if r.Refusal != Granted {
					break
				}
				got++
				if l := r.Lease; c.releases {
					w.must(Release{Key: l.Client, Addr: l.Addr, Bits: l.Bits})
				}
			}
			if got != c.want {
				t.Errorf("%d starts got a lease, want %d", got, c.want)
			}
		})
	}
}
