package boot

import (
	"net/netip"
	"testing"

	"port67/storage/config"
)

// The boot fields of a record open the boot files to its client, unless they name another server.
func TestBootsByRecord_BootFields(t *testing.T) {
	node, other := netip.MustParseAddr("10.67.0.2"), netip.MustParseAddr("10.67.0.9")
	for _, c := range []struct {
		next netip.Addr
		file string
		want bool
	}{{node, "", true}, {netip.Addr{}, "x.efi", true}, {other, "x.efi", false}, {netip.Addr{}, "", false}} {
		r := &config.CompiledReservation{Record: 1, Reservation: new(config.Reservation)}
		r.NextServer, r.BootFile = c.next, c.file
		if got := bootsByRecord(r, func(a netip.Addr) bool { return a == node }); got != c.want {
			t.Errorf("%v %q: got %v, want %v", c.next, c.file, got, c.want)
		}
	}
}
