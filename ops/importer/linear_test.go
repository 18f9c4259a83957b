package importer_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
)

// site is a file whose size depends on a number of hosts, each with a boot file.
type site struct {
	name             string
	read             func(src []byte) (*kea.Imported, error)
	head, host, tail string // host gets the number of the host, and its high and low octet
}

func sites() []site {
	fromDnsmasq := func(src []byte) (*kea.Imported, error) { return dnsmasq.Import("f", src, dnsmasq.Sources{}) }
	fromKea := func(src []byte) (*kea.Imported, error) { return kea.Import("f", src, nil) }
	const mac, address = "02:67:00:00:%02[2]x:%02[3]x", "10.67.1%[2]d.%[3]d"
	return []site{
		{"dnsmasq, tags of hosts", fromDnsmasq, "dhcp-range=10.67.0.0,static,255.255.0.0\n",
			"dhcp-host=" + mac + ",set:h%[1]d," + address + "\ndhcp-option=tag:h%[1]d,67,%[1]d.efi\n", ""},
		{"dnsmasq, tags of ranges", fromDnsmasq, "",
			"dhcp-range=set:r%[1]d,10.1%[2]d.%[3]d.0,static,255.255.255.0\n" +
				"dhcp-boot=tag:r%[1]d,%[1]d.efi,,10.67.0.9\n", ""},
		{"Kea, classes", fromKea, `{"Dhcp4": {"subnet4": [{"subnet": "10.67.0.0/16"}], "client-classes": [`,
			`{"name": "known%[1]d", "test": "member('KNOWN')"},
			{"name": "c%[1]d", "test": "pkt4.mac == 0x02670000%02[2]x%02[3]x", "boot-file-name": "%[1]d.efi"},`,
			`{"name": "last"}]}}`},
		{"dhcpd", func(src []byte) (*kea.Imported, error) { return isc.Import("f", src, nil) },
			"subnet 10.67.0.0 netmask 255.255.0.0 {}\n", "host h%[1]d { hardware ethernet " + mac +
				"; fixed-address " + address + "; filename \"%[1]d.efi\"; }\n", ""},
		{"Windows", func(src []byte) (*kea.Imported, error) { return microsoft.Import("f", src) },
			"<DHCPServer><IPv4><Scopes><Scope><ScopeId>10.67.0.0</ScopeId><SubnetMask>255.255.0.0</SubnetMask>" +
				"<State>Active</State><Reservations>",
			"<Reservation><IPAddress>" + address + "</IPAddress><ClientId>02-67-00-00-%02[2]x-%02[3]x</ClientId>" +
				"<OptionValues><OptionValue><OptionId>67</OptionId><Value>%[1]d.efi</Value></OptionValue>" +
				"</OptionValues></Reservation>\n", "</Reservations></Scope></Scopes></IPv4></DHCPServer>"},
	}
}

// cost imports the site with n hosts, and returns the number of allocations.
func (s site) cost(t *testing.T, n int) uint64 {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, s.host, i, i>>8, i&255)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	in, err := s.read([]byte(s.head + b.String() + s.tail))
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	if came, of := in.Report.Came(importer.BootFile); came != n || of != n {
		t.Errorf("%s: got %d of %d boot files, want all %d", s.name, came, of, n)
	}
	return after.Mallocs - before.Mallocs
}

// TestImport_Linear counts allocations, because their number does not depend on the load of the machine.
func TestImport_Linear(t *testing.T) {
	for _, s := range sites() {
		if few, many := s.cost(t, 100), s.cost(t, 1000); many > 12*few {
			t.Errorf("%s: %d allocations for 100 hosts, and %d for 1,000", s.name, few, many)
		}
	}
}

// TestImport_LostBootFiles checks that a boot file counts even if its whole block is omitted.
func TestImport_LostBootFiles(t *testing.T) {
	fromISC, err := isc.Import("f", []byte(`subnet 10.67.0.0 netmask 255.255.0.0 { filename "a"; }
		on commit { filename "b"; }`), nil)
	if err != nil {
		t.Fatal(err)
	}
	windows := sites()[4]
	host := fmt.Sprintf(windows.host, 1, 0, 1)
	inactive := "</Reservations></Scope><Scope><ScopeId>10.68.0.0</ScopeId><SubnetMask>255.255.0.0" +
		"</SubnetMask><State>InActive</State><Reservations>"
	fromWindows, err := windows.read([]byte(windows.head + host + inactive + host + windows.tail))
	if err != nil {
		t.Fatal(err)
	}
	for _, in := range []*kea.Imported{fromISC, fromWindows} {
		if got := in.Report.Heading(); !strings.HasSuffix(got, ", 1 of 2 boot files") {
			t.Errorf("got %q, want 1 of 2 boot files", got)
		}
	}
}
