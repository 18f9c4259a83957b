package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// bothCards reserves a for the cards of clients 1 and 2. If a is empty, the reservation has only a name.
func bothCards(a string) func(*config.Config) {
	r := config.Reservation{Hardware: texts(client(1).CHAddr, client(2).CHAddr), Hostname: "nas"}
	r.Address, _ = netip.ParseAddr(a)
	return reserve(r)
}

func twin(n byte) Client { return showing(n, 255, 't', 'w', 'i', 'n') }

// joinedPairs are identities that a setting makes one client.
var joinedPairs = map[string]struct {
	setting       func(*config.Config)
	holder, other Client
}{
	"two cards of a reservation": {bothCards(aTerms), client(1), client(2)},
	"clones":                     {matched(config.MatchStrict), twin(1), twin(2)},
	"mac":                        {matched(config.MatchHardware), system(1), child(1, 1)},
	"cid-then-mac":               {matched(config.MatchHardwareToo), system(1), client(1)},
}

// repeats returns the number of ways in which a node gives a to c without the log: at a DISCOVER, an
// INIT-REBOOT and a renewal.
func (w *world) repeats(c Client, link string, a netip.Addr) (ways int) {
	_, booked := w.view().RestOfBooking(&c, link, netip.Addr{}, 0, w.s.clock)
	_, _, _, reboots := w.view().Reboot(a, &c, 0, w.s.clock)
	_, _, _, renews := w.view().Renewal(a, 0, &c, 0, w.s.clock)
	for _, repeated := range []bool{booked, reboots > 0, renews > 0} {
		if repeated {
			ways++
		}
	}
	return ways
}

func TestRestOfBooking_P10_OnlyTheIdentityInTheLease(t *testing.T) {
	for name, tt := range joinedPairs {
		for _, level := range []uint32{feature.Clients, Level} {
			w := newWorldAt(t, level, office(tt.setting))
			w.must(boots(tt.holder))
			holder, other := w.repeats(tt.holder, link, addr(aTerms)), w.repeats(tt.other, link, addr(aTerms))
			if holder != 3 || other != 0 {
				t.Errorf("%s, level %d: the holder gets the lease in %d ways and the other identity in %d, "+
					"want 3 and 0", name, level, holder, other)
			}
			w.must(boots(tt.other)) // The log knows the current settings.
		}
	}
}

func TestRestOfBooking_P10_OnlyTheIAInTheLease(t *testing.T) {
	const link6 = "2001:db8:67::/64"
	ia := func(duid byte, card string) Client {
		return Client{Key: lease.AddressesKey(1, []byte{0, 4, duid}), HType: 1, CHAddr: card}
	}
	card, a := client(1).CHAddr, addr("2001:db8:67::10")
	for match, other := range map[config.Match]Client{
		config.MatchHardware: ia(2, card), config.MatchStrict: ia(1, client(2).CHAddr),
	} {
		w := newWorld(t, office(matched(match), func(c *config.Config) {
			c.Subnets = append(c.Subnets, config.Subnet{
				Prefix: netip.MustParsePrefix(link6), Pools: []config.Pool{{Range: span(a.String(), a.String())}},
			})
		}))
		w.must(Bind{Client: ia(1, card), Link: link6, Addr: a, Mode: Selecting})
		if holder, other := w.repeats(ia(1, card), link6, a), w.repeats(other, link6, a); holder != 3 || other != 0 {
			t.Errorf("%v: the holder gets the lease in %d ways and the other IA in %d, want 3 and 0", match, holder,
				other)
		}
	}
}

func TestSuitableBOOTP_P10_OnlyTheCardInTheLease(t *testing.T) {
	w := newWorld(t, office(bothCards(aTerms)))
	w.must(Bind{Client: client(1), Link: link, Mode: BOOTP})
	for n, want := range map[byte]bool{1: true, 2: false} {
		if _, booked, _ := w.view().SuitableBOOTP(client(n), link, netip.Addr{}, nil, nil); booked != want {
			t.Errorf("card %d is answered without the log: %v, want %v", n, booked, want)
		}
	}
}

// The old cluster may have separated the identities after the backup. A renewal shows that it has not.
func TestRestore_P1_ACertainLeaseIsForItsIdentity(t *testing.T) {
	for name, tt := range joinedPairs {
		t.Run(name, func(t *testing.T) {
			old := newWorld(t, office(tt.setting))
			old.must(boots(tt.holder))
			restored := func() *world { return preparedAt(t, noon, old.backupAtNoon()).startedAt(noon + 10) }
			w := restored()
			w.want(HolderWaits, boots(tt.other))
			w.must(boots(tt.holder))
			restored().must(renews(tt.other))
		})
	}
}

// A reserved server must be able to boot from the network after a restore.
func TestRestore_FirmwareGetsTheCertainLeaseOfItsReservedCard(t *testing.T) {
	old := newWorld(t, office(bothCards(aTerms)))
	old.must(boots(system(1)))
	preparedAt(t, noon, old.backupAtNoon()).startedAt(noon + 10).must(boots(rom(1)))
}

func TestBind_P1_AReservationWithoutAnAddressJoinsNoCards(t *testing.T) {
	for level, shared := range map[uint32]bool{feature.FirmLeases: true, Level: false} {
		w := newWorldAt(t, level, office(bothCards("")))
		first, second := w.asks(client(1)).Lease.Addr, w.asks(client(2)).Lease.Addr
		if (first == second) != shared {
			t.Errorf("level %d: the cards get %v and %v, want one address: %v", level, first, second, shared)
		}
		if a := w.asks(system(2)).Lease.Addr; a != second {
			t.Errorf("level %d: the system on the second card gets %v, want %v", level, a, second)
		}
	}
}

// A host and its guest match one reservation, and the guest got the address after the restored moment.
func TestHindsight_P1_AReservedIPv6AddressWentToAnotherSystem(t *testing.T) {
	const link6 = "2001:db8:67::/64"
	a := addr("2001:db8:67::10")
	asks := func(duid byte, mode Mode) Bind {
		c := Client{Key: lease.AddressesKey(1, []byte{0, 4, duid}), HType: 1, CHAddr: client(1).CHAddr}
		return Bind{Client: c, Link: link6, Addr: a, Mode: mode}
	}
	backup := newWorld(t, office(func(c *config.Config) {
		c.Subnets = append(c.Subnets, config.Subnet{
			Prefix:       netip.MustParsePrefix(link6),
			Reservations: []config.Reservation{{Address: a, Hardware: texts(client(1).CHAddr)}},
		})
	})).backupAtNoon()
	w := preparedAt(t, noon, backup, foreseen(1, asks(2, Selecting))).startedAt(noon + 10)
	w.want(HolderWaits, asks(1, Selecting))
	w.must(asks(2, Renewing))
}

// Where hardware addresses decide, the cards of a reservation are two clients, and either may have got the
// address after the backup.
func TestRestore_P1_AReservationForTwoClientsProvesNothing(t *testing.T) {
	oneCard := reserve(config.Reservation{Address: addr(aTerms), Hardware: texts(client(1).CHAddr)})
	for _, match := range []config.Match{config.MatchHardware, config.MatchBoth} {
		restored := func(reservation func(*config.Config)) *world {
			return preparedAt(t, noon, newWorld(t, office(reservation, matched(match))).backupAtNoon()).startedAt(noon)
		}
		restored(oneCard).must(boots(client(1)))
		w := restored(bothCards(aTerms))
		w.want(HolderWaits, boots(client(1)))
		w.must(renews(client(2)))
	}
}

// A guest has the address of the card that it shares, and then gets its own reservation, which DeviceFor
// does not find.
func TestBind_P1_AGuestWithItsOwnReservationIsNotItsHost(t *testing.T) {
	host, guest := client(1), showing(1, 'v', 'm')
	record := reservation.Record{Subnet: netip.MustParsePrefix(link), ClientID: texts("vm")}
	record.Address = addr("10.67.0.77")
	secondSubnet := func(c *config.Config) {
		second := config.Subnet{Prefix: netip.MustParsePrefix("10.99.0.0/24")}
		second.Reservations = []config.Reservation{{ClientID: texts("vm"), Address: addr("10.99.0.77")}}
		c.Subnets = append(c.Subnets, second)
		c.SharedNetworks = []config.SharedNetwork{{Name: "floor", Subnets: []netip.Prefix{record.Subnet, second.Prefix}}}
	}
	for level, want := range map[uint32]Refusal{
		feature.PinnedClients - 1: Granted, feature.PinnedClients: InUse, Level: InUse,
	} {
		w := newWorldAt(t, level, office(bothCards(aTerms)))
		w.must(boots(guest))
		w.must(ChangeReservations{Changes: []ReservationChange{{Record: record}}})
		w.want(want, boots(host))

		w = newWorldAt(t, level, office(bothCards(aTerms)))
		w.must(boots(guest))
		w.must(SetConfig{Expected: w.view().Revision(), Config: office(bothCards(aTerms), secondSubnet)})
		onFloor := boots(host)
		onFloor.Link = "floor"
		w.want(want, onFloor)
	}
}
