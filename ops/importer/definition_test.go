package importer_test

import (
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	"port67/storage/configfile"
)

func TestImport_OptionsOfASite(t *testing.T) {
	written := func(in *kea.Imported, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		text, err := configfile.Encode(in.Config)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const ofISC = `option phone code 157 = text; subnet 10.67.0.0 netmask 255.255.255.0 { option phone "vlan"; }`
	const ofISC6 = `option dhcp6.phone code 46 = text; subnet6 2001:db8::/64 { option dhcp6.phone "vlan7"; }`
	const ofDnsmasq = "dhcp-range=10.67.0.10,10.67.0.19,255.255.255.0\ndhcp-option=157,\"vlan\"\n"
	const ofKea = `{"Dhcp4": {"option-def": [{"name": "phone", "code": 157, "type": "string"}],
		"option-data": [{"name": "phone", "data": "vlan"}]}}`
	const rawOfKea = `{"Dhcp4": {"option-data": [{"code": 157, "csv-format": false, "data": "766c616e"}]}}`
	const ofWindows = "<DHCPServer><IPv4><OptionDefinitions><OptionDefinition><OptionId>157</OptionId>" +
		"<Type>String</Type></OptionDefinition></OptionDefinitions><OptionValues><OptionValue>" +
		"<OptionId>157</OptionId><Value>vlan</Value></OptionValue></OptionValues></IPv4></DHCPServer>"
	for name, c := range map[string]struct{ got, want string }{
		"dhcpd":        {written(isc.Import("f", []byte(ofISC), nil)), "phone: vlan"},
		"dhcpd, IPv6":  {written(isc.Import("f", []byte(ofISC6), nil)), `clt-time: "hex:766c616e37"`},
		"dnsmasq":      {written(dnsmasq.Import("f", []byte(ofDnsmasq), dnsmasq.Sources{})), `data-source: "hex:766c616e"`},
		"Kea":          {written(kea.Import("f", []byte(ofKea), nil)), "phone: vlan"},
		"Kea, by code": {written(kea.Import("f", []byte(rawOfKea), nil)), `data-source: "hex:766c616e"`},
		"Windows":      {written(microsoft.Import("f", []byte(ofWindows))), "option-157: vlan"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("%s: got\n%swant %s in it", name, c.got, c.want)
		}
	}
}

// Many files of dhcpd define standard options, and their import must not wait for an upgrade.
func TestImport_DefinitionsOfStandardOptions(t *testing.T) {
	const file = `option arch code 93 = unsigned integer 16; option prefix code 210 = text; option prefix "/";`
	in, err := isc.Import("f", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	if level, why := in.Config.Level(); level >= feature.SiteOptions {
		t.Errorf("got level %d for %s, want a lower level", level, why)
	}
}
