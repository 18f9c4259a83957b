package isc_test

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const leases = `# This lease file was written by isc-dhcp-4.4.3-P1
authoring-byte-order little-endian;
server-duid "\000\001\000\001";

lease 192.0.2.1 {
  starts 4 2026/03/26 10:00:00;
  ends 4 2026/03/26 11:00:00;
  binding state active;
  hardware ethernet 02:67:00:00:00:09;
}
lease 192.0.2.1 {
  starts 4 2026/03/26 10:00:00;
  ends 4 2026/03/26 12:00:00;
  tstp 4 2026/03/26 12:00:00;
  cltt 4 2026/03/26 11:00:00;
  binding state active;
  next binding state free;
  hardware ethernet 02:67:00:00:00:01;
  uid "\001\002g\000\000\000\001";
  set vendor-class-identifier = "MSFT 5.0";
  option agent.circuit-id "ge-0";
  client-hostname "laptop";
}
lease 192.0.2.2 {
  starts epoch 1774519200; # Thu Mar 26 10:00:00 2026
  ends never;
  binding state active;
  hardware ethernet 02:67:00:00:00:02;
}
lease 192.0.2.3 { starts 4 2026/03/26 10:00:00; ends 4 2026/03/26 10:00:00; binding state abandoned; }
lease 192.0.2.4 { starts 4 2026/03/26 10:00:00; ends 4 2026/03/26 10:00:00; binding state backup; }
lease 192.0.2.5 { starts 4 yesterday; }
`

func TestReadLeases(t *testing.T) {
	in := new(importer.Leases)
	if err := isc.ReadLeases("dhcpd.leases", strings.NewReader(leases), in); err != nil {
		t.Fatal(err)
	}
	const ten = 1774519200
	type row struct {
		Addr, Key, Hostname, Relay string
		Lifetime                   uint32
		Expire                     int64
		Declined                   bool
	}
	var got []row
	for _, l := range in.All() {
		got = append(got, row{
			l.Addr.String(), l.Key().String(), l.Hostname, string(l.RelayInfo), l.Lifetime, l.Expire, l.Declined,
		})
	}
	want := []row{
		{"192.0.2.1", "id:01026700000001", "laptop", "\x01\x04ge-0", 3600, ten + 7200, false},
		{"192.0.2.2", "hw:1:02:67:00:00:00:02", "", "", 1<<32 - 1, ten + 1<<32 - 1, false},
		{"192.0.2.3", "-", "", "", 86400, ten + 86400, true},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want (-), got (+):\n%s", diff)
	}
	if n := in.Report.Count(importer.Omitted); n != 1 {
		t.Errorf("%d not imported, want the one with a wrong time:\n%s", n, in.Report.Text(importer.Omitted))
	}
}

func TestReadLeases_NoLeases(t *testing.T) {
	for src, want := range map[string]string{
		"": "f:1:1: the file contains no leases: dhcpd stores them in /var/lib/dhcp/dhcpd.leases",
		"authoritative;": `f:1:1: "authoritative" is not a dhcpd lease: the leases are in /var/lib/dhcp/dhcpd.leases, ` +
			"and for DHCPv6 in dhcpd6.leases",
	} {
		if err := isc.ReadLeases("f", strings.NewReader(src), new(importer.Leases)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", src, err, want)
		}
	}
}

// of reads the files in order and returns their leases.
func of(t *testing.T, files ...string) map[string]string {
	t.Helper()
	in := new(importer.Leases)
	for i, src := range files {
		if i > 0 {
			in.Another(time.Date(2026, 12, 21, 3, 0, 0, 0, time.UTC).Unix())
		}
		if err := isc.ReadLeases(fmt.Sprintf("%d.leases", i+1), strings.NewReader(src), in); err != nil {
			t.Fatal(err)
		}
	}
	out := make(map[string]string)
	for _, l := range in.All() {
		out[l.Addr.String()] = l.Key().String()
	}
	return out
}

// TestReadLeases_Pair checks that the active lease of a failover pair wins, and of two active leases the one
// whose client was served last, in either file order.
func TestReadLeases_Pair(t *testing.T) {
	const one = `
lease 10.67.1.1 { starts 0 2026/11/01 02:00:00; ends 0 2026/11/01 02:10:00;
  binding state free; hardware ethernet 02:67:00:00:00:01; }
lease 10.67.1.2 { starts 1 2026/12/21 02:00:00; ends 1 2026/12/21 14:00:00; cltt 1 2026/12/21 02:00:00;
  binding state active; hardware ethernet 02:67:00:00:00:01; }
lease 10.67.1.3 { starts 1 2026/12/21 02:00:00; ends never;
  binding state active; hardware ethernet 02:67:00:00:00:01; }
`
	const two = `
lease 10.67.1.1 { starts 1 2026/12/20 03:00:00; ends never;
  binding state active; hardware ethernet 02:67:00:00:00:02; }
lease 10.67.1.2 { starts 1 2026/12/21 03:00:00; ends 1 2026/12/21 09:00:00; cltt 1 2026/12/21 03:00:00;
  binding state active; hardware ethernet 02:67:00:00:00:02; }
lease 10.67.1.3 { starts 1 2026/12/21 01:00:00; ends 1 2026/12/21 02:30:00;
  binding state expired; hardware ethernet 02:67:00:00:00:02; }
`
	want := map[string]string{
		"10.67.1.1": "hw:1:02:67:00:00:00:02", "10.67.1.2": "hw:1:02:67:00:00:00:02",
		"10.67.1.3": "hw:1:02:67:00:00:00:01",
	}
	for _, got := range []map[string]string{of(t, one, two), of(t, two, one)} {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("want (-), got (+):\n%s", diff)
		}
	}
}

// TestReadLeases_Forms checks that unusual client data and damage from a power failure do not prevent the
// import of other leases.
func TestReadLeases_Forms(t *testing.T) {
	in := new(importer.Leases)
	const src = "# written by dhcpd\r\n" +
		"lease 10.67.1.1 {\r\n  starts epoch 1774519200; # Thu Mar 26 10:00:00 2026\r\n  ends epoch 1774522800; # …\r\n" +
		"  binding state active;\r\n  uid 1:2:67:0:0:0:1;\r\n  client-hostname \"B\374ro\";\r\n}\r\n" +
		"lease 10.67.1.2 { starts 4 2026/03/26 10:00:00 -3600; ends 4 2026/03/26 11:00:00; binding state active; " +
		"uid \"\\377\\000\\\"x\"; reserved; }\n" +
		"lease 10.67.1.3 { starts 4 2026/03/26 10:00:00; ends 4 2027/03/26 10:00:00; binding state free; " +
		"hardware ethernet 02:67:00:00:00:03; }\n" +
		"lease 10.67.1.4 {\n  starts 4 2026/03\x00\x00\x00\x00\n" +
		"lease 10.67.1.5 { starts 4 2026/03/26 10:00:00; ends never; " +
		"binding state active; hardware ethernet 02:67:00:00:00:05; }\n" +
		"lease 10.67.1.1 {\n  starts 4 2026/03/26 10"
	if err := isc.ReadLeases("dhcpd.leases", strings.NewReader(src), in); err != nil {
		t.Fatal(err)
	}
	got := make(map[string]string)
	for _, l := range in.All() {
		got[l.Addr.String()] = fmt.Sprintf("%v %q %d %v", l.Key(), l.Hostname, l.Lifetime, l.Endless())
	}
	want := map[string]string{
		"10.67.1.1": `id:01026700000001 "" 3600 false`,
		"10.67.1.2": `id:ff002278 "" 4294967295 true`,
		"10.67.1.3": `hw:1:02:67:00:00:00:03 "" 1 false`,
		"10.67.1.5": `hw:1:02:67:00:00:00:05 "" 4294967295 true`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want (-), got (+):\n%s", diff)
	}
	if n := in.Report.Count(importer.Omitted); n != 2 {
		t.Errorf("%d not imported, want the two truncated leases:\n%s", n, in.Report.Text(importer.Omitted))
	}
	const changed = "dhcpd.leases:2:1: lease 10.67.1.1: changed"
	if text := in.Report.Text(importer.Changed); !strings.Contains(text, changed) {
		t.Errorf("no %q for the invalid host name in:\n%s", changed, text)
	}
}

// TestImport_HostsOfLeases checks that hosts created at run time are read from the lease file, with their
// groups and subclasses. A host changes only after a record that deletes it.
func TestImport_HostsOfLeases(t *testing.T) {
	const conf = `class "lab" { match hardware; }
subnet 10.67.1.0 netmask 255.255.255.0 { pool { allow members of "lab"; range 10.67.1.100 10.67.1.199; } }`
	const leases = `
group "linux" { dynamic; supersede server.filename = "linux.0"; supersede server.next-server = 0a:43:00:05; }
host web-1 {
  dynamic;
  hardware ethernet 02:67:00:00:01:01;
  fixed-address 10.67.1.1;
  group "linux";
  supersede host-name = "web-1.example.org";
}
host gone { dynamic; hardware ethernet 02:67:00:00:01:02; fixed-address 10.67.1.2; }
host gone { dynamic; deleted; }
host moved { dynamic; hardware ethernet 02:67:00:00:01:03; fixed-address 10.67.1.3; }
host moved { dynamic; deleted; }
host moved { dynamic; uid "moved"; fixed-address 10.67.1.4; }
host moved { dynamic; uid "moved"; fixed-address 10.67.1.5; }
subclass "lab" 1:02:67:00:00:01:05 { dynamic; }
lease 10.67.1.100 { starts 4 2026/03/26 10:00:00; ends never;
  binding state active; hardware ethernet 02:67:00:00:01:05; }
`
	open := func(string) ([]byte, error) { return nil, os.ErrNotExist }
	out, err := isc.ImportFrom(isc.Sources{
		Files: []importer.File{{Name: "dhcpd.conf", Text: []byte(conf)}},
		Open:  open, Leases: map[string][]byte{"dhcpd.leases": []byte(leases)},
	}, classify.Check)
	if err != nil {
		t.Fatal(err)
	}
	text, err := configfile.Encode(out.Config)
	const want = `classes:
  - name: lab
    test: "(b\"\\x01\" + pkt.chaddr) == b\"\\x01\\x02g\\x00\\x00\\x01\\x05\""
subnets:
  - prefix: 10.67.1.0/24
    pools:
      - range: 10.67.1.100-10.67.1.199
        classes: [lab]
        bootp: {dynamic: true}
    reservations:
      - hardware: "02:67:00:00:01:01"
        address: 10.67.1.1
        hostname: web-1.example.org
        next-server: 10.67.0.5
        boot-file-name: linux.0
      - client-id: "6d6f766564"
        address: 10.67.1.4
reservation-identifiers: [client-id, hardware, circuit-id]
`
	if err != nil || !strings.HasSuffix(string(text), want) {
		t.Errorf("%v, got\n%s\nwant at its end\n%s\n%s", err, text, want, out.Report.Text(importer.Omitted))
	}
	if got := out.Report.Text(importer.Omitted); !strings.Contains(got, "line 14 declares a host") {
		t.Errorf("the report does not name the host that dhcpd ignores:\n%s", got)
	}
}

// leases6 is in the format of dhcpd -6: the IAID in host byte order, followed by the DUID.
const leases6 = `authoring-byte-order little-endian;
server-duid "\000\001\000\001,_\020\"\002g\000\000\000\310";

ia-na "\007\000\000\000\000\003\000\001\002g\000\000\000\001" {
  cltt 4 2026/03/26 10:00:00;
  iaaddr 2001:db8:67::5 {
    binding state active; preferred-life 1800; max-life 3600; ends 4 2026/03/26 11:00:00;
    set ddns-fwd-name = "pc.example.org";
  }
  iaaddr 2001:db8:67::6 { binding state active; preferred-life 1800; max-life 3600; ends 4 2026/03/26 11:00:00; }
}
ia-na "\007\000\000\000\000\003\000\001\002g\000\000\000\001" {
  cltt 4 2026/03/26 10:30:00;
  iaaddr 2001:db8:67::5 { binding state active; preferred-life 1800; max-life 3600; ends 4 2026/03/26 11:30:00; }
}
ia-pd 08:00:00:00:00:03:00:01:02:67:00:00:00:02 {
  cltt 4 2026/03/26 10:00:00;
  iaprefix 2001:db8:1000:ab00::/56 { binding state active; max-life 4294967295; ends never; }
}
ia-na "\011\000\000\000\000\003\000\001\002g\000\000\000\003" {
  cltt 4 2026/03/26 10:00:00;
  iaaddr 2001:db8:67::7 { binding state released; max-life 3600; ends 4 2026/03/26 10:10:00; }
  iaaddr 2001:db8:67::8 { binding state abandoned; max-life 3600; ends 4 2026/03/26 10:10:00; }
}
ia-ta "\011\000\000\000\000\003\000\001\002g\000\000\000\003" { cltt 4 2026/03/26 10:00:00; }
ia-na "\011" { cltt 4 2026/03/26 10:00:00; }
`

func TestReadLeases6(t *testing.T) {
	in := new(importer.Leases)
	if err := isc.ReadLeases("dhcpd6.leases", strings.NewReader(leases6), in); err != nil {
		t.Fatal(err)
	}
	const ten = 1774519200
	var got []string
	for _, l := range in.All() {
		got = append(got, fmt.Sprintf("%s %s %d +%d declined %t ended %t", l.Unit(), l.Key(), l.Lifetime, l.Expire-ten,
			l.Declined, l.Ended))
	}
	want := []string{
		"2001:db8:67::5 " + lease.AddressesKey(7, []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 1}).String() +
			" 3600 +5400 declined false ended false",
		"2001:db8:67::7 " + lease.AddressesKey(9, []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 3}).String() +
			" 600 +600 declined false ended true",
		"2001:db8:67::8 - 86400 +86400 declined true ended false",
		"2001:db8:1000:ab00::/56 " + lease.PrefixesKey(8, []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 2}).String() +
			" 4294967295 +4294967295 declined false ended false",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want (-), got (+):\n%s", diff)
	}
	if n := in.Report.Count(importer.Omitted); n != 2 {
		t.Errorf("%d not imported, want the temporary address and the IA without a DUID:\n%s", n,
			in.Report.Text(importer.Omitted))
	}
}

// TestImportFrom_HostsOfEachProtocol checks that a host created at run time belongs to the protocol of its
// lease file, even if the file has no leases yet.
func TestImportFrom_HostsOfEachProtocol(t *testing.T) {
	out, err := isc.ImportFrom(isc.Sources{
		Files: []importer.File{
			{Name: "dhcpd.conf", Text: []byte("subnet 10.67.1.0 netmask 255.255.255.0 { }")},
			{Name: "dhcpd6.conf", Text: []byte("subnet6 2001:db8:67::/64 { }")},
		},
		Leases: map[string][]byte{
			"dhcpd.leases": []byte(`server-duid "\000\001\000\001";
host web { dynamic; hardware ethernet 02:67:00:00:01:01; fixed-address 10.67.1.1; }`),
			"dhcpd6.leases": []byte(`server-duid "\000\003\000\001\002g\000\000\000\310";`),
		},
	}, classify.Check)
	if err != nil {
		t.Fatal(err)
	}
	c := out.Config
	if len(c.Subnets) != 2 || len(c.Subnets[0].Reservations) != 1 || len(c.Subnets[1].Reservations)+len(c.Reservations) != 0 ||
		len(c.ServerDUIDs) != 1 || len(c.ServerDUIDs[0]) != 10 {
		t.Errorf("%+v\n%s", c, out.Report.Text(importer.Omitted))
	}
}

func FuzzReadLeases(f *testing.F) {
	f.Add(leases)
	f.Add(leases6)
	f.Fuzz(func(t *testing.T, src string) {
		in := new(importer.Leases)
		if isc.ReadLeases("f", strings.NewReader(src), in) != nil {
			return
		}
		for _, l := range in.All() {
			if l.Key() == "" && !l.Declined || l.Lifetime == 0 || len(l.Hostname) > 255 {
				t.Errorf("taken: %+v", l)
			}
		}
	})
}

// readFunc is an io.Reader.
type readFunc func([]byte) (int, error)

func (f readFunc) Read(b []byte) (int, error) { return f(b) }

// A lease file is converted while it is read, so that memory does not grow with superseded records.
func TestReadLeases_Streams(t *testing.T) {
	const record = "lease 192.0.2.1 {\n  ends never;\n  binding state active;\n  hardware ethernet 02:67:00:00:00:01;\n}\n"
	const records = 10_000
	to, file, behind := new(importer.Leases), strings.NewReader(strings.Repeat(record, records)), 0
	converted := func() int { return (to.Get(netip.MustParseAddr("192.0.2.1"), 0).Line + 4) / 5 }
	err := isc.ReadLeases("f", readFunc(func(b []byte) (int, error) {
		behind = max(behind, records-file.Len()/len(record)-converted())
		return file.Read(b)
	}), to)
	if err != nil || converted() != records || behind > records/5 {
		t.Errorf("%v: %d records, of which up to %d were read but not converted", err, converted(), behind)
	}
}

// A lease that is longer than a lifetime can express keeps its start, and never ends.
func TestReadLeases_Centuries(t *testing.T) {
	var all importer.Leases
	err := isc.ReadLeases("dhcpd.leases", bytes.NewReader([]byte("lease 10.67.0.1 { starts 4 2026/01/01 00:00:00; "+
		"ends 1 2300/01/01 00:00:00; binding state active; hardware ethernet 02:67:00:00:00:01; }")),
		&all)

	if err != nil {
		t.Fatal(err)
	}
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	if l := all.All()[0]; l.Heard() != start || !l.Endless() {
		t.Errorf("got the start %d and the lifetime %d, want %d and an infinite lease", l.Heard(), l.Lifetime, start)
	}
}
