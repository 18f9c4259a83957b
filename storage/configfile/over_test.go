package configfile

import (
	"fmt"
	"strings"
	"testing"
)

const generated = `lease: {default: 1h, max: 2h}
known-servers: [10.67.0.8]
options:
  domain-name: example.org
  routers: [{value: [10.67.0.1], classes: [old]}]
always-send: [routers]
classes: [{name: old, test: 'pkt.hops == 1'}]
shared-networks: [{name: rack, subnets: [10.67.0.0/24]}]
subnets:
  - prefix: 10.67.0.0/24
    pools: [10.67.0.100-10.67.0.199]
    reservations: [{hardware: "02:67:00:00:00:01", address: 10.67.0.11, hostname: "010"}]
  - prefix: 2001:db8:67::/64
    options6: {dns-servers: ["2001:db8::53"]}
`

func TestDecodeOver(t *testing.T) {
	for _, c := range []struct{ name, site, old, want string }{
		{"an empty file", "# Nothing.\n", "", ""},
		{"one key of a mapping", "lease: {max: 3h}", "max: 2h", "max: 3h"},
		{"a value for a mapping", "lease: 5m", "{default: 1h, max: 2h}", "5m"},
		{"a list of values", "known-servers: 10.67.0.9", "10.67.0.8", "10.67.0.9"},
		{"a list of codes", "always-send: [domain-name]", "send: [routers]", "send: [domain-name]"},
		{"an option by code", "options: {3: [10.67.0.2]}", "[{value: [10.67.0.1], classes: [old]}]", "[10.67.0.2]"},
		{"a class", "classes: [{name: new, test: 'pkt.hops == 2'}]", "1'}", "1'}, {name: new, test: 'pkt.hops == 2'}"},
		{"a shared network", "shared-networks: [{lease: 9m, name: rack}]", `{name: rack,`, `{name: rack, lease: 9m,`},
		{"pools", "subnets: [{prefix: 10.67.0.0/24, pools: [10.67.0.50-10.67.0.59]}]", "100-10.67.0.199", "50-10.67.0.59"},
		{
			"a reservation", `subnets: [{prefix: 10.67.0.0/24, reservations: [{client-id: "text:a"}]}]`,
			`"010"}]`, `"010"}, {client-id: "text:a"}]`,
		},
		{
			"IPv6 in another spelling, and a new subnet",
			`subnets: [{prefix: 10.68.0.0/24}, {prefix: "2001:DB8:67:0::/64", options6: {23: ["2001:db8::54"]}}]`,
			"53\"]}\n", "54\"]}\n  - prefix: 10.68.0.0/24\n",
		},
		{"a file from Windows", "\xef\xbb\xbflease:\r\n  max: 3h\r\n", "max: 2h", "max: 3h"},
	} {
		t.Run(c.name, func(t *testing.T) {
			base, _ := Decode("generated", []byte(generated))
			want, problems := Decode("want", []byte(strings.Replace(generated, c.old, c.want, 1)))
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			got, problems := Site{}.DecodeOver(base, "site.yaml", []byte(c.site))
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			if string(encode(got, "")) != string(encode(want, "")) {
				t.Errorf("got\n%s\nwant\n%s", encode(got, ""), encode(want, ""))
			}
		})
	}
}

func TestDecodeOver_ProblemsHaveTheLinesOfTheFile(t *testing.T) {
	for site, want := range map[string]string{
		"subnets:\n  - prefix: 10.68.0.0/24\n  - prefix: 10.67.0.0/24\n    service-address: 10.68.0.9": "site.yaml:4:",
		"subnets:\n  - prefix: 10.67.0.0/24\n  - prefix: 10.67.0.0/24":                                 "site.yaml:3:",
		"classes:\n  - {name: new, test: 'true'}\n  - {name: old, test: 'true'}":                       "site.yaml:3:",
		"subnets:\n  - lease: 1h": "site.yaml:2:",
	} {
		base, _ := Decode("generated", []byte(generated))
		_, problems := Site{}.DecodeOver(base, "site.yaml", []byte(site))
		if got := fmt.Sprint(problems); !strings.HasPrefix(got, "["+want) {
			t.Errorf("%q: got %s, want a problem at %s", site, got, want)
		}
	}
}
