package noquorum_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
	"port67/storage/reservation"
	"port67/test/bulk"
)

const guestDUID = "\x00\x02guest"

// sending returns the client on card 1 that sends a client identifier.
func sending(id string) *storage.Client {
	c := client(1)
	c.Key = lease.ClientIDKey([]byte(id))
	return c
}

func guest() *storage.Client { return sending("\xffiaid" + guestDUID) }

func usual() *storage.Client { return sending("\x01" + string(card(1))) }

func firmware(c *storage.Client) *storage.Client {
	c.Firmware = true
	return c
}

func boots(c *storage.Client) storage.Bind {
	return storage.Bind{Client: *c, Link: link, Addr: address, Mode: storage.Selecting}
}

// elsewhere returns the command that reserves another address for the identifiers of r.
func elsewhere(r reservation.Record) storage.ChangeReservations {
	r.Subnet, r.Address = netip.MustParsePrefix(link), address.Next()
	return storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}}
}

func byID(c *storage.Client) storage.ChangeReservations {
	return elsewhere(reservation.Record{ClientID: [][]byte{c.Key.Identifier()}})
}

// A node that is cut off cannot know whether the other clients have got their own reservations since.
func TestGrant_OnlyToIdentitiesThatHaveHadTheAddress(t *testing.T) {
	type clients = []*storage.Client
	host, initrd := sending("host"), sending("initrd")
	for name, tt := range map[string]struct{ leased, served, refused clients }{
		"no lease":      {nil, clients{client(1), usual()}, clients{guest(), client(2)}},
		"only firmware": {clients{firmware(client(1))}, clients{client(1), usual()}, clients{guest()}},
		"one lease": {
			clients{host},
			clients{host, firmware(client(1)), firmware(usual())},
			clients{guest(), firmware(guest()), client(1), usual(), client(2), firmware(client(2))},
		},
		"a boot in stages": {
			clients{firmware(client(2)), initrd, host}, clients{firmware(client(2)), initrd, host}, clients{guest()},
		},
	} {
		s := newSite(t, on)
		s.must(s.Must(s.reserve(1, 2)))
		for _, c := range tt.leased {
			s.must(s.Must(boots(c)))
			s.Pass(1000 * time.Hour)
			s.must(s.Must(boots(c)))
		}
		lone := s.copyOf("n1", 0)
		for i, c := range append(tt.served, tt.refused...) {
			want := i < len(tt.served)
			if _, ok := lone.Grant(c, link, 0); ok != want || lone.IsNew(c, link) == want {
				t.Errorf("%s: %+v: got served %v and new %v, want served: %v", name, c, ok, lone.IsNew(c, link), want)
			}
		}
	}
}

func TestGrant_ANewIdentityCountsOnceItIsCommitted(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	for committed, want := range []bool{false, true} {
		lone := s.copyOf("n1", uint64(committed), boots(guest()))
		_, former := lone.Grant(client(1), link, 0)
		if _, ok := lone.Grant(guest(), link, 0); ok != want || !former {
			t.Errorf("committed: %v: the new identity is served: %v, and the former one: %v", want, ok, former)
		}
	}
	before := noquorum.Changes(s.view())
	if s.must(s.Must(bind(1))); noquorum.Changes(s.view()) != before {
		t.Error("a further lease of the same identity causes a checkpoint")
	}
	if s.must(s.Must(boots(guest()))); noquorum.Changes(s.view()) == before {
		t.Error("no checkpoint would prove the new identity to a restarted node")
	}
}

// The reservation of the card stays as it is, but a node that is cut off still serves the guest.
func TestWait_BeginsIfTheHolderGetsAnotherReservation(t *testing.T) {
	type commands = []storage.Command
	for name, leave := range map[string]func(site) commands{
		"by client-id": func(site) commands { return commands{byID(guest())} },
		"by duid": func(site) commands {
			return commands{elsewhere(reservation.Record{DUID: [][]byte{[]byte(guestDUID)}})}
		},
		"in the file": func(s site) commands {
			return commands{s.set("", on+", reservations: [{address: 10.67.1.2, duid: '00026775657374'}]")}
		},
		"after the setting was turned off": func(s site) commands { return commands{s.set("", ""), byID(guest())} },
		"after its lease was deleted": func(site) commands {
			return commands{storage.DeleteLease{Addr: address}, byID(guest())}
		},
		"after a probe was answered": func(site) commands {
			return commands{storage.Conflict{Addr: address, CHAddr: string(card(1))}, byID(guest())}
		},
	} {
		s := newSite(t, on)
		s.must(s.Must(s.reserve(1), boots(guest())))
		s.Pass(1000 * time.Hour)
		s.must(s.Must(leave(s)...))
		s.Pass(1000 * time.Hour)
		if s.gets(1, false, name); s.copyOf("n1", 0) != nil && s.copyOf("n1", 0).Serves(address) {
			t.Errorf("%s: another lone node serves the host", name)
		}
		s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}))
		s.Pass(14 * time.Minute)
		s.gets(1, true, name+", confirmed")
	}
}

func TestWait_NotForAGuestThatNeverHadTheAddress(t *testing.T) {
	s := newSite(t, on)
	if s.must(s.Must(s.reserve(1), bind(1), byID(guest()))); len(s.view().Waits().All()) > 0 {
		t.Errorf("got %v, want no wait", s.view().Waits().All())
	}
}

func TestWait_BarsNobodyOnceTheHolderIsBack(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), boots(guest()), byID(guest())))
	s.Pass(1000 * time.Hour)
	s.gets(1, false, "a node may serve the guest")
	r, _ := s.view().Reservations().At(address.Next())
	s.must(s.Must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: true}}}))
	s.gets(1, true, "the change was undone")
}

func (s site) serves(c *storage.Client, want bool, who string) {
	s.t.Helper()
	if _, ok := s.copyOf("n1", 0).Grant(c, link, 0); ok != want {
		s.t.Errorf("%s: got served: %v, want %v", who, ok, want)
	}
}

// Each form can get its own reservation, and so can each interface of an InfiniBand port.
func TestGrant_OtherFormsOfAnIdentifier(t *testing.T) {
	const guid = "\x01\x02\x03\x04\x05\x06\x07\x08"
	reserved := func(id string) site {
		return newSite(t, on+", reservations: [{address: 10.67.1.1, client-id: "+id+"}]")
	}
	infiniBand := func(id string) *storage.Client { return &storage.Client{Key: sending(id).Key, HType: 32} }
	reserved("'text:sw1'").serves(sending("sw1"), false, "a name without a type")
	reserved("'text:sw1'").serves(sending("\x00sw1"), true, "the name as it is reserved")
	s, system := reserved("'20:01:02:03:04:05:06:07:08'"), infiniBand("\xffiaid\x00\x03\x00\x20"+guid)
	s.must(s.Must(boots(firmware(infiniBand("\x20"+guid))), boots(system)))
	s.serves(system, true, "a system on InfiniBand")
	s.serves(infiniBand("\xffib_1\x00\x03\x00\x20"+guid), false, "another interface of its port")
	s.serves(firmware(infiniBand("\x20"+guid)), true, "its firmware")
}

func TestGrant_ADeclinedOfferMakesNoGrantee(t *testing.T) {
	s, g := newSite(t, on), guest()
	s.must(s.Must(s.reserve(1), storage.Offer{Client: *g, Link: link},
		storage.Decline{Addr: address, Key: g.Key, HType: 1, CHAddr: g.CHAddr}))
	s.Pass(1000 * time.Hour)
	s.must(s.Must(storage.Tick{}))
	s.serves(client(1), true, "the host")
	s.must(s.Must(bind(1)))
	s.serves(g, false, "the guest")
}

func TestGrant_AnImportKeepsEarlierIdentities(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), boots(sending("initrd")), bind(1)))
	s.Pass(1000 * time.Hour)
	s.must(s.Must(storage.TakeLease{Client: *client(1), Addr: address, Left: 600}))
	s.serves(sending("initrd"), true, "an earlier stage of the boot")
}

// The node may have confirmed the deletion, and the next grant may never be committed.
func TestGrant_NotAfterAnUnprovenDeletion(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), boots(guest())))
	lone := s.copyOf("n1", 0, storage.DeleteLease{Addr: address, Force: true}, boots(guest()))
	if lone.Serves(address) {
		t.Error("the address is served")
	}
	if lone.IsNew(guest(), link) {
		t.Error("the holder is reported as a new identity")
	}
}

func TestPromises_ADUIDNeedsALease(t *testing.T) {
	s := newSite(t, on+", reservations: [{address: 10.67.1.1, duid: '00026775657374'}]")
	if n := s.copyOf("n1", 0).Len(); n != 0 {
		t.Errorf("%d reservations count as served, want 0", n)
	}
	if !s.copyOf("n1", 0).IsNew(guest(), link) {
		t.Error("the device is not reported as a new identity")
	}
	s.must(s.Must(boots(guest())))
	s.serves(guest(), true, "after its first lease")
}

func TestReservation_CannotSplitACardFromItsUsualIdentifier(t *testing.T) {
	const inFile = "reservations: [{address: 10.67.1.2, client-id: '01:02:67:00:00:00:01'}], "
	for _, setting := range []string{on, ""} {
		for i := range 2 {
			s := newSite(t, setting)
			s.must(s.Must(s.reserve(1)))
			r := s.Apply([]storage.Command{byID(usual()), s.set("", inFile+setting)}[i])
			if refused := strings.Contains(r.Detail, "reservation of 10.67.1.1"); refused != (setting == on) {
				t.Errorf("%q, command %d: got %v %s, want a refusal only with the setting", setting, i, r.Refusal, r.Detail)
			}
		}
	}
}

func TestWait_TheHolderBootsWithTheRestOfItsBooking(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1, 2), bind(1)))
	s.must(s.Must(s.reserve(1)))
	s.gets(1, true, "during the booking")
	s.Pass(1000 * time.Hour)
	s.gets(1, false, "after the booking")
}

// randomChange returns a command that gives an identifier of the clients on card 1 to another reservation, or
// takes it back. The card is reserved for address, in its subnet or globally.
func (s site) randomChange(chance *rand.Rand) storage.Command {
	r, _ := s.view().Reservations().At(address.Next())
	r.ClientID, r.DUID = nil, [][]byte{[]byte(guestDUID)}
	rival := fmt.Sprintf("duid: '%x'", guestDUID)
	if all := cardClients()[1:]; chance.IntN(4) > 0 {
		r.ClientID, r.DUID = [][]byte{all[chance.IntN(len(all))].Key.Identifier()}, nil
		rival = fmt.Sprintf("client-id: '%x'", r.ClientID[0])
	}
	if chance.IntN(2) == 0 {
		change := elsewhere(r)
		change.Changes[0].Delete = r.Number != 0 && chance.IntN(3) == 0
		return change
	}
	var lists [3]string // global, in the subnet, and nowhere
	lists[chance.IntN(2)] += "{address: 10.67.1.1, hardware: 02:67:00:00:00:01}, "
	lists[chance.IntN(3)] += "{" + rival + []string{", address: 10.67.1.3}", ", hostname: vm}"}[chance.IntN(2)]
	order := []string{"", "", "reservation-identifiers: [hardware, client-id]\n"}[chance.IntN(3)]
	return s.set(order+"reservations: ["+lists[0]+"]", on+", reservations: ["+lists[1]+"]")
}

func cardClients() []*storage.Client {
	return []*storage.Client{client(1), usual(), guest(), sending("vm"), sending("\x00vm")}
}

// The log looks only at the addresses that a change can concern. Whatever separates the holder that a lone
// node serves, no other client gets the address.
func TestWait_AfterAnyChangeThatSeparatesTheHolder(t *testing.T) {
	separated := 0
	for seed := range bulk.Size[uint64](500, 25) {
		s, chance := newSite(t, on), rand.New(rand.NewPCG(seed, 67))
		for range 3 {
			s.Apply(s.randomChange(chance))
		}
		s.Apply(boots(cardClients()[chance.IntN(len(cardClients()))]))
		s.Apply(s.randomChange(chance))
		s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}))
		s.Pass(1000 * time.Hour)
		s.must(s.Must(storage.Tick{}))
		served, promised := s.view().PinnedAddresses()[address]
		for i := 0; promised && i < 4; i++ {
			s.Apply(s.randomChange(chance))
			conf := s.view().Config()
			on, _ := conf.Link(link)
			if r, _ := on.ReservationFor(new(conf.IdentityOf(served.Holder().Client, client(1).Key, "", nil))); r.Address != address {
				separated++
				s.gets(1, false, fmt.Sprint("seed ", seed))
			}
		}
	}
	if least := bulk.Size(100, 1); separated < least {
		t.Errorf("got %d separations, want at least %d", separated, least)
	}
}

// The number of a wait counts the changes of the records, even if there has never been a record.
func TestWait_P14_ItsNumberSurvivesASnapshot(t *testing.T) {
	s := newSite(t, on+", reservations: [{address: 10.67.1.1, hardware: 02:67:00:00:00:01}]")
	s.must(s.Must(boots(guest()), storage.DeleteLease{Addr: address, Force: true}))
	if got := s.copyOf("n1", 0).View().Reservations().Revision; got != 1 {
		t.Errorf("got %d changes, want 1", got)
	}
}

func TestGrant_AnImportStoresItsOwnIdentity(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1, 2), storage.Offer{Client: *guest(), Link: link}))
	s.must(s.Must(storage.TakeLease{Client: *client(2), Addr: address, Left: 600}))
	s.serves(client(2), true, "the imported client")
	s.serves(guest(), false, "the client of an offer")
}

func TestReservation_NoDetourSplitsACard(t *testing.T) {
	const host = "reservations: [{address: 10.67.1.1, hardware: 02:67:00:00:00:01}"
	s := newSite(t, on)
	s.must(s.Must(s.set(host+"]", on)))
	if s.Must(s.set(host+", {hostname: vm, client-id: '01:02:67:00:00:00:01'}]", on)) == nil {
		t.Error("a global reservation splits the card")
	}
	if s.must(s.Must(s.set(host+"]", ""))); s.Must(byID(usual())) == nil {
		t.Error("a record splits the card before all nodes know that the setting is off")
	}

	s = newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	s.must(s.Must(storage.ChangeReservations{Changes: append(byID(usual()).Changes, s.reserve().Changes...)}))
	s.must(s.Must(s.reserve(1)))
	s.Pass(1000 * time.Hour)
	s.gets(1, false, "the card was removed and put back")
}
