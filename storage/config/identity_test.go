package config

import (
	"net/netip"
	"strings"
	"testing"
)

// Identity settings are inherited one by one and apply to a whole link, so levels below a link cannot set
// them.
func TestEffective_V4_085_Identity(t *testing.T) {
	p, q := netip.MustParsePrefix("10.67.0.0/24"), netip.MustParsePrefix("10.68.0.0/24")
	c := &Config{
		Settings:       Settings{Identity: Identity{FirmwareHandover: ptr(false)}},
		SharedNetworks: []SharedNetwork{{Name: "n", Subnets: []netip.Prefix{p}, Settings: Settings{Identity: Identity{Match: MatchBoth}}}},
		Subnets:        []Subnet{{Prefix: p}, {Prefix: q, Settings: Settings{Identity: Identity{OneLease: ptr(true)}}}},
	}
	compiled, problems := Compile(c)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for name, want := range map[string]EffectiveIdentity{
		"n": {Match: MatchBoth}, q.String(): {Match: MatchStrict, OneLease: true},
	} {
		if l, _ := compiled.Link(name); l.Identity != want {
			t.Errorf("link %s: %+v, want %+v", name, l.Identity, want)
		}
	}
	if compiled.Global.Identity != (EffectiveIdentity{Match: MatchStrict}) {
		t.Errorf("globally: %+v", compiled.Global.Identity)
	}
	c.Subnets[0].Identity.Match = MatchStrict
	if _, problems = Compile(c); len(problems) != 1 || problems[0].Path != "subnets[0].identity" {
		t.Errorf("within a shared network: %v", problems)
	}
}

// A change of identity is described with the keys and values of the file.
func TestDiff_V4_085_Identity(t *testing.T) {
	was, is := &Config{}, &Config{Settings: Settings{Identity: Identity{Match: MatchHardware, OneLease: ptr(true)}}}
	var text []string
	for _, c := range Diff(was, is, nil).Changes {
		text = append(text, c.String())
	}
	want := "identity.match: added, mac\nidentity.one-lease-per-client: added, true"
	if got := strings.Join(text, "\n"); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}
