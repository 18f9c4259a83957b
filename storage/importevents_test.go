package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
)

// Events are numbered within their entry, so nodes of two releases must count the same imports.
func TestTakeLease_MarksARunningLeaseThatIsNewOrExtended(t *testing.T) {
	address := netip.MustParseAddr("2001:db8:67::5")
	for _, level := range []uint32{feature.ImportEvents - 1, feature.ImportEvents} {
		w := newWorldAt(t, level, office())
		w.serve6(hosts("2001:db8:67::/64"))
		for _, step := range []struct {
			name string
			take TakeLease
			want bool
		}{
			{"ended", TakeLease{Client: host(1), Addr: address, Age: 5}, false},
			{"new", TakeLease{Client: host(1), Addr: address, Left: 600}, true},
			{"repeated", TakeLease{Client: host(1), Addr: address, Left: 600}, false},
			{"rounded up", TakeLease{Client: host(1), Addr: address, Left: 601}, false},
			{"extended", TakeLease{Client: host(1), Addr: address, Left: 900}, true},
			{"declined", TakeLease{Addr: address.Next(), Left: 900, Declined: true}, false},
		} {
			want := step.want && level >= feature.ImportEvents
			if got := w.must(step.take).Imported; got != want {
				t.Errorf("level %d, %s: got an event: %t, want %t", level, step.name, got, want)
			}
		}
	}
}
