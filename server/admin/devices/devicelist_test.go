package devices_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

func TestListDevices(t *testing.T) {
	c := admintest.Sample(t)
	server := admintest.Client(0, "pc-10")
	server.CHAddr = "\x00\x00\x0c\x00\x00\x01"
	server.Key = lease.HardwareKey(1, []byte(server.CHAddr))
	c.Apply(admintest.Bind(server, "10.68.0.0/24", "10.68.0.12"), admintest.Bind(server, "10.67.0.0/16", "10.67.1.12"))
	c.Receive("n2", time.Now(), "10.99.0.1", admintest.Relayed(0x32, "10.99.0.1", "\x35\x01", "\x0cPC-9"))
	c.Receive("n3", time.Now().Add(-time.Hour), "10.99.0.1", admintest.Relayed(0x33, "10.99.0.1", "\x35\x01"))
	c.Receive("n3", time.Now(), "10.68.0.1", admintest.Relayed(0x34, "10.68.0.1", "\x35\x03", "\x0cBüro",
		"\x32\x0a\x44\x00\x0f", "\x36\x0a\x43\x00\x04"))
	api := adminv1.NewDeviceServiceClient(admintest.ConnectRemembering(t, c, 0x32))
	const (
		office  = "Büro [10.68.0.15] WITH_ADDRESS"
		camera  = "camera [10.68.0.11] WITH_ADDRESS"
		laptop  = "laptop [10.67.1.5] WITH_ADDRESS"
		stray   = "PC-9 [] WITHOUT_ADDRESS no subnet is configured for this link"
		twice   = "pc-10 [10.67.1.12 10.68.0.12] WITH_ADDRESS Cisco Systems, Inc"
		phone   = "phone [] INACTIVE"
		printer = "printer [10.67.0.100] NEVER_SEEN"
		gone    = "[] INACTIVE no subnet is configured for this link"
	)
	for request, want := range map[string][]string{
		"":                                     {office, camera, laptop, stray, twice, phone, printer, gone},
		`order_by: "name desc"`:                {printer, phone, twice, stray, laptop, camera, office, gone},
		`order_by: "address" reserved: true`:   {printer},
		`subnet: "10.68.0.0/24"`:               {office, camera, twice},
		`subnet: "10.67.0.0/16"`:               {laptop, twice, phone, printer},
		"states: DEVICE_STATE_WITHOUT_ADDRESS": {stray},
		"random_hardware: false":               {twice},
		`search: "cisco"`:                      {twice},
		`search: "BÜR"`:                        {office},
		`search: "00-32"`:                      {stray},
		`search: "10.68.0.1" order_by: "address desc"`: {office, camera, twice},
	} {
		if got := admintest.DeviceRows(t, api, request); strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("%s:\ngot  %q\nwant %q", request, got, want)
		}
	}
	_, err := api.ListDevices(admintest.Deadline(t), &adminv1.ListDevicesRequest{OrderBy: "size"})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

// A name from a reservation comes first, then the name as it was sent.
func TestDeviceName_IsTheSameEverywhere(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	c.Receive("n3", time.Now(), "10.68.0.1", admintest.Relayed(0x34, "10.68.0.1", "\x35\x03", "\x0cBüro-Drücker",
		"\x32\x0a\x44\x00\x0f", "\x36\x0a\x43\x00\x04"))
	conn := admintest.ConnectRemembering(t, c)
	leases, devices := adminv1.NewLeaseServiceClient(conn), adminv1.NewDeviceServiceClient(conn)
	check := func(want string) {
		t.Helper()
		one, err1 := leases.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: want})
		list, err2 := leases.ListLeases(admintest.Deadline(t), &adminv1.ListLeasesRequest{Search: want})
		found, err3 := devices.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: want})
		rows, err4 := devices.ListDevices(admintest.Deadline(t), &adminv1.ListDevicesRequest{Search: want})
		hints, err5 := adminv1.NewSearchServiceClient(conn).Suggest(admintest.Deadline(t), &adminv1.SuggestRequest{Search: "10.68.0.15"})
		if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
			t.Fatal(err)
		}
		for i, got := range []string{
			one.GetLease().GetDeviceName(), list.GetLeases()[0].GetDeviceName(), found.GetDevices()[0].GetName(),
			rows.GetDevices()[0].GetName(), hints.GetDevices()[0].GetName(),
		} {
			if got != want {
				t.Errorf("call %d: %q, want %q", i, got, want)
			}
		}
	}
	check("Büro-Drücker")
	_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{Subnet: "10.68.0.0/24", Hardware: []string{"02:67:00:00:00:34"}, Hostname: "plotter"},
	})
	if err != nil {
		t.Fatal(err)
	}
	check("plotter")

	c.Apply(admintest.Bind(admintest.Client(0x35, "plotter"), "10.68.0.0/24", "10.68.0.16"))
	_, err = leases.ReleaseLease(admintest.Deadline(t), &adminv1.ReleaseLeaseRequest{Address: "plotter"})
	if admintest.WantCode(t, err, codes.InvalidArgument); !strings.Contains(err.Error(), "10.68.0.15, 10.68.0.16") {
		t.Errorf("%v, want both addresses", err)
	}
}

// The options of a record reach its client, and survive changes that know no options.
func TestRecord_Options(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.ConnectRemembering(t, c)
	records := adminv1.NewReservationServiceClient(conn)
	check := func(what string, err error, want bool) {
		t.Helper()
		x, failed := adminv1.NewExplainServiceClient(conn).Explain(admintest.Deadline(t),
			&adminv1.ExplainRequest{Hardware: "02:67:00:00:00:40", Link: "10.67.0.0/16"})
		if err != nil || failed != nil || strings.Contains(x.String(), "own.example.org") != want {
			t.Fatalf("%s: %v, %v; want the option: %v\n%v", what, err, failed, want, x)
		}
	}
	made, err := records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
		Address: "10.67.0.40", Hardware: []string{"02:67:00:00:00:40"}, Name: "till",
		Options: []*adminv1.Option{{Code: 15, Value: "own.example.org"}},
	}})
	if check("created", err, true); made.GetReservation().GetNumber() == 0 || len(made.GetReservation().GetOptions()) != 1 {
		t.Errorf("%v, want a record with one option", made)
	}
	_, err = records.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{
		Table: []byte("address,hardware,note\n10.67.0.40,02:67:00:00:00:40,moved\n"),
	})
	check("imported", err, true)
	update := func(field string) error {
		_, err := records.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
			Key: "till", Reservation: &adminv1.Reservation{}, UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{field}},
		})
		return err
	}
	check("another field", update("note"), true)
	check("cleared", update("options"), false)
}

// The leases that a diff calls stranded are those whose clients lose their addresses.
func TestDiffConfig_OneForecast(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	c.Receive("n3", time.Now(), "10.68.0.1", admintest.Relayed(0x34, "10.68.0.1", "\x35\x03", "\x3ctoy",
		"\x32\x0a\x44\x00\x0f", "\x36\x0a\x43\x00\x04"))
	c.Receive("n2", time.Now(), "10.99.0.1", admintest.Relayed(0x32, "10.99.0.1", "\x35\x01", "\x37\x03"))
	conn := admintest.ConnectRemembering(t, c)
	if _, err := adminv1.NewDeviceServiceClient(conn).ReserveDevices(admintest.Deadline(t),
		&adminv1.ReserveDevicesRequest{Devices: []string{"camera"}}); err != nil {
		t.Fatal(err)
	}
	configs := adminv1.NewConfigServiceClient(conn)
	now, err := configs.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
	if err != nil {
		t.Fatal(err)
	}
	const subnet = "  - prefix: 10.68.0.0/24\n"
	for replacement, want := range map[string]string{
		subnet + "    classes: [known]\n":                                                               "10.68.0.15",
		subnet + "    classes: [not-toys]\n":                                                            "10.68.0.15",
		subnet + "    lease: {default: 2h}\n":                                                           "",
		"  - {prefix: 10.99.0.0/24, pools: [10.99.0.8/29]}\n" + subnet:                                  "routers: [10.99.0.1]",
		"  - {prefix: 10.99.0.0/24, pools: [10.99.0.8/29], options: {routers: [10.99.0.1]}}\n" + subnet: "",
	} {
		source := strings.Replace(now.GetRevision().GetSource(), subnet, replacement, 1) +
			"classes: [{name: toys, test: 'pkt.option(\"vendor-class-identifier\").startsWith(\"toy\")'}]\n"
		d, err := configs.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: source})
		got := ""
		for _, s := range d.GetStranded() {
			got += s.GetLease().GetAddress()
		}
		for _, w := range d.GetWarnings() {
			if _, remedy, ok := strings.Cut(w, "add options: "); ok {
				got += strings.Trim(remedy, "{}")
			}
		}
		if err != nil || got != want {
			t.Errorf("%sgot %q, %v; want %q", replacement, got, err, want)
		}
	}
}

// BenchmarkListDevices measures the first page of a million devices, without a roster from an earlier call.
func BenchmarkListDevices(b *testing.B) {
	const source, n = "subnets: [{prefix: 10.0.0.0/8, pools: [10.0.0.1-10.255.255.254]}]", 1_000_000
	c := admintest.New(b)
	conf, err := admintest.Parse(source)
	if err != nil {
		b.Fatal(err)
	}
	c.Configure(conf, source)
	for i := range n {
		hw := []byte{0, 0, 0x0c, byte(i >> 16), byte(i >> 8), byte(i)}
		who := storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: fmt.Sprint("device-", i*7919%n)}
		c.Apply(admintest.Bind(who, "10.0.0.0/8", netip.AddrFrom4([4]byte{10, 1 + hw[3], hw[4], hw[5]}).String()))
		c.Forget()
	}
	for _, req := range []*adminv1.ListDevicesRequest{{}, {OrderBy: "last_time desc"}, {Search: "vice-99"}, {Search: "10.7.1"}} {
		b.Run(req.GetOrderBy()+req.GetSearch(), func(b *testing.B) {
			for b.Loop() {
				req.PageSize = 100
				resp, err := adminv1.NewDeviceServiceClient(admintest.Connect(b, c)).ListDevices(b.Context(), req)
				if err != nil || len(resp.GetDevices()) != 100 {
					b.Fatalf("%d devices, %v, want 100", len(resp.GetDevices()), err)
				}
			}
		})
	}
}
