package syncguard

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/storage/config"
)

func TestLeftOut_ANewHostTakesNoCardOver(t *testing.T) {
	const card = "02:67:00:00:00:01"
	inISC := func(hardware, statement string) func(name, value string) string {
		return func(name, value string) string {
			return "host " + name + " { hardware " + hardware + "; " + statement + " " + value + "; }\n"
		}
	}
	inDnsmasq := func(name, value string) string { return "dhcp-host=" + card + "," + name + "," + value + "\n" }
	inKea := func(name, value string) string {
		return `{"hostname": "` + name + `", "hw-address": "` + card + `", "ip-address": "` + value + `"},`
	}
	const ethernet, port = "ethernet " + card, "infiniband 80:0:2:8:fe:80:0:0:0:0:0:0:0:2:c9:3:0:a1:b2:c3"
	for _, c := range []struct {
		of        generator
		host      func(name, value string) string
		old, next string
		lastWins  bool
	}{
		{ofISC, inISC(ethernet, "fixed-address"), "10.67.0.11", "10.67.0.12", false},
		{ofISC, inISC(port, "fixed-address"), "10.67.0.11", "10.67.0.12", false},
		{ofISC, inISC(ethernet, "filename"), `"disk"`, `"install"`, false},
		{ofISC6, inISC(ethernet, "fixed-address6"), "2001:db8:67::1", "2001:db8:67::2", false},
		{ofISC6, inISC(ethernet, "fixed-prefix6"), "2001:db8:68::/56", "2001:db8:68:100::/56", false},
		{ofKea, inKea, "10.67.0.11", "10.67.0.12", false},
		{ofDnsmasq, inDnsmasq, "10.67.0.11", "10.67.0.12", true},
		{ofDnsmasq, inDnsmasq, "10.67.0.11", "10.67.0.11", true},
		{ofDnsmasq, inDnsmasq, "[2001:db8:67::1]", "[2001:db8:67::2]", true},
		{ofDnsmasq, inDnsmasq, "10.67.0.11,[2001:db8:67::1]", "10.67.0.12", true},
	} {
		served := c.host("served", c.old)
		newcomer := c.host("new", c.next)
		wins, loses := newcomer+served, served+newcomer
		if c.lastWins {
			wins, loses = loses, wins
		}
		for hosts, want := range map[string]string{
			wins: "refused: host served would lose", loses: "unserved: host new is left out", newcomer: "passes",
		} {
			if got := follow(t, c.of, served).run(hosts, false); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", hosts, got, want)
			}
		}
	}
}

func TestLeftOut_AMistypedAddressIsNoName(t *testing.T) {
	const line = "dhcp-host=02:67:00:00:00:01,n,"
	for _, typo := range []string{
		"10.67.11", "10.67.0.l", "l0.67.0.11", "10.67.", "10.", "10.67.0.256", "10.67.0.11/16",
		"10.67.11,[2001:db8:67::1]",
	} {
		if got := follow(t, ofDnsmasq, line+"10.67.0.11").run(line+typo, false); !strings.HasPrefix(got,
			"refused: host n would lose") {
			t.Errorf("%s in a served host: got %q, want a refusal", typo, got)
		}
		if got := follow(t, ofDnsmasq, "").run(line+typo, false); !strings.HasPrefix(got, "unserved") {
			t.Errorf("%s in a new host: got %q, want unserved", typo, got)
		}
	}
	for _, name := range []string{"101.example.org", "n.1.2.example.org", "1.2.example.org,10.67.0.11", "set:1.2.3"} {
		if got := follow(t, ofDnsmasq, "").run(line+name, false); got != "passes" {
			t.Errorf("%s: got %q, want no failure", name, got)
		}
	}
}

func TestLeftOut_TheAdviceFitsTheMistake(t *testing.T) {
	const line, inSite = "dhcp-host=02:67:00:00:00:01,n,", "declare the subnet in the site file, or correct the address"
	for _, c := range []struct {
		of          generator
		hosts, want string
	}{
		{ofDnsmasq, line + "[2001:db8:76::4]", "2001:db8:76::4 is missing or was not imported: add a range, " +
			"for example dhcp-range=2001:db8:76::,static, or " + inSite},
		{ofDnsmasq, line + "[2001:db8:76:4]", "is not an IPv6 address: correct the address"},
		{ofDnsmasq, line + "10.76.0.4", inSite},
		{ofISC, host(1, "10.76.0.4", ""), inSite},
		{ofKea, `{"hw-address": "02:67:00:00:00:01", "ip-address": "10.76.0.4"}`, inSite},
		{ofISC, "host n { hardware ethernet 02:67:00:00:01; }", "has 5 octets, but an Ethernet address has 6: correct the card"},
		{ofISC, host(1, "10.67.0.256", ""), "is not an IPv4 address: correct the address"},
		{ofISC, host(1, "10.67.0.l", ""), "correct the address"},
		{ofISC, host(1, "n.example.org", ""), "add --resolve"},
		{ofISC, host(1, "10.67.0.4, 10.76.0.4", ""), "the address 10.76.0.4 of host c1 is left out"},
	} {
		in, err := c.of(c.hosts, importer.Site{InPlace: true})
		if err != nil {
			t.Fatal(err)
		}
		r := Run{Before: &State{}}
		r.Begin(&in.Report, in.Config, nil)
		if got := r.Unserved(); len(got) != 1 || !strings.Contains(got[0].String(), c.want) {
			t.Errorf("%s: got %v, want %q", c.hosts, got, c.want)
		}
	}
}

func TestLeftOut_AHostThatACountAcceptsIsNamedOnce(t *testing.T) {
	in, err := ofISC(host(1, "10.76.0.4", ""), importer.Site{})
	if err != nil {
		t.Fatal(err)
	}
	r := Run{Before: &State{Lost: 1, stored: []byte("{}")}}
	r.Begin(&in.Report, in.Config, nil)
	if got := r.Warnings(); len(got) != 1 || !strings.Contains(got[0].Text, "host c1 is left out") {
		t.Errorf("got the warnings %v, want one about c1", got)
	}
	r.Before = r.After
	r.Begin(&in.Report, in.Config, nil)
	if got := r.Warnings(); len(got) > 0 {
		t.Errorf("got the warnings %v in the next run, want none", got)
	}
}

// The site file can override the global options in its subnets, so they contradict nothing yet.
func TestSite_GlobalOptionsStay(t *testing.T) {
	site := importer.Site{Subnets: []netip.Prefix{netip.MustParsePrefix("10.80.0.0/24")}}
	check := (*config.Config).Contradictions
	for name, convert := range map[string]func() (*kea.Imported, error){
		"dhcpd": func() (*kea.Imported, error) {
			text := `option routers 10.67.0.1; option subnet-mask 255.255.0.0; option broadcast-address 10.67.255.255;
				subnet 10.67.0.0 netmask 255.255.0.0 {}` + host(1, "10.80.0.5", "")
			return isc.ImportFrom(isc.Sources{Files: oneFile(text), Site: site}, check)
		},
		"dnsmasq": func() (*kea.Imported, error) {
			const text = "dhcp-range=10.67.1.0,10.67.1.99,255.255.0.0\ndhcp-option=3,10.67.0.1\n" +
				"dhcp-option=6,10.67.0.1\n" +
				"dhcp-host=02:67:00:00:00:01,10.80.0.5"
			return dnsmasq.Import("main", []byte(text), dnsmasq.Sources{Open: openCopy, Site: site}, check)
		},
		"Kea": func() (*kea.Imported, error) {
			const text = `{"Dhcp4": {"reservations-global": true, "subnet4": [{"id": 1, "subnet": "10.67.0.0/16"}],
				"option-data": [{"name": "routers", "data": "10.67.0.1"}],
				"reservations": [{"hw-address": "02:67:00:00:00:01", "ip-address": "10.80.0.5"}]}}`
			return kea.ImportFrom(kea.Sources{Files: oneFile(text), Site: site}, check)
		},
	} {
		in, err := convert()
		if err != nil {
			t.Fatal(err)
		}
		if in.Report.Count(importer.Omitted) > 0 || len(in.Config.Options) == 0 {
			t.Errorf("%s: got the global options %v and %s, want all options", name, in.Config.Options,
				in.Report.Text(importer.Omitted))
		}
	}
}

// A subnet that only the site has keeps the site's settings, although dnsmasq has a host in it.
func TestSite_SettingsStay(t *testing.T) {
	prefixes := []netip.Prefix{netip.MustParsePrefix("10.80.0.0/24"), netip.MustParsePrefix("2001:db8:80::/64")}
	const text = "dhcp-range=10.67.1.0,10.67.1.99,255.255.0.0\n" +
		"dhcp-host=02:67:00:00:00:01,10.80.0.5,[2001:db8:80::5],h1"
	from := dnsmasq.Sources{Open: openCopy, Site: importer.Site{Subnets: prefixes}}
	in, err := dnsmasq.Import("main", []byte(text), from, (*config.Config).Contradictions)
	if err != nil {
		t.Fatal(err)
	}
	borrowed := 0
	for i := range in.Config.Subnets {
		s := &in.Config.Subnets[i]
		if !slices.Contains(prefixes, s.Prefix) {
			continue
		}
		borrowed++
		if s.Lease.Default != nil || s.Lease.Max != nil || s.RapidCommit != nil {
			t.Errorf("%v: got the lease times %+v and rapid commit %v, want none", s.Prefix, s.Lease, s.RapidCommit)
		}
	}
	if c := in.Config; c.Lease.Preferred != nil || c.Preference != nil || len(c.AlwaysSend6) > 0 {
		t.Errorf("got the settings %+v, want none for DHCPv6, which dnsmasq does not serve", c.Settings)
	}
	if borrowed != len(prefixes) {
		t.Errorf("got %d subnets of the site, want %d", borrowed, len(prefixes))
	}
}
