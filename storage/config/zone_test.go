package config

import (
	"net/netip"
	"strings"
	"testing"
)

func zonesOf(t *testing.T, zones ...DNSZone) *Compiled {
	t.Helper()
	for i := range zones {
		if zones[i].Servers == nil {
			zones[i].Servers = []ZoneServer{{Addr: netip.MustParseAddrPort("10.67.0.53:53")}}
		}
	}
	c, problems := Compile(&Config{Zones: zones})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return c
}

func TestZoneOf_TheLongestThatFits(t *testing.T) {
	c := zonesOf(t, DNSZone{Zone: "example.org"}, DNSZone{Zone: "lab.example.org", Key: "lab"})
	for name, want := range map[string]string{
		"laptop.example.org": "example.org", "example.org": "example.org", "a.b.example.org": "example.org",
		"laptop.lab.example.org": "lab.example.org", "laptop.notexample.org": "", "org": "", "": "",
	} {
		got := ""
		if z, ok := c.ZoneOf(name); ok {
			got = z.Name
		}
		if got != want {
			t.Errorf("%q is in zone %q, want %q", name, got, want)
		}
	}
}

func TestReverseZoneOf(t *testing.T) {
	c := zonesOf(t, DNSZone{Zone: "10.66.0.0/15"}, DNSZone{Zone: "1.168.192.in-addr.arpa"}, DNSZone{Zone: "2001:db8::/47"},
		DNSZone{Zone: "0/26.1.67.10.in-addr.arpa", For: netip.MustParsePrefix("10.67.1.0/26")})
	for addr, want := range map[string]string{
		"10.66.2.3":      "66.10.in-addr.arpa 3.2.66.10.in-addr.arpa",
		"10.67.2.3":      "67.10.in-addr.arpa 3.2.67.10.in-addr.arpa",
		"10.67.1.63":     "0/26.1.67.10.in-addr.arpa 63.0/26.1.67.10.in-addr.arpa",
		"10.67.1.64":     "67.10.in-addr.arpa 64.1.67.10.in-addr.arpa",
		"10.68.0.1":      "",
		"192.168.1.9":    "1.168.192.in-addr.arpa 9.1.168.192.in-addr.arpa",
		"2001:db8:1::67": "1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa 7.6." + strings.Repeat("0.", 18) + "1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa",
		"2001:db8:2::67": "",
	} {
		got := ""
		if z, name, ok := c.ReverseZoneOf(netip.MustParseAddr(addr)); ok {
			got = z.Name + " " + name
		}
		if got != want {
			t.Errorf("%s: %q, want %q", addr, got, want)
		}
	}
}

// A prefix that does not end on a label boundary expands to several zones.
func TestZones_OfAPrefix(t *testing.T) {
	for prefix, want := range map[string]int{
		"10.0.0.0/8": 1, "10.67.0.0/16": 1, "10.64.0.0/10": 64, "10.67.0.0/17": 128, "255.255.254.0/23": 2,
		"2001:db8::/32": 1, "2001:db8::/33": 8, "2001:db8::/47": 2,
	} {
		if got := len(zonesOf(t, DNSZone{Zone: prefix}).Zones()); got != want {
			t.Errorf("%s: %d zones, want %d", prefix, got, want)
		}
	}
}

func TestZoneServer_IsWrittenAsItIsRead(t *testing.T) {
	for text, want := range map[string]string{
		"10.67.0.53": "10.67.0.53", "10.67.0.53:53": "10.67.0.53", "10.67.0.53:5353": "10.67.0.53:5353",
		"2001:db8::53": "2001:db8::53", "[2001:db8::53]": "2001:db8::53", "[2001:db8::53]:5353": "[2001:db8::53]:5353",
		"DC1.ad.example.org. = 10.67.0.10": "dc1.ad.example.org=10.67.0.10",
		"dc1=[2001:db8::53]:5353":          "dc1=[2001:db8::53]:5353",
	} {
		s, err := parseZoneServer(text)
		if err != nil || s.String() != want {
			t.Errorf("%q: %q, %v; want %q", text, s, err, want)
		}
	}
	for _, text := range []string{"", "ns1.example.org", "10.67.0.53:", "10.67.0.53:70000", "=10.67.0.53", "ns1="} {
		if s, err := parseZoneServer(text); err == nil {
			t.Errorf("%q was taken as %s", text, s)
		}
	}
}
