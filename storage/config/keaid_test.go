package config

import (
	"net/netip"
	"strings"
	"testing"
)

func subnetsOf(prefixes ...string) *Config {
	c := &Config{}
	for _, p := range prefixes {
		c.Subnets = append(c.Subnets, Subnet{Prefix: netip.MustParsePrefix(p)})
	}
	return c
}

func TestKeaNumber(t *testing.T) {
	for prefix, want := range map[string]uint32{
		"10.67.0.0/16": 10<<24 | 67<<16 | 128<<8, "10.68.0.0/24": 10<<24 | 68<<16 | 128, "0.0.0.0/0": 1 << 31,
		"192.0.2.8/31": 192<<24 | 2<<8 | 9, "192.0.2.8/32": 192<<24 | 2<<8 | 8,
		"2001:db8:67::/64": 0x20010db8 ^ 0x00670000 ^ 0x80000000,
	} {
		s := Subnet{Prefix: netip.MustParsePrefix(prefix)}
		if got := s.KeaNumber(); got != want {
			t.Errorf("%s: got %d, want %d", prefix, got, want)
		}
		if s.KeaID = 7; s.KeaNumber() != 7 {
			t.Errorf("%s with kea-id 7: got %d", prefix, s.KeaNumber())
		}
	}
}

// All subnets in an IPv6 /32 get distinct IDs.
func TestKeaNumber_Differs(t *testing.T) {
	seen := map[uint32]netip.Prefix{}
	for i := range 1 << 16 {
		a := netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 0, byte(i % 3), byte(i >> 8), byte(i)})
		s := Subnet{Prefix: netip.PrefixFrom(a, 64)}
		if other, taken := seen[s.KeaNumber()]; taken && other != s.Prefix {
			t.Fatalf("%s and %s are both %d", s.Prefix, other, s.KeaNumber())
		}
		seen[s.KeaNumber()] = s.Prefix
	}
}

func TestValidate_KeaIDs(t *testing.T) {
	const derived = 10<<24 | 67<<16 | 128 // of 10.67.0.0/24
	for _, tt := range []struct {
		name string
		ids  [4]uint32
		want string
	}{
		{"none", [4]uint32{}, ""},
		{"IPv4 and IPv6 by themselves", [4]uint32{1, 2, 1, 2}, ""},
		{"twice", [4]uint32{5, 5, 0, 0}, "subnets[1].kea-id: 5 is also the kea-id of subnets[0]: give"},
		{"twice in IPv6", [4]uint32{5, 0, 6, 6}, "subnets[3].kea-id: 6 is also the kea-id of subnets[2]: give"},
		{"one by the prefix", [4]uint32{0, derived, 0, 0}, "subnets[1].kea-id: 172163200 is the ID that subnets[0] derives from its prefix"},
		{"one that is not in use", [4]uint32{8, derived, derived, 0}, ""},
		{"Kea's for none", [4]uint32{1<<32 - 1, 0, 0, 0}, "subnets[0].kea-id: 4294967295: must be from 1 to 4294967294"},
	} {
		c := subnetsOf("10.67.0.0/24", "10.67.1.0/24", "2001:db8:1::/64", "2001:db8:2::/64")
		for i, id := range tt.ids {
			c.Subnets[i].KeaID = id
		}
		got := c.Validate()
		if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0].String(), tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.name, got, tt.want)
		}
	}
}

// Members below feature level 3 do not know the key, so only a configuration that uses it needs that level.
func TestLevel_KeaID(t *testing.T) {
	c := subnetsOf("10.67.0.0/24")
	if level, _ := c.Level(); level != 1 {
		t.Errorf("without the key: got level %d, want 1", level)
	}
	c.Subnets[0].KeaID = 1
	if level, why := c.Level(); level != 3 || why != "kea-id of a subnet" {
		t.Errorf("got level %d, %q; want 3", level, why)
	}
}

// A configuration without the key is stored exactly as earlier releases stored it.
func TestMarshal_KeaID(t *testing.T) {
	c := subnetsOf("10.67.0.0/24")
	for _, id := range []uint32{0, 7} {
		c.Subnets[0].KeaID = id
		b, err := c.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if has := strings.Contains(string(b), "kea"); has != (id != 0) {
			t.Errorf("kea-id %d: stored as %s", id, b)
		}
		back, err := Unmarshal(b)
		if err != nil || back.Subnets[0].KeaID != id {
			t.Errorf("kea-id %d: got back %v, %v", id, back, err)
		}
	}
}
