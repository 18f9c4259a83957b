package importer_test

import (
	"net/netip"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	"port67/storage/config"
	"port67/storage/configfile"
)

// The wanted settings match the replies of dhcpd 4.4.3, dnsmasq 2.90 and Kea 2.2.
func TestImport_UnwrittenDefaults(t *testing.T) {
	must := func(in *kea.Imported, err error) *kea.Imported {
		if err != nil {
			t.Fatal(err)
		}
		return in
	}
	fromISC := func(top, inside string) *kea.Imported {
		text := top + "subnet 10.67.0.0 netmask 255.255.255.0 { range 10.67.0.10 10.67.0.19; " + inside + "}"
		return must(isc.Import("f", []byte(text), nil))
	}
	fromDnsmasq := func(line string) *kea.Imported {
		const text = "dhcp-range=10.67.0.10,10.67.0.19,255.255.255.0\ndhcp-option=3,10.67.0.1\n" +
			"dhcp-option=6,10.67.0.1\n"
		return must(dnsmasq.Import("f", []byte(text+line), dnsmasq.Sources{}))
	}
	const ofKea = `{"Dhcp4": {"subnet4": [{"subnet": "10.67.0.0/24", "pools": [{"pool": "10.67.0.16/28"}]}]}}`
	const ofWindows = "<DHCPServer><IPv4><Scopes><Scope><ScopeId>10.67.0.0</ScopeId><SubnetMask>255.255.255.0" +
		"</SubnetMask><StartRange>10.67.0.10</StartRange><EndRange>10.67.0.19</EndRange></Scope></Scopes>" +
		"</IPv4></DHCPServer>"
	const opposite = "ping-check off; echo-client-id on; "
	type switches struct{ ping, echo bool }
	for name, c := range map[string]struct {
		in   *kea.Imported
		want switches
	}{
		"dhcpd":                  {fromISC("", ""), switches{ping: true}},
		"dhcpd, set globally":    {fromISC(opposite, ""), switches{echo: true}},
		"dhcpd, set in a subnet": {fromISC("", opposite), switches{echo: true}},
		"dhcpd, set in a group":  {fromISC("group { "+opposite, "}"), switches{echo: true}},
		"dnsmasq":                {fromDnsmasq("dhcp-authoritative"), switches{ping: true}},
		"dnsmasq, no-ping":       {fromDnsmasq("no-ping"), switches{}},
		"Kea":                    {must(kea.Import("f", []byte(ofKea), nil)), switches{echo: true}},
		"Windows":                {must(microsoft.Import("f", []byte(ofWindows))), switches{echo: true}},
	} {
		t.Run(name, func(t *testing.T) {
			compiled, problems := config.Compile(c.in.Config)
			if compiled == nil {
				t.Fatal(problems)
			}
			subnet, _ := compiled.SubnetOf(netip.MustParseAddr("10.67.0.10"))
			e := subnet.Effective
			if got := (switches{e.Probe.ICMP, e.EchoClientID}); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
			checkOnlyNamed(t, c.in)
		})
	}
}

// checkOnlyNamed checks that the defaults weaken no promise, omit nothing, and need no cluster upgrade.
func checkOnlyNamed(t *testing.T, in *kea.Imported) {
	t.Helper()
	report := in.Report.Text(importer.Changed, importer.Omitted)
	if !strings.Contains(report, "early-reuse: on") || in.Report.Count(importer.Omitted) > 0 {
		t.Errorf("got\n%swant early-reuse, and no omission", report)
	}
	text, err := configfile.Encode(in.Config)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"early-reuse", "adopt-unknown", "identity", "booking", "nak-offlink-renew"} {
		if strings.Contains(string(text), key) {
			t.Errorf("got\n%swant no %s", text, key)
		}
	}
	for i := range in.Config.Subnets { // Names, notes and Kea IDs need a higher level, but do not affect clients.
		s := &in.Config.Subnets[i]
		s.About = config.About{}
		s.KeaID = 0
		for j := range s.Pools {
			s.Pools[j].About = config.About{}
		}
	}
	if level, _ := in.Config.Level(); level > 1 {
		t.Errorf("got feature level %d, want 1", level)
	}
}
