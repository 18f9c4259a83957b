package kea_test

import (
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/configfile"
)

// Each case holds what Kea 2.2 answers.
func TestImport_SettingsOfSeveralPlaces(t *testing.T) {
	const (
		zone   = `"option-data": [{"name": "domain-search", "data": "a.example.org"}]`
		first  = `{"id": 1, "subnet": "2001:db8:5::/64", "pools": [{"pool": "2001:db8:5::/112"}]`
		second = `{"id": 2, "subnet": "2001:db8:6::/64"`
		route  = `, "pd-pools": [{"prefix": "2001:db8:600::", "prefix-len": 48, "delegated-len": 56, ` + zone + `}]`
		short  = `"client-classes": [{"name": "a", "test": "option[15].exists", "valid-lifetime": 5000}], `
		host   = `, "reservations": [{"duid": "01:02:03:04", "hostname": "a"`
		shared = `"shared-networks": [{"name": "n", "subnet6": [` + first + `}, ` + second + host
		fixed  = `, "ip-addresses": ["2001:db8:6::9"]`
	)
	for _, c := range []struct{ name, src, has, omits string }{
		{name: "options of a prefix", src: `"subnet6": [` + first + route + `}]`, omits: "also requests an address"},
		{name: "options of a prefix without addresses", src: `"subnet6": [` + second + route + `}]`},
		{name: "one preferred lifetime", src: short + `"subnet6": [` + first + `}]`, has: "preferred: 72%"},
		{
			name: "two preferred lifetimes", omits: "the preferred lifetime of the class",
			src: short + `"subnet6": [` + first + `}, ` + second + `, "preferred-lifetime": 1000}]`,
		},
		{name: "a host without an address", src: shared + `}]}]}]`, omits: "from another subnet"},
		{name: "a host with an address", src: shared + fixed + `}]}]}]`},
		{
			name: "the class of a host", omits: "Kea assigns it last",
			src: short + shared + fixed + `, "client-classes": ["a"]}]}]}]`,
		},
	} {
		src := `{"Dhcp6": {"server-id": {"type": "EN", "enterprise-id": 7, "identifier": "01"}, ` + c.src + `}}`
		out, err := kea.Import("kea.conf", []byte(src), nil)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if yaml, err := configfile.Encode(out.Config); err != nil || !strings.Contains(string(yaml), c.has) {
			t.Errorf("%s: got %v and\n%s\nwant %q", c.name, err, yaml, c.has)
		}
		omitted := out.Report.Text(importer.Omitted)
		if (out.Report.Count(importer.Omitted) > 0) != (c.omits != "") || !strings.Contains(omitted, c.omits) {
			t.Errorf("%s: got the report\n%s\nwant the omission %q", c.name, omitted, c.omits)
		}
	}
}

// An ordinary class overrides only the sub-options of a required class that it sets itself.
func TestImport_RequiredClassYieldsBySubOption(t *testing.T) {
	const src = `{"Dhcp6": {"client-classes": [
		{"name": "a", "test": "option[15].exists", "option-data": [{"space": "vendor-7", "code": 2, "data": "0c"}]},
		{"name": "late", "test": "option[16].exists", "only-if-required": true, "option-data": [
			{"space": "vendor-7", "code": 1, "data": "0a"}, {"space": "vendor-7", "code": 2, "data": "0b"}]}],
		"subnet6": [{"id": 1, "subnet": "2001:db8:5::/64", "require-client-classes": ["late"]},
			{"id": 2, "subnet": "2001:db8:6::/64", "option-data": [{"space": "vendor-7", "code": 3, "data": "0d"}]}]}}`
	out, err := kea.Import("kea.conf", []byte(src), nil)
	if err != nil {
		t.Fatal(err)
	}
	c, _ := config.Compile(out.Config)
	for classes, want := range map[string]string{
		"a late": "7: {1: hex:0a, 2: hex:0c}",
		"late":   "7: {1: hex:0a, 2: hex:0b}",
	} {
		e := c.EffectiveFor(c.Subnets()[0], nil, nil, strings.Fields(classes))
		if _, got := e.Options6.Options[0].Describe(); got != want {
			t.Errorf("%s: got %s, want %s", classes, got, want)
		}
	}
}
