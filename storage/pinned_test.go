package storage

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/pinned"
)

// racks changes a small site at random. Few devices share few addresses, so that reservations compete.
type racks struct {
	*rand.Rand
	s *State
}

const rackCount = 4

func (r racks) apply(c Command) Result {
	return r.s.Apply(r.s.index+1, Entry{At: r.s.clock + 1, Commands: []Command{c}})[0]
}

func (r racks) address(rack int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 0, byte(rack), byte(10 + r.IntN(5))})
}

func (r racks) duid() []byte { return []byte{0, 3, 0, 1, 9, 9, 9, 9, 9, byte(r.IntN(3))} }

func (r racks) client() Client {
	c := client(byte(r.IntN(4)))
	switch r.IntN(3) {
	case 0:
		c.Key = lease.ClientIDKey([]byte("\x01" + c.CHAddr))
	case 1:
		c.Key = lease.ClientIDKey(append([]byte{255, 0, 0, 0, 1}, r.duid()...))
	}
	return c
}

func (r racks) reservation(rack int) config.Reservation {
	own := config.Reservation{Address: r.address(rack)}
	card := client(byte(r.IntN(4))).CHAddr
	switch r.IntN(4) {
	case 0:
		own.ClientID = texts("\x01" + card)
	case 1:
		own.DUID = [][]byte{r.duid()}
	default:
		own.Hardware = texts(card)
	}
	return own
}

// edit returns the configuration with one or two changes.
func (r racks) edit() *config.Config {
	c, _ := config.Unmarshal(r.s.text)
	for range 1 + r.IntN(2) {
		rack := r.IntN(rackCount)
		sub := &c.Subnets[rack]
		switch r.IntN(14) {
		case 0, 1, 2:
			sub.WithoutQuorum.Lease = lease.Seconds(300 + 100*r.IntN(4))
		case 3:
			sub.WithoutQuorum.Reservations = r.IntN(3) > 0
		case 4, 5:
			sub.Reservations = append(sub.Reservations, r.reservation(rack))
		case 6:
			sub.Reservations = sub.Reservations[min(1, len(sub.Reservations)):]
		case 7:
			c.Reservations = []config.Reservation{r.reservation(rack)}[:r.IntN(2)]
		case 8:
			sub.Prefix = netip.PrefixFrom(sub.Prefix.Addr(), 24+r.IntN(2))
		case 9:
			sub.ReservationsInSubnet = new(r.IntN(3) > 0)
		case 10:
			sub.Relays = []netip.Addr{r.address(rack)}[:r.IntN(2)]
		case 11:
			sub.Identity.Match = []config.Match{"", config.MatchHardware}[r.IntN(2)]
		case 12:
			c.SharedNetworks = []config.SharedNetwork{{
				Name: "hall", Subnets: []netip.Prefix{c.Subnets[0].Prefix, c.Subnets[1].Prefix},
				ReservationScope: config.ReservationScope{ReservationsInSubnet: new(r.IntN(3) > 0)},
			}}[:min(1, r.IntN(4))]
		case 13:
			c.ReservationsGlobal = new(r.IntN(2) > 0)
		}
	}
	return c
}

// changes returns one or two changes of records.
func (r racks) changes() (out []ReservationChange) {
	stored := slices.Collect(r.s.reservations.All(0))
	for range 1 + r.IntN(2) {
		rack := r.IntN(rackCount)
		own := r.reservation(rack)
		c := ReservationChange{Record: reservation.Record{
			Subnet: r.s.config.Config.Subnets[rack].Prefix, Hardware: own.Hardware, ClientID: own.ClientID, DUID: own.DUID,
		}}
		c.Record.Address = own.Address
		if len(stored) > 0 && r.IntN(2) == 0 {
			c.Record.Number = stored[r.IntN(len(stored))].Number
			c.Delete = r.IntN(2) == 0
		}
		out = append(out, c)
	}
	return out
}

// wholeSite returns the pins that c may end, without regard to links, and the refusal of a split card.
func (r racks) wholeSite(c Command) (pinnedBefore []pinned.Wait, refusal string) {
	s := r.s
	everywhere := noQuorumSubnets(s.config.Links)
	if c, ok := c.(ChangeReservations); ok {
		records, _ := s.planReservations(c.Changes)
		addresses := s.contested(records, everywhere)
		for _, record := range records {
			stored, _ := s.reservations.Get(record.Number)
			addresses = append(addresses, stored.Address)
		}
		return s.pinnedAmong(addresses), ""
	}
	next, _, why := compile(c.(SetConfig).Config, s.level)
	if why != "" || s.whyClashes(next) != "" {
		return nil, ""
	}
	addresses := s.appendRecorded(ViewOf(s).ReservedAddresses())
	if s.config.KeepsRules(next) {
		addresses = append(next.Reassigned(s.config), s.contested(s.config.NewDevices(next), everywhere)...)
		for _, global := range next.Config.Reservations {
			addresses = append(addresses, global.Address)
		}
	}
	pinnedBefore = s.pinnedAmong(addresses)
	return pinnedBefore, s.whySplitBy(next.Beside(s.reservations), slices.Concat(pinnedBefore, s.ended.All()))
}

func newRacks(t *testing.T, seed uint64) racks {
	c := new(config.Config)
	for rack := range rackCount {
		sub := config.Subnet{Prefix: netip.MustParsePrefix(fmt.Sprintf("10.0.%d.0/24", rack))}
		sub.WithoutQuorum.Reservations = true
		c.Subnets = append(c.Subnets, sub)
	}
	return racks{rand.New(rand.NewPCG(seed, 67)), newWorldAt(t, Level, c).s}
}

func TestApply_WaitsEqualThoseOfASearchOfTheWholeSite(t *testing.T) {
	begun := 0
	for seed := range uint64(12) {
		r := newRacks(t, seed)
		for step := range 100 {
			for range 10 {
				r.apply(Bind{Client: r.client(), Addr: r.address(r.IntN(rackCount)), Mode: Selecting})
			}
			var c Command = ChangeReservations{Changes: r.changes()}
			if r.IntN(2) == 0 {
				c = SetConfig{Expected: r.s.revision, Config: r.edit()}
			}
			before := r.s.ended
			pinnedBefore, refusal := r.wholeSite(c)
			result := r.apply(c)
			if refusal != "" && result.Refusal == Granted {
				t.Fatalf("seed %d, step %d: granted, want the refusal %q", seed, step, refusal)
			}
			if result.Refusal != Granted {
				continue
			}
			got := r.s.ended
			r.s.setEnded(before)
			r.s.unpin(pinnedBefore)
			same := func(a, b pinned.Wait) bool {
				a.Since = b.Since // The pins were read one entry earlier.
				return reflect.DeepEqual(a, b)
			}
			if want := r.s.ended.All(); !slices.EqualFunc(got.All(), want, same) {
				t.Fatalf("seed %d, step %d: got the waits %v, want %v", seed, step, got.All(), want)
			}
			begun += len(got.All()) - len(before.All())
			if r.IntN(2) == 0 {
				r.s.setEnded(pinned.Waits{})
			}
		}
	}
	if begun < 100 {
		t.Errorf("only %d waits have begun", begun)
	}
}

func TestPromisesAtRisk_OnlyOnTheChangedLink(t *testing.T) {
	r := newRacks(t, 1)
	for rack, sub := range r.s.config.Subnets() {
		record := reservation.Record{Subnet: sub.Prefix, Hardware: texts(client(1).CHAddr)}
		record.Address = r.address(rack)
		r.apply(ChangeReservations{Changes: []ReservationChange{{Record: record}}})
	}
	c, _ := config.Unmarshal(r.s.text)
	c.Subnets[2].WithoutQuorum.Lease = 300
	next, _, _ := compile(c, Level)
	got := r.s.pinnedAtRisk(next)
	elsewhere := func(w pinned.Wait) bool { return !c.Subnets[2].Prefix.Contains(w.Addr) }
	if len(got) == 0 || slices.ContainsFunc(got, elsewhere) {
		t.Errorf("got %v, want the promises of %v", got, c.Subnets[2].Prefix)
	}
}
