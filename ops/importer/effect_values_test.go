package importer_test

import (
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
)

// wantedEffect is the result that a few lines must have.
type wantedEffect struct {
	lines string
	text  string // a part of the configuration or of the report
	lost  bool   // a strict import fails
}

// checkLines puts the lines of each case in place of LINES in a file that has no omission.
func (e effects) checkLines(t *testing.T, cases []wantedEffect) {
	t.Helper()
	for _, c := range cases {
		o, err := e.outcomeOf(t, strings.Replace(e.sample, "LINES", c.lines, 1))
		if err != nil {
			t.Fatal(err)
		}
		r := importer.Report{Entries: o.remarks}
		got := o.config + r.Text(importer.Changed, importer.Omitted)
		if lost := r.Count(importer.Omitted) > 0; lost != c.lost || !strings.Contains(got, c.text) {
			t.Errorf("%s: got\n%swant %q, and omissions: %t", c.lines, got, c.text, c.lost)
		}
	}
}

func TestEffectValues_Dnsmasq(t *testing.T) {
	const span, host = "dhcp-range=10.68.0.10,10.68.0.19,", "dhcp-host=02:67:00:00:00:01,"
	effects{
		read: func(src []byte) (*kea.Imported, error) { return dnsmasq.Import("f", src, dnsmasq.Sources{}) },
		sample: "dhcp-range=10.67.0.10,10.67.0.19,255.255.255.0\ndhcp-option=3\ndhcp-option=6\n" +
			"dhcp-duid=32473,01:02\nLINES",
	}.checkLines(t, []wantedEffect{
		{"domain=a.example.org,10.67.0.0/24,10.68.0.0/24", "one domain line for each network", true},
		{"domain=a.example.org,2001:db8::/64,2001:db8:1::/64", "one domain line for each network", true},
		{"domain=a.example.org,10.67.0.0/24,local", "domain-name: a.example.org", false},
		{span + "255.255.255.0,10.68.0.255,2h", "10.68.0.0/24", false},
		{span + "255.255.255.0,10.68.0.127", "broadcast-address", true},
		{span + "255.255.0.255", "not the mask of a prefix", true},
		{span + "255.255.255.0,1h,2h", "only one lease time", true},
		{"dhcp-range=2001:db8::1,2001:db8::5,2001:db8::9\nport=0", "only one last address", true},
		{"dhcp-range=2001:db8::1,2001:db8::5,64,120\nport=0", "prefix: 2001:db8::/64", false},
		{"dhcp-mac=set:a,02:67:*:*:*:*\ndhcp-range=net:a,set:b,10.67.0.30,10.67.0.39", "classes: [a]", false},
		{host + "10.67.0.5,10.67.0.6", "more than one address", false},
		{host + "id:*", "id:* was ignored", false},
		{"dhcp-boot=a.efi,,10.67.0.8,10.67.0.9", "10.67.0.8,10.67.0.9 is a host name", true},
		{"dhcp-boot=a.efi,,10.67.0.8,", "next-server: 10.67.0.8", false},
		{"leasefile-ro=off", "remove the value", true},
		{"dhcp-no-override", "option-overload: false", false},
	})
}

func TestEffectValues_ISC(t *testing.T) {
	effects{
		read: func(src []byte) (*kea.Imported, error) { return isc.Import("f", src, nil) },
		sample: `ddns-update-style standard; ddns-domainname "example.org"; zone example.org { primary 10.67.0.53; }
			subnet 10.67.0.0 netmask 255.255.255.0 {} LINES`,
	}.checkLines(t, []wantedEffect{
		{"zone example.org { primary 10.67.0.53, 10.67.0.54; }", "[10.67.0.53, 10.67.0.54]", false},
		{"zone example.org { primary 10.67.0.53; ddns-ttl 60; }", "out of the zone", true},
		{"do-forward-updates off;", "writes to every zone", true},
		{"do-reverse-updates off; do-forward-updates on;", "zone: example.org", false},
		{"subnet 10.68.0.1 netmask 255.255.255.0 {}", "host bits", false},
		{`host a { uid 1:2:3; option host-name "a", "b"; }`, "after the value", true},
	})
}

func TestEffectValues_Kea(t *testing.T) {
	const pool = `"pools": [{"pool": "10.67.0.16/28", "ddns-send-updates": false}]`
	option := func(members string) string { return `"option-data": [{"data": "10.67.0.1", ` + members + `}]` }
	effects{
		read: func(src []byte) (*kea.Imported, error) { return kea.Import("f", src, nil) },
		sample: `{"DhcpDdns": {"forward-ddns": {"ddns-domains": [{"name": "example.org",
			"dns-servers": [{"ip-address": "10.67.0.53", "hostname": ""}]}]}},
			"Dhcp4": {"dhcp-ddns": {"enable-updates": true, "server-port": 53001},
			"ddns-qualifying-suffix": "example.org",
			"subnet4": [{"subnet": "10.68.0.0/24"}, {"subnet": "10.67.0.0/24", LINES}]}}`,
	}.checkLines(t, []wantedEffect{
		{option(`"code": 3, "always_send": true`), "always_send: not imported", true},
		{option(`"code": 3, "comment": "core"`), "comment: changed", false},
		{option(`"code": 3, "never-send": true, "csv-format": true`), "never-send", false},
		{option(`"code": 6, "name": "routers"`), "not the name of option 6", false},
		{pool, "only be set for a whole subnet", true},
		{pool + `, "ddns-send-updates": false`, "10.67.0.16", false},
	})
}
