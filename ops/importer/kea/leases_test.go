package kea_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/lease"
)

const leaseHeader = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state," +
	"user_context,pool_id\n"

var sameAddr = cmp.Comparer(func(a, b netip.Addr) bool { return a == b })

// readAll reads the files in order.
func readAll(t *testing.T, files ...string) *importer.Leases {
	t.Helper()
	out := new(importer.Leases)
	for i, text := range files {
		if err := kea.ReadLeases(string(rune('a'+i)), strings.NewReader(text), out); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func TestLeases_Columns(t *testing.T) {
	var short strings.Builder
	for _, columns := range []int{9, 10, 11, 12} {
		words := strings.Split(strings.TrimSpace(leaseHeader), ",")[:columns]
		row := strings.Split("192.0.2.3,02:67:00:00:00:03,01:02:03,3600,1700003600,7,0,0,three&#x2cexample.org.,0,,0", ",")
		short.Reset()
		short.WriteString(strings.Join(words, ",") + "\r\n" + strings.Join(row[:columns], ",") + "\r\n\n")
		got := readAll(t, short.String()).All()
		want := []importer.Lease{{
			Addr: netip.MustParseAddr("192.0.2.3"), CHAddr: []byte{2, 0x67, 0, 0, 0, 3}, ClientID: []byte{1, 2, 3},
			Lifetime: 3600, Expire: 1700003600, SubnetID: 7, Hostname: "three,example.org", File: "a", Line: 2,
		}}
		if diff := cmp.Diff(want, got, sameAddr); diff != "" {
			t.Errorf("%d columns:\n%s", columns, diff)
		}
	}
}

// TestLeases_LastRowCounts checks that later rows replace earlier ones, and that a lifetime of zero deletes a
// lease.
func TestLeases_LastRowCounts(t *testing.T) {
	row := func(address, lifetime, name string) string {
		return address + ",02:67:00:00:00:03,," + lifetime + ",1700003600,1,0,0," + name + ",0,,0\n"
	}
	got := readAll(t, leaseHeader+row("192.0.2.9", "3600", "old")+row("192.0.2.8", "3600", "x"),
		leaseHeader+row("192.0.2.9", "3600", "new")+row("192.0.2.8", "0", "x")+row("192.0.2.7", "3600", "y"))
	var names []string
	for _, l := range got.All() {
		names = append(names, l.Addr.String()+" "+l.Hostname)
	}
	if diff := cmp.Diff([]string{"192.0.2.7 y", "192.0.2.9 new"}, names); diff != "" {
		t.Error(diff)
	}
}

func TestLeaseFiles_Order(t *testing.T) {
	for _, c := range []struct{ there, want []string }{
		{[]string{"x"}, []string{"x"}},
		{[]string{"x", "x.1"}, []string{"x.1", "x"}},
		{[]string{"x", "x.1", "x.2"}, []string{"x.2", "x.1", "x"}},
		{[]string{"x", "x.2", "x.1", "x.completed", "x.output"}, []string{"x.completed", "x"}},
		{[]string{"x.2"}, []string{"x.2"}},
		{nil, []string{"x"}},
	} {
		got := kea.LeaseFiles("x", func(n string) bool { return slices.Contains(c.there, n) })
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%v:\n%s", c.there, diff)
		}
	}
}

func TestLeases_TimeAndState(t *testing.T) {
	const now = 1_700_000_000
	for row, want := range map[string]struct {
		left, age lease.Seconds
		declined  bool
		key       lease.Key
	}{
		"192.0.2.1,02:67:00:00:00:01,,3600,1700001800,1,0,0,,0,,0": {
			1800, 1800, false, lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 1}),
		},
		"192.0.2.1,02:67:00:00:00:01,01:02,4294967295,5994967195,1,0,0,,0,,0": {
			lease.Infinite, 100, false, lease.ClientIDKey([]byte{1, 2}),
		},
		"192.0.2.1,02:67:00:00:00:01,,3600,1699990000,1,0,0,,2,,0": {
			0, 13600, false, lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 1}),
		},
		"192.0.2.1,02:67:00:00:00:01,,3600,1700000100,1,0,0,,3,,0": {
			100, 3500, false, lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 1}),
		},
		"192.0.2.1,,,86400,1700000600,1,0,0,,1,,0": {600, 85800, true, ""},
	} {
		all := readAll(t, leaseHeader+row+"\n").All()
		if len(all) != 1 {
			t.Errorf("%s: %d leases", row, len(all))
			continue
		}
		l := all[0]
		if l.Left(now) != want.left || l.Age(now) != want.age || l.Declined != want.declined || l.Key() != want.key {
			t.Errorf("%s: left %d, age %d, declined %t, key %v", row, l.Left(now), l.Age(now), l.Declined, l.Key())
		}
	}
}

func TestLeases_RelayAgent(t *testing.T) {
	for context, want := range map[string]string{
		`{ "ISC": { "relay-agent-info": "0x0104AABBCCDD" } }`:                                           "\x01\x04\xaa\xbb\xcc\xdd",
		`{ "ISC": { "relay-agent-info": { "sub-options": "0x0104AABBCCDD"&#x2c "remote-id": "01" } } }`: "\x01\x04\xaa\xbb\xcc\xdd",
		`{ "a": 1 }`: "",
		`{ broken`:   "",
		`{ "ISC": { "relay-agent-info": "nonsense" } }`: "",
	} {
		got := readAll(t, leaseHeader+"192.0.2.1,02:67:00:00:00:01,,3600,1700003600,1,0,0,,0,"+context+",0\n")
		if all := got.All(); len(all) != 1 || string(all[0].RelayInfo) != want {
			t.Errorf("%s: %+v", context, all)
		}
		if n := got.Report.Count(importer.Changed); (n == 1) != (want == "") {
			t.Errorf("%s: %d remarks", context, n)
		}
	}
}

// TestLeases_BadRows checks that an unreadable row is reported with its line, and that the other rows are
// imported.
func TestLeases_BadRows(t *testing.T) {
	const good = "192.0.2.99,02:67:00:00:00:01,,3600,1700003600,1,0,0,,0,,0\n"
	for row, want := range map[string]string{
		"192.0.2.1,02:67": "found 2 columns, expected at least 9: is the row truncated?",
		"2001:db8::1,02:67:00:00:00:01,,3600,1700003600,1,0,0,,0,,0":                               "is not an IPv4 address",
		"192.0.2.1,02:6x:00:00:00:01,,3600,1700003600,1,0,0,,0,,0":                                 "is not a list of octets such as",
		"192.0.2.1,02:67:00:00:00:01,,99999999999,1700003600,1,0,0,,0,,0":                          "is not a valid number",
		"192.0.2.1,02:67:00:00:00:01,,3600,-5,1,0,0,,0,,0":                                         "is not a valid number",
		"192.0.2.1,02:67:00:00:00:01,,3600,1700003600,1,0,0,,9,,0":                                 "state \"9\"",
		"192.0.2.1,,,3600,1700003600,1,0,0,,0,,0":                                                  "has no client identifier, DUID or hardware address",
		"192.0.2.1," + strings.Repeat("02:", 20) + "02,,3600,1700003600,1,0,0,,0,,0":               "more than 16",
		"192.0.2.1,02:67:00:00:00:01,,3600,1700003600,1,0,0," + strings.Repeat("x", 300) + ",0,,0": "without its host name",
	} {
		got := readAll(t, leaseHeader+row+"\n"+good)
		if e := got.Report.Entries; len(e) != 1 || e[0].Line != 2 || !strings.Contains(e[0].Why, want) {
			t.Errorf("%.60s: %v, want %q", row, e, want)
		}
		if all := got.All(); all[len(all)-1].Addr.String() != "192.0.2.99" {
			t.Errorf("%.60s: the next row is lost", row)
		}
	}
}

func TestLeases_NoLeaseFile(t *testing.T) {
	for text, want := range map[string]string{
		"address,duid,valid_lifetime\n": "found 3 columns, expected at least 12: this is not a memfile of kea-dhcp6",
		"lease 10.0.0.1 {\n":            `column 1 is "lease 10.0.0.1 {"`,
		"\n":                            "f:1:1: the file is empty",
		"address,hwaddr\n":              "2 columns, expected at least 9",
		strings.Repeat("x", 2<<20):      "is this a lease file?",
	} {
		err := kea.ReadLeases("f", strings.NewReader(text), new(importer.Leases))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v, want %q", text, err, want)
		}
	}
	var syntax *importer.SyntaxError
	if err := kea.ReadLeases("f", strings.NewReader("x\n"), new(importer.Leases)); !errors.As(err, &syntax) || syntax.Line != 1 {
		t.Errorf("no position: %v", err)
	}
}

func FuzzLeases(f *testing.F) {
	f.Add("192.0.2.1,02:67:00:00:00:01,01:02,3600,1700001800,1,0,0,a&#x2cb,0,{ \"ISC\": { \"relay-agent-info\": \"0x01\" } },0")
	f.Add("192.0.2.1,,,86400,1700000600,1,0,0,,1,,0")
	f.Fuzz(func(t *testing.T, row string) {
		in := new(importer.Leases)
		if err := kea.ReadLeases("f", strings.NewReader(leaseHeader+row), in); err != nil {
			return
		}
		for _, l := range in.All() {
			if l.Key() == "" && !l.Declined || l.Lifetime == 0 || len(l.Hostname) > 255 {
				t.Errorf("taken: %+v", l)
			}
		}
	})
}

// TestLeases_OfAPair checks that an active lease wins over an expired one, and the later of two active leases
// wins, whichever file of a pair is read first.
func TestLeases_OfAPair(t *testing.T) {
	row := func(address, mac, lifetime, expire, state string) string {
		return address + ",02:67:00:00:00:" + mac + ",," + lifetime + "," + expire + ",1,0,0,," + state + ",,0\n"
	}
	const now = 1_700_000_000
	one := leaseHeader + row("10.67.0.1", "01", "600", "1699999000", "0") + // expired
		row("10.67.0.2", "01", "7200", "1700003000", "0") + // served earlier than the other lease
		row("10.67.0.3", "01", "600", "1700000500", "2") + // reclaimed
		row("10.67.0.4", "01", "600", "1700000500", "0")
	two := leaseHeader + row("10.67.0.1", "02", "4294967295", "5994000000", "0") +
		row("10.67.0.2", "02", "3600", "1700002000", "0") +
		row("10.67.0.3", "02", "600", "1700000100", "0") +
		row("10.67.0.5", "02", "600", "1700000500", "0")
	want := []string{"10.67.0.1 2", "10.67.0.2 2", "10.67.0.3 2", "10.67.0.4 1", "10.67.0.5 2"}
	for _, files := range [][]string{{one, two}, {two, one}} {
		all := readAll(t, files[0])
		all.Another(now)
		if err := kea.ReadLeases("b", strings.NewReader(files[1]), all); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, l := range all.All() {
			got = append(got, fmt.Sprintf("%s %d", l.Addr, l.CHAddr[5]))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		all.Another(now)
		if l := all.All()[1]; l.Left(now) != 3000 || l.Age(now) != 1600 {
			t.Errorf("%v has %d s left and is %d s old, want 3000 s as the other client, and 1600 s", l.Addr,
				l.Left(now), l.Age(now))
		}
		if text := all.Report.Text(importer.Changed); !strings.Contains(text, "02:67:00:00:00:01") ||
			all.Report.Count(importer.Changed) != 1 {
			t.Errorf("got the report %q, want only the other client of 10.67.0.2", text)
		}
	}
}

// TestLeases_UTF16 checks that a file that PowerShell saved as UTF-16 is read correctly.
func TestLeases_UTF16(t *testing.T) {
	file := []byte{0xff, 0xfe}
	for _, c := range []byte(leaseHeader + "10.67.0.1,02:67:00:00:00:03,,3600,1700003600,1,0,0,x,0,,0\r\n") {
		file = append(file, c, 0)
	}
	if got := readAll(t, string(file)).All(); len(got) != 1 || got[0].Hostname != "x" {
		t.Errorf("got %+v", got)
	}
}
