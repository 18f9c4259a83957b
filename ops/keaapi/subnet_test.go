package keaapi

import (
	"net/netip"
	"slices"
	"testing"
)

func TestBehind(t *testing.T) {
	for a, want := range map[string][]string{
		"255.255.255.255": nil, "255.255.255.253": {"255.255.255.254/31"},
		"127.255.255.255": {"128.0.0.0/1"}, "255.255.255.250": {"255.255.255.251/32", "255.255.255.252/30"},
	} {
		var got []string
		for _, p := range behind(netip.MustParseAddr(a)) {
			got = append(got, p.String())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", a, got, want)
		}
	}
}
