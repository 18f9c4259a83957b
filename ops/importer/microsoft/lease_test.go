package microsoft_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"port67/ops/importer"
	"port67/ops/importer/microsoft"
)

const header = `"IPAddress","ClientId","HostName","AddressState","Ends","LeaseSeconds"` + "\r\n"

// ten is 2026-03-26 10:00 UTC.
const ten = 1774519200

func TestReadLeases(t *testing.T) {
	const rows = `"192.0.2.1","02-67-00-00-00-01","pc.example.org","Active","2026-03-26 12:00:00Z","28800"
"192.0.2.2","70-63-2d-37","","ActiveReservation","","28800"
"192.0.2.3","c0-00-02-03","BAD_ADDRESS","Declined","2026-03-26 11:00:00Z","28800"
"192.0.2.4","02-67-00-00-00-04","","Active","","922337203685"
"192.0.2.5","02-67-00-00-00-05","","Active","2026-03-27 10:00:00Z","3600"
"192.0.2.6","02-67-00-00-00-06","","Expired","2026-03-26 09:00:00Z","3600"
"192.0.2.7","02-67-00-00-00-07","","Offered","","3600"
"192.0.2.8","","","InactiveReservation","","3600"
"192.0.2.9","02-67-00-00-00-09","","Active","26.03.2026 12:00:00","3600"
"192.0.2.10","R2D2","","Active","","3600"
"192.0.2.11","02-67-00-00-00-0b","","Aktiv","","3600"
"192.0.2.12","02-67-00-00-00-0c","","Active","","1.5"
"2001:db8::1","02-67-00-00-00-0d","","Active","","3600"
`
	in := new(importer.Leases)
	src := "\ufeff#TYPE Selected.Microsoft.Management.Infrastructure.CimInstance\r\n" + header +
		strings.ReplaceAll(rows, "\n", "\r\n")
	if err := microsoft.ReadLeases("leases.csv", []byte(src), ten, in); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range in.All() {
		got = append(got, fmt.Sprintf("%s %s %q ends %+d of %d, declined %t", l.Addr, l.Key(), l.Hostname, l.Expire-ten,
			l.Lifetime, l.Declined))
	}
	want := []string{
		`192.0.2.1 id:01026700000001 "pc.example.org" ends +7200 of 28800, declined false`,
		`192.0.2.2 id:0070632d37 "" ends +28800 of 28800, declined false`,
		`192.0.2.3 - "" ends +3600 of 28800, declined true`,
		`192.0.2.4 id:01026700000004 "" ends +4294967295 of 4294967295, declined false`,
		`192.0.2.5 id:01026700000005 "" ends +86400 of 86400, declined false`,
		`192.0.2.6 id:01026700000006 "" ends -3600 of 3600, declined false`,
		`192.0.2.9 id:01026700000009 "" ends +50400 of 50400, declined false`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want (-), got (+):\n%s", diff)
	}
	const todo = ": a client may still be using the address: exclude the address until you know that it is free\n"
	wantReport := `leases.csv:12:1: lease 192.0.2.10: not imported: ClientId "R2D2" is not in the form 02-67-00-00-00-01` + todo +
		`leases.csv:13:1: lease 192.0.2.11: not imported: unknown AddressState "Aktiv"` + todo +
		`leases.csv:14:1: lease 192.0.2.12: not imported: LeaseSeconds "1.5" is not a number of seconds` + todo +
		`leases.csv:15:1: lease 2001:db8::1: not imported: "2001:db8::1" is not an IPv4 address` + todo +
		"0 imported, 2 changed, 4 not imported"
	if diff := cmp.Diff(wantReport, strings.TrimSpace(in.Report.Text(importer.Omitted))); diff != "" {
		t.Errorf("report: want (-), got (+):\n%s", diff)
	}
}

func TestReadLeases_NoLeases(t *testing.T) {
	const wanted = "export the leases with the command in docs/operations/migrate-windows.md"
	for src, want := range map[string]string{
		"":                           "f:1:1: the column IPAddress is missing: " + wanted,
		"IPAddress,ClientId\n":       "f:1:1: the column AddressState is missing: " + wanted,
		header + "1,2,3,4,5,\"6\n\n": `f:3:2: extraneous or missing " in quoted-field`,
	} {
		err := microsoft.ReadLeases("f", []byte(src), ten, new(importer.Leases))
		if err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", src, err, want)
		}
	}
}

// TestReadLeases_AsSaved reads the same lease in the formats of PowerShell and of spreadsheets in several
// locales.
func TestReadLeases_AsSaved(t *testing.T) {
	const utc, local = "2026-03-28T12:00:00Z", "2026-03-29T00:00:00Z" // Without a time zone, the latest possible time is used.
	utf16 := func(s string) string {
		out := []byte{0xff, 0xfe}
		for _, c := range []byte(s) {
			out = append(out, c, 0)
		}
		return string(out)
	}
	const mac = "02-67-00-00-00-01"
	for _, c := range []struct{ name, src, want string }{
		{"PowerShell 5", utf16(header + `"192.0.2.1","` + mac + `","pc","Active","2026-03-28 12:00:00Z","3600"`), utc},
		{"other order and case", "ADDRESSSTATE,clientid,ipaddress,ends\nActive," + mac + ",192.0.2.1,2026-03-28 12:00:00Z",
			utc},
		{"Excel", "sep=;\r\nIPAddress;ClientId;AddressState;LeaseExpiryTime\r\n192.0.2.1;" + mac +
			";Active;28.03.2026 12:00\r\n;;;\r\n", local},
		{"a title above", "Leases\n\nIPAddress\tClientId\tAddressState\tLeaseExpiryTime\n192.0.2.1\t" + mac +
			"\tActive\t2026-03-28 12:00:00\n", local},
		{"English, United States", "IPAddress,ClientId,AddressState,LeaseExpiryTime\n192.0.2.1," + mac +
			",Active,3/28/2026 12:00:00 PM", local},
		{"English, United Kingdom", "IPAddress,ClientId,AddressState,LeaseExpiryTime\n192.0.2.1," + mac +
			",Active,28/03/2026 12:00:00", local},
		{"Chinese, Taiwan", "IPAddress,ClientId,AddressState,LeaseExpiryTime\n192.0.2.1," + mac +
			",Active,2026/3/28 下午 12:00:00", local},
		{"an offset without a colon", header + `"192.0.2.1","` + mac + `","","Active","2026-03-28 13:00:00+0100","3600"`, utc},
		{"numbers of spreadsheets", header + `"192.0.2.1","` + mac + `","","Active","2026-03-28 12:00:00Z","6.912E+05"` +
			"\n" + `"192.0.2.1","` + mac + `","","Active","2026-03-28 12:00:00Z","691,200"`, utc},
		{"from an export", `<DHCPServer><IPv4><Scopes><Scope><LeaseDuration>8.00:00:00</LeaseDuration><Leases><Lease>` +
			`<IPAddress>192.0.2.1</IPAddress><ClientId>` + mac + `</ClientId><AddressState>Active</AddressState>` +
			`<LeaseExpiryTime>2026-03-28T13:00:00+01:00</LeaseExpiryTime></Lease></Leases></Scope></Scopes></IPv4>` +
			`</DHCPServer>`, utc},
	} {
		in := new(importer.Leases)
		if err := microsoft.ReadLeases("f", []byte(c.src), ten, in); err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		all := in.All()
		if len(all) != 1 || time.Unix(all[0].Expire, 0).UTC().Format(time.RFC3339) != c.want {
			t.Errorf("%s: %+v, want one that ends %s", c.name, all, c.want)
		}
	}
}

// TestReadLeases_DayOrMonth checks that the order of day and month is never guessed.
func TestReadLeases_DayOrMonth(t *testing.T) {
	const head = "IPAddress,ClientId,AddressState,LeaseExpiryTime\n192.0.2.1,02-67-00-00-00-01,Active,04/05/2026 12:00\n"
	const second = "192.0.2.2,02-67-00-00-00-02,Active,"
	for more, want := range map[string]string{
		"":                            "f:2:1: \"04/05/2026 12:00\": no date in the file shows whether the day or the month comes first",
		second + "05/13/2026 12:00\n": "2026-04-06T00:00:00Z",
		second + "13/05/2026 12:00\n": "2026-05-05T00:00:00Z",
		second + "13/05/2026 12:00\n192.0.2.3,02-67-00-00-00-03,Active,05/13/2026 12:00\n": "f:4:1: \"05/13/2026 12:00\" has day and month",
	} {
		in := new(importer.Leases)
		err := microsoft.ReadLeases("f", []byte(head+more), ten, in)
		got := fmt.Sprint(err)
		if err == nil {
			got = time.Unix(in.All()[0].Expire, 0).UTC().Format(time.RFC3339)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s, want %s", more, got, want)
		}
	}
}

func FuzzReadLeases(f *testing.F) {
	f.Add([]byte(header + `"192.0.2.1","02-67-00-00-00-01","pc","Active","2026-03-26 12:00:00Z","28800"`))
	f.Fuzz(func(t *testing.T, src []byte) {
		in := new(importer.Leases)
		if microsoft.ReadLeases("leases.csv", src, ten, in) != nil {
			return
		}
		for _, l := range in.All() {
			if !l.Addr.Is4() || l.Key() == "" && !l.Declined || l.Heard() > ten {
				t.Errorf("taken in: %+v", l)
			}
		}
	})
}

func TestReadLeases_UnusedReservation(t *testing.T) {
	const row = "192.0.2.8,02-67-00-00-00-08,printer,InactiveReservation,,3600\n"
	in := new(importer.Leases)
	if err := microsoft.ReadLeases("leases.csv", []byte(header+row), ten, in); err != nil {
		t.Fatal(err)
	}
	if all := in.All(); len(all) != 1 || all[0].Left(ten) != 86400 || all[0].Hostname != "" || !all[0].OptionalID {
		t.Errorf("got %+v, want the address held for a day, without a name", all)
	}
}

// A date that begins with its year does not show whether the day or the month comes first in other dates.
func TestReadLeases_MixedDates(t *testing.T) {
	const rows = "192.0.2.1,02-67-00-00-00-01,,Active,2026-03-26 11:00:00Z,3600\n" +
		"192.0.2.2,02-67-00-00-00-02,,Active,3/4/2026 22:30,3600\n"
	err := microsoft.ReadLeases("leases.csv", []byte(header+rows), ten, new(importer.Leases))
	if err == nil || !strings.Contains(err.Error(), "whether the day or the month comes first") {
		t.Errorf("got %v, want an error for the ambiguous date", err)
	}
}
