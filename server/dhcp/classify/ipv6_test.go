package classify

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage/config"
)

// list builds options from alternating codes and values.
func list(options ...any) Options6 {
	return func(yield func(uint16, []byte) bool) {
		for i := 0; i < len(options); i += 2 {
			if !yield(uint16(options[i].(int)), []byte(options[i+1].(string))) {
				return
			}
		}
	}
}

// packet6 returns a SOLICIT from a router behind a switch and a relay agent.
func packet6() *Packet {
	p := &Packet{Type: "SOLICIT", HType: 1, HLen: 6, CHAddr: []byte{2, 0x67, 0, 0, 0, 7}, Relayed: true}
	p.Options = options{60: []byte("docsis3.1")}
	p.IPv6 = func() *Packet6 {
		return &Packet6{
			DUID: []byte("\x00\x03\x00\x01\x02\x67\x00\x00\x00\x07"), Addresses: []uint32{1, 2}, Prefixes: []uint32{9},
			Options6: list(25, "\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x00\x00", 6, "\x00\x17\x00\x18",
				16, "\x00\x00\x00\x09\x00\x02ios", 16, "\x00\x00\x11\x8b\x00\x09docsis3.1\x00\x01x",
				17, "\x00\x00\x11\x8b\x00\x02\x00\x03ECM\x00\x24\x00\x01z", 15, "\x00\x05staff", 14, "",
				112, "https://mud.example.org/a"),
			Relays: []Relay6{
				{
					Hops: 1, Link: netip.MustParseAddr("2001:db8:67::1"), Peer: netip.MustParseAddr("fe80::2"),
					Options6: list(18, "irb.7", 53, "\x00\x02id"),
				},
				{
					Link: netip.IPv6Unspecified(), Peer: netip.MustParseAddr("fe80::7"),
					Options6: list(18, "ge-0/0/3", 37, "\x00\x00\x00\x09switch-7", 38, "flat 12", 79, "\x00\x01\x02\x67\x00\x00\x00\x07"),
				},
			},
		}
	}
	return p
}

// Each DHCPv6 expression is true for packet6(), and false for a message without DHCPv6 parts.
func TestWords_DHCPv6(t *testing.T) {
	for _, test := range []string{
		`pkt6.duid == b"\x00\x03\x00\x01\x02g\x00\x00\x00\x07"`,
		`2 in pkt6.ia_na && pkt6.ia_pd == [9]`,
		`pkt6.has("ia-pd") && !pkt6.has("ia-ta")`,
		`pkt6.has(25) && substring(pkt6.raw("ia-pd"), 0, 4) == b"\x00\x00\x00\x09"`,
		`24 in pkt6.option("oro")`,
		`pkt6.option("user-class") == "staff"`,
		`pkt6.option("rapid-commit") == true`,
		`pkt6.option("mud-url").startsWith("https://mud.")`,
		`pkt6.option(112).endsWith("/a")`,
		`pkt6.raw(6) == b"\x00\x17\x00\x18"`,
		`pkt6.vendor_class(4491) == b"docsis3.1"`,
		`pkt6.vendor(4491, 2) == b"ECM"`,
		`pkt6.sub(94, 90) == b"" && pkt6.vendor(4491, 36) == b"z"`,
		`pkt6.relay(0).link == "2001:db8:67::1" && pkt6.relay(0).hops == 1`,
		`pkt6.relay(0).relay_id == b"\x00\x02id"`,
		`pkt6.relay(-1).link == "::" && pkt6.relay(1).peer == "fe80::7"`,
		`pkt6.relay(-1).interface_id == b"ge-0/0/3" && pkt6.relay(0).interface_id == b"irb.7"`,
		`pkt6.relay(-1).remote_id == b"switch-7" && pkt6.relay(-1).enterprise == 9`,
		`pkt6.relay(-1).subscriber_id == b"flat 12"`,
		`pkt6.relay(-1).hardware == "02:67:00:00:00:07"`,
		`pkt6.relay(-1).has("interface-id") && !pkt6.relay(0).has("remote-id")`,
		`pkt6.relay(-1).raw("remote-id") == b"\x00\x00\x00\x09switch-7"`,
		`pkt6.relay(-1).option(38) == b"flat 12"`,
		`pkt6.relay(2).has(18) || pkt6.relay(-3).link != "" || pkt6.duid != b""`,
		`pkt.option("vendor-class-identifier") == "docsis3.1" && pkt6.has(25)`,
		`pkt.type == "SOLICIT"`,
		`pkt6.has("vendor-class", 4491) && !pkt6.has("vendor-opts", 9)`,
		`pkt6.sub("vendor-opts", 2) == b"ECM" && pkt6.sub("ia-pd", 26) == b""`,
		`address(b"\x20\x01\x0d\xb8\x00\x67\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01") == pkt6.relay(0).link`,
	} {
		s := compile(t, one(config.Class{Name: "it", Test: test}))
		if names, errs := s.Of(packet6(), false); len(names) != 1 || len(errs) > 0 {
			t.Errorf("%s: false, errors %v", test, errs)
		}
		if names, errs := s.Of(packet(), false); len(names) > 0 || len(errs) > 0 {
			t.Errorf("%s: a client of DHCPv4 is in %v, errors %v", test, names, errs)
		}
	}
}

// An unknown option is reported at its position. That includes a DHCPv4 option that DHCPv6 does not have.
func TestCheck_OptionsOfDHCPv6(t *testing.T) {
	for test, want := range map[string]string{
		`pkt6.has("ia-pdd")`: "unknown option ia-pdd (did you mean ia-pd?)",
		`pkt6.relay(0).raw("vendor-class-identifier") == b""`: "unknown option vendor-class-identifier",
		`pkt6.relay("x").link == ""`:                          "found no matching overload for 'relay'",
		`pkt6.colour == 1`:                                    "undefined field 'colour'",
		`pkt6.relay(0).colour == 1`:                           "undefined field 'colour'",
	} {
		p := Check(&config.Config{Classes: []config.Class{{Name: "it", Test: test}}})
		if len(p) != 1 || !strings.Contains(p[0].Text, want) {
			t.Errorf("%s: %v, want %s", test, p, want)
		}
	}
}
