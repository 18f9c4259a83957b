package noquorum_test

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
	"port67/storage/storagetest"
)

// widened returns a site below feature.Together, whose subnet had another mask when a record was written.
func widened(t *testing.T, c storage.ChangeReservations) site {
	s, n := site{storagetest.New(), t}, storagetest.Member("n1", "10.67.0.2")
	n.Level = feature.Together - 1
	s.must(s.Found("c", n))
	narrow := s.set("", on)
	narrow.Config.Subnets[0].Prefix = netip.MustParsePrefix("10.67.0.0/17")
	c.Changes[0].Record.Subnet = narrow.Config.Subnets[0].Prefix
	s.must(s.Must(narrow, c))
	n.Level = storage.Level
	s.must(s.Must(s.set("", on), storage.PutNode{Node: n}))
	return s
}

func TestWait_P1_ARevivedRecordTakesTheHolder(t *testing.T) {
	s, finalize := widened(t, byID(guest())), storage.SetLevel{Level: feature.Together}
	s.must(s.Must(s.reserve(1), boots(guest())))
	s.serves(guest(), true, "while its own record has no effect")
	s.must(s.Must(finalize))
	if s.matches(guest()) || len(s.view().Waits().At(address)) != 1 {
		t.Errorf("got the waits %v, want that the guest has left %v, which waits", s.view().Waits().All(), address)
	}
}

func TestRecord_WrittenAgainAfterAnotherMask(t *testing.T) {
	record := func() storage.ChangeReservations {
		r := reservation.Record{Subnet: netip.MustParsePrefix(link), Address: address, Hardware: [][]byte{card(1)}}
		return storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}}
	}
	s := widened(t, record())
	s.gets(1, false, "at the lower level")
	s.must(s.Must(record(), storage.SetLevel{Level: storage.Level}))
	s.gets(1, true, "after the upgrade")
	if r, _ := s.view().Reservations().At(address); r.Number != 2 || s.view().Reservations().Len() != 1 {
		t.Errorf("got %+v, want only the later record", r)
	}
}

func TestRecord_ALaterOneForTheClientStaysInForce(t *testing.T) {
	s := widened(t, elsewhere(reservation.Record{Hardware: [][]byte{card(1)}}))
	s.must(s.Must(s.reserve(1), storage.SetLevel{Level: storage.Level}))
	s.gets(1, true, "after the upgrade")
	s.must(s.Must(s.reserve(1, 2)))
	s.Apply(elsewhere(reservation.Record{Number: 1, Hardware: [][]byte{card(1)}, Note: "the former address"}))
	s.gets(1, true, "after a note for the earlier record")
}

func TestRecord_IsNotRevivedAtTheAddressOfARouter(t *testing.T) {
	s := widened(t, byID(guest()))
	s.must(s.Must(s.set("", "options: {routers: [10.67.1.2]}"), storage.SetLevel{Level: storage.Level}))
	if got, _ := s.view().Suitable(*guest(), link, netip.Addr{}, nil, nil); got != address {
		t.Errorf("got %v, want the address of the pool", got)
	}
}

func TestRecord_WithoutAnAddressAppliesInBothHalves(t *testing.T) {
	s := newSite(t, "")
	r := reservation.Record{Subnet: netip.MustParsePrefix(link), Hostname: "lathe", Hardware: [][]byte{card(1)}}
	halves := s.set("", "")
	halves.Config.Subnets = nil
	for _, p := range []string{"10.67.0.0/17", "10.67.128.0/17", "10.68.0.0/17"} {
		halves.Config.Subnets = append(halves.Config.Subnets, config.Subnet{Prefix: netip.MustParsePrefix(p)})
	}
	s.must(s.Must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}}, halves))
	conf := s.view().Config()
	for i, sub := range conf.Subnets() {
		if _, got := sub.Link.ReservationFor(new(conf.IdentityOf(client(1).Key, "", "", nil))); got != (i < 2) {
			t.Errorf("%v: got reserved: %t", sub.Prefix, got)
		}
	}
	if got := conf.SubnetsFor(&r); len(got) != 2 {
		t.Errorf("got %d subnets, want 2", len(got))
	}
}
