package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

func TestBind_V4_158_AReservationGetsAnotherAddress(t *testing.T) {
	const former, free, leased = "10.67.0.100", "10.67.0.101", "10.67.0.13"
	for name, c := range map[string]struct {
		level uint32
		next  string
		// A holder that boots is denied its former address if it can get one from the pool (V4-146).
		boots, renews Refusal
	}{
		"the address is free":       {Level, free, Moved, Moved},
		"another client has it":     {Level, leased, NotInPool, Granted},
		"no address":                {Level, "", NotInPool, Granted},
		"free, at the first level":  {feature.ReservedMoves, free, Moved, Moved},
		"leased, before V4-146":     {feature.BootMoves - 1, leased, Granted, Granted},
		"no address, before V4-146": {feature.BootMoves - 1, "", Granted, Granted},
		"an earlier level":          {feature.ReservedMoves - 1, free, Granted, Granted},
	} {
		for mode, want := range map[Mode]Refusal{InitReboot: c.boots, Renewing: c.renews, Rebinding: c.renews} {
			w := newWorldAt(t, c.level, office(printer(former)))
			booked := w.must(selecting(1, former)).Lease.Booked
			w.must(selecting(2, leased))
			then(printer(c.next))(w)
			if got := w.do(bindIn(mode, 1, former)).Refusal; got != want {
				t.Errorf("%s, mode %v: got %v, want %v", name, mode, got, want)
			}
			if want == Moved {
				w.must(selecting(1, c.next))
			}
			if l, _ := w.s.leases.Get(addr(former)); l.Booked != booked {
				t.Errorf("%s, mode %v: the former booking ends at %d, want %d", name, mode, l.Booked, booked)
			}
		}
	}
}

func TestBind_V4_158_TheFormerAddressWasServedWithoutAQuorum(t *testing.T) {
	const inPool, outsidePool, next = "10.67.0.13", "10.67.0.100", "10.67.0.101"
	withoutQuorum := func(c *config.Config) { c.Subnets[0].WithoutQuorum.Reservations = true }
	for level, want := range map[uint32]Refusal{
		feature.ReservedMoves - 1: Granted, feature.ReservedMoves: Moved, Level: Moved,
	} {
		for _, former := range []string{inPool, outsidePool} {
			w := newWorldAt(t, level, office(withoutQuorum, printer(former)))
			w.must(selecting(1, former))
			then(withoutQuorum, printer(next))(w)
			if got := w.do(bindIn(InitReboot, 1, former)).Refusal; got != want {
				t.Errorf("level %d, %s: got %v, want %v", level, former, got, want)
			}
			w.must(selecting(1, next))
			if got := w.do(selecting(2, former)).Refusal; got != InUse {
				t.Errorf("level %d, %s: another client got %v, want %v", level, former, got, InUse)
			}
		}
	}
}

func TestBind_V4_158_TheFormerAddressGoesToAnotherCard(t *testing.T) {
	const former, next = "10.67.0.100", "10.67.0.101"
	w := newWorld(t, office(printer(former)))
	w.must(selecting(1, former))
	then(printer(next), func(c *config.Config) {
		successor := config.Reservation{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 2}}, Address: addr(former)}
		c.Subnets[0].Reservations = append(c.Subnets[0].Reservations, successor)
	})(w)
	if got := w.do(bindIn(Renewing, 1, former)).Refusal; got != Moved {
		t.Errorf("the former device got %v, want %v", got, Moved)
	}
	if got := w.do(selecting(2, former)).Refusal; got != InUse {
		t.Errorf("its successor got %v, want %v, because the NAK may be lost", got, InUse)
	}
}

// A renewal bypasses the relay agent, so only the old lease shows the port.
func TestBind_V4_158_TheHeldAddressIsAtThePortOfItsReservation(t *testing.T) {
	const former, reserved = "10.67.0.50", "10.67.0.51"
	w := newWorld(t, office(reserve(config.Reservation{CircuitID: texts("east"), Address: addr(former)})))
	w.must(onPort(selecting(1, former), "east", "sw"))
	then(reserve(config.Reservation{CircuitID: texts("east"), Address: addr(reserved)}))(w)
	w.want(Moved, bindIn(Renewing, 1, former))
	held := w.lease(reserved)
	if _, forHolder := w.s.reservedFor(&held); !forHolder {
		t.Errorf("got the hold %+v, want one that matches the reservation", held)
	}
}
