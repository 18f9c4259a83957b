package dnsmasq_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
)

// ten is 2026-03-26 10:00 UTC.
const ten = 1774519200

func TestReadLeases(t *testing.T) {
	const file = `1774522800 02:67:00:00:00:01 192.0.2.1 laptop 01:02:67:00:00:00:01
1774519260 02:67:00:00:00:02 192.0.2.2 * *
0 02:67:00:00:00:03 192.0.2.3 printer *
1774500000 06-02:67:00:00:00:04 192.0.2.4 old 66:72:65:64
7200 02:67:00:00:00:05 192.0.2.5 * *
1774522800 02:67:00:00:00:06 192.0.2.256 * *
1774522800 02:67
duid 00:01:00:01:2a:00:00:00:02:67:00:00:00:01
1774522800 1 2001:db8::1 laptop 00:01
1774522800 -2 2001:db8::2 laptop 00:03:00:01:02:67:00:00:00:01
1774522800 T3 2001:db8::3 * 00:03:00:01:02:67:00:00:00:01
`
	in := new(importer.Leases)
	if err := dnsmasq.ReadLeases("f", []byte(file), ten, in); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range in.All() {
		got = append(got, fmt.Sprintf("%s %s %q ends %+d of %d", l.Addr, l.Key(), l.Hostname, l.Expire-ten, l.Lifetime))
	}
	want := []string{
		`192.0.2.1 id:01026700000001 "laptop" ends +3600 of 3600`,
		`192.0.2.2 hw:1:02:67:00:00:00:02 "" ends +60 of 3600`,
		`192.0.2.3 hw:1:02:67:00:00:00:03 "printer" ends +4294967295 of 4294967295`,
		`192.0.2.4 id:66726564 "old" ends -19200 of 3600`,
		`192.0.2.5 hw:1:02:67:00:00:00:05 "" ends +7200 of 7200`,
		`2001:db8::2 duid:00030001026700000001/na:4294967294 "laptop" ends +3600 of 3600`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want (-), got (+):\n%s", diff)
	}
	report := in.Report.Text(importer.Changed, importer.Omitted)
	for _, want := range []string{
		`f:6:1: lease: not imported: "192.0.2.256" is not an IPv4 address`, "f:7:1: lease: not imported: the line is truncated",
		`"00:01" is not a DUID`, "IA_TA",
		"f:5:1: lease 192.0.2.5: changed: the file has lease times instead of end times",
	} {
		if !strings.Contains(report, want) {
			t.Errorf("no %q in\n%s", want, report)
		}
	}
	if err := dnsmasq.ReadLeases("f", []byte("\n"), ten, in); err == nil {
		t.Error("an empty file is accepted, want an error")
	}
	if err := dnsmasq.ReadLeases("f", []byte("lease 192.0.2.1 {\n"), ten, in); err == nil {
		t.Error("a dhcpd lease file was accepted")
	}
}
