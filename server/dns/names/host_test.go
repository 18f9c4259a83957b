package names

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// If two hosts use one name, one of them gets it for both protocols. Hosts are distinguished by hardware
// address and DUID.
func TestWinners(t *testing.T) {
	duid := func(n byte) []byte { return []byte{0, 4, n} }
	four := func(a string, start lease.Instant, chaddr string) claim {
		return claim{"laptop", netip.MustParseAddr(a), start, lease.ClientIDKey([]byte("id " + chaddr)), 1, chaddr}
	}
	six := func(a string, start lease.Instant, n byte, chaddr string) claim {
		return claim{"laptop", netip.MustParseAddr(a), start, lease.AddressesKey(1, duid(n)), 1, chaddr}
	}
	withDUID := four("10.67.0.3", 3, "")
	withDUID.client = lease.ClientIDKey(append([]byte{255, 0, 0, 0, 1}, duid(3)...))
	onCard := withDUID
	onCard.chaddr = "a"
	for _, c := range []struct {
		what string
		all  []claim
		want string
	}{
		{"nobody", nil, ""},
		{"one host", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::1", 1, 1, "a")}, "10.67.0.1 2001:db8::1"},
		{"one that cannot be recognised", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::1", 1, 1, "")}, "10.67.0.1 2001:db8::1"},
		{
			"two, each with both protocols", []claim{
				four("10.67.0.1", 1, "a"), four("10.67.0.2", 4, "b"), six("2001:db8::1", 3, 1, "a"), six("2001:db8::2", 2, 2, "b"),
			}, "10.67.0.2 2001:db8::2",
		},
		{"the newer one has no IPv6", []claim{four("10.67.0.1", 1, "a"), four("10.67.0.2", 4, "b"), six("2001:db8::1", 3, 1, "a")}, "10.67.0.2"},
		{"the newer one has no IPv4", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::2", 3, 2, "b")}, "2001:db8::2"},
		{
			"known by DUID", []claim{four("10.67.0.1", 2, "a"), withDUID, six("2001:db8::1", 9, 1, ""), six("2001:db8::3", 1, 3, "")},
			"10.67.0.1 2001:db8::1",
		},
		{"known by DUID, and newer", []claim{four("10.67.0.1", 2, "a"), withDUID, six("2001:db8::3", 1, 3, "")}, "10.67.0.3 2001:db8::3"},
		{"one DUID on two cards", []claim{six("2001:db8::1", 3, 1, "a"), six("2001:db8::2", 2, 1, "b")}, "2001:db8::1"},
		{
			"the card of the latest claim", []claim{onCard, six("2001:db8::1", 1, 3, "a"), six("2001:db8::2", 2, 3, "b")},
			"10.67.0.3 2001:db8::1",
		},
		{"several addresses", []claim{six("2001:db8::1", 1, 1, "a"), six("2001:db8::2", 2, 1, "a")}, "2001:db8::1 2001:db8::2"},
	} {
		var got []string
		for _, a := range (&Basis{claims: true}).winners(c.all) {
			got = append(got, a.String())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", c.what, got, c.want)
		}
	}
}

// 10.67.0.0/24 and 10.68.0.0/24 have a router, and 10.69.0.0/24 has none. The last claim is the newest.
func TestWinners_PreferARouter(t *testing.T) {
	with := func(prefix string, options ...config.Option) config.Subnet {
		return config.Subnet{Prefix: netip.MustParsePrefix(prefix), Settings: config.Settings{Options: options}}
	}
	conf, problems := config.Compile(&config.Config{Subnets: []config.Subnet{
		with("10.67.0.0/24", config.Option{Code: opt4.Routers, Data: []byte{10, 67, 0, 1}}),
		with("10.68.0.0/24", config.Option{Code: opt4.Routes, Data: []byte{0, 10, 68, 0, 1}}),
		with("10.69.0.0/24"),
	}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	on := func(a, card string, duid byte) claim {
		c := claim{addr: netip.MustParseAddr(a), htype: 1, chaddr: card}
		switch {
		case c.addr.Is6():
			c.client = lease.AddressesKey(uint32(card[0]), []byte{0, 4, duid})
		case duid == 0:
			c.client = lease.HardwareKey(1, []byte(card))
		default:
			c.client = lease.ClientIDKey([]byte{255, 0, 0, 0, card[0], 0, 4, duid})
		}
		return c
	}
	office, storage := on("10.67.0.5", "a", 1), on("10.69.0.5", "b", 1)
	office6, storage6 := on("2001:db8:67::5", "a", 1), on("2001:db8:69::5", "b", 1)
	for what, c := range map[string]struct {
		all  []claim
		want string
	}{
		"the storage card is last": {[]claim{office, storage}, "[10.67.0.5]"},
		"a classless route":        {[]claim{on("10.68.0.5", "a", 1), storage}, "[10.68.0.5]"},
		"both have a router":       {[]claim{office, on("10.68.0.5", "b", 1)}, "[10.68.0.5]"},
		"neither has a router":     {[]claim{on("10.69.0.6", "a", 1), storage}, "[10.69.0.5]"},
		"another host":             {[]claim{office, on("10.69.0.5", "b", 2)}, "[10.69.0.5]"},
		"no DUID":                  {[]claim{on("10.67.0.5", "a", 0), on("10.69.0.5", "b", 0)}, "[10.69.0.5]"},
		"both protocols":           {[]claim{office, office6, storage, storage6}, "[10.67.0.5 2001:db8:67::5]"},
		"a card with only IPv6":    {[]claim{office6, storage6}, "[2001:db8:69::5]"},
		"a DUID only in IPv6": {
			[]claim{on("10.67.0.5", "a", 0), office6, storage6, on("10.69.0.5", "b", 0)}, "[10.67.0.5 2001:db8:67::5]",
		},
	} {
		for i := range c.all {
			c.all[i].start = lease.Instant(i)
		}
		s := Basis{config: conf, claims: true, routers: true}
		if got := fmt.Sprint(s.winners(c.all)); got != c.want {
			t.Errorf("%s: got %s, want %s", what, got, c.want)
		}
	}
}
