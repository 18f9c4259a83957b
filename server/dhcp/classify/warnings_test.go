package classify

import (
	"strings"
	"testing"

	"port67/storage/config"
)

func withTest(test string) *config.Config {
	return &config.Config{Classes: []config.Class{{Name: "k", Test: test}}}
}

func TestWarnings_TextThatNeverMatches(t *testing.T) {
	const right, anyForm = `write "02:67:0d:0e:0f:10"`, "write the text in that form"
	for test, want := range map[string]string{
		`pkt.hardware == "02-67-0D-0E-0F-10"`:                     right,
		`"0267.0d0e.0f10" != pkt.hardware`:                        right,
		`pkt.hardware in ["02:67:00:00:00:01", "02670D0E0F10"]`:   right,
		`pkt.hardware in {"2:67:d:e:f:10": 1}`:                    right,
		`pkt.relayed && !(pkt.hardware == "02:67:0D:0E:0F:10")`:   right,
		`pkt6.relay(-1).hardware == "02:67:0d:0e:0f:10 "`:         right,
		`pkt.hardware == "printer"`:                               anyForm,
		`pkt.hardware.startsWith("00-1B-2")`:                      `write "00:1b:2"`,
		`pkt.hardware.startsWith("001B21")`:                       `write "00:1b:21"`,
		`pkt.hardware.endsWith("ABC")`:                            `write "a:bc"`,
		`pkt.hardware.contains("-0E-")`:                           `write ":0e:"`,
		`pkt.hardware.matches("^(00-1b|00:1B)")`:                  anyForm,
		`hex(pkt6.duid) == "00:03:AB"`:                            `write "0003ab"`,
		`pkt6.relay(0).link == "2001:DB8:0::1"`:                   `write "2001:db8::1"`,
		`pkt.giaddr == "10.67.0.0/24"`:                            anyForm,
		`pkt.type == "Discover"`:                                  `write "DISCOVER"`,
		`pkt.hardware in ["02:67:0d:0e:0f:10", ""]`:               "",
		`pkt.hardware.startsWith("02:6")`:                         "",
		`pkt.hardware.endsWith("f:10")`:                           "",
		`pkt.hardware.contains(":0")`:                             "",
		`pkt.hardware.matches("(?i)^00[:-]1B-?")`:                 "",
		`upper(pkt.hardware) == "02:67:0D:0E:0F:10"`:              "",
		`hex(pkt.chaddr, "-") == "02-67-0d-0e-0f-10"`:             "",
		`pkt.hardware == hex(pkt.raw(61), ":")`:                   "",
		`pkt.giaddr.startsWith("10.") || pkt.src == "fe80::1"`:    "",
		`pkt.hardware == "02:67:0d:0e:0f:10" // was 02-67-0D-0E.`: "",
	} {
		if problems := Check(withTest(test)); len(problems) > 0 {
			t.Fatalf("%s: %v", test, problems)
		}
		got := Warnings(withTest(test), nil)
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.HasSuffix(got[0].Text, want)) {
			t.Errorf("%s: got %v, want %q", test, got, want)
		}
		if again := Warnings(withTest(test), withTest(test)); len(again) > 0 {
			t.Errorf("%s: got %v for an unchanged expression, want nothing", test, again)
		}
	}
}
