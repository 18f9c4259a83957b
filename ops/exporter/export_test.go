package exporter_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/ops/exporter"
	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/lease"
	"port67/test/bulk"
)

const (
	now = 1_800_000_000

	offered  = adminv1.LeaseStatus_LEASE_STATUS_OFFERED
	bound    = adminv1.LeaseStatus_LEASE_STATUS_BOUND
	released = adminv1.LeaseStatus_LEASE_STATUS_RELEASED
	expired  = adminv1.LeaseStatus_LEASE_STATUS_EXPIRED
	declined = adminv1.LeaseStatus_LEASE_STATUS_DECLINED

	duid = "duid:00030001026700000008"
)

// in returns the time that lies some seconds after now.
func in(seconds int64) *timestamppb.Timestamp { return &timestamppb.Timestamp{Seconds: now + seconds} }

// listed returns a lease that ends for its client in 100 s, is booked for 200 s, and is reusable in 400 s.
func listed(address, client string, changes ...func(*adminv1.Lease)) *adminv1.Lease {
	l := &adminv1.Lease{
		Address: address, Client: client, Status: bound, Subnet: "10.0.0.0/8",
		LastTime: in(-100), EndTime: in(100), BookedTime: in(200), ReusableTime: in(400),
	}
	for _, change := range changes {
		change(l)
	}
	return l
}

func permanent(l *adminv1.Lease) {
	l.Permanent = true
	l.EndTime, l.BookedTime, l.ReusableTime = nil, nil, nil
}

func status(s adminv1.LeaseStatus) func(*adminv1.Lease) {
	return func(l *adminv1.Lease) { l.Status = s }
}

func called(name string) func(*adminv1.Lease) { return func(l *adminv1.Lease) { l.Hostname = name } }

// format is a writer with the importer that reads its files.
type format struct {
	write func(io.Writer, []exporter.Lease, *exporter.Report) error
	read  func([]byte, *importer.Leases) error
}

func formats() map[string]format {
	type leases = []exporter.Lease
	readKea := func(b []byte, to *importer.Leases) error { return kea.ReadLeases("f", bytes.NewReader(b), to) }
	readISC := func(b []byte, to *importer.Leases) error { return isc.ReadLeases("f", bytes.NewReader(b), to) }
	return map[string]format{
		"kea4": {func(w io.Writer, l leases, _ *exporter.Report) error { return exporter.WriteKea4(w, l) }, readKea},
		"kea6": {func(w io.Writer, l leases, _ *exporter.Report) error { return exporter.WriteKea6(w, l) }, readKea},
		"isc4": {exporter.WriteISC4, readISC},
		"isc6": {exporter.WriteISC6, readISC},
		"dnsmasq": {
			func(w io.Writer, l leases, r *exporter.Report) error {
				return exporter.WriteDnsmasq(w, l, []byte{0, 3, 0, 1, 2}, r)
			},
			func(b []byte, to *importer.Leases) error { return dnsmasq.ReadLeases("f", b, now, to) },
		},
		"windows": {
			exporter.WriteWindows,
			func(b []byte, to *importer.Leases) error { return microsoft.ReadLeases("f", b, now, to) },
		},
	}
}

func convert(t testing.TB, all ...*adminv1.Lease) (out []exporter.Lease) {
	t.Helper()
	for _, l := range all {
		converted, err := exporter.LeaseOf(l)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, converted)
	}
	return out
}

// roundTrip exports leases, and returns what the importer reads from the file.
func (f format) roundTrip(t *testing.T, r *exporter.Report, all ...*adminv1.Lease) []importer.Lease {
	t.Helper()
	var file bytes.Buffer
	if err := f.write(&file, convert(t, all...), r); err != nil {
		t.Fatal(err)
	}
	var read importer.Leases
	if err := f.read(file.Bytes(), &read); err != nil {
		t.Fatalf("%v\n%s", err, &file)
	}
	if len(read.Report.Entries) > 0 {
		t.Errorf("the importer reports %+v\n%s", read.Report.Entries, &file)
	}
	return read.All()
}

// describe returns the address, client, remaining time, name and relay agent information of each lease.
func describe(all []importer.Lease) (out []string) {
	for _, l := range all {
		client, left := l.Key().String(), fmt.Sprint(l.Expire-now)
		if l.Declined {
			client = "declined"
		}
		if l.Endless() {
			left = "never"
		}
		line := fmt.Sprintf("%s %s %s %s %x", l.Unit(), client, left, l.Hostname, l.RelayInfo)
		out = append(out, strings.TrimSpace(line))
	}
	return out
}

func TestWrite_IsReadBack(t *testing.T) {
	four := []*adminv1.Lease{
		listed("10.0.0.1", "hw:1:02:67:00:00:00:01", called("pc.example.org"),
			func(l *adminv1.Lease) { l.RelayAgentInfo = []byte("\x01\x02\",\x02\x01\x00") }),
		listed("10.0.0.2", "id:01026700000002", permanent),
		listed("10.0.0.3", "id:ff0000000100030001026700000003", status(released)),
		listed("10.0.0.4", "hw:1:02:67:00:00:00:04", status(declined), called("gone")),
		listed("10.0.0.5", "id:01026700000002"), // Its client has moved to 10.0.0.2.
	}
	six := []*adminv1.Lease{
		listed("2001:db8::1", duid+"/na:4278190081", called("pc")),
		listed("2001:db8::2", "", status(declined)),
		listed("2001:db8::3", duid+"/na:4278190081", permanent),
		listed("2001:db8:100::/56", duid+"/pd:4278190081", status(expired)),
	}
	const (
		first    = "10.0.0.1 hw:1:02:67:00:00:00:01 400 pc.example.org 0102222c020100"
		second   = "10.0.0.2 id:01026700000002 never"
		third    = "10.0.0.3 id:ff0000000100030001026700000003 400"
		fourth   = "10.0.0.4 hw:1:de:c1:0a:00:00:04 400"
		fifth    = "10.0.0.5 id:01026700000002 400"
		address  = "2001:db8::1 " + duid + "/na:4278190081 400"
		nobody   = "2001:db8::2 duid:000420010db8000000000000000000000002/na:0 400"
		lifelong = "2001:db8::3 " + duid + "/na:4278190081 never"
		prefix   = "2001:db8:100::/56 " + duid + "/pd:4278190081 400"
	)
	for name, c := range map[string]struct {
		leases  []*adminv1.Lease
		leftOut uint64
		want    []string
	}{
		"kea4": {four, 0, []string{first, second, third, "10.0.0.4 declined 400", fifth}},
		"kea6": {six, 0, []string{address + " pc", "2001:db8::2 declined 400", lifelong, prefix}},
		"isc4": {four, 0, []string{first, second, third, fourth, fifth}},
		"isc6": {six, 0, []string{address, nobody, lifelong, prefix}},
		"dnsmasq": {slices.Concat(four, six), 1, []string{
			"10.0.0.1 hw:1:02:67:00:00:00:01 400 pc", second, third, fourth, "10.0.0.5 hw:1:de:c1:0a:00:00:05 400",
			address + " pc", nobody, lifelong,
		}},
		"windows": {
			slices.Concat(four, six, []*adminv1.Lease{listed("11.0.0.1", "id:0102", func(l *adminv1.Lease) { l.Subnet = "" })}),
			5,
			[]string{
				"10.0.0.1 id:01026700000001 400 pc.example.org", second, third, "10.0.0.4 id:01dec10a000004 400",
				"10.0.0.5 id:01dec10a000005 400",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var r exporter.Report
			f := formats()[name]
			if diff := gocmp.Diff(c.want, describe(f.roundTrip(t, &r, c.leases...))); diff != "" {
				t.Error(diff)
			}
			if r.LeftOut.Total() != c.leftOut {
				t.Errorf("left out %+v, want %d leases", r.LeftOut, c.leftOut)
			}
			if err := f.write(fullDisk{}, convert(t, c.leases...), &r); !errors.Is(err, os.ErrClosed) {
				t.Errorf("on a full disk, got the error %v", err)
			}
		})
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, os.ErrClosed }

// A client that has moved keeps both leases in Windows, which finds a lease by scope and client.
func TestWrite_ClientInTwoSubnets(t *testing.T) {
	here := listed("10.0.0.1", "id:01026700000002")
	left := listed("11.0.0.1", "id:01026700000002", status(released), func(l *adminv1.Lease) {
		l.Subnet = "11.0.0.0/8"
		l.LastTime, l.EndTime = in(-1), in(-1)
	})
	for name, want := range map[string]string{"dnsmasq": "hw:1:de:c1:0b:00:00:01", "windows": here.GetClient()} {
		got := formats()[name].roundTrip(t, new(exporter.Report), here, left)
		if got[0].Key().String() != here.GetClient() || got[1].Key().String() != want {
			t.Errorf("%s: got %q, want the second lease for %s", name, describe(got), want)
		}
	}
}

// The importer skips these statements, but dhcpd needs them.
func TestWriteISC4_SuitsAFailoverPair(t *testing.T) {
	var file bytes.Buffer
	leases := convert(t, listed("10.0.0.1", "id:0001"), listed("10.0.0.2", "hw:6:02:67:00:00:00:02"))
	if err := exporter.WriteISC4(&file, leases, new(exporter.Report)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"next binding state expired;", "hardware unknown-0 de:c1:0a:00:00:01;", "hardware unknown-6 02:67:00:00:00:02;",
	} {
		if !strings.Contains(file.String(), want) {
			t.Errorf("got\n%swant %q in it", &file, want)
		}
	}
}

// FuzzHostname checks that no host name changes its lease or adds another one.
func FuzzHostname(f *testing.F) {
	for _, name := range []string{
		"a\";\n}\nlease 10.0.0.9 {", "a *\n0 02:67:00:00:00:09 10.0.0.9 b", "a,b&#x2c", "=cmd|a", `a\`, "*", "a b",
		"ü", strings.Repeat("a", 300),
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, hostname string) {
		for name, format := range formats() {
			l := listed("10.0.0.1", "id:01026700000001", called(hostname))
			if strings.HasSuffix(name, "6") {
				l = listed("2001:db8::1", duid+"/na:1", called(hostname))
			}
			var file bytes.Buffer
			var read importer.Leases
			err := format.write(&file, convert(t, l), new(exporter.Report))
			err = cmp.Or(err, format.read(file.Bytes(), &read))
			got := read.All()
			if err != nil || len(got) != 1 || got[0].Key().String() != l.GetClient() || got[0].Expire != now+400 ||
				!strings.HasPrefix(strings.ToLower(hostname), strings.ToLower(got[0].Hostname)) {
				t.Errorf("%s: got %q and the error %v from\n%s", name, describe(got), err, &file)
			}
		}
	})
}

func TestRunning(t *testing.T) {
	for _, c := range []struct {
		name             string
		status           adminv1.LeaseStatus
		booked, reusable *timestamppb.Timestamp
		want             bool
	}{
		{"in the grace period", expired, in(-100), in(1), true},
		{"after the grace period", expired, in(-100), in(0), false},
		{"an old offer", expired, nil, in(-5), false},
		{"an open offer", offered, nil, in(5), true},
		{"released", released, in(100), in(300), true},
		{"released under early-reuse", released, in(100), in(-5), false},
		{"released, but permanent", released, nil, nil, true},
		{"in quarantine", declined, in(-100), in(300), true},
		{"bound, and our clock is ahead", bound, in(-300), in(-100), true},
		{"released, and our clock is ahead", released, in(-300), in(-100), true},
	} {
		l := &adminv1.Lease{Status: c.status, BookedTime: c.booked, ReusableTime: c.reusable}
		if got := exporter.Running(l, now); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

// many returns n leases. Each IPv4 client has two of them, and one IPv6 client has them all.
func many(t *testing.T, n int, ipv6 bool) []exporter.Lease {
	all := make([]exporter.Lease, 0, n)
	a := netip.MustParseAddr("10.0.0.0")
	if ipv6 {
		a = netip.MustParseAddr("2001:db8::")
	}
	for i := range n {
		a = a.Next()
		client := lease.ClientIDKey(fmt.Append(nil, "client", i/2)).String()
		if ipv6 {
			client = duid + "/na:1"
		}
		all = append(all, convert(t, listed(a.String(), client, called("pc")))...)
	}
	return all
}

func TestWriteDnsmasq_NamesTheLimit(t *testing.T) {
	for n, want := range map[int]bool{1000: false, 1001: true} {
		var r exporter.Report
		if err := formats()["dnsmasq"].write(io.Discard, many(t, n, true), &r); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(r.Notes), "dhcp-lease-max") != want {
			t.Errorf("%d leases: got the notes %v, want the limit in them: %t", n, r.Notes, want)
		}
	}
}

// TestWrite_IsLinear compares allocated bytes, because times depend on the load of the machine.
func TestWrite_IsLinear(t *testing.T) {
	n := bulk.Size(200_000, 20_000)
	inputs := map[bool][]exporter.Lease{false: many(t, n, false), true: many(t, n, true)}
	for name, f := range formats() {
		cost := func(leases []exporter.Lease) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			began := time.Now()
			if err := f.write(io.Discard, leases, new(exporter.Report)); err != nil {
				t.Fatal(err)
			}
			t.Logf("%s: %d leases in %v", name, len(leases), time.Since(began))
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		all := inputs[strings.HasSuffix(name, "6")]
		if tenth, whole := cost(all[:n/10]), cost(all); whole > 20*tenth {
			t.Errorf("%s: %d bytes for %d leases, but %d bytes for a tenth of them", name, whole, n, tenth)
		}
	}
}
