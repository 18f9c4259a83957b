package configfile

import (
	"strings"
	"testing"
)

// The error for an unknown key says where the key belongs, or suggests the nearest key. It lists the valid keys
// only if there are few.
func TestDecode_UnknownKey(t *testing.T) {
	for src, want := range map[string]string{
		"pools: []":                `unknown key "pools" at the top of the file: it belongs in a subnet`,
		"pool: []":                 `unknown key "pool" at the top of the file: use pools in a subnet`,
		"max: 1h":                  `unknown key "max" at the top of the file: it belongs under lease or under lease.pressure`,
		"lease.max: 1h":            `unknown key "lease.max" at the top of the file: a dot means a nested mapping: write lease: {max: …}`,
		"leas: {}":                 `unknown key "leas" at the top of the file (did you mean lease?)`,
		"subnet4: []":              `unknown key "subnet4" at the top of the file: use subnets instead`,
		"routers: 10.0.0.1":        `unknown key "routers" at the top of the file: it is a DHCP option and belongs under options`,
		"xyzzy: 1":                 `unknown key "xyzzy" at the top of the file: see docs/configuration.md for the valid keys`,
		`"": 1`:                    `unknown key "" at the top of the file: see docs/configuration.md for the valid keys`,
		"probe: {xyzzy: 1}":        `unknown key "xyzzy": use one of icmp, arp, timeout`,
		"probe: {identity: {}}":    `unknown key "identity": it belongs at the top of the file, in a shared network or in a subnet`,
		"subnets: [{booking: {}}]": `unknown key "booking": it belongs at the top of the file`,
		"subnets: [{hardware: x}]": `unknown key "hardware": it belongs in a reservation`,
	} {
		_, problems := Decode("dhcp.yaml", []byte(src))
		var got []string
		for _, p := range problems {
			if strings.HasPrefix(p.Text, "unknown key") {
				got = append(got, p.Text)
			}
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("%s:\ngot  %q\nwant %q", src, got, want)
		}
	}
}

// The error for a duration of zero says what to write instead.
func TestDecode_ZeroDuration(t *testing.T) {
	_, problems := Decode("dhcp.yaml", []byte("booking: {pause: 0s}"))
	const want = "must not be zero: use at least 1s, or omit the key to get the default"
	if len(problems) != 1 || !strings.HasSuffix(problems[0].Text, want) {
		t.Errorf("got %v, want %q", problems, want)
	}
}
