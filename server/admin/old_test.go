package admin_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/test/bulk"
)

func TestOldSite_ShortListsBeginWithThePresent(t *testing.T) {
	bulk.Postpone(t)
	c, err := admintest.Old()
	if err != nil {
		t.Fatal(err)
	}
	refused := admintest.Relayed(0x31, "10.99.0.1", "\x35\x01", "\x0ccamera")
	c.Receive("n3", time.Now().Add(time.Second), "10.99.0.1", refused)
	conn := admintest.ConnectRemembering(t, c)
	wantFirst := func(search, want string) {
		t.Helper()
		var got string
		for ctx := admintest.Deadline(t); !strings.HasPrefix(got, want); { // A suggestion omits what a slow machine delays.
			resp, err := adminv1.NewSearchServiceClient(conn).Suggest(ctx, &adminv1.SuggestRequest{Search: search})
			if err != nil {
				t.Fatalf("%s: got %s, %v; want %s first", search, got, err, want)
			}
			got = ""
			for _, d := range resp.GetDevices() {
				got += d.GetKey() + " "
			}
		}
	}
	wantFirst("lapt", "02:67:00:00:00:05")
	wantFirst("printer", "02:67:00:00:00:01")
	wantFirst("camera", "02:67:00:00:00:08 02:67:00:00:00:31")

	c.Apply(admintest.Bind(admintest.Client(0x32, "laptop"), "10.67.0.0/16", "10.67.1.50"))
	_, err = adminv1.NewLeaseServiceClient(conn).DeleteLease(admintest.Deadline(t), &adminv1.DeleteLeaseRequest{Address: "laptop"})
	if got := admintest.WantCode(t, err, codes.InvalidArgument).Message(); !strings.Contains(got, "one of 10.67.1.5, 10.67.1.50") {
		t.Errorf("got %s, want the running laptops as the first candidates", got)
	}

	c.Advance(24 * time.Hour) // No laptop has a lease now, and the most recent one comes first.
	conn = admintest.Connect(t, c)
	wantFirst("laptop", "02:67:00:00:00:05")
}

func TestReusedName_MeansTheOnlyPresentDevice(t *testing.T) {
	bind := func(c *admintest.Cluster, n uint8, name, addr string) {
		c.Apply(admintest.Bind(admintest.Client(n, name), "10.68.0.0/24", addr))
	}
	for name, test := range map[string]struct {
		today func(*admintest.Cluster)
		want  string // the key of the device, or "" for a refusal
		waits []uint8
	}{
		"none runs": {func(*admintest.Cluster) {}, "", nil},
		"one runs":  {func(c *admintest.Cluster) { bind(c, 0x42, "laptop", "10.68.0.15") }, "02:67:00:00:00:42", nil},
		"two run": {func(c *admintest.Cluster) {
			bind(c, 0x42, "laptop", "10.68.0.15")
			bind(c, 0x43, "laptop", "10.68.0.16")
		}, "", nil},
		"one runs and one waits": {func(c *admintest.Cluster) {
			bind(c, 0x42, "laptop", "10.68.0.15")
			c.Receive("n3", time.Now(), "10.99.0.1", admintest.Relayed(0x43, "10.99.0.1", "\x35\x01", "\x0claptop"))
		}, "", []uint8{0x43}},
		"one runs under a new name": {func(c *admintest.Cluster) { bind(c, 5, "kiosk", "10.68.0.15") }, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			c, lead := admintest.SampleWithCalendar(t)
			bind(c, 0x41, "laptop", "10.68.0.14")
			yesterday := lead()
			c.Advance(24 * time.Hour)
			test.today(c)
			conn, ctx := admintest.ConnectRemembering(t, c, test.waits...), admintest.Deadline(t)
			devices, leases := adminv1.NewDeviceServiceClient(conn), adminv1.NewLeaseServiceClient(conn)
			found, err := devices.FindDevices(ctx, &adminv1.FindDevicesRequest{Search: "laptop"})
			if len(found.GetDevices()) < 2 || found.GetPresentKey() != test.want {
				t.Errorf("got %v, %v; want all devices, and the key %q", found, err, test.want)
			}
			history := func(name string, at *timestamppb.Timestamp) error {
				return admintest.ErrorOf(leases.ListLeaseHistory(ctx, &adminv1.ListLeaseHistoryRequest{Client: name, At: at}))
			}
			admintest.WantCode(t, history("lapt", nil), codes.InvalidArgument)
			admintest.WantCode(t, history("laptop", timestamppb.New(yesterday)), codes.InvalidArgument)
			since := &adminv1.ListLeaseHistoryRequest{Client: "laptop", Since: timestamppb.New(yesterday)}
			admintest.WantCode(t, admintest.ErrorOf(leases.ListLeaseHistory(ctx, since)), codes.InvalidArgument)
			deletion := &adminv1.DeleteLeaseRequest{Address: "laptop", Force: true}
			admintest.WantCode(t, admintest.ErrorOf(leases.DeleteLease(ctx, deletion)), codes.InvalidArgument)
			for i, err := range []error{
				history("laptop", nil), history("laptop", timestamppb.New(lead())),
				admintest.ErrorOf(devices.ReserveDevices(ctx, &adminv1.ReserveDevicesRequest{Devices: []string{"laptop"}, ValidateOnly: true})),
				admintest.ErrorOf(leases.ReleaseLease(ctx, &adminv1.ReleaseLeaseRequest{Address: "laptop"})),
			} {
				if (err == nil) != (test.want != "") {
					t.Errorf("call %d: got %v, want the device %q", i, err, test.want)
				}
			}
		})
	}
}
