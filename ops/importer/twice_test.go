package importer_test

import (
	"fmt"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
)

// hostsOf returns the reservations of an import, their count, and the lines that were not imported.
func hostsOf(in *kea.Imported) string {
	all := in.Config.Reservations
	for _, s := range in.Config.Subnets {
		all = append(all, s.Reservations...)
	}
	var b strings.Builder
	for _, r := range all {
		text := fmt.Sprintln(r.Names(), r.Address, strings.Join(r.AllHostnames(), " "), r.Settings.BootFile)
		fmt.Fprintf(&b, "%s; ", strings.Join(strings.Fields(text), " "))
	}
	came, of := in.Report.Came(importer.Reservation)
	fmt.Fprintf(&b, "%d of %d", came, of)
	for _, e := range in.Report.Entries {
		if e.Verdict == importer.Omitted && e.Line > 1 {
			fmt.Fprintf(&b, " -%s:%d", e.File, e.Line)
		}
	}
	return strings.NewReplacer("hardware 02:67:00:00:00:0", "card", "10.67.", "", " invalid IP", "").
		Replace(b.String())
}

// The addresses and settings are those that dhcpd 4.4.3 sends.
func TestImport_HostDeclaredTwice_ISC(t *testing.T) {
	const head = "shared-network n { subnet 10.67.0.0 netmask 255.255.255.0 {} " +
		"subnet 10.67.1.0 netmask 255.255.255.0 {} }"
	const guarded = " subnet 10.67.2.0 netmask 255.255.255.0 { pool { deny unknown-clients; range 10.67.2.9; } }"
	host := func(name string, card int, address, more string) string {
		if address != "" {
			more += "fixed-address 10.67." + address + ";"
		}
		return fmt.Sprintf("\nhost %s { hardware ethernet 02:67:00:00:00:0%d; %s }", name, card, more)
	}
	a, named, file := host("a", 1, "0.5", ""), `option host-name "x";`, `filename "f";`
	const port = "\nhost %s { host-identifier option agent.circuit-id \"p\"; fixed-address 10.67.0.5; }"
	for _, c := range []struct{ conf, leases, want string }{
		{a + host("b", 1, "0.5", ""), "", "[card1] 0.5; 2 of 2"},
		{a, host("a", 1, "0.5", "dynamic;"), "[card1] 0.5; 2 of 2"},
		{a, host("a", 1, "0.6", "dynamic;"), "[card1] 0.5; 1 of 2 -leases:2"},
		{a, "\nhost a { deleted; }" + host("a", 1, "0.6", "dynamic;"), "[card1] 0.6; 1 of 2 -conf:2"},
		{a, "\nhost a { deleted; }", "0 of 1 -conf:2"},
		{a + host("b", 1, "0.5", named), "", "[card1] 0.5; 1 of 2 -conf:3"},
		{a + host("b", 1, "0.5", file), "", "[card1] 0.5; 1 of 2 -conf:3"},
		{host("b", 1, "1.5", "") + a, "", "[card1] 1.5; 1 of 2 -conf:3"},
		{a + host("b", 2, "0.6", "") + host("c", 1, "0.6", ""), "", "[card1] 0.5; [card2] 0.6; 2 of 3 -conf:4"},
		{a + host("b", 2, "0.5", "") + host("c", 2, "0.5", ""), "", "[card1 card2] 0.5; 3 of 3"},
		{a + host("b", 1, "0.5", `uid "id";`), "", "[card1 client-id 6964] 0.5; 2 of 2"},
		{a + host("b", 1, "0.6", `uid "id";`), "", "[card1] 0.5; [client-id 6964] 0.6; 2 of 2"},
		{host("a", 1, "", file) + host("b", 1, "", file), "", "[card1] f; 2 of 2"},
		{host("a", 1, "0.255", "") + host("b", 1, "0.255", ""), "", "0 of 2 -conf:2 -conf:3"},
		{guarded + a + host("b", 1, "0.6", ""), "", "[card1]; [card1] 0.5; 1 of 2 -conf:3"},
		{guarded + a + host("b", 1, "", file), "", "[card1] f; [card1] 0.5; 2 of 2"},
		{fmt.Sprintf(port+port, "a", "b"), "", "[circuit-id 70] 0.5; 2 of 2"},
	} {
		in, err := isc.ImportFrom(isc.Sources{
			Files:  []importer.File{{Name: "conf", Text: []byte(head + c.conf)}},
			Leases: map[string][]byte{"leases": []byte("authoring-byte-order little-endian;" + c.leases + "\n")},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := hostsOf(in); got != c.want {
			t.Errorf("%s\nleases:%s\ngot  %s\nwant %s", c.conf, c.leases, got, c.want)
		}
	}
}

func TestImport_HostDeclaredTwice(t *testing.T) {
	fromDnsmasq := func(src []byte) (*kea.Imported, error) { return dnsmasq.Import("f", src, dnsmasq.Sources{}) }
	const windows = "\n<Reservation><IPAddress>10.67.0.%d</IPAddress><ClientId>02-67-00-00-00-01</ClientId>" +
		"</Reservation>"
	for _, c := range []struct {
		site
		same, other string
	}{
		{site{
			"Kea", func(src []byte) (*kea.Imported, error) { return kea.Import("f", src, nil) },
			`{"Dhcp4": {"subnet4": [{"subnet": "10.67.0.0/24", "reservations": [`,
			"\n" + `{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.%d"},`, "]}]}}",
		}, "[card1] 0.5; 2 of 2", "[card1] 0.5; 1 of 2 -f:3"},
		{site{
			"Windows", func(src []byte) (*kea.Imported, error) { return microsoft.Import("f", src) },
			sites()[4].head, windows, sites()[4].tail,
		}, "[card1] 0.5; 2 of 2", "[card1] 0.5; 1 of 2 -f:3"},
		{site{
			"dnsmasq", fromDnsmasq, "dhcp-range=10.67.0.0,static,255.255.255.0",
			"\ndhcp-host=02:67:00:00:00:01,10.67.0.%d", "",
		}, "[card1] 0.5; 1 of 2 -f:2", "[card1] 0.6; 1 of 2 -f:2"},
		{site{
			"dnsmasq, DHCPv6", fromDnsmasq, "dhcp-range=2001:db8::,static",
			"\ndhcp-host=id:00:03:00:01:02,[2001:db8::%d]", "",
		}, "[duid 0003000102] 2001:db8::5; 2 of 2", "[duid 0003000102] 2001:db8::6; 1 of 2 -f:2"},
	} {
		for second, want := range map[int]string{5: c.same, 6: c.other} {
			in, err := c.read(fmt.Appendf(nil, c.head+c.host+c.host+c.tail, 5, second))
			if err != nil {
				t.Fatal(err)
			}
			if got := hostsOf(in); got != want {
				t.Errorf("%s, addresses 5 and %d:\ngot  %s\nwant %s", c.name, second, got, want)
			}
		}
	}
}
