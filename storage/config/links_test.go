package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// Subnets that never get new clients are reported, with the lines that fix the problem.
func TestWarnings_Links(t *testing.T) {
	pools := func(p string) []Pool {
		a := prefix(p).Addr().Next()
		return []Pool{{Range: AddrRange{a, a.Next()}}}
	}
	subnet := func(p string, say func(*Subnet)) Subnet {
		s := Subnet{Prefix: prefix(p), Pools: pools(p)}
		if say != nil {
			say(&s)
		}
		return s
	}
	relay := func(list ...string) func(*Subnet) {
		return func(s *Subnet) {
			for _, a := range list {
				s.Relays = append(s.Relays, addr(a))
			}
		}
	}
	on := func(s *Subnet) { s.Interfaces = []string{"eth0"} }
	phones := func(s *Subnet) { on(s); s.Classes = []string{"phones"} }
	a, b := "10.1.0.0/24", "10.2.0.0/24"
	own := []netip.Prefix{netip.MustParsePrefix("10.1.0.9/24"), netip.MustParsePrefix("10.2.0.9/24")}
	for name, tt := range map[string]struct {
		subnets []Subnet
		shared  bool
		own     []netip.Prefix
		want    []string
	}{
		"two on an interface": {[]Subnet{subnet(a, on), subnet(b, on)}, false, own[:1], []string{
			"subnets[1].interfaces[0]: new clients of interface eth0 are all served from 10.1.0.0/24, unless a relay agent selects",
			"subnets[1].prefix: new clients on eth0 of this host are all served from 10.1.0.0/24",
		}},
		"by class":        {[]Subnet{subnet(a, phones), subnet(b, on)}, false, own, nil},
		"as one link":     {[]Subnet{subnet(a, on), subnet(b, on)}, true, own, nil},
		"two by address":  {[]Subnet{subnet(a, nil), subnet(b, nil)}, false, own, []string{"subnets[1].prefix: new clients on eth0"}},
		"none by address": {[]Subnet{subnet("10.3.0.0/24", nil)}, false, own, []string{"subnets: no subnet matches interface eth0"}},
		"two behind an agent elsewhere": {[]Subnet{subnet(a, relay("192.0.2.1")), subnet(b, relay("192.0.2.1"))}, false, own[:1],
			[]string{"subnets[1].relays[0]: new clients of relay agent 192.0.2.1 are all served from 10.1.0.0/24"}},
		"an agent of another link": {[]Subnet{subnet(a, nil), subnet(b, relay("10.1.0.1"))}, false, own[:1],
			[]string{"subnets[1].relays: 10.1.0.1 lies in 10.1.0.0/24, so its clients are served from there unless it selects"}},
		"an agent of its own": {[]Subnet{subnet(a, nil), subnet(b, relay("10.1.0.1", "10.2.0.1"))}, false, own[:1], nil},
	} {
		c := &Config{Subnets: tt.subnets}
		if tt.shared {
			c.SharedNetworks = []SharedNetwork{{Name: "floor", Subnets: []netip.Prefix{prefix(a), prefix(b)}}}
		}
		var got []string
		for _, p := range append(c.Warnings(), c.WarningsOn("eth0", tt.own)...) {
			got = append(got, p.String())
		}
		if !slices.EqualFunc(got, tt.want, strings.HasPrefix) {
			t.Errorf("%s: got:\n  %s\nwant:\n  %s", name, strings.Join(got, "\n  "), strings.Join(tt.want, "\n  "))
		}
	}
}
