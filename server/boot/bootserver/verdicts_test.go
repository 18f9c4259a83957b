package bootserver

import (
	"errors"
	"net/netip"
	"testing"

	"port67/server/boot"
	"port67/storage/config"
	"port67/storage/config/placeholder"
)

func TestVerdicts_OneCheckForEachChange(t *testing.T) {
	var known verdicts
	for _, c := range []struct {
		script, name string
		refused      bool
		checks       int
	}{
		{"room: {{name}}", "Hall 4", false, 0},
		{"room: x", "Hall #4", false, 0},
		{"room: {{name}}", "Hall #4", true, 1},
		{"room: {{name}}", "Hall #4", true, 1},
		{"room: {{name}}", "Hall#4", false, 2},
		{"room: {{name}}", "Hall#4", false, 2},
		{`room: "{{name}}"`, "Hall #4", false, 3},
		{"room: {{name}}", "Hall #4", true, 3},
	} {
		r := &config.CompiledReservation{Reservation: &config.Reservation{}, Name: c.name}
		a := boot.Answer{Order: &boot.Order{
			Script:  &config.BootScript{Name: "user-data", Text: c.script},
			Machine: config.Machine{Address: netip.MustParseAddr("2001:db8::7"), Reservation: r},
		}}
		_, err := a.Script(&known)
		if errors.Is(err, placeholder.ErrNoText) != c.refused || known.count != c.checks {
			t.Errorf("%q in %q: got %v after %d checks, want refused %t after %d", c.name, c.script, err,
				known.count, c.refused, c.checks)
		}
	}
}
