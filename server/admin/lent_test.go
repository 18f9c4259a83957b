package admin_test

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"runtime"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/test/bulk"
	"port67/test/testenv"
)

// lockMeter records the most work done during a single lock of the state, which blocks the log.
type lockMeter struct {
	*admintest.Cluster
	measure func() uint64 // returns the work done so far
	mu      sync.Mutex
	most    uint64
	who     string // the function that did the most work
}

// worked returns this thread's CPU time, which other load on the machine does not affect.
func worked() uint64 {
	var at unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &at)
	return uint64(at.Nano())
}

// made returns the number of allocations by this process, which does not depend on the machine.
func made() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}

func (l *lockMeter) Read(f func(storage.View)) {
	l.Cluster.Read(func(v storage.View) {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		before := l.measure()
		f(v)
		done := l.measure() - before
		l.mu.Lock()
		defer l.mu.Unlock()
		if done > l.most {
			l.most, l.who = done, runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()
		}
	})
}

// took returns and resets the maximum, together with the function that caused it.
func (l *lockMeter) took() (most uint64, who string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { l.most = 0 }()
	return l.most, l.who
}

const (
	// crowdedLeases and crowdedRecords are the numbers of leases and reservations at a large site.
	crowdedLeases  = 1_000_000
	crowdedRecords = 200_000
)

// crowded returns a cluster with the given numbers of leases in 10.128.0.0/12 and reservations in
// 10.80.0.0/14.
func crowded(tb testing.TB, leases, records int) *admintest.Cluster {
	tb.Helper()
	c := admintest.Sample(tb)
	var b bytes.Buffer
	b.WriteString("ddns: {domain: example.org}\nsubnets:\n  - {prefix: 10.128.0.0/12, pools: [10.128.0.1-10.143.255.254]}\n" +
		"  - {prefix: 10.80.0.0/14, pools: [10.80.0.1-10.83.255.254]}\n")
	for i := range 2000 {
		fmt.Fprintf(&b, "  - {prefix: 10.%d.%d.0/24, pools: [10.%[1]d.%[2]d.10-10.%[1]d.%[2]d.11]}\n", 100+i>>8, i&255)
	}
	configure(tb, c, b.String())
	grant := func(commands ...storage.Command) {
		for _, r := range c.Apply(commands...) {
			if r.Refusal != storage.Granted {
				tb.Fatal(r.Detail, r.Refusal)
			}
		}
	}
	const atOnce = 10_000
	bind := func(n int, link string, a netip.Addr) storage.Command {
		hw := []byte{2, 0x68, 0, byte(n >> 16), byte(n >> 8), byte(n)}
		return admintest.Bind(storage.Client{
			Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: fmt.Sprint("client-", n),
		}, link, a.String())
	}
	for n := 0; n < leases; n += atOnce {
		var commands []storage.Command
		for i := n; i < min(leases, n+atOnce); i++ {
			at := 10<<24 + 128<<16 + 1 + i
			commands = append(commands, bind(i, "10.128.0.0/12",
				netip.AddrFrom4([4]byte{byte(at >> 24), byte(at >> 16), byte(at >> 8), byte(at)})))
		}
		grant(commands...)
	}
	var last []storage.Command
	for i := range 2000 { // Small subnets that are full.
		for j := range 2 {
			link := fmt.Sprintf("10.%d.%d.", 100+i>>8, i&255)
			last = append(last, bind(leases+2*i+j, link+"0/24", netip.MustParseAddr(link+fmt.Sprint(10+j))))
		}
	}
	grant(last...)
	for n := 0; n < records; n += storage.ReservationChangesMax {
		var change storage.ChangeReservations
		for i := n; i < min(records, n+storage.ReservationChangesMax); i++ {
			change.Changes = append(change.Changes, storage.ReservationChange{Choose: true, Record: reservation.Record{
				Subnet:   netip.MustParsePrefix("10.80.0.0/14"),
				Hardware: [][]byte{{2, 0x67, 0, byte(i >> 16), byte(i >> 8), byte(i)}}, Hostname: fmt.Sprint("host-", i),
				Name: fmt.Sprint("device ", i), Labels: []reservation.Label{{Key: "rack", Value: fmt.Sprint(i % 1000)}},
			}})
		}
		grant(change)
	}
	return c
}

// lentTable returns a table of devices. The known devices already have records and are renamed, and the others
// are new.
func lentTable(known, unknown int) []byte {
	var b bytes.Buffer
	b.WriteString("mac,subnet,name\n")
	for i := range known + unknown {
		kind := 0x67
		if i >= known {
			kind = 0x69
		}
		fmt.Fprintf(&b, "02:%02x:00:%02x:%02x:%02x,10.80.0.0/14,thing %d\n", kind, i>>16, i>>8&255, i&255, i)
	}
	return b.Bytes()
}

// Calls that read many objects release the lock in between, so that the log can continue. The count includes
// all allocations of the process, so the server must do no periodic work. Virtual time ensures that, because
// it stands still while the server waits on a real socket.
func TestLent_InParts(t *testing.T) {
	bulk.Postpone(t)
	testenv.Bubble(t, lentInParts)
}

func lentInParts(t *testing.T) {
	const atMost = 40_000
	l := &lockMeter{Cluster: crowded(t, 5000, 20_000), measure: made}
	conn := admintest.Connect(t, l)
	for noted := 0; noted < 2; { // Wait for the usage count at start-up, which must not be measured.
		resp, err := adminv1.NewSubnetServiceClient(conn).GetSubnetUsage(admintest.Deadline(t),
			&adminv1.GetSubnetUsageRequest{Prefix: "10.107.207.0/24"})
		if err != nil {
			t.Fatal(err)
		}
		noted = len(resp.GetSeries()[0].GetSamples())
	}
	for _, c := range lentCalls(conn, 5000) {
		l.took()
		if err := c.call(admintest.Deadline(t)); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if most, who := l.took(); most > atMost {
			t.Errorf("%s: %d things were made while the state was lent to %s, want %d at most", c.name, most, who, atMost)
		}
	}
}

// BenchmarkLent measures the longest time for which each call blocks the log at a large site.
func BenchmarkLent(b *testing.B) {
	l := &lockMeter{Cluster: crowded(b, crowdedLeases, crowdedRecords), measure: worked}
	conn := admintest.Connect(b, l)
	unbounded := []grpc.CallOption{grpc.MaxCallSendMsgSize(64 << 20), grpc.MaxCallRecvMsgSize(64 << 20)}
	for _, c := range lentCalls(conn, 10_000, unbounded...) {
		b.Run(c.name, func(b *testing.B) {
			var most uint64
			l.took()
			for b.Loop() {
				if err := c.call(b.Context()); err != nil {
					b.Fatal(err)
				}
				lent, _ := l.took()
				most = max(most, lent)
			}
			b.ReportMetric(float64(most)/1e6, "ms-lent/most")
		})
	}
}

type lentCall struct {
	name string
	call func(context.Context) error
}

// lentCalls returns the calls that read many objects.
func lentCalls(conn *grpc.ClientConn, rows int, opts ...grpc.CallOption) []lentCall {
	reservations, leases := adminv1.NewReservationServiceClient(conn), adminv1.NewLeaseServiceClient(conn)
	subnets, names := adminv1.NewSubnetServiceClient(conn), adminv1.NewNameServiceClient(conn)
	changes := &adminv1.ChangeReservationsRequest{ValidateOnly: true}
	for i := range rows {
		changes.Changes = append(changes.Changes, &adminv1.ReservationChange{
			ChooseAddress: true, Reservation: &adminv1.Reservation{
				Subnet: "10.80.0.0/14", Hardware: []string{fmt.Sprintf("02:70:00:00:%02x:%02x", i>>8, i&255)},
			},
		})
	}
	table := lentTable(rows, rows)
	return []lentCall{
		{"import-sheet", func(ctx context.Context) error {
			_, err := reservations.ImportReservations(ctx, &adminv1.ImportReservationsRequest{
				Table: table, ValidateOnly: true,
			}, opts...)
			return err
		}},
		{"validate-changes", func(ctx context.Context) error {
			_, err := reservations.ChangeReservations(ctx, changes, opts...)
			return err
		}},
		{"find-by-client", func(ctx context.Context) error {
			_, err := reservations.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{
				Key: "id:01026700000009", ValidateOnly: true,
			}, opts...)
			if status.Code(err) == codes.NotFound { // All records were searched.
				return nil
			}
			return err
		}},
		{"list-reservations", func(ctx context.Context) error {
			_, err := reservations.ListReservations(ctx, &adminv1.ListReservationsRequest{PageSize: 5000}, opts...)
			return err
		}},
		{"search-reservations", func(ctx context.Context) error {
			_, err := reservations.ListReservations(ctx, &adminv1.ListReservationsRequest{Search: "nothing"}, opts...)
			return err
		}},
		{"search-leases", func(ctx context.Context) error {
			_, err := leases.ListLeases(ctx, &adminv1.ListLeasesRequest{Search: "nothing"}, opts...)
			return err
		}},
		{"find-devices", func(ctx context.Context) error {
			_, err := adminv1.NewDeviceServiceClient(conn).FindDevices(ctx, &adminv1.FindDevicesRequest{Search: "nothing"},
				opts...)
			return err
		}},
		{"list-subnets", func(ctx context.Context) error {
			_, err := subnets.ListSubnets(ctx, &adminv1.ListSubnetsRequest{}, opts...)
			return err
		}},
		{"subnet", func(ctx context.Context) error {
			_, err := subnets.GetSubnet(ctx, &adminv1.GetSubnetRequest{Prefix: "10.80.0.0/14"}, opts...)
			return err
		}},
		{"subnet-usage", func(ctx context.Context) error {
			_, err := subnets.GetSubnetUsage(ctx, &adminv1.GetSubnetUsageRequest{Prefix: "10.128.0.0/12"}, opts...)
			return err
		}},
		{"list-names", func(ctx context.Context) error {
			_, err := names.ListNames(ctx, &adminv1.ListNamesRequest{PageSize: 500}, opts...)
			return err
		}},
		{"search-names", func(ctx context.Context) error {
			_, err := names.ListNames(ctx, &adminv1.ListNamesRequest{Search: "host-1999", PageSize: 10}, opts...)
			return err
		}},
		{"retry-names", func(ctx context.Context) error {
			_, err := names.RetryNames(ctx, &adminv1.RetryNamesRequest{ValidateOnly: true}, opts...)
			return err
		}},
		{"doctor", func(ctx context.Context) error {
			_, err := adminv1.NewDoctorServiceClient(conn).ListFindings(ctx, &adminv1.ListFindingsRequest{}, opts...)
			return err
		}},
	}
}
