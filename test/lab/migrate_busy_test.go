//go:build lab

package lab

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// TestMigrate_P1_BusyLink imports 20,000 leases of dhcpd while 50 new clients per second ask the nodes for an
// address. The leases fill two thirds of the pool.
func TestMigrate_P1_BusyLink(t *testing.T) {
	const (
		leases = 20_000
		before = "subnets: [{prefix: 10.67.0.0/16}]\n"
		conf   = "authoritative; ping-check false;\n" +
			"subnet 10.70.0.0 netmask 255.255.0.0 { range 10.70.1.0 10.70.118.255; }\n"
	)
	var file strings.Builder
	leased := make(map[netip.Addr]string)
	now := time.Now().Unix()
	for a := netip.MustParseAddr("10.70.1.0"); len(leased) < leases; a = a.Next() {
		leased[a] = fmt.Sprintf("02:68:00:00:%02x:%02x", len(leased)>>8, len(leased)&0xff)
		fmt.Fprintf(&file, "lease %s { starts epoch %d; ends epoch %d; binding state active; hardware ethernet %s; }\n",
			a, now, now+3600, leased[a])
	}
	for _, when := range []string{"finalized", "unfinalized"} {
		t.Run(when, func(t *testing.T) {
			o := Options{Config: before}
			if when == "unfinalized" {
				o.Daemon = releases(t)[0].build(t)
			}
			r := newRig(t, o, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
			if when == "unfinalized" {
				r.exchange(1, nextRelease(t))
			}
			confFile := filepath.Join(r.Dir(), "dhcpd.conf")
			leaseFile := filepath.Join(r.Dir(), "dhcpd.leases")
			r.must(os.WriteFile(confFile, []byte(conf), 0o600))
			r.must(os.WriteFile(leaseFile, []byte(file.String()), 0o600))

			crowd := r.load.Add(load.Group{Clients: 5000, Rate: 50})
			r.pass(2 * time.Second)
			_, err := r.Ctl(t.Context(), 1, "import", "isc", confFile, "--apply", "--yes", "--leases", leaseFile)
			r.must(err)
			r.bound(crowd, 300)

			known := r.leases(2)
			lost := 0
			for a, card := range leased {
				if known[a.String()].Hardware != card {
					lost++
				}
			}
			if lost > 0 {
				t.Errorf("P1: %d of %d imported addresses have another client or none", lost, leases)
			}
		})
	}
}
