package dhcp4

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// classesOf maps the last octet of a client's hardware address to its classes.
type classesOf map[byte][]string

func (c classesOf) Of(q *Query, _ *dhcp.Ingress, _ []byte, _ bool) ([]string, []error) {
	if c == nil {
		return nil, []error{errors.New("class phones: failed")}
	}
	return c[q.CHAddr[5]], nil
}

// classyWorld is the network of the tests with classes, in which client 7 is a phone.
func classyWorld(t *testing.T, change func(*config.Config)) *world {
	t.Helper()
	c := testConfig()
	c.Classes = []config.Class{{Name: "phones", Test: "true"}, {Name: "late", Test: "true"}}
	if change != nil {
		change(c)
	}
	w := newWorld(t, c)
	w.self.Classes = classesOf{7: {"phones"}}
	return w
}

// In a shared network, any subnet that is open to the client can be used. The shared network itself can also
// be restricted.
func TestDiscover_V4_113_GuardsInASharedNetwork(t *testing.T) {
	floor := func(i byte) (*Query, *dhcp.Ingress) {
		return query(Discover, i).from("10.69.0.1", ""), relayed("10.69.0.1")
	}
	first, second := netip.MustParsePrefix("10.69.0.0/24"), netip.MustParsePrefix("10.70.0.0/24")
	for _, c := range []struct {
		name         string
		change       func(*config.Config)
		phone, other netip.Prefix // zero: no offer
	}{
		{"one subnet each", func(c *config.Config) {
			c.Subnets[2].Classes, c.Subnets[3].Classes = []string{"phones"}, []string{"not-phones"}
		}, first, second},
		{"a subnet for nobody else", func(c *config.Config) {
			c.Subnets[2].Classes, c.Subnets[3].Classes = []string{"not-phones"}, []string{"late"}
		}, netip.Prefix{}, first},
		{"the network", func(c *config.Config) {
			c.SharedNetworks[0].Classes = []string{"phones"}
			c.Subnets[2].Classes = []string{"late"}
		}, second, netip.Prefix{}},
		{"a subnet, and a pool in it", func(c *config.Config) {
			c.Subnets[2].Classes = []string{"phones", "late"}
			c.Subnets[2].Pools[0].Classes = []string{"late"}
		}, second, second},
	} {
		w := classyWorld(t, c.change)
		for i, want := range map[byte]netip.Prefix{7: c.phone, 8: c.other} {
			a := w.exchange(floor(i))
			if want.IsValid() && (a.verdict() != "OFFER" || !want.Contains(a.msg.YIAddr)) ||
				!want.IsValid() && a.why != outcome.NoOpenPool {
				t.Errorf("V4-113 %s: client %d gets %v, want an address of %v", c.name, i, a, want)
			}
		}
	}
}

// A reservation in a subnet that is closed to its client does not apply, and no other client gets the
// address.
func TestDiscover_GuardBeforeReservation(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) { c.Subnets[0].Classes = []string{"phones"} })
	w.self.Classes = classesOf{0x51: {"phones"}}
	if a := w.exchange(query(Discover, 0x51), heard("", "")); a.msg.YIAddr != ip("10.67.0.50") {
		t.Errorf("open: %v, want the reserved 10.67.0.50", a)
	}
	w.self.Classes = classesOf{8: {"phones"}}
	if a := w.exchange(query(Discover, 0x51), heard("", "")); a.why != outcome.NoOpenPool {
		t.Errorf("shut: %v, want silence", a)
	}
	q := query(Request, 8, with(opt4.RequestedAddress, "10.67.0.50"), with(opt4.ServerID, addrN1))
	if a := w.exchange(q, heard("", "")); a.verdict() != nak || a.result.Refusal != storage.Reserved {
		t.Errorf("another: %v, want a NAK", a)
	}
}

func TestDiscover_V4_089_ReservationOnlyPool(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) {
		c.Subnets[0].Pools[0].Classes = []string{"known"}
		c.Subnets[0].Reservations[0].Address = netip.Addr{}
	})
	if a := w.exchange(query(Discover, 8), heard("", "")); a.why != outcome.NoOpenPool {
		t.Errorf("V4-089 unknown client: %v, want silence", a)
	}
	if a := w.exchange(query(Discover, 0x51), heard("", "")); a.verdict() != "OFFER" {
		t.Errorf("V4-089 known client: %v, want an OFFER", a)
	}
}

// deny denies service to phones.
func deny(c *config.Config) { c.Deny = []string{"phones"} }

func TestDecide_V4_088_DeniedClientsHearNothing(t *testing.T) {
	sid := with(opt4.ServerID, addrN1)
	for _, c := range []struct {
		name string
		q    *Query
		in   *dhcp.Ingress
	}{
		{"DISCOVER", query(Discover, 7), heard("", "")},
		{"REQUEST selecting", query(Request, 7, with(opt4.RequestedAddress, "10.67.0.120"), sid), heard("", "")},
		{"REQUEST init-reboot", query(Request, 7, with(opt4.RequestedAddress, "10.67.0.120")), heard("", "")},
		{"REQUEST renewing", query(Request, 7).from("", "10.67.0.120"), heard("10.67.0.120", "10.67.0.2")},
		{"REQUEST rebinding", query(Request, 7).from("", "10.67.0.120"), heard("10.67.0.120", "")},
		{"INFORM", query(Inform, 7).from("", "10.67.0.120"), heard("10.67.0.120", "")},
	} {
		for _, holder := range []bool{false, true} {
			w := classyWorld(t, deny)
			if holder {
				w.self.Classes = classesOf{}
				bound(7, "10.67.0.120")(w)
				w.self.Classes = classesOf{7: {"phones"}}
			}
			if a := w.exchange(c.q, c.in); a.why != outcome.Filtered || a.d.Proposal.Command != nil {
				t.Errorf("V4-088 %s, holder %v: %v, want silence decided here", c.name, holder, a)
			}
			w.self.Classes = classesOf{}
			if d := w.decide(c.q, c.in); d.Silence == outcome.Filtered {
				t.Errorf("V4-088 %s: filtered though in no class", c.name)
			}
		}
	}
	w := classyWorld(t, nil)
	bound(7, "10.67.0.120")(w)
	w.reconfigure(func(c *config.Config) {
		c.Classes = []config.Class{{Name: "phones", Test: "true", Ignore: true}}
	})
	if a := w.exchange(query(Release, 7).from("", "10.67.0.120"), heard("10.67.0.120", "")); a.why != 0 ||
		a.result.Refusal != storage.Granted {
		t.Errorf("V4-088 RELEASE: %v, want it taken: the address is given back all the same", a)
	}
}

// Only the log can NAK a denied client, and only after the booking of the client's last address has ended
// (P13).
func TestRequest_V4_088_NakDenied(t *testing.T) {
	reboot := query(Request, 7, with(opt4.RequestedAddress, "10.67.0.120"))
	rebind := query(Request, 7).from("", "10.67.0.120")
	here := heard("10.67.0.120", "")
	told := func(c *config.Config) { deny(c); c.NakDenied = true }
	for _, c := range []struct {
		name   string
		q      *Query
		in     *dhcp.Ingress
		holder bool
		passed lease.Seconds
		want   verdict
		why    outcome.Outcome
	}{
		{"init-reboot of a stranger", reboot, heard("", ""), false, 0, nak, 0},
		{"rebinding of a stranger", rebind, here, false, 0, nak, 0},
		{"P13 init-reboot of the holder", reboot, heard("", ""), true, 60, silent, outcome.HolderWaits},
		{"P13 rebinding of the holder", rebind, here, true, 60, silent, outcome.HolderWaits},
		{"rebinding after its booking and the grace", rebind, here, true, 100_000, nak, 0},
		{"renewing", rebind, heard("10.67.0.120", "10.67.0.2"), false, 0, silent, outcome.Filtered},
		{"selecting", query(Request, 7, with(opt4.RequestedAddress, "10.67.0.120"), with(opt4.ServerID, addrN1)),
			heard("", ""), false, 0, silent, outcome.Filtered},
	} {
		w := classyWorld(t, nil)
		if c.holder {
			bound(7, "10.67.0.120")(w)
		}
		w.advance(c.passed)
		w.reconfigure(func(conf *config.Config) {
			conf.Classes = []config.Class{{Name: "phones", Test: "true"}}
			told(conf)
		})
		a := w.exchange(c.q, c.in)
		if a.verdict() != c.want || a.why != c.why || c.want == nak && a.result.Refusal != storage.Filtered {
			t.Errorf("V4-088 %s: %v, want %v (%d)", c.name, a, c.want, c.why)
		}
	}
	w := classyWorld(t, func(c *config.Config) { told(c); c.Authoritative = ptr(false) })
	if a := w.exchange(reboot, heard("", "")); a.why != outcome.UnknownClient {
		t.Errorf("V4-088 on a link that is not ours to deny on: %v, want silence", a)
	}
}

// The log denies by its own configuration, so a node that does not know about a denied class yet cannot
// assign an address.
func TestBind_V4_088_TheLogDeniesToo(t *testing.T) {
	w := classyWorld(t, nil)
	q := query(Request, 7, with(opt4.RequestedAddress, "10.67.0.120"), with(opt4.ServerID, addrN1))
	w.self.Waited = true
	d := w.decide(q, heard("", ""))
	w.reconfigure(func(c *config.Config) {
		c.Classes = []config.Class{{Name: "phones", Test: "true"}}
		deny(c)
	})
	b := d.Proposal.Command.(storage.Bind)
	b.Client.Classes = []string{"phones"}
	r := w.apply(b)
	if r.Refusal != storage.Filtered || w.lease("10.67.0.120").Booked != 0 {
		t.Errorf("refusal %d, want the client filtered", r.Refusal)
	}
	if _, why := Reply(&d, r, &Scratch{}); why != outcome.RefusedUnheard {
		t.Errorf("told (%d), want silence: the client was judged by another configuration", why)
	}
	if r := w.apply(storage.Offer{Client: b.Client, Link: d.Path.Link}); r.Refusal != storage.Filtered {
		t.Errorf("offer: refusal %d, want the client filtered", r.Refusal)
	}
}

// A client that a guard excludes first gets the remaining time of its booking, then no answer, then a NAK.
func TestRequest_V4_156_P13_GuardAgainstTheHolder(t *testing.T) {
	renew, in := query(Request, 7).from("", "10.67.0.120"), heard("10.67.0.120", "10.67.0.2")
	for _, change := range []func(*config.Config){
		func(c *config.Config) { c.Subnets[0].Classes = []string{"not-phones"} },
		func(c *config.Config) { c.Subnets[0].Pools[0].Classes = []string{"late"} },
	} {
		w := classyWorld(t, nil)
		bound(7, "10.67.0.120")(w)
		before := w.lease("10.67.0.120")
		w.reconfigure(func(c *config.Config) {
			c.Classes = []config.Class{{Name: "phones", Test: "true"}, {Name: "late", Test: "true"}}
			change(c)
		})
		w.advance(1800)
		a := w.exchange(renew, in)
		if l := w.lease("10.67.0.120"); a.verdict() != ack || a.result.AckedTime > 3600 || l.Booked != before.Booked {
			t.Errorf("P13 inside the booking: %v, booked until %d, was %d; want an ACK that raises nothing", a,
				l.Booked, before.Booked)
		}
		if e := w.apply(storage.Extend{Addr: ip("10.67.0.120"), Key: before.Client,
			Classes: []string{"phones"}}); e.Refusal != storage.NotInPool {
			t.Errorf("extend: refusal %d, want the booking not to be raised", e.Refusal)
		}
		w.advance(5400)
		if a = w.exchange(renew, in); a.why != outcome.HolderWaits {
			t.Errorf("P13 in the grace: %v, want silence", a)
		}
		w.advance(100_000)
		if a = w.exchange(renew, in); a.verdict() != nak {
			t.Errorf("V4-156 afterwards: %v, want a NAK", a)
		}
	}
}

// The settings of a class are sent to its clients in the OFFER and in every ACK. A reservation overrides
// them.
func TestReply_V4_064_SettingsOfClasses(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) {
		c.Classes[0].Settings = config.Settings{
			Lease:      config.LeaseTimes{Default: ptr(lease.Seconds(1200))},
			NextServer: ip("10.67.0.9"), BootFile: "phone.bin",
			Options:    []config.Option{option(7, 10, 67, 0, 7), option(opt4.DomainName, []byte("phones.example.org")...)},
			AlwaysSend: []uint8{7},
		}
		c.Classes[1].Settings = config.Settings{BootFile: "late.bin", Options: []config.Option{option(4, 10, 67, 0, 4)},
			AlwaysSend: []uint8{4}}
		c.Subnets[0].Pools[0].BootFile = "pool.bin"
		c.Subnets[0].Reservations[0].BootFile = "printer.bin"
	})
	w.self.Classes = classesOf{7: {"phones", "late"}, 0x51: {"phones"}}
	check := func(what string, m *Message, file string) {
		t.Helper()
		if m.File != file || m.SIAddr != ip("10.67.0.9") {
			t.Errorf("V4-064 %s: file %q siaddr %v, want %q and 10.67.0.9", what, m.File, m.SIAddr, file)
		}
		wantOption(t, m, opt4.DomainName, []byte("phones.example.org"))
		wantOption(t, m, 7, []byte{10, 67, 0, 7})
		wantOption(t, m, opt4.LeaseTime, seconds(1200))
	}
	a := w.exchange(query(Discover, 7), heard("", ""))
	check("OFFER", &a.msg, "phone.bin")
	wantOption(t, &a.msg, 4, []byte{10, 67, 0, 4}) // The second class adds options that the first does not set.
	got := a.msg.YIAddr
	a = w.exchange(query(Request, 7, with(opt4.RequestedAddress, got), with(opt4.ServerID, addrN1)), heard("", ""))
	check("ACK", &a.msg, "phone.bin")
	a = w.exchange(query(Discover, 0x51), heard("", ""))
	check("reservation", &a.msg, "printer.bin")
	a = w.exchange(query(Discover, 8), heard("", ""))
	if a.msg.File != "pool.bin" || slices.Contains(a.msg.codes(), 7) {
		t.Errorf("V4-064 another client: file %q, options %v; want the pool's", a.msg.File, a.msg.codes())
	}
	// A local renewal, and the later proposal for it, use the same classes.
	w.advance(400)
	renew := query(Request, 7).from("", got.String())
	a = w.exchange(renew, heard(got.String(), "10.67.0.2"))
	if a.d.Proposal.Command != nil || a.d.Answer.Extend != nil {
		t.Fatalf("renewal: %v later %+v, want an ACK from this node alone", a, a.d.Answer.Extend)
	}
	check("renewal", &a.msg, "phone.bin")
	w.advance(400)
	a = w.exchange(renew, heard(got.String(), "10.67.0.2"))
	if a.d.Proposal.Command != nil || a.d.Answer.Extend == nil || !slices.Equal(a.d.Answer.Extend.Classes, a.d.Classes) {
		t.Fatalf("renewal: %v later %+v, want the booking raised for the same classes", a, a.d.Answer.Extend)
	}
	if r := w.apply(*a.d.Answer.Extend); r.AckedTime != 1200 || r.Refusal != storage.Granted {
		t.Errorf("extend: told %d refusal %d, want the 1200 s of the class", r.AckedTime, r.Refusal)
	}
}

// An ACK agrees with the preceding OFFER, even if the class has been removed in the meantime.
func TestRequest_V4_067_HA_014_ClassesOfTheOffer(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) { c.Classes[0].BootFile = "phone.bin" })
	a := w.exchange(query(Discover, 7), heard("", ""))
	w.reconfigure(func(*config.Config) {})
	w.self.Classes = nil
	a = w.exchange(query(Request, 7, with(opt4.RequestedAddress, a.msg.YIAddr), with(opt4.ServerID, addrN1)),
		heard("", ""))
	if a.verdict() != ack || a.msg.File != "phone.bin" {
		t.Errorf("V4-067 %v with file %q, want the ACK to agree with the OFFER", a, a.msg.File)
	}
}

// The errors of class tests are passed on, whatever the outcome of the message is.
func TestDecide_ClassErrors(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) { c.Subnets[0].Pools[0].Classes = []string{"phones"} })
	w.self.Classes = classesOf(nil)
	if d := w.decide(query(Discover, 7), heard("", "")); d.Silence != outcome.NoOpenPool || len(d.ClassErrors) != 1 {
		t.Errorf("why %d, errors %v; want no address, and to hear why", d.Silence, d.ClassErrors)
	}
}

// A configuration without classes, or with classes that have no effect, costs nothing.
func TestDecide_NoClassesNoCost(t *testing.T) {
	q, in := query(Discover, 8), heard("", "")
	allocations := func(w *world) float64 {
		w.self.Upper = w.now + 1
		return testing.AllocsPerRun(100, func() { Decide(w.view(), q, in, &w.self) })
	}
	without := newWorld(t, testConfig())
	idle := classyWorld(t, nil)
	idle.self.Classes = nil // As in the server when no class is used.
	if named := idle.view().Config().Named; len(named) > 0 {
		t.Fatalf("%v decide about something", named)
	}
	if a, b := allocations(without), allocations(idle); a != b {
		t.Errorf("%v allocations without classes, %v with idle ones", a, b)
	}
}

// byCircuit classifies clients by their circuit, which is the only sub-option of option 82.
type byCircuit struct{}

func (byCircuit) Of(_ *Query, _ *dhcp.Ingress, relayInfo []byte, _ bool) ([]string, []error) {
	if string(relayInfo) == "\x01\x01\x07" {
		return []string{"phones"}, nil
	}
	return nil, nil
}

// A renewal bypasses the relay agent, so its client is assumed to be on the same circuit.
func TestRequest_V4_155_ClassesByTheRelayOfLastTime(t *testing.T) {
	w := classyWorld(t, func(c *config.Config) {
		c.Subnets[1].Pools[0].Classes = []string{"phones"}
		c.Classes[0].BootFile = "phone.bin"
	})
	w.self.Classes = byCircuit{}
	rai := with(opt4.RelayInfo, []byte{1, 1, 7})
	q := query(Request, 1, with(opt4.RequestedAddress, "10.68.0.120"), with(opt4.ServerID, addrN1), rai)
	if a := w.exchange(q.from("10.68.0.1", ""), relayed("10.68.0.1")); a.verdict() != ack {
		t.Fatalf("%v, want an ACK", a)
	}
	renew, in := query(Request, 1).from("", "10.68.0.120"), heard("10.68.0.120", "10.67.0.2")
	for i, passed := range []lease.Seconds{1800, 1800, 1800} {
		w.advance(passed)
		a := w.exchange(renew, in)
		if a.verdict() != ack || a.msg.File != "phone.bin" || a.result.AckedTime != 3600 {
			t.Fatalf("V4-155 renewal %d: %v with file %q, told %d; want a full ACK of the class", i, a, a.msg.File,
				a.result.AckedTime)
		}
		if a.d.Answer.Extend != nil {
			w.must(*a.d.Answer.Extend)
		}
	}
	// A client that does not hold the address is not on the holder's circuit.
	if a := w.exchange(query(Request, 2).from("", "10.68.0.120"), in); slices.Contains(a.d.Classes, "phones") {
		t.Errorf("V4-155 another client: classes %v", a.d.Classes)
	}
}

// A denied client gets no more information on an unknown link than on other links.
func TestRequest_V4_144_V4_088_DeniedOnAnUnknownLink(t *testing.T) {
	q, in := query(Request, 7, with(opt4.RequestedAddress, "10.99.0.9")).from("10.99.0.1", ""), relayed("10.99.0.1")
	for _, told := range []bool{false, true} {
		w := classyWorld(t, func(c *config.Config) { deny(c); c.NAKUnknownLinks, c.NakDenied = true, told })
		a := w.exchange(q, in)
		if told && a.verdict() != nak || !told && a.why != outcome.Filtered {
			t.Errorf("V4-088 told %v: %v", told, a)
		}
	}
}
