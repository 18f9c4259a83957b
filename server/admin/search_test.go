package admin_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/diag/lastseen"
	"port67/storage"
)

// namedSite returns a cluster whose subnets have names.
func namedSite(t *testing.T) *admintest.Cluster {
	t.Helper()
	const source = `
subnets:
  - {prefix: 10.67.0.0/16, name: Büro 2/Ost, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.71.0.0/24, name: lab, pools: [10.71.0.10-10.71.0.99]}
  - {prefix: "2001:db8:71::/64", name: lab}
  - {prefix: 10.72.0.0/24, name: global, pools: [10.72.0.10-10.72.0.99]}
`
	c := admintest.New(t)
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	return c
}

func TestSubnetName_RestrictionHolds(t *testing.T) {
	c := namedSite(t)
	root, conn := adminv1.NewAccessServiceClient(admintest.Connect(t, c)), admintest.ConnectTLS(t, c)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_EDITOR, "global")
	ctx := admintest.Login(t, conn, "ada")
	reserve := func(subnet string) error {
		return admintest.ErrorOf(adminv1.NewReservationServiceClient(conn).ChangeReservations(ctx,
			&adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{{
				Reservation:   &adminv1.Reservation{Subnet: subnet, Hardware: []string{"02:67:00:00:00:31"}},
				ChooseAddress: true,
			}}}))
	}
	admintest.WantCode(t, reserve("büro 2/ost"), codes.PermissionDenied)
	admintest.WantCode(t, reserve("Global"), codes.OK)
	if s := admintest.WantCode(t, reserve("lab"), codes.InvalidArgument); !strings.HasPrefix(s.Message(),
		`changes[0].reservation.subnet: "lab" is the name of 2 subnets`) {
		t.Errorf("got %q, want the field and the number of subnets", s.Message())
	}
	stream, err := adminv1.NewLeaseServiceClient(conn).RenewLeases(ctx,
		&adminv1.RenewLeasesRequest{Subnet: "Büro 2/Ost"})
	if err != nil {
		t.Fatal(err)
	}
	admintest.WantCode(t, admintest.ErrorOf(stream.Recv()), codes.PermissionDenied)
}

// A request that needs no quorum needs none with a name. The IP version chooses between equal names.
func TestSubnetName_WithoutQuorum(t *testing.T) {
	c := namedSite(t)
	leases := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	c.Lose(storage.ErrNoLeader)
	req := &adminv1.ListLeasesRequest{Subnet: "lab", Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV6}
	admintest.WantCode(t, admintest.ErrorOf(leases.ListLeases(admintest.Deadline(t), req)), codes.Unavailable)
	req.Stale = true
	admintest.WantCode(t, admintest.ErrorOf(leases.ListLeases(admintest.Deadline(t), req)), codes.OK)
}

// Streams find a device by its sent name even if the device first appears after the stream began.
func TestSearch_StreamsFindSentName(t *testing.T) {
	c := namedSite(t)
	conn := admintest.ConnectWith(t, admintest.Answers{LastMessages: c.LastMessages}.For(c))
	events, _ := admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{
		Search: "扫描仪", Subnet: "Büro 2/Ost", Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE},
	})
	watch, err := adminv1.NewLeaseServiceClient(conn).WatchLeases(admintest.Deadline(t),
		&adminv1.WatchLeasesRequest{Search: "扫描仪", Subnet: "Büro 2/Ost"})
	if err == nil {
		_, err = watch.Header()
	}
	if err != nil {
		t.Fatal(err)
	}
	admintest.BindNamed(c, 20, "照相机")
	c.Receive("n2", time.Now(), "10.67.0.1", admintest.Relayed(21, "10.67.0.1", "\x35\x01", "\x0c扫描仪"))
	admintest.BindNamed(c, 21, "扫描仪")
	if got := events.Hear().GetLease().GetHardwareAddress(); got != "02:67:00:00:00:15" {
		t.Errorf("got an event of %s, want 02:67:00:00:00:15", got)
	}
	if got, err := watch.Recv(); got.GetLease().GetHardwareAddress() != "02:67:00:00:00:15" {
		t.Errorf("got the change %v and the error %v, want a lease of 02:67:00:00:00:15", got, err)
	}
}

func TestSuggest(t *testing.T) {
	c := namedSite(t)
	conn := admintest.ConnectWith(t, admintest.Answers{LastMessages: c.LastMessages}.For(c))
	admintest.BindNamed(c, 20, "Büro-Lampe")
	for n := range uint8(12) {
		admintest.BindNamed(c, 30+n, fmt.Sprint("pc-", 12-n))
	}
	c.Receive("n3", time.Now(), "10.99.0.1", admintest.Relayed(50, "10.99.0.1", "\x35\x01", "\x0cBüro-Gast"))
	vendor := admintest.Client(0, "old")
	vendor.CHAddr = "\x00\x50\x56\x00\x00\x01" // It begins like a DUID.
	c.Apply(admintest.Bind(vendor, "10.67.0.0/16", "10.67.1.60"))
	for words, want := range map[string]string{
		"BÜRO":              "10.67.0.0/16 Büro 2/Ost; Büro-Lampe 10.67.1.20 02:67:00:00:00:14; Büro-Gast  02:67:00:00:00:32; ",
		"00-14":             "Büro-Lampe 10.67.1.20 02:67:00:00:00:14; ",
		"02-67-00-00-00-32": "Büro-Gast  02:67:00:00:00:32; ",
		"00-50-56":          "old 10.67.1.60 00:50:56:00:00:01; ",
		"pc-1": "pc-1 10.67.1.41 02:67:00:00:00:29; pc-12 10.67.1.30 02:67:00:00:00:1e; " +
			"pc-11 10.67.1.31 02:67:00:00:00:1f; pc-10 10.67.1.32 02:67:00:00:00:20; ",
		"10.71.0.7": "10.71.0.0/24 lab; ",
		"nothing":   "",
		" ":         "",
	} {
		resp, err := adminv1.NewSearchServiceClient(conn).Suggest(admintest.Deadline(t), &adminv1.SuggestRequest{Search: words})
		got := ""
		for _, s := range resp.GetSubnets() {
			got += s.GetPrefix() + " " + s.GetName() + "; "
		}
		for _, d := range resp.GetDevices() {
			got += d.GetName() + " " + d.GetAddress() + " " + d.GetKey() + "; "
		}
		if err != nil || got != want {
			t.Errorf("%q: got %q and the error %v, want %q", words, got, err, want)
		}
	}
	c.Lose(storage.ErrNoLeader)
	resp, err := adminv1.NewSearchServiceClient(conn).Suggest(admintest.Deadline(t), &adminv1.SuggestRequest{Search: "pc"})
	if len(resp.GetDevices()) != 8 {
		t.Errorf("got %d devices and the error %v, want 8", len(resp.GetDevices()), err)
	}
}

// An address finds only its device, also with a prefix length or with leading zeros.
func TestFindDevices_AddressNotations(t *testing.T) {
	c := namedSite(t)
	conn := admintest.ConnectWith(t, admintest.Answers{LastMessages: c.LastMessages}.For(c))
	admintest.BindNamed(c, 2, "two")
	admintest.BindNamed(c, 20, "twenty")
	_, err := adminv1.NewReservationServiceClient(conn).ChangeReservations(admintest.Deadline(t),
		&adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{{
			Reservation: &adminv1.Reservation{Address: "10.71.0.5", Hardware: []string{"02:67:00:00:00:31"}},
		}}})
	admintest.WantCode(t, err, codes.OK)
	for words, want := range map[string]string{
		"10.67.1.2/16": "02:67:00:00:00:02", "010.067.001.002": "02:67:00:00:00:02",
		"10.71.0.5/24": "02:67:00:00:00:31", "010.071.000.005": "02:67:00:00:00:31",
		"0267.0000.0002": "02:67:00:00:00:02", "010.067.001.003": "", "10.67.0.0/16": "", "10.71.0.0/24": "",
	} {
		resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
			&adminv1.FindDevicesRequest{Search: words})
		got := ""
		for _, d := range resp.GetDevices() {
			got += d.GetKey()
		}
		if err != nil || got != want {
			t.Errorf("%q: got %q and the error %v, want %q", words, got, err, want)
		}
	}
}

// timedCluster adds up the time for which its state is locked.
type timedCluster struct {
	*admintest.Cluster
	locks, locked atomic.Int64
}

func (c *timedCluster) Read(f func(storage.View)) {
	c.Cluster.Read(func(v storage.View) {
		began := time.Now()
		f(v)
		c.locks.Add(1)
		c.locked.Add(int64(time.Since(began)))
	})
}

// BenchmarkSuggest measures one node with 50,000 leases and as many last messages.
func BenchmarkSuggest(b *testing.B) {
	const clients = 50_000
	crowd := admintest.Crowd(b, clients)
	store := lastseen.New(clients)
	for i := range clients {
		payload := admintest.Relayed(0, "10.80.0.1", "\x35\x03", fmt.Sprint("\x0cdevice-", i))
		copy(payload[28:], []byte{0x0a, 0x67, 0, 0, byte(i >> 8), byte(i)})
		var q dhcp4.Query
		if err := wire4.ParseInto(&q, payload); err != nil {
			b.Fatal(err)
		}
		store.Record(lastseen.ClientOf4(&q), &lastseen.Message{
			Time: time.Now(), Outcome: outcome.Acknowledged, Dst: netip.MustParseAddr("10.67.0.2"), Payload: payload,
			Leases: [2]lastseen.Lease{{Time: 3600}},
		})
	}
	c := &timedCluster{Cluster: crowd}
	client := adminv1.NewSearchServiceClient(admintest.ConnectWith(b, admintest.Answers{
		LastMessages: func(_ context.Context, id storage.NodeID, q *lastseen.Query) ([]lastseen.Message, error) {
			if id != admintest.Self {
				return nil, nil
			}
			return store.Find(q), nil
		},
	}.For(c)))
	for _, words := range []string{"dev", "device-49999", "C3-4F", "扫描仪"} {
		b.Run(words, func(b *testing.B) {
			c.locks.Store(0)
			c.locked.Store(0)
			for b.Loop() {
				if _, err := client.Suggest(b.Context(), &adminv1.SuggestRequest{Search: words}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(c.locked.Load())/float64(c.locks.Load()), "ns/lock")
		})
	}
}
