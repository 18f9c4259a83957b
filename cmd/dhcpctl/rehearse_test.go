package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/rehearsal"
	"port67/server/rehearsal/expectation"
	"port67/storage/configfile"
)

// The captures in testdata/rehearse show clients of ISC dhcpd, Kea and dnsmasq, as tcpdump wrote them. In
// dhcpd6.pcap.gz, the clients are on the link, behind one relay agent, and behind two. windows.xml describes the
// network of kea4.conf.
func TestRehearse_RealServers(t *testing.T) {
	dir := t.TempDir()
	t.Chdir("testdata/rehearse")
	dhcpctl := func(line string) (string, string, int) {
		var out, errs bytes.Buffer
		code := run(strings.Fields(line), invocation.Terminal{Out: &out, Err: &errs, Getenv: func(string) string { return "" }})
		return out.String(), errs.String(), code
	}
	edited := func(source string, edits ...string) string {
		text, _, _ := dhcpctl("import " + source)
		name := filepath.Join(dir, strings.ReplaceAll(strings.Fields(source)[1], "/", "-")+".yaml")
		if err := os.WriteFile(name, []byte(strings.NewReplacer(edits...).Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
		return " --config " + name
	}
	conf, table, broken := filepath.Join(dir, "dhcp.yaml"), filepath.Join(dir, "devices.csv"), filepath.Join(dir, "leases")
	stray, export := filepath.Join(dir, "stray.csv"), filepath.Join(dir, "export.xml")
	unread := filepath.Join(dir, "dhcpd.leases")
	for name, text := range map[string]string{
		unread: "lease 10.67.2 { binding state active; }\n",
		broken: "0 02:67:00:00:00:04 10.67.0.100 * *\n0 02:67:00:00:00:05 10.67.1 * *\n",
		export: `<?xml version="1.0"?><DHCPServer><IPv4><Scopes><Scope><ScopeId>10.68.0.0</ScopeId>` +
			"<SubnetMask>255.255.0.0</SubnetMask><StartRange>10.68.1.1</StartRange><EndRange>10.68.1.9</EndRange>" +
			"<Reservations><Reservation><IPAddress>10.68.2.1</IPAddress><ClientId>02-67-00-00-00-21</ClientId>" +
			"</Reservation></Reservations></Scope></Scopes></IPv4></DHCPServer>",
		stray: "address,hardware\n192.0.2.7,02:67:00:00:00:07\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dhcpctl("import microsoft " + export + " --out " + conf + " --reservations " + table)
	split := "--from " + export + " --config " + conf
	const isc, kea = "--from dhcpd.conf --capture dhcpd.pcap.gz", "--from kea4.conf --from kea6.conf kea.pcap.gz"
	for _, c := range []struct {
		args string
		code int
		want []string
	}{
		{isc, 0, []string{"120 clients: 120 keep their address and settings.\n\nCompared 632 answers of ISC dhcpd"}},
		{kea, invocation.ExitDifferences, []string{"50 get no answer to a renewal."}},
		{kea + " --server-duid kea6.duid -o json", 0, []string{`"unchanged_count": 150`, `"differences": []`}},
		{
			isc + edited("isc dhcpd.conf", "2.1-10.67.2.250", "2.21-10.67.2.130", "PXEClient", "PXE-Client",
				"  domain-name: example.org\n", ""),
			invocation.ExitDifferences,
			[]string{
				"9 clients get no answer", "The pools are too small", "11 clients get another address",
				"dhcpd.conf:8: range", "20 clients get no boot file", "Class pxe-2 has the old value",
				"dhcpd.conf:5: class", "111 clients get no option domain-name", "dhcpd.conf:4: option domain-name",
			},
		},
		{
			kea + edited("kea kea4.conf kea6.conf", "1::100/120", "1::200/120", "db8::53", "db8::54"),
			invocation.ExitDifferences,
			[]string{"150 clients: 100 keep their address and settings, 50 get another address.", "kea6.conf:4: "},
		},
		{"--from dhcpd6.conf dhcpd6.pcap.gz", invocation.ExitDifferences, []string{"6 get no answer to a renewal."}},
		{
			"--from dhcpd6.conf dhcpd6.pcap.gz" + edited("isc dhcpd6.conf", "68::100/", "68::200/"), invocation.ExitDifferences,
			[]string{
				"6 clients: 0 keep their address and settings, 4 get another address, 2 get no answer to a renewal.",
				"dhcpd6.conf:8: range6", "Add 00:01:00:01:32:c2:47:de:02:00:00:00:00:02 to server-duids.",
			},
		},
		{
			"--from dhcpd6.conf dhcpd6.pcap.gz" + edited("isc ./dhcpd6.conf", "\nsubnets:",
				"\nserver-duids: ['00:01:00:01:32:c2:47:de:02:00:00:00:00:02']\nsubnets:"),
			0, []string{"6 clients: 6 keep their address and settings."},
		},
		{
			"--from dnsmasq.conf --leases dnsmasq.leases dnsmasq.pcap.gz", invocation.ExitDifferences,
			[]string{"10 clients: 8 keep their address and settings, 2 get no next server.", "dnsmasq.conf:10: dhcp-boot"},
		},
		{
			"--from windows.xml --leases windows.xml kea.pcap.gz", 0,
			[]string{"100 clients: 100 keep their address and settings. 1 more client keeps its address, but is not"},
		},
		{split, invocation.ExitDifferences, []string{"1 gets another address"}},
		{split + " --reservations " + table, 0, []string{"1 client: 1 keeps its address."}},
		{split + " --reservations " + stray, invocation.ExitRefused, []string{"stray.csv: row 2: the row has no"}},
		{"--from windows.xml --reservations " + table, invocation.ExitUsage, []string{"needs --config"}},
		{"--from windows.xml --mclt soon", invocation.ExitUsage, []string{`--mclt: "soon" is not a duration`}},
		{"--from dnsmasq.conf --leases " + broken, invocation.ExitDifferences, []string{
			"1 client: 1 keeps its address. 1 statement could not be checked. 1 lease could not be read.\n",
			"1 omitted statement could not be checked\n  cause ",
		}},
		{"--from dhcpd.conf --leases " + unread, invocation.ExitDifferences, []string{"its address. 1 lease could not be read.\n"}},
		{
			"--from windows.xml kea.pcap.gz" + edited("microsoft windows.xml", "0.53", "0.54"), invocation.ExitDifferences,
			[]string{"100 get another DNS server", "windows.xml:5: <OptionValue>"},
		},
		{"--from dhcpd.conf", 0, []string{"1 client: 1 keeps its address."}},
		{isc + " --old-server 10.67.0.9", invocation.ExitRefused, []string{"the answers are from 10.67.0.2"}},
		{"--from dhcpd.conf kea4.conf", invocation.ExitRefused, []string{"kea4.conf is not a pcap or pcapng file"}},
		{"--from kea.pcap.gz", invocation.ExitRefused, []string{"is not a configuration of Kea"}},
		{"", invocation.ExitUsage, []string{"--from is required"}},
	} {
		out, errs, code := dhcpctl("rehearse " + c.args)
		for _, want := range c.want {
			if code != c.code || !strings.Contains(out+errs, want) {
				t.Errorf("%s: got exit code %d and\n%s%s\nwant %d and %q", c.args, code, out, errs, c.code, want)
				break
			}
		}
	}
}

// The expectations from the captures of real servers are short, hold for the import, and notice a change.
func TestRehearse_WriteExpectations(t *testing.T) {
	dir := t.TempDir()
	t.Chdir("testdata/rehearse")
	dhcpctl := func(line string) (string, string, int) {
		var out, errs bytes.Buffer
		code := run(strings.Fields(line), invocation.Terminal{Out: &out, Err: &errs, Getenv: func(string) string { return "" }})
		return out.String(), errs.String(), code
	}
	for _, c := range []struct{ source, args, wrote, old, changed, want string }{
		{
			"isc dhcpd.conf", "--from dhcpd.conf dhcpd.pcap.gz", "1 reserved device and 2 kinds of client",
			"pxe.0", "pxe.1", "boot-file-name: pxe.1",
		},
		{
			"kea kea4.conf kea6.conf", "--from kea4.conf --from kea6.conf --server-duid kea6.duid kea.pcap.gz",
			"0 reserved devices and 2 kinds", "length: 56", "length: 60", "length: 60",
		},
	} {
		name := filepath.Join(dir, c.source[:3])
		line := "rehearse " + c.args + " --write-expectations " + name
		if _, errs, code := dhcpctl(line); code != 0 || !strings.Contains(errs, c.wrote) {
			t.Fatalf("%s: got exit code %d and %q, want 0 and %q", line, code, errs, c.wrote)
		}
		if _, errs, code := dhcpctl(line); code != invocation.ExitRefused || !strings.Contains(errs, "exists") {
			t.Errorf("%s: got exit code %d and %q for an existing file, want a refusal", line, code, errs)
		}
		src, _ := os.ReadFile(name)
		imported, _, _ := dhcpctl("import " + c.source)
		for text, want := range map[string]string{imported: "", strings.Replace(imported, c.old, c.changed, 1): c.want} {
			conf, _ := configfile.Decode("dhcp.yaml", []byte(text))
			stage, err := rehearsal.NewStage(conf, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			file, problems := expectation.Read(name, src, stage.View().Config())
			if file == nil {
				t.Fatal(problems)
			}
			got := ""
			for _, d := range file.Check(stage) {
				got += d.Got
			}
			if got != want {
				t.Errorf("%s: got differences %q, want %q, from\n%s", c.source, got, want, src)
			}
		}
	}
}
