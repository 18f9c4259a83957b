package config

import (
	"net/netip"
	"slices"
	"testing"
)

func TestWarnings_IdentityInAReservation(t *testing.T) {
	r := Reservation{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}}
	plain := Reservation{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 2}}}
	r.Identity.Match = MatchHardware
	c := &Config{
		Subnets:      []Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24"), Reservations: []Reservation{plain, r}}},
		Reservations: []Reservation{r},
	}
	if problems := c.Validate(); len(problems) > 0 {
		t.Errorf("a configuration that earlier releases stored is refused: %v", problems)
	}
	var got []string
	for _, w := range c.Warnings() {
		got = append(got, w.Path)
	}
	for _, want := range []string{"subnets[0].reservations[1].identity", "reservations[0].identity"} {
		if len(got) != 2 || !slices.Contains(got, want) {
			t.Errorf("warnings at %v, want two, one at %s", got, want)
		}
	}
}
