package isc_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/storage/configfile"
)

// imported returns the configuration for a file, and the entries about surplus words.
func imported(t *testing.T, src string) (config string, surplus []importer.Entry) {
	t.Helper()
	out, err := isc.Import("f", []byte(src), func(string) ([]byte, error) { return []byte("min-secs 2;"), nil })
	if err != nil {
		t.Fatalf("%v:\n%s", err, src)
	}
	text, err := configfile.Encode(out.Config)
	if err != nil {
		t.Fatal(err)
	}
	return string(text), slices.DeleteFunc(out.Report.Entries, func(e importer.Entry) bool {
		return !strings.HasSuffix(e.Element, ": surplus words") || e.Verdict != importer.Omitted ||
			e.Concern != importer.ForClients
	})
}

// TestImport_MissingSemicolon removes the semicolon at the end of each line. dhcpd accepts the whole files.
func TestImport_MissingSemicolon(t *testing.T) {
	for _, src := range []string{`not authoritative;
		include "more";
		option space key code width 1 length width 1;
		option pairs code 202 = array of { ip-address, boolean };
		option pairs 10.0.0.1 on, 10.0.0.2 on;
		option host-name pool;
		option domain-name = concat("a", "b");
		ddns-hostname = option host-name;
		class "a" { match if not exists user-class and option host-name ~= "a";
			lease limit 4;
			filename "x"; }
		class "b" { match hardware; }
		subclass "b" 1:2:3:4:5:6;
		key k { secret c2VjcmV0cw==;
			algorithm hmac-md5; }
		failover peer "f" { primary;
			peer address 10.0.0.2;
			mclt 60; address 10.0.0.1; split 128; }
		option routers 10.0.0.1, 10.0.0.2;
		subnet 10.0.0.0 netmask 255.255.255.0 { max-lease-time 900;
			range 10.0.0.9;
			ping-check off;
			deny unknown-clients;
			pool { failover peer "f";
				deny dynamic bootp clients;
				allow members of "a";
				deny members of "b";
				range 10.0.0.30 10.0.0.39; } }
		host key { hardware ethernet 2:0:0:0:0:1;
			fixed-address 10.0.0.100;
			uid 1:2:3;
			deny booting; }`, `server-duid LL ethernet 00:16:6f:49:7d:9b;
		option dhcp6.rapid-commit;
		preferred-lifetime 600;
		option dhcp6.name-servers 2001:db8::, 2001:db8::2;
		subnet6 2001:db8:: / 64 { range6 2001:db8::3:0 / 112;
			prefix6 2001:db8:100:: 2001:db8:100:f00:: /56;
			prefix6 2001:db8:200:: 2001:db8:200:f00:: / 56;
			deny unknown-clients; }
		host a { host-identifier v6relopt 1 dhcp6.interface-id "p1";
			fixed-prefix6 2001:db8:2000::/56;
			fixed-address6 2001:db8::9; }`,
	} {
		want, surplus := imported(t, src)
		if len(surplus) > 0 {
			t.Errorf("got %v for a valid file, want no entry", surplus)
		}
		for i, line := range strings.Split(src, "\n") {
			lines := strings.Split(src, "\n")
			if lines[i] = strings.TrimSuffix(line, ";"); lines[i] == line {
				continue
			}
			got, surplus := imported(t, strings.Join(lines, "\n"))
			if got != want || len(surplus) != 1 || surplus[0].Line != i+1 {
				t.Errorf("%s: got %v and\n%s\nwant one entry for line %d and\n%s", lines[i], surplus, got, i+1, want)
			}
		}
	}
}

// Surplus words are reported wherever they are, and never open a range to more clients.
func TestImport_SurplusWords(t *testing.T) {
	const subnet = "subnet 10.0.0.0 netmask 255.0.0.0 %s { pool %s { range 10.0.0.1; %s } }"
	for _, c := range []struct{ src, element, has string }{
		{fmt.Sprintf(subnet, "deny unknown-clients", "", ""), "subnet 10.0.0.0", "classes: [known]"},
		{fmt.Sprintf(subnet, "", "deny unknown-clients", ""), "subnet 10.0.0.0: pool", "classes: [known]"},
		{fmt.Sprintf(subnet, "", "", "max-lease-time 9 h deny unknown-clients;"), "max-lease-time", "[known]"},
		{fmt.Sprintf(subnet, "", "", "ping-check deny unknown-clients;"), "ping-check", "[known]"},
		{fmt.Sprintf(subnet, "", "", "unheard-of 1 deny unknown-clients;"), "unheard-of", "[known]"},
		{"default-lease-time 1 hour;", "default-lease-time", ""},
		{"next-server 10.0.0.1, 10.0.0.2;", "next-server", ""},
		{"shared-network first floor { }", "shared-network first", ""},
		{"subnet6 2001:db8::/64 lan { }", "subnet6 2001:db8::/64", ""},
		{"subnet6 2001:db8::/64 { server-duid; pool6 a { } }", "pool6 a", ""},
		{"host a b { }", "host a", ""},
		{`if known { } else known { }`, "else", ""},
	} {
		got, surplus := imported(t, c.src)
		if len(surplus) != 1 || !strings.HasSuffix(surplus[0].Element, c.element+": surplus words") ||
			!strings.Contains(got, c.has) {
			t.Errorf("%s: got %v and\n%s\nwant one entry for %s, and %q", c.src, surplus, got, c.element, c.has)
		}
	}
	got, _ := imported(t, `class "a" { match if exists user-class option host-name = "a"; }`)
	if strings.Contains(got, "test:") {
		t.Errorf("got a class for half of a test, want none:\n%s", got)
	}
}

// An option without its semicolon must not swallow the braces between two subnets.
func TestImport_OptionBeforeBrace(t *testing.T) {
	_, err := isc.Import("f", []byte(`subnet 10.0.0.0 netmask 255.0.0.0 { option routers 10.0.0.1 }
		subnet 11.0.0.0 netmask 255.0.0.0 { deny unknown-clients; }`), nil)
	if err == nil || !strings.Contains(err.Error(), `f:1:37: "option routers" is not terminated`) {
		t.Errorf("got %v, want an error for the option", err)
	}
}
