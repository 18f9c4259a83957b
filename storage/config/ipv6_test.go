package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/storage/lease"
)

// rangeOf reads an IPv4 or IPv6 range.
func rangeOf(t *testing.T, s string) AddrRange {
	t.Helper()
	r, err := parseAnyRange(s)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// floor has an IPv4 and an IPv6 subnet on one link, with an address pool and a prefix pool.
func floor(t *testing.T) *Config {
	return &Config{
		SharedNetworks: []SharedNetwork{{Name: "floor-3", Subnets: []netip.Prefix{prefix("10.67.0.0/16"), prefix("2001:db8:67::/64")}}},
		Subnets: []Subnet{
			{Prefix: prefix("10.67.0.0/16"), Pools: []Pool{{Range: rangeOf(t, "10.67.1.0-10.67.1.99")}}},
			{
				Prefix: prefix("2001:db8:67::/64"), Relays: []netip.Addr{addr("2001:db8:67::1")},
				Pools: []Pool{
					{Range: rangeOf(t, "2001:db8:67::/64")},
					{Range: rangeOf(t, "2001:db8:1000::/36"), Length: 56, Uplink: Uplink{0, 64}},
				},
			},
		},
	}
}

func TestParseAnyRange(t *testing.T) {
	for s, want := range map[string]string{
		"10.0.0.0/30": "10.0.0.0-10.0.0.3", "2001:db8::/64": "2001:db8::/64", "2001:db8::1": "2001:db8::1",
		"2001:db8::1-2001:db8::9": "2001:db8::1-2001:db8::9", "2001:db8:: - 2001:db8::ff": "2001:db8::/120",
	} {
		if got, err := parseAnyRange(s); err != nil || got.String() != want {
			t.Errorf("%s: %s, %v; want %s", s, got, err, want)
		}
	}
	for _, s := range []string{"2001:db8::1/64", "2001:db8::1-10.0.0.1", "::ffff:10.0.0.1", "fe80::1%eth0", "::-", "a:b:c"} {
		if got, err := parseAnyRange(s); err == nil {
			t.Errorf("%q: %s, want an error", s, got)
		}
	}
}

// Nodes with earlier releases cannot read IPv6 settings.
func TestLevel_IPv6(t *testing.T) {
	if level, why := floor(t).Level(); level != 3 || why == "" {
		t.Errorf("level %d for %s, want 3", level, why)
	}
}

func TestValidate_IPv6(t *testing.T) {
	pool := func(s string, length uint8) Pool { return Pool{Range: rangeOf(t, s), Length: length} }
	reserve := func(p string) Reservation {
		return Reservation{DUID: [][]byte{[]byte(p)}, Prefix: prefix(p)}
	}
	for name, tt := range map[string]struct {
		change func(four, six *Subnet)
		want   []string
	}{
		"nothing": {func(_, _ *Subnet) {}, nil},
		"keys of the other family": {func(four, six *Subnet) {
			four.Pools[0].Limit, six.ServiceAddress = 5, addr("2001:db8:67::1")
		}, []string{"subnets[0].pools[0].limit: for IPv6 only", "subnets[1].service-address: for IPv4 only"}},
		"ranges of the other family": {func(four, six *Subnet) {
			four.Pools[0].Range, six.Pools[0].Range = six.Pools[0].Range, four.Pools[0].Range
			six.Exclude = four.Exclude
		}, []string{
			"subnets[0].pools[0].range: 2001:db8:67::/64 is not a range of IPv4", "subnets[1].pools[0].range: 10.67.1.0-10.67.1.99 is not a range of IPv6",
		}},
		"a prefix that cannot be used for hosts": {func(_, six *Subnet) { six.Prefix = prefix("fe80::/64") }, []string{
			"shared-networks[0].subnets[1]: 2001:db8:67::/64 is not listed under", "subnets[1].prefix: fe80::/64 cannot be used for hosts",
		}},
		"pools of addresses": {func(_, six *Subnet) {
			six.Pools[0].Uplink = Uplink{0, 64}
			six.Pools = append(six.Pools, pool("2001:db8:68::/63", 0), pool("2001:db8:67::5", 0))
		}, []string{
			"subnets[1].pools[0].uplink: 0/64 requires length", "subnets[1].pools[2].range: 2001:db8:68::/63 lies outside",
			"subnets[1].pools[3].range: 2001:db8:67::5 overlaps 2001:db8:67::/64 of pools[0]",
		}},
		"wider than a link": {func(_, six *Subnet) {
			six.Pools[0].Range = rangeOf(t, "2001:db8:66::/63")
		}, []string{"subnets[1].pools[0].range: 2001:db8:66::/63 lies outside"}},
		"pools of prefixes": {func(_, six *Subnet) {
			six.Pools[1].Uplink = Uplink{256, 64}
			six.Pools = append(six.Pools, pool("2001:db8:3000::1-2001:db8:3000::5", 64), pool("2001:db8:4000::/60", 56), pool("ff00::/16", 56))
		}, []string{
			"subnets[1].pools[1].uplink: 256/64: no part of a /56", "subnets[1].pools[2].range: 2001:db8:3000::1-2001:db8:3000::5 is not a prefix",
			"subnets[1].pools[3].length: 56: no prefix of that length fits into 2001:db8:4000::/60", "subnets[1].pools[4].range: ff00::/16 cannot be used for hosts",
		}},
		"prefixes of a link": {func(_, six *Subnet) {
			six.Pools = []Pool{pool("2001:db8::/32", 56), pool("2001:db8:1::/48", 56)}
		}, []string{
			"subnets[1].pools[1].range: 2001:db8:1::/48 overlaps 2001:db8::/32 of pools[0]",
			"subnets[1].pools[0].range: 2001:db8::/32 overlaps the subnet 2001:db8:67::/64",
		}},
		"prefixes around an excluded link": {func(_, six *Subnet) {
			six.Pools, six.Exclude = []Pool{pool("2001:db8::/32", 56)}, []AddrRange{rangeOf(t, "2001:db8:67::/64")}
		}, nil},
		"prefixes inside a link": {func(_, six *Subnet) { six.Pools = []Pool{pool("2001:db8:67::/65", 72)} }, []string{
			"subnets[1].pools[0].range: 2001:db8:67::/65 overlaps the subnet",
		}},
		"reservations": {func(four, six *Subnet) {
			four.Reservations = []Reservation{{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, Address: addr("10.67.0.5")}}
			six.Reservations = []Reservation{
				{Hardware: four.Reservations[0].Hardware, Address: addr("2001:db8:67::5"), Prefix: prefix("2001:db8:1000::/56")},
				{ClientID: [][]byte{{1, 2}}, Address: addr("2001:db8:67::")}, reserve("2001:db8:2000::/56"), reserve("2001:db8:1000::/48"), reserve("2001:db8:1fff::1/56"),
			}
		}, []string{
			"subnets[1].reservations[1].client-id: for IPv4 only", "subnets[1].reservations[1].address: 2001:db8:67:: is the network",
			"subnets[1].reservations[4].prefix: 2001:db8:1fff::1/56 has bits", "subnets[1].reservations[2].prefix: 2001:db8:2000::/56 is not in a pool",
			"subnets[1].reservations[0].prefix: 2001:db8:1000::/56 overlaps 2001:db8:1000::/48 of subnets[1].reservations[3]",
		}},
		"relay agents and exclusions": {func(_, six *Subnet) {
			six.Relays = append(six.Relays, addr("fe80::1"), addr("10.67.0.1"))
			six.Exclude = []AddrRange{rangeOf(t, "2001:db8:1000::/48"), rangeOf(t, "2001:db8:9::/48")}
		}, []string{
			"subnets[1].relays[1]: fe80::1 is not a valid IPv6 address for a relay agent", "subnets[1].relays[2]: 10.67.0.1 is not a valid IPv6 address for a relay agent",
			"subnets[1].exclude[1]: 2001:db8:9::/48 lies outside",
		}},
	} {
		c := floor(t)
		tt.change(&c.Subnets[0], &c.Subnets[1])
		got := c.Validate()
		for i := range max(len(got), len(tt.want)) {
			if i >= len(got) || i >= len(tt.want) || !strings.HasPrefix(got[i].String(), tt.want[i]) {
				t.Errorf("%s:\n%v\nwant\n%q", name, got, tt.want)
				break
			}
		}
	}
}

// Two subnets cannot delegate from the same prefix.
func TestValidate_PrefixesHaveOneRouter(t *testing.T) {
	c := floor(t)
	c.Subnets = append(c.Subnets, Subnet{Prefix: prefix("2001:db8:68::/64"), Pools: []Pool{{Range: rangeOf(t, "2001:db8:1f00::/40"), Length: 60}}})
	got := c.Validate()
	if len(got) != 1 || !strings.HasPrefix(got[0].String(), "subnets[2].pools[0].range: 2001:db8:1f00::/40 overlaps 2001:db8:1000::/36") {
		t.Errorf("%v", got)
	}
}

// A shared network has one link per IP version. Each prefix pool becomes a separate subnet, which is not
// listed.
func TestCompile_IPv6(t *testing.T) {
	c := floor(t)
	six := &c.Subnets[1]
	six.Exclude = []AddrRange{rangeOf(t, "2001:db8:1000::/40")}
	six.Reservations = []Reservation{{DUID: [][]byte{{0, 4, 1}}, Address: addr("2001:db8:67::5"), Prefix: prefix("2001:db8:1fff:ff00::/60")}}
	c.Subnets = append(c.Subnets, Subnet{Prefix: prefix("2001:db8:1000:67::/64")}) // inside the prefix pool
	if problems := c.Validate(); len(problems) > 0 {
		t.Fatal(problems)
	}
	out := compile(c)
	l, _ := out.Link("floor-3/6")
	four, _ := out.Link("floor-3")
	if l == nil || l.Twin != four || four.Twin != l || len(l.Subnets) != 2 || len(four.Subnets) != 1 || len(out.Subnets()) != 3 {
		t.Fatalf("links %+v and %+v", l, four)
	}
	hosts, routers := l.Subnets[0], l.Subnets[1]
	pool := hosts.Pools[0]
	if len(hosts.Pools) != 1 || pool.Size() != LimitAddresses6 || hosts.Delegates || !routers.Delegates || routers.Pools[0].Length != 56 {
		t.Errorf("%+v\n%+v", hosts, routers)
	}
	for a, want := range map[string]bool{
		"2001:db8:67::": false, "2001:db8:67::1": false, "2001:db8:67::2": true, "2001:db8:67::5": false,
		"2001:db8:67:0:200:5eff:fe00:1": false, "2001:db8:67:0:fdff:ffff:ffff:ff80": false, "2001:db8:67:0:ffff:ffff:ffff:ffff": true,
	} {
		if _, in := hosts.PoolOf(addr(a)); in != want {
			t.Errorf("%s in the pool: %t", a, in)
		}
	}
	// A /36 has 2^20 prefixes of that length. The exclusion removes 2^16 of them, and the reserved /60 removes
	// one.
	if n := routers.Pools[0].Size(); n != 1<<20-1<<16-1 {
		t.Errorf("%d prefixes", n)
	}
	if r, ok := routers.ReservationAt(addr("2001:db8:1fff:ff00::")); !ok || r != hosts.Reserved[0] {
		t.Errorf("reserved prefix: %+v", r)
	}
	for a, want := range map[string]string{
		"2001:db8:1000:67::9": "2001:db8:1000:67::/64", "2001:db8:1000:68::": "2001:db8:1000::/36", "2001:db8:2000::": "", "2001:db8:67::9": "2001:db8:67::/64",
	} {
		got := ""
		if s, ok := out.SubnetOf(addr(a)); ok {
			got = s.Prefix.String()
		}
		if got != want {
			t.Errorf("subnet of %s: %q, want %q", a, got, want)
		}
	}
	levels := out.Levels(routers, routers.Pools[0], nil, nil)
	if len(levels) != 4 || levels[2].Name != "subnet 2001:db8:67::/64" || levels[3].Name != "pool 2001:db8:1000::/36" {
		t.Errorf("levels %+v", levels)
	}
}

// For DHCPv6 options the innermost level wins, classes apply, and the values are validated.
func TestOptions6(t *testing.T) {
	c := floor(t)
	c.Options6 = []Option6{{Code: 24, Data: [][]byte{{1, 'a', 0}}}, {Code: 82, Data: [][]byte{{0, 0, 1, 0}}}}
	c.AlwaysSend6, c.Subnets[1].NeverSend6 = []uint16{24, 82}, []uint16{82}
	c.Subnets[1].Options6 = []Option6{{Code: 24, Data: [][]byte{{1, 'b', 0}}}}
	c.Subnets[1].Guarded6 = []GuardedOption6{{Option6: Option6{82, [][]byte{{0, 0, 2, 0}}}, Classes: []string{"pxe"}}}
	if problems := c.Validate(); len(problems) > 0 {
		t.Fatal(problems)
	}
	out := compile(c)
	s, _ := out.SubnetOf(addr("2001:db8:67::9"))
	for class, want := range map[string]byte{"pxe": 2, "ipxe": 1} {
		e := out.EffectiveFor(s, nil, nil, []string{class}).Options6
		search, _ := e.Option(24)
		rt, _ := e.Option(82)
		if string(search[0]) != "\x01b\x00" || rt[0][2] != want || len(e.AlwaysSend) != 1 || len(e.NeverSend) != 1 {
			t.Errorf("%s: %+v", class, e)
		}
	}
	if !slices.Contains(out.Named, "pxe") {
		t.Errorf("classes %v: the guard of an option is missing", out.Named)
	}
	c.Options6 = []Option6{{Code: 23}, {Code: 1, Data: [][]byte{{1}}}, {Code: 24, Data: [][]byte{{9}, {9}}}}
	c.NeverSend6, c.ServerDUIDs = []uint16{24}, [][]byte{{1}}
	c.Subnets[1].Options = []Option{{Code: 3, Data: []byte{10, 67, 0, 1}}}
	var got []string
	for _, p := range c.Validate() {
		got = append(got, p.String())
	}
	for i, want := range []string{
		"options6.dns-servers: no value", "options6.clientid: option 1 is listed twice or out of order", "options6.clientid: option 1 is part",
		"options6.domain-search: 2 values", "never-send6[0]: option domain-search is also in always-send6", "server-duids[0]: 1 octets",
		"subnets[1].options: for IPv4 only: use options6",
	} {
		if i >= len(got) || !strings.HasPrefix(got[i], want) {
			t.Errorf("%q\nwant %q", got, want)
		}
	}
}

func TestLevel_IPv6OfLevel4(t *testing.T) {
	for want, change := range map[string]func(*Subnet){
		"preference in always-send6": func(s *Subnet) { s.Pools[0].AlwaysSend6 = []uint16{7} },
		"interface-ids of a subnet":  func(s *Subnet) { s.InterfaceIDs = [][]byte{[]byte("pon-1")} },
	} {
		c := floor(t)
		change(&c.Subnets[1])
		if level, why := c.Level(); level != 4 || why != want || len(c.Validate()) > 0 {
			t.Errorf("level %d for %s with the problems %v, want 4 for %s", level, why, c.Validate(), want)
		}
	}
}

func TestValidate_InterfaceIDs(t *testing.T) {
	c := floor(t)
	c.Subnets[0].InterfaceIDs = [][]byte{{1}}
	c.Subnets[1].InterfaceIDs = [][]byte{{1}, {}, {1}}
	var got []string
	for _, p := range c.Validate() {
		got = append(got, p.Path)
	}
	want := []string{"subnets[0].interface-ids", "subnets[1].interface-ids[1]", "subnets[1].interface-ids[2]"}
	if !slices.Equal(got, want) {
		t.Errorf("problems at %v, want %v", got, want)
	}
}

// Release 1.0.0 refuses client-fqdn in always-send6, in the file and in a record.
func TestLevel_SentNames(t *testing.T) {
	c := floor(t)
	c.Subnets[1].Pools[0].AlwaysSend6 = []uint16{39}
	if level, why := c.Level(); level != 10 || len(c.Validate()) > 0 {
		t.Errorf("level %d for %s with the problems %v, want 10", level, why, c.Validate())
	}
	r := Reservation{Settings: Settings{AlwaysSend6: []uint16{23, 39}}}
	if level := r.Level(); level != 10 {
		t.Errorf("a reservation needs level %d, want 10", level)
	}
}

func TestStrands_APrefixWhosePoolIsGone(t *testing.T) {
	old, _ := Compile(floor(t))
	l := lease.Lease{Addr: addr("2001:db8:1000:100::"), Bits: 56, Client: lease.PrefixesKey(1, []byte("router"))}
	withoutPool := floor(t)
	withoutPool.Subnets[1].Pools = withoutPool.Subnets[1].Pools[:1]
	withoutSubnet := &Config{Subnets: floor(t).Subnets[:1]}
	for want, c := range map[string]*Config{"it is in no pool": withoutPool, "its subnet is gone": withoutSubnet} {
		next, _ := Compile(c)
		if got := next.Strands(old, &l); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
