package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// An unused zone and a subnet without a reverse zone cause warnings. A complete configuration causes none.
func TestWarnings_Zones(t *testing.T) {
	domain, remote := "example.org", ZoneServer{Addr: netip.MustParseAddrPort("10.67.0.53:53")}
	local := ZoneServer{Addr: netip.MustParseAddrPort("127.0.0.1:53")}
	for _, tt := range []struct {
		name   string
		domain *string
		zones  []DNSZone
		want   []string
	}{
		{"complete", &domain, []DNSZone{{Zone: "example.org", Servers: []ZoneServer{remote}},
			{Zone: "10.0.0.0/8", Servers: []ZoneServer{remote}}}, nil},
		{"no domain, and a server that every node has", nil, []DNSZone{{Zone: "example.org", Servers: []ZoneServer{local}}}, []string{
			"ddns-zones[0].servers[0]: 127.0.0.1 is a different server on each node",
			"ddns-zones[0].zone: nothing is written into example.org"}},
		{"no reverse zone", &domain, []DNSZone{{Zone: "example.org", Servers: []ZoneServer{remote}}}, []string{
			"subnets[0].prefix: its addresses get no PTR records"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := office(t)
			c.DDNS.Domain, c.Zones, c.Subnets = tt.domain, tt.zones, c.Subnets[:1]
			var got []string
			for _, p := range c.Warnings() {
				got = append(got, p.String())
			}
			if !slices.EqualFunc(got, tt.want, strings.HasPrefix) {
				t.Errorf("got:\n  %s\nwant:\n  %s", strings.Join(got, "\n  "), strings.Join(tt.want, "\n  "))
			}
		})
	}
}

func TestWarnings_RoutesWithoutADefault(t *testing.T) {
	one := Option{Code: 121, Data: []byte{16, 10, 9, 10, 67, 0, 2}}
	off, router := false, Option{Code: 3, Data: []byte{10, 67, 0, 1}}
	for _, tt := range []struct {
		name   string
		change func(*Config)
		want   []string
	}{
		{"added", func(c *Config) { c.Options = []Option{router, one} }, []string{
			"options.classless-static-route: no default route: 0.0.0.0/0 via 10.67.0.1, the first of routers, is added"}},
		{"missing", func(c *Config) {
			c.Options, c.Subnets[0].AddDefaultTo121 = []Option{router}, &off
			c.Subnets[0].Options = []Option{one}
		}, []string{"subnets[0].options.classless-static-route: no default route: clients that use this option ignore routers, so they reach only"}},
		{"has one", func(c *Config) {
			c.Options = []Option{router, {Code: 121, Data: append([]byte{0, 10, 67, 0, 9}, one.Data...)}}
		}, nil},
		{"no routers that it could keep anybody from", func(c *Config) { c.Options = []Option{one} }, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := office(t)
			c.Options, c.Subnets = nil, c.Subnets[:1]
			c.Subnets[0].Options = nil
			tt.change(c)
			var got []string
			for _, p := range c.Warnings() {
				got = append(got, p.String())
			}
			if !slices.EqualFunc(got, tt.want, strings.HasPrefix) {
				t.Errorf("got:\n  %s\nwant:\n  %s", strings.Join(got, "\n  "), strings.Join(tt.want, "\n  "))
			}
		})
	}
}
