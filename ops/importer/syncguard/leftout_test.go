package syncguard

import (
	"io/fs"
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

// generator converts a list of hosts in the format of one server. Only /copy/more exists as an include.
type generator func(hosts string, site importer.Site) (*kea.Imported, error)

func openCopy(name string) ([]byte, error) {
	if name != "/copy/more" {
		return nil, fs.ErrNotExist
	}
	return []byte("\n"), nil
}

func oneFile(text string) []importer.File {
	return []importer.File{{Name: "/copy/main", Text: []byte(text)}}
}

func ofISC(hosts string, site importer.Site) (*kea.Imported, error) {
	text := "subnet 10.67.0.0 netmask 255.255.0.0 {}\n" + hosts
	return isc.ImportFrom(isc.Sources{Files: oneFile(text), Open: openCopy, Site: site})
}

func ofISC6(hosts string, site importer.Site) (*kea.Imported, error) {
	text := "subnet6 2001:db8:67::/64 { prefix6 2001:db8:68:: 2001:db8:68:ff00:: /56; }\n" + hosts
	return isc.ImportFrom(isc.Sources{Files: oneFile(text), Open: openCopy, Site: site})
}

func ofDnsmasq(hosts string, site importer.Site) (*kea.Imported, error) {
	text := "dhcp-range=10.67.1.0,10.67.1.99,255.255.0.0\ndhcp-range=2001:db8:67::,static\n" + hosts
	return dnsmasq.Import("/copy/main", []byte(text), dnsmasq.Sources{Open: openCopy, Site: site})
}

func ofKea(hosts string, site importer.Site) (*kea.Imported, error) {
	text := `{"Dhcp4": {"reservations-global": true, "subnet4": [{"id": 1, "subnet": "10.67.0.0/16"}],
		"reservations": [` + hosts + `]}}`
	return kea.ImportFrom(kea.Sources{Files: oneFile(text), Open: openCopy, Site: site})
}

// follower plays the runs of sync.
type follower struct {
	t     *testing.T
	of    generator
	site  importer.Site
	state *State
	now   *config.Config
}

// follow returns a follower whose first hosts a person has accepted.
func follow(t *testing.T, of generator, hosts string) *follower {
	f := &follower{t: t, of: of, state: &State{}, now: &config.Config{}}
	f.run(hosts, true)
	return f
}

// run returns "refused: TEXT", "unserved: TEXT" or "passes".
func (f *follower) run(hosts string, accept bool) string {
	f.t.Helper()
	in, err := f.of(hosts, f.site)
	if err != nil {
		f.t.Fatal(err)
	}
	r := Run{Before: f.state, Accept: accept}
	r.Begin(&in.Report, in.Config, nil)
	if refusals := append(r.OfFiles(), r.OfConfig(f.now, in.Config)...); len(refusals) > 0 && !accept {
		return "refused: " + refusals[0].Text
	}
	f.state = r.After
	f.now = in.Config
	if unserved := r.Unserved(); len(unserved) > 0 {
		return "unserved: " + unserved[0].Text
	}
	return "passes"
}

func TestLeftOut_OnlyTheOmittedHostCounts(t *testing.T) {
	const (
		spare  = "host spare { fixed-address 10.67.0.9; }\n"
		router = "host r { host-identifier option dhcp6.client-id 0:3:0:1:2:67:0:0:6:1; "
		card   = "dhcp-host=02:67:00:00:00:01,"
		inKea  = `{"hostname": "k", "hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.11"}`
		lost   = " would lose its reservation"
	)
	one := host(1, "10.67.0.11", "")
	stray := host(1, "10.9.0.1", "")
	for _, c := range []struct {
		name                 string
		of                   generator
		accepted, next, want string
	}{
		{"the first cleared card", ofISC, one, "host c1 { fixed-address 10.67.0.11; }", "passes"},
		{"a further cleared card", ofISC, spare + one, spare + "host c1 { fixed-address 10.67.0.11; }", "passes"},
		{"one deleted, one to be discovered", ofISC, one, spare, "passes"},
		{"one deleted, one mistyped", ofISC, one, host(2, "10.76.0.12", ""), "unserved: host c2 is left out"},
		{"a mistyped address", ofISC, one, host(1, "10.76.0.11", ""), "refused: host c1" + lost},
		{"a mistyped card", ofISC, one, strings.Replace(one, ":01;", ":0x;", 1), "refused: host c1" + lost},
		{
			"one mistyped, one corrected", ofISC, one + host(2, "10.76.0.12", ""),
			host(1, "10.76.0.11", "") + host(2, "10.67.0.12", ""), "refused: host c1" + lost,
		},
		{"the card also has an accepted host", ofISC, one + stray, stray, "passes"},
		{
			"a mistyped IPv6 address", ofISC6, router + "fixed-address6 2001:db8:67::1; }",
			router + "fixed-address6 2001:db8:76::1; }", "refused: host r" + lost,
		},
		{
			"a mistyped prefix", ofISC6, router + "fixed-address6 2001:db8:67::1; fixed-prefix6 2001:db8:68::/56; }",
			router + "fixed-address6 2001:db8:67::1; fixed-prefix6 2001:db8:68::/560; }", "refused: host r" + lost,
		},
		{"dnsmasq: a cleared card", ofDnsmasq, card + "n,10.67.0.11", "dhcp-host=n,10.67.0.11", "passes"},
		{"dnsmasq: to be discovered", ofDnsmasq, "", "dhcp-host=,n,10.67.0.11", "passes"},
		{"dnsmasq: known by name", ofDnsmasq, "", "dhcp-host=n,10.67.0.11", "unserved: host n is left out"},
		{"dnsmasq: mistyped", ofDnsmasq, card + "n,10.67.0.11", card + "n,10.76.0.11", "refused: host n" + lost},
		{
			"dnsmasq: one of two addresses is mistyped", ofDnsmasq, card + "n,10.67.0.11,[2001:db8:67::1]",
			card + "n,10.67.0.11,[2001:db8:76::1]", "refused: host n" + lost,
		},
		{
			"dnsmasq: a host with a surplus address moves", ofDnsmasq, card + "[2001:db8:67::1],[2001:db8:67::2]",
			card + "[2001:db8:67::3],[2001:db8:67::4]", "passes",
		},
		{"Kea: a cleared card", ofKea, inKea, strings.Replace(inKea, "02:67:00:00:00:01", "", 1), "passes"},
		{"Kea: mistyped", ofKea, inKea, strings.Replace(inKea, "10.67", "10.76", 1), "refused: host k" + lost},
	} {
		f := follow(t, c.of, c.accepted)
		for range 2 {
			if got := f.run(c.next, false); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
		}
		f.run(c.next, true)
		if got := f.run(c.next, false); got != "passes" {
			t.Errorf("%s: got %q after the acceptance, want no failure", c.name, got)
		}
	}
}

func TestLeftOut_AnAcceptanceEndsWithTheCorrection(t *testing.T) {
	f := follow(t, ofISC, host(1, "10.76.0.11", ""))
	f.run(host(1, "10.67.0.11", ""), false)
	if got := f.run(host(1, "10.76.0.11", ""), false); !strings.HasPrefix(got, "refused") {
		t.Errorf("got %q, want a refusal", got)
	}
}

func TestLeftOut_AStateThatOnlyCountsKeepsItsAcceptances(t *testing.T) {
	stray := host(1, "10.9.0.1", "")
	for next, want := range map[string]string{stray: "passes", stray + host(2, "10.9.0.2", ""): "unserved"} {
		f := follow(t, ofISC, stray)
		f.state.LeftOut = nil
		f.state.stored = []byte("{}")
		if got := f.run(next, false); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %s", next, got, want)
		}
	}
}

func TestSite_ItsSubnetsHoldHosts(t *testing.T) {
	four := netip.MustParsePrefix("10.80.0.0/24")
	six := netip.MustParsePrefix("2001:db8:80::/64")
	for _, c := range []struct {
		of            generator
		host, address string
	}{
		{ofISC, host(1, "10.80.0.5", ""), "10.80.0.5"},
		{ofISC6, "host h { hardware ethernet 02:67:00:00:00:01; fixed-address6 2001:db8:80::5; }", "2001:db8:80::5"},
		{ofDnsmasq, "dhcp-host=02:67:00:00:00:01,10.80.0.5", "10.80.0.5"},
		{ofDnsmasq, "dhcp-host=02:67:00:00:00:01,[2001:db8:80::5]", "2001:db8:80::5"},
		{ofKea, `{"hw-address": "02:67:00:00:00:01", "ip-address": "10.80.0.5"}`, "10.80.0.5"},
	} {
		f := follow(t, c.of, "")
		f.site.Subnets = []netip.Prefix{four, six}
		declared := len(f.now.Subnets)
		got := f.run(c.host, false)
		var addresses []string
		eachHost(f.now, func(r *config.Reservation) { addresses = append(addresses, r.Address.String()) })
		if got != "passes" || !slices.Contains(addresses, c.address) || len(f.now.Subnets) != declared+1 {
			t.Errorf("%s: got %q, the addresses %v and %d subnets, want %s and %d subnets", c.host, got, addresses,
				len(f.now.Subnets), c.address, declared+1)
		}
		if len(f.state.Subnets) != declared {
			t.Errorf("%s: got %v as generated subnets, want none of the site", c.host, f.state.Subnets)
		}
	}
}

func TestSite_NoCopyStandsInForAnInclude(t *testing.T) {
	for include, of := range map[string]generator{
		`include "/gone/more";`: ofISC, `include "gone/more";`: ofISC, `<?include "/gone/more"?>`: ofKea,
		"dhcp-hostsfile=/gone/more": ofDnsmasq,
	} {
		for _, inPlace := range []bool{false, true} {
			in, err := of(include, importer.Site{InPlace: inPlace})
			missed := err != nil || strings.Contains(in.Report.Text(importer.Omitted), "more cannot be read")
			if missed != inPlace {
				t.Errorf("%s, in place %v: got missing %v (%v), want %v", include, inPlace, missed, err, inPlace)
			}
		}
	}
}
