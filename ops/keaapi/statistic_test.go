package keaapi_test

import (
	"net/netip"
	"regexp"
	"slices"
	"testing"
	"time"

	"port67/storage"
)

func TestStatistics_AReleasedLeaseCountsWhileItIsBooked(t *testing.T) {
	figure := regexp.MustCompile(`"[^"]*assigned-(addresses|nas|pds)":\[\[\d+`)
	for _, c := range []struct {
		service, address string
		bits             uint8
	}{
		{"dhcp4", "10.67.1.5", 0}, {"dhcp6", "2001:db8:67::5", 0}, {"dhcp6", "2001:db8:1000:ab00::", 56},
	} {
		n := serve(t)
		assigned := func() []string {
			return figure.FindAllString(n.ask(t, c.service, "statistic-get-all", "").words(t), -1)
		}
		bound := assigned()
		release := storage.ReleaseLease{Addr: netip.MustParseAddr(c.address), Bits: c.bits}
		if r := n.cluster.Apply(release)[0]; r.Refusal != storage.Granted {
			t.Fatalf("%s: got %v, want a release", c.address, r.Refusal)
		}
		if got := assigned(); !slices.Equal(got, bound) {
			t.Errorf("%s is released: got %q, want %q", c.address, got, bound)
		}
		n.cluster.Advance(30 * 24 * time.Hour)
		if got := assigned(); slices.Equal(got, bound) {
			t.Errorf("%s is free: got %q, want fewer", c.address, got)
		}
	}
}
