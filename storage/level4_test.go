package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// atLevels runs a test below feature.Clients, at it, and at the newest level. pick returns the result that
// applies at the level.
func atLevels(t *testing.T, c *config.Config, run func(w *world, pick func(before, now Refusal) Refusal)) {
	t.Helper()
	run(newWorldAt(t, feature.Clients-1, c), func(before, _ Refusal) Refusal { return before })
	run(newWorldAt(t, feature.Clients, c), func(_, now Refusal) Refusal { return now })
	run(newWorld(t, c), func(_, now Refusal) Refusal { return now })
}

func TestBind_RenumberedLink_P13_P3(t *testing.T) {
	const a = "10.68.0.12"
	atLevels(t, office(otherSubnet), func(w *world, pick func(_, _ Refusal) Refusal) {
		had := w.must(Bind{Client: client(1), Link: "10.68.0.0/24", Addr: addr(a), Mode: Selecting}).Lease
		then()(w)
		for _, mode := range []Mode{InitReboot, Renewing, Rebinding} {
			w.want(pick(HolderWaits, NotOnLink), bindIn(mode, 1, a))
		}
		if l := w.lease(a); l != had {
			t.Errorf("the refusals changed %+v to %+v", had, l)
		}
	})
}

func TestBind_CarriedToAnotherPort_P13_P6_V4_146(t *testing.T) {
	const a = "10.67.0.50"
	from := func(mode Mode, c Client) Bind { return Bind{Client: c, Link: link, Addr: addr(a), Mode: mode} }
	for _, r := range []config.Reservation{{CircuitID: texts("east")}, {Class: []string{"bots"}}} {
		r.Address = addr(a)
		atLevels(t, office(reserve(r)), func(w *world, pick func(_, _ Refusal) Refusal) {
			had := w.must(from(Selecting, at(1, "east", "bots"))).Lease
			w.want(pick(Granted, Reserved), from(Rebinding, at(1, "west")))
			w.want(pick(Granted, Reserved), from(InitReboot, at(1, "west")))
			w.want(InUse, from(Selecting, at(2, "east", "bots"))) // The NAK may have been lost.
			if l := w.lease(a); l.Reusable != had.Reusable {
				t.Errorf("the address is reusable from %d, want %d", l.Reusable, had.Reusable)
			}
		})
	}
	// The address was reserved for another port after the client got it, so the client has not left that port.
	w := newWorld(t, office())
	w.must(onPort(selecting(1, "10.67.0.12"), "east", "sw"))
	then(reserve(config.Reservation{CircuitID: texts("north"), Address: addr("10.67.0.12")}))(w)
	w.want(Granted, onPort(bindIn(Rebinding, 1, "10.67.0.12"), "west", "sw"))
}

func TestBind_ReservedWithoutALease_P5_V4_143(t *testing.T) {
	const a = "10.67.0.15"
	for _, mode := range []Mode{InitReboot, Renewing, Rebinding} {
		atLevels(t, office(printer(a)), func(w *world, pick func(_, _ Refusal) Refusal) {
			if r := w.do(bindIn(mode, 2, a)); r.Refusal == Granted {
				t.Errorf("mode %d: another client got the reserved address", mode)
			}
			w.want(pick(UnknownClient, Granted), bindIn(mode, 1, a))
		})
		w := newWorld(t, office())
		w.must(selecting(2, a))
		then(printer(a))(w)
		if r := w.do(bindIn(mode, 1, a)); r.Refusal == Granted {
			t.Errorf("mode %d: the client got its reserved address while another client has it", mode)
		}
	}
}

// A RELEASE right after the ACK frees the address, unless it may belong to an earlier grant.
func TestRelease_RightAfterTheACK_P8_P1(t *testing.T) {
	const a = "10.67.0.12"
	// b binds, e extends, + waits for 3 s, 0 to 9 release with that XID, o is an operator's release.
	for steps, want := range map[string]Refusal{
		"b1": Granted, "be1": Granted, "b1b2": Granted, "bb+1": Granted, "bb+o": Granted,
		"bb1": InUse, "b+b1": InUse, "bbe1": InUse, "b1b1": InUse, "bb2b1": InUse, "b0": InUse,
	} {
		atLevels(t, office(earlyReuse), func(w *world, pick func(_, _ Refusal) Refusal) {
			for _, step := range steps {
				switch now := w.s.clock; step {
				case 'b':
					w.after(0, selecting(1, a))
				case 'e':
					w.after(0, Extend{Addr: addr(a), Key: client(1).Key})
				case '+':
					w.after(releaseBlur, Tick{})
				case 'o':
					w.after(0, ReleaseLease{Addr: addr(a)})
				default:
					w.after(0, Release{Addr: addr(a), Key: client(1).Key, XID: uint32(step - '0'), Heard: now, Knew: now})
				}
			}
			before := InUse
			if steps == "bb+1" || steps == "bb+o" {
				before = Granted
			}
			if r := w.do(selecting(2, a)); r.Refusal != pick(before, want) {
				t.Errorf("level %d, %s: the next client gets %v, want %v", w.s.level, steps, r.Refusal, pick(before, want))
			}
		})
	}
}

const reservedSix = "2001:db8:67::77"

// rack returns a configuration with an IPv6 subnet in which r reserves reservedSix.
func rack(r config.Reservation) *config.Config {
	r.Address = addr(reservedSix)
	return &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("2001:db8:67::/64"), Reservations: []config.Reservation{r},
	}}}
}

// onCard returns an IA with the DUID of machine n on the card of machine card, which is unknown if card is 0.
func onCard(n byte, iaid uint32, card byte) Client {
	c := host(n, iaid)
	if c.Succeeds = true; card != 0 {
		c.HType, c.CHAddr = 1, client(card).CHAddr
	}
	return c
}

func takeReserved(c Client) Bind {
	return Bind{Client: c, Link: "2001:db8:67::/64", Addr: addr(reservedSix), Mode: Selecting}
}

func TestBind_V6_NextSystemOnTheCard_P5_P1(t *testing.T) {
	byDUID := config.Reservation{DUID: [][]byte{duid(1)}}
	byCard := config.Reservation{Hardware: texts(client(1).CHAddr)}
	byPort := config.Reservation{CircuitID: texts("east")}
	off := rack(byDUID)
	off.Identity.FirmwareHandover = new(false)
	beside := onCard(1, 2, 1)
	beside.Succeeds = false
	for name, c := range map[string]struct {
		config      *config.Config
		first, next Client
		want        Refusal
	}{
		"another IAID":                 {rack(byDUID), onCard(1, 1, 1), onCard(1, 2, 1), Granted},
		"another DUID":                 {rack(byCard), onCard(2, 1, 1), onCard(3, 2, 1), Granted},
		"another IAID at a port":       {rack(byPort), onCard(1, 1, 1), onCard(1, 2, 1), Granted},
		"another DUID at a port":       {rack(byPort), onCard(2, 1, 1), onCard(3, 2, 1), InUse},
		"another card":                 {rack(byDUID), onCard(1, 1, 1), onCard(1, 2, 2), InUse},
		"unknown cards":                {rack(byDUID), onCard(1, 1, 0), onCard(1, 2, 0), InUse},
		"a card that only a DUID says": {rack(byCard), onCard(2, 1, 1), onCard(1, 2, 0), InUse},
		"an IA beside the holder":      {rack(byDUID), onCard(1, 1, 1), beside, InUse},
		"without handover":             {off, onCard(1, 1, 1), onCard(1, 2, 1), InUse},
	} {
		atLevels(t, c.config, func(w *world, pick func(_, _ Refusal) Refusal) {
			had := w.must(onPort(takeReserved(c.first), "east", "sw")).Lease
			r := w.do(onPort(takeReserved(c.next), "east", "sw"))
			want := pick(InUse, c.want)
			if c.first.Key.DUID() != c.next.Key.DUID() && w.s.level >= feature.FirmLeases {
				want = InUse // Another DUID needs identity.card-handover (V6-040).
			}
			if (r.Refusal == Granted) != (want == Granted) || w.lease(reservedSix).Booked < had.Booked {
				t.Errorf("level %d, %s: %+v, want %v", w.s.level, name, r, want)
			}
		})
	}
	on := rack(byCard)
	on.Identity.CardHandover = new(true)
	w := newWorld(t, on)
	w.must(takeReserved(onCard(2, 1, 1)))
	w.must(takeReserved(onCard(3, 2, 1)))
}

func TestBind_V6_HardwareInTheDUID_P5_V6_099(t *testing.T) {
	card := client(1).CHAddr
	for id, want := range map[string]Refusal{
		"\x00\x03\x00\x01" + card: Granted, "\x00\x01\x00\x01time" + card: Granted,
		"\x00\x02\x00\x01" + card: Reserved, "\x00\x03\x00\x20" + card: Reserved, "\x00\x01\x00\x01" + card: Reserved,
	} {
		atLevels(t, rack(config.Reservation{Hardware: texts(card)}), func(w *world, pick func(_, _ Refusal) Refusal) {
			c := Client{Key: lease.AddressesKey(1, []byte(id)), HType: 1, CHAddr: client(2).CHAddr}
			w.want(Reserved, takeReserved(c)) // The card that was seen takes precedence.
			w.restored().want(pick(Reserved, want), takeReserved(Client{Key: c.Key}))
		})
	}
}
