package alone_test

import (
	"net/netip"
	"testing"
	"time"

	"port67/internal/storage/alone"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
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
		"no lease": {nil, clients{client(1), usual()}, clients{guest(), client(2)}},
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
	before := alone.Changes(s.view())
	if s.must(s.Must(bind(1))); alone.Changes(s.view()) != before {
		t.Error("a further lease of the same identity causes a checkpoint")
	}
	if s.must(s.Must(boots(guest()))); alone.Changes(s.view()) == before {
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
	s.must(s.Must(s.reserve(1), byID(usual())))
	s.gets(1, false, "a node may serve the usual identifier")
	r, _ := s.view().Reservations().At(address.Next())
	s.must(s.Must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: true}}}))
	s.gets(1, true, "the change was undone")
}
