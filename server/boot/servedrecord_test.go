package boot_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/boot"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// The boot fields of a record open the boot files to its client, unless they name another server.
func TestBootsByRecord_BootFields(t *testing.T) {
	node, other := netip.MustParseAddr("10.67.0.2"), netip.MustParseAddr("10.67.0.9")
	written, _ := configfile.Decode("", []byte("subnets: [{prefix: 10.67.0.0/24}]"))
	conf, _ := config.Compile(written)
	for _, c := range []struct {
		next netip.Addr
		file string
		want bool
	}{{node, "", true}, {netip.Addr{}, "x.efi", true}, {other, "x.efi", false}, {netip.Addr{}, "", false}} {
		r := &config.CompiledReservation{Record: 1, Reservation: new(config.Reservation)}
		r.NextServer, r.BootFile = c.next, c.file
		machine := &config.Machine{Address: netip.MustParseAddr("10.67.0.7"), Node: node, Reservation: r}
		answer := boot.For(conf, machine, "x.efi")
		if got := !errors.Is(answer.Refusal, boot.ErrNotServed); got != c.want {
			t.Errorf("%v %q: got %v, want %v", c.next, c.file, got, c.want)
		}
	}
}

func TestBootFilesAt_OwnFileOfARecord(t *testing.T) {
	host := config.Reservation{Address: netip.MustParseAddr("10.67.0.7")}
	host.BootFile = "own.efi"
	record := reservation.Record{Subnet: netip.MustParsePrefix("10.67.0.0/24")}
	host.Store(&record)
	for top, want := range map[string]string{"": "own.efi", "next-server: node": "own.efi", "next-server: 10.67.0.9": ""} {
		written, _ := configfile.Decode("", []byte(top+"\nsubnets: [{prefix: 10.67.0.0/24}]"))
		c, _ := config.Compile(written)
		files := c.BootFilesAt(func(netip.Addr) bool { return false }, slices.Values([]reservation.Record{record}))
		if got := strings.Join(files, ","); got != want {
			t.Errorf("%q: got %q, want %q", top, got, want)
		}
	}
}
