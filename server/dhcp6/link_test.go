package dhcp6

import (
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/storage/config"
	"port67/storage/option/opt6"
)

func TestLocate_V6_024_InterfaceID(t *testing.T) {
	subnet := func(prefix, id string, relays ...netip.Addr) config.Subnet {
		return config.Subnet{Prefix: netip.MustParsePrefix(prefix), InterfaceIDs: [][]byte{[]byte(id)}, Relays: relays}
	}
	compiled, problems := config.Compile(&config.Config{Subnets: []config.Subnet{
		subnet("2001:db8:1::/64", "pon-1"), subnet("2001:db8:2::/64", "pon-2"),
		subnet("2001:db8:3::/64", "ge-0", netip.MustParseAddr("2001:db8:f::3")),
		subnet("2001:db8:4::/64", "ge-0", netip.MustParseAddr("2001:db8:f::4")),
	}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	agent := func(link, id string) Relay {
		return Relay{Link: netip.MustParseAddr(link), Options: []Option{{opt6.InterfaceID, []byte(id)}}}
	}
	for name, c := range map[string]struct {
		relays []Relay
		want   string
	}{
		"no link address":          {[]Relay{agent("::", "pon-2")}, "2001:db8:2::/64"},
		"unknown link address":     {[]Relay{agent("2001:db8:f::1", "pon-2")}, "2001:db8:2::/64"},
		"before the link address":  {[]Relay{agent("2001:db8:1::1", "pon-2")}, "2001:db8:2::/64"},
		"unlisted ID":              {[]Relay{agent("2001:db8:1::1", "pon-9")}, "2001:db8:1::/64"},
		"nearest to the client":    {[]Relay{agent("2001:db8:1::1", "pon-1"), agent("::", "pon-2")}, "2001:db8:2::/64"},
		"one ID at several agents": {[]Relay{agent("2001:db8:f::4", "ge-0")}, "2001:db8:4::/64"},
		"unlisted agent":           {[]Relay{agent("::", "ge-0")}, "unknown_link"},
	} {
		in := &dhcp.Ingress{Src: netip.MustParseAddrPort("[2001:db8:e::1]:547")}
		k := chooser{Sender: Sender{Config: compiled, query: &Query{Relays: c.relays}, ingress: in}}
		got := k.locate().String()
		if k.subnet != nil {
			got = k.subnet.Prefix.String()
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
