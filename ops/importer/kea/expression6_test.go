package kea

import (
	"strings"
	"testing"

	"port67/server/dhcp/classify"
	"port67/storage/config"
)

// TestExpression6 checks the translation of DHCPv6 expressions, and that each result compiles.
func TestExpression6(t *testing.T) {
	for src, want := range map[string]string{
		`option[25].exists`:                                    `pkt6.has("ia-pd")`,
		`not option[client-arch-type].exists`:                  `!pkt6.has("client-arch-type")`,
		`option[61].hex == 0x0007`:                             `pkt6.raw("client-arch-type") == b"\x00\x07"`,
		`substring(option[1].hex, 0, 6) == 0x0002AABBCCDD`:     `substring(pkt6.raw("clientid"), 0, 6) == b"\x00\x02\xaa\xbb\xcc\xdd"`,
		`substring(option[15].hex, 2, 4) == 'iPXE'`:            `substring(pkt6.raw("user-class"), 2, 4) == b"iPXE"`,
		`option[1234].hex == 0x0001`:                           `pkt6.raw(1234) == b"\x00\x01"`,
		`option[112].text == 'x'`:                              `pkt6.raw("mud-url") == b"x"`,
		`option[17].option[1].hex == 'x'`:                      `pkt6.sub("vendor-opts", 1) == b"x"`,
		`option[3].option[5].exists`:                           `size(pkt6.sub("ia-na", 5)) > 0`,
		`relay6[0].option[18].hex == 'port7'`:                  `pkt6.relay(0).interface_id == b"port7"`,
		`relay6[-1].option[37].hex == 0x0000000961`:            `pkt6.relay(-1).raw("remote-id") == b"\x00\x00\x00\x09a"`,
		`relay6[1].option[subscriber-id].exists`:               `pkt6.relay(1).has("subscriber-id")`,
		`relay6[0].peeraddr == fe80::1`:                        `pkt6.relay(0).peer == "fe80::1"`,
		`relay6[-1].linkaddr == 2001:DB8:0::1`:                 `pkt6.relay(-1).link == "2001:db8::1"`,
		`relay6[0].linkaddr == ::`:                             `pkt6.relay(0).link == "::"`,
		`relay6[0].peeraddr == 10.0.0.1`:                       `false`,
		`addrtotext(relay6[0].linkaddr) == '2001:db8::1'`:      `pkt6.relay(0).link == "2001:db8::1"`,
		`pkt6.msgtype == 5`:                                    `pkt.type == "RENEW"`,
		`pkt6.msgtype == 11 or pkt6.msgtype == 99`:             `pkt.type == "INFORMATION-REQUEST"`,
		`pkt6.transid == 7 and pkt.iface == 'eth0'`:            `(pkt.xid == 7) && (pkt.interface == "eth0")`,
		`pkt.src == fe80::1`:                                   `pkt.src == "fe80::1"`,
		`vendor.enterprise == 4491`:                            `substring(pkt6.raw("vendor-opts"), 0, 4) == b"\x00\x00\x11\x8b"`,
		`vendor[4491].exists and vendor[*].exists`:             `pkt6.has("vendor-opts", 4491) && pkt6.has("vendor-opts")`,
		`vendor[4491].option[36].hex == 'x'`:                   `pkt6.vendor(4491, 36) == b"x"`,
		`vendor-class[4491].exists`:                            `pkt6.has("vendor-class", 4491)`,
		`vendor-class[4491].data == 'docsis3.0'`:               `pkt6.vendor_class(4491) == b"docsis3.0"`,
		`substring(vendor-class[*].data, 0, 9) == 'PXEClient'`: `substring(pkt.raw("vendor-class-identifier"), 0, 9) == b"PXEClient"`,
		`member('VENDOR_CLASS_eRouter1.0')`:                    `pkt.raw("vendor-class-identifier") == b"eRouter1.0"`,
		`hexstring(option[1].hex, ':') == '00:01'`:             `hex(pkt6.raw("clientid"), ":") == "00:01"`,
	} {
		tr := testTranslator(t)
		tr.ipv6 = true
		got, err := tr.speaker().Test(src)
		if err != nil || got != want {
			t.Errorf("%s\n got %s (%v)\nwant %s", src, got, err, want)
		}
		if p := classify.Check(&config.Config{Classes: []config.Class{{Name: "it", Test: got}}}); len(p) > 0 {
			t.Errorf("%s: %s: %v", src, got, p)
		}
	}
	for src, want := range map[string]string{
		`pkt4.mac == 0x01`:                  `column 1: pkt4 is not a keyword of Kea's expression language for DHCPv6`,
		`relay4[1].exists`:                  `column 1: relay4 is not a keyword`,
		`relay6[0].frob == 'x'`:             `column 1: relay6[N] must be followed by .option[…]`,
		`relay6[x].option[18].exists`:       `specify the number of the relay agent`,
		`option[no-such].exists`:            `unknown option no-such`,
		`option[23].text == '2001:db8::1'`:  `compares Kea's printed form of the option`,
		`vendor-class[4491].data[1] == 'x'`: `vendor-class supports only`,
		`pkt.len == 300`:                    `pkt.len: this field is not supported`,
	} {
		tr := testTranslator(t)
		tr.ipv6 = true
		if got, err := tr.speaker().Test(src); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n got %s (%v)\nwant %s", src, got, err, want)
		}
	}
}
