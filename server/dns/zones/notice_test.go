package zones

import (
	"fmt"
	"net/netip"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"port67/storage"
)

func TestReverseZones(t *testing.T) {
	for subnet, want := range map[string]string{
		"10.67.0.0/16":      "[10.0.0.0/8 10.67.0.0/16]",
		"10.67.4.0/23":      "[10.0.0.0/8 10.67.0.0/16 10.67.4.0/24 10.67.5.0/24]",
		"10.67.4.128/25":    "[10.0.0.0/8 10.67.0.0/16 10.67.4.0/24]",
		"2001:db8:67::/64":  "[2001:db8::/32 2001:db8:67::/48 2001:db8:67::/56 2001:db8:67::/64]",
		"255.255.255.0/24":  "[255.0.0.0/8 255.255.0.0/16 255.255.255.0/24]",
		"2001:db8:67::/127": "[2001:db8::/32 2001:db8:67::/48 2001:db8:67::/56 2001:db8:67::/124]",
	} {
		if got := fmt.Sprint(reverseZones(netip.MustParsePrefix(subnet))); got != want {
			t.Errorf("%s: %s, want %s", subnet, got, want)
		}
	}
}

// Every zone has a notice with its serial number, and can be transferred.
func TestNotices(t *testing.T) {
	s := newSite(t)
	all := NoticesAfter(storage.ViewOf(s.State), 0)
	if len(all) != 1+2+4+4 {
		t.Errorf("%d zones", len(all))
	}
	for _, n := range all {
		var m dnsmessage.Message
		if err := m.Unpack(n.Message); err != nil || m.OpCode != opNotify || textOf(m.Questions[0].Name) != n.Zone {
			t.Errorf("%s: %v, %v", n.Zone, m.Header, err)
		}
		if got := s.serial(n.Zone); got != n.Serial {
			t.Errorf("%s: serial number %d, the zone has %d", n.Zone, n.Serial, got)
		}
		if lines, _ := s.transfer(n.Zone, secondary, 0); len(lines) < 3 {
			t.Errorf("%s cannot be transferred: %v", n.Zone, lines)
		}
	}
}
