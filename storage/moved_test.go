package storage

import (
	"testing"

	"port67/internal/feature"
)

func TestBind_V4_158_AReservationGetsAnotherAddress(t *testing.T) {
	const former, free, leased = "10.67.0.100", "10.67.0.101", "10.67.0.13"
	for name, c := range map[string]struct {
		level uint32
		next  string
		want  Refusal
	}{
		"the address is free":   {feature.ReservedMoves, free, Moved},
		"another client has it": {feature.ReservedMoves, leased, Granted},
		"no address":            {feature.ReservedMoves, "", Granted},
		"an earlier level":      {feature.ReservedMoves - 1, free, Granted},
	} {
		for _, mode := range []Mode{InitReboot, Renewing, Rebinding} {
			w := newWorldAt(t, c.level, office(printer(former)))
			booked := w.must(selecting(1, former)).Lease.Booked
			w.must(selecting(2, leased))
			then(printer(c.next))(w)
			if got := w.do(bindIn(mode, 1, former)).Refusal; got != c.want {
				t.Errorf("%s, mode %v: got %v, want %v", name, mode, got, c.want)
			}
			if c.want == Moved {
				w.must(selecting(1, c.next))
			}
			if l, _ := w.s.leases.Get(addr(former)); l.Booked != booked {
				t.Errorf("%s, mode %v: the former booking ends at %d, want %d", name, mode, l.Booked, booked)
			}
		}
	}
}
