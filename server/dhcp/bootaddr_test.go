package dhcp

import (
	"net/netip"
	"testing"
)

func TestBootAddr_IsNeverShared(t *testing.T) {
	a, p := netip.MustParseAddr, netip.MustParsePrefix
	service, anycast, none := a("10.67.0.67"), a("192.0.2.67"), netip.Addr{}
	in := Ingress{
		Local: a("10.67.0.2"), Loopback: []netip.Addr{anycast},
		Prefixes:  []netip.Prefix{p("10.67.0.67/24"), p("10.67.0.2/24"), p("10.69.0.2/24")},
		Prefixes6: []netip.Prefix{p("2001:db8:1::2/64"), p("2001:db8:2::2/64")},
	}
	for _, test := range []struct {
		dst, client netip.Addr
		want        string
	}{
		{none, a("10.67.0.21"), "10.67.0.2"},
		{none, a("10.69.0.21"), "10.69.0.2"},
		{a("10.69.0.2"), a("10.68.0.21"), "10.69.0.2"},
		{service, a("10.68.0.21"), "10.67.0.2"},
		{anycast, a("10.68.0.21"), "10.67.0.2"},
		{a("ff02::1:2"), a("2001:db8:2::21"), "2001:db8:2::2"},
	} {
		got := in.BootAddr(test.client.Is6(), test.dst, test.client, func(x netip.Addr) bool { return x == service })
		if got.String() != test.want {
			t.Errorf("client %v through %v: %v, want %s", test.client, test.dst, got, test.want)
		}
	}
}
