package devices_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/diag/tap"
	"port67/storage"
)

// A device is found by each of its identifiers in every notation, with both its IPv4 and IPv6 leases.
func TestFindDevices(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	api := adminv1.NewDeviceServiceClient(admintest.Connect(t, c))
	const laptop = "02:67:00:00:00:05: laptop 10.67.1.5 2001:db8:67::5"
	const router = "duid:00030001026700000008: router 2001:db8:67::8 2001:db8:1000:ab00::/56"
	for search, want := range map[string]string{
		"Laptop": laptop, "laptop.example.org": laptop, "lap": laptop,
		"02:67:00:00:00:05": laptop, "02-67-00-00-00-05": laptop, "0267.0000.0005": laptop, "Ethernet 026700000005": laptop,
		"10.67.1.5": laptop, "2001:db8:67:0::5": laptop, "duid:00:03:00:01:02:67:00:00:00:05": laptop,
		"00030001026700000008": router, "2001:db8:1000:ab12::1": router, "2001:db8:1000:ab00::/56": router,
		"ge-0/0/1": "02:67:00:00:00:08: camera 10.68.0.11",
		"printer":  "02:67:00:00:00:01: printer reserved 10.67.0.100", "10.67.0.100": "02:67:00:00:00:01: printer reserved 10.67.0.100",
		"02:67:00:00:00:77": "02:67:00:00:00:77:", "id:0102": "id:0102:",
		"10.67.1": laptop + "; 02:67:00:00:00:06: phone 10.67.1.6; 02:67:00:00:00:07: 10.67.1.7",
		"nobody":  "", "10.67.1.77": "",
	} {
		resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: search})
		if err != nil {
			t.Errorf("%s: %v", search, err)
			continue
		}
		var devices []string
		for _, d := range resp.GetDevices() {
			words := []string{d.GetKey() + ":"}
			if d.GetHostname() != "" {
				words = append(words, d.GetHostname())
			}
			for _, l := range d.GetLeases() {
				words = append(words, l.GetAddress())
			}
			for _, r := range d.GetReservations() {
				words = append(words, "reserved", r.GetAddress())
			}
			devices = append(devices, strings.Join(words, " "))
		}
		if got := strings.Join(devices, "; "); got != want {
			t.Errorf("%s: got %q, want %q", search, got, want)
		}
		for _, d := range resp.GetDevices() { // The key finds exactly this device again.
			again, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: d.GetKey()})
			if err != nil || len(again.GetDevices()) != 1 || again.GetDevices()[0].GetKey() != d.GetKey() {
				t.Errorf("%s: its key %s finds %v, %v", search, d.GetKey(), again.GetDevices(), err)
			}
		}
	}
	_, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: " "})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

// A search finds the device of the record that matches, although further records follow.
func TestFindDevices_Records(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	for _, n := range []string{"1", "2"} {
		_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
			&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
				Address: "10.67.0.20" + n, Hardware: []string{"02:67:00:00:02:0" + n}, Name: "door " + n,
			}})
		if err != nil {
			t.Fatal(err)
		}
	}
	resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
		&adminv1.FindDevicesRequest{Search: "door 1"})
	if got := resp.GetDevices(); err != nil || len(got) != 1 || got[0].GetKey() != "02:67:00:00:02:01" {
		t.Errorf("got %v, %v, want the device of door 1", got, err)
	}
}

// A device comes with each record that names it, or reserves what it has, whichever text has found the device.
func TestFindDevices_ListsItsRecords(t *testing.T) {
	const other = "02:67:00:00:02:01"
	for _, tt := range []struct {
		search string
		record *adminv1.Reservation
	}{
		{"laptop", &adminv1.Reservation{Address: "10.67.0.201", Hardware: []string{"02:67:00:00:00:05"}}},
		{"laptop", &adminv1.Reservation{Address: "2001:db8:67::205", ClientId: []string{"duid:00030001026700000005"}}},
		{"laptop", &adminv1.Reservation{Address: "10.67.1.5", Hardware: []string{other}}},
		{"2001:db8:67::8", &adminv1.Reservation{Subnet: "2001:db8:67::/64", Prefix: "2001:db8:1000:ab00::/56", Hardware: []string{other}}},
		{"door", &adminv1.Reservation{Address: "10.67.0.201", ClientId: []string{"00:01:02"}, Name: "door"}},
		{"door", &adminv1.Reservation{Address: "10.67.0.201", CircuitId: []string{"text:ge-0/0/9"}, Name: "door"}},
	} {
		conn := admintest.Connect(t, admintest.Sample6(t))
		_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
			&adminv1.CreateReservationRequest{Reservation: tt.record})
		if err != nil {
			t.Fatalf("%v: %v", tt.record, err)
		}
		resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
			&adminv1.FindDevicesRequest{Search: tt.search})
		if got := resp.GetDevices(); err != nil || len(got) != 1 || len(got[0].GetReservations()) != 1 {
			t.Errorf("%s: got %v, %v, want one device with the reservation %v", tt.search, got, err, tt.record)
		}
	}
}

// A device without a lease has all records with one of its identifiers, and each record once.
func TestFindDevices_RecordsOfOneDevice(t *testing.T) {
	const guid, subnet = "00:02:c9:03:00:0a:0b:0c", "10.67.0.0/16"
	port := []string{"text:ge-0/0/9"}
	for name, tt := range map[string]struct {
		records []*adminv1.Reservation
		want    int // for each device
	}{
		"an InfiniBand port": {[]*adminv1.Reservation{
			{Address: "10.67.0.201", ClientId: []string{"ff:00:00:00:00:00:02:00:00:02:c9:00:" + guid}},
			{Address: "2001:db8:67::205", Hardware: []string{guid}, Name: "door"},
		}, 2},
		"a switch port": {[]*adminv1.Reservation{
			{Address: "10.67.0.201", CircuitId: port, Name: "door"},
			{Address: "2001:db8:67::205", CircuitId: port},
		}, 2},
		"two devices without addresses": {[]*adminv1.Reservation{
			{Subnet: subnet, Hardware: []string{"02:67:00:00:02:01"}, Hostname: "door1"},
			{Subnet: subnet, Hardware: []string{"02:67:00:00:02:02"}, Hostname: "door2"},
		}, 1},
	} {
		c := admintest.Sample6(t)
		conn := admintest.Connect(t, c)
		for _, r := range tt.records {
			_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
				&adminv1.CreateReservationRequest{Reservation: r})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		admintest.ApplyAsColleague(t, c, strings.ReplaceAll(admintest.Source+admintest.Source6, subnet, "10.66.0.0/15"))
		resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
			&adminv1.FindDevicesRequest{Search: "door"})
		if err != nil || len(resp.GetDevices()) == 0 {
			t.Fatalf("%s: got %v, %v", name, resp, err)
		}
		for _, d := range resp.GetDevices() {
			if got := d.GetReservations(); len(got) != tt.want {
				t.Errorf("%s: got %v, want %d reservations", name, got, tt.want)
			}
		}
	}
}

// The DHCPv6 lease names the card, whose IPv4 lease comes earlier in the table.
func TestFindDevices_ByTheReservationOfItsDUID(t *testing.T) {
	conn := admintest.Connect(t, admintest.Sample6(t))
	_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
		&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
			Address: "2001:db8:67::205", ClientId: []string{"duid:00030001026700000005"}, Name: "desk",
		}})
	if err != nil {
		t.Fatal(err)
	}
	resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
		&adminv1.FindDevicesRequest{Search: "desk"})
	if got := resp.GetDevices(); err != nil || len(got) != 1 || len(got[0].GetLeases()) != 2 {
		t.Errorf("got %v, %v, want one device with its leases of both IP versions", got, err)
	}
}

// For a device whose lease was deleted, the last event comes from the journal.
func TestFindDevices_Deleted(t *testing.T) {
	c := admintest.Sample(t)
	c.Apply(storage.DeleteLease{Addr: netip.MustParseAddr("10.67.1.5"), Force: true, Author: "ada"})
	resp, err := adminv1.NewDeviceServiceClient(admintest.Connect(t, c)).FindDevices(admintest.Deadline(t),
		&adminv1.FindDevicesRequest{Search: "02:67:00:00:00:05"})
	if err != nil || len(resp.GetDevices()) != 1 {
		t.Fatalf("got %v, %v", resp, err)
	}
	if e := resp.GetDevices()[0].GetLastEvent(); e.GetKind() != adminv1.LeaseEventKind_LEASE_EVENT_KIND_DELETED ||
		e.GetAddress() != "10.67.1.5" {
		t.Errorf("got %v, want that 10.67.1.5 was deleted", e)
	}
}

// BenchmarkFindDevices measures a search through 50,000 leases, for which a console user has to wait.
func BenchmarkFindDevices(b *testing.B) {
	c := admintest.Crowd(b, 50_000)
	api := adminv1.NewDeviceServiceClient(admintest.Connect(b, c))
	for search, want := range map[string]int{
		"device-49999": 1, "0a:67:00:00:c3:4f": 1, "10.80.195.80": 1, "device": 50, "nobody": 0,
	} {
		b.Run(search, func(b *testing.B) {
			for b.Loop() {
				resp, err := api.FindDevices(b.Context(), &adminv1.FindDevicesRequest{Search: search})
				if err != nil || len(resp.GetDevices()) != want {
					b.Fatalf("%d devices, %v, want %d", len(resp.GetDevices()), err, want)
				}
			}
		})
	}
}

// Callers with a token also get the messages that other nodes receive. A node that cannot be asked is
// reported.
func TestWatchMessages(t *testing.T) {
	t.Parallel()
	c, a := admintest.Sample(t), admintest.NewAuthority(t)
	node := a.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	identity := func() (tls.Certificate, *x509.CertPool, error) { return node, a.Pool(), nil }
	taps := map[string]*tap.Tap{"n1": {}, "n2": {}}
	far := admintest.Serve(t, admin.Options{Cluster: c, Listen: "127.0.0.1:0", Tap: taps["n2"], Identity: identity})
	conn := admintest.ConnectWith(t, admin.Options{Cluster: c, Tap: taps["n1"], Identity: identity})
	admintest.AtLoopback(t, c, map[string]string{"n2": far.Addr().String(), "n3": ""})

	root := adminv1.NewAccessServiceClient(conn)
	admintest.AddProgramAccount(t, root, "robot", adminv1.Role_ROLE_OPERATOR)
	made, err := root.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{
		Account: "robot", Name: "console", Role: adminv1.Role_ROLE_OPERATOR, ValidFor: durationpb.New(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		ctx  context.Context
		want map[string]string
	}{
		"a token":     {admintest.WithToken(t, made.GetToken()), map[string]string{"n1": "", "n2": "", "n3": "no admin.listen"}},
		"the machine": {admintest.Deadline(t), map[string]string{"n1": "", "n2": "log in", "n3": "no admin.listen"}},
	} {
		stream, err := adminv1.NewDeviceServiceClient(conn).WatchMessages(test.ctx,
			&adminv1.WatchMessagesRequest{Hardware: "02:67:00:00:00:05"})
		if err != nil {
			t.Fatal(err)
		}
		for range test.want {
			got, err := stream.Recv()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if want := test.want[got.GetNodeName()]; !strings.Contains(got.GetTrouble(), want) || want == "" && got.GetTrouble() != "" {
				t.Errorf("%s: %v, want %q", name, got, want)
			}
		}
		for node, why := range test.want {
			if why != "" {
				continue
			}
			payload := make([]byte, 300)
			copy(payload, "\x01\x01\x06")
			copy(payload[28:], "\x02\x67\x00\x00\x00\x05")
			copy(payload[236:], "\x63\x82\x53\x63\x35\x01\x01\xff")
			taps[node].Show(tap.Message{
				At: time.Now(), Interface: "eth0", Payload: payload, Src: netip.MustParseAddrPort("0.0.0.0:68"),
				Dst: netip.MustParseAddrPort("255.255.255.255:67"),
			}).End("offered", "")
			got, err := stream.Recv()
			if err != nil || got.GetNodeName() != node || got.GetMessage().GetOutcome() != "offered" {
				t.Errorf("%s: got %v, %v, want what %s heard", name, got, err, node)
			}
		}
	}
	stream, err := adminv1.NewDeviceServiceClient(conn).WatchMessages(admintest.Deadline(t), &adminv1.WatchMessagesRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	admintest.WantCode(t, err, codes.InvalidArgument)
}

// Addresses that are out of service without a client do not belong to one device.
func TestFindDevices_QuarantineWithoutClient(t *testing.T) {
	c := admintest.Sample(t)
	c.Advance(2 * time.Hour)
	c.Apply(storage.Conflict{Addr: netip.MustParseAddr("10.67.1.50")},
		storage.Conflict{Addr: netip.MustParseAddr("10.67.1.51")},
		storage.Conflict{Addr: netip.MustParseAddr("10.67.1.52"), CHAddr: "\x02\x67\x00\x00\x00\x52"})
	api := adminv1.NewDeviceServiceClient(admintest.Connect(t, c))
	for address, key := range map[string]string{"10.67.1.50": "10.67.1.50", "10.67.1.52": "02:67:00:00:00:52"} {
		resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: address})
		if err != nil || len(resp.GetDevices()) != 1 {
			t.Fatalf("%s: got %v and the error %v, want one device", address, resp, err)
		}
		d := resp.GetDevices()[0]
		if d.GetKey() != key || d.GetClient() != "" || len(d.GetLeases()) != 1 {
			t.Errorf("%s: got %v, want the key %s, no client and one lease", address, d, key)
		}
		if want := address + " is out of service"; len(d.GetAdvice()) != 1 || !strings.HasPrefix(d.GetAdvice()[0], want) {
			t.Errorf("%s: got the advice %q, want only %q", address, d.GetAdvice(), want)
		}
	}
}

// An address that was leased before its quarantine keeps a lease without a client when the quarantine ends.
func TestFindDevices_EndedQuarantineWithoutClient(t *testing.T) {
	c := admintest.Sample(t)
	c.Advance(48 * time.Hour)
	a := netip.MustParseAddr("10.67.1.6")
	for _, r := range c.Apply(storage.Conflict{Addr: a}, storage.ClearDeclined{Addr: a}) {
		if r.Refusal != storage.Granted {
			t.Fatal(r.Detail)
		}
	}
	api := adminv1.NewDeviceServiceClient(admintest.Connect(t, c))
	found, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: a.String()})
	if err != nil || len(found.GetDevices()) != 1 || found.GetDevices()[0].GetKey() != a.String() {
		t.Errorf("got %v and the error %v, want one device with the key %v", found, err, a)
	}
	list, err := api.ListDevices(admintest.Deadline(t), &adminv1.ListDevicesRequest{Search: a.String()})
	if err != nil || len(list.GetDevices()) > 0 {
		t.Errorf("got the list %v and the error %v, want no device", list, err)
	}
}

// A search for a reserved address in quarantine finds only the reserved device.
func TestFindDevices_ReservedAddressInQuarantine(t *testing.T) {
	c := admintest.Sample(t)
	c.Advance(2 * time.Hour)
	c.Apply(storage.Conflict{Addr: netip.MustParseAddr("10.67.0.100")})
	found, err := adminv1.NewDeviceServiceClient(admintest.Connect(t, c)).FindDevices(admintest.Deadline(t),
		&adminv1.FindDevicesRequest{Search: "10.67.0.100"})
	if err != nil || len(found.GetDevices()) != 1 || found.GetDevices()[0].GetReservations()[0].GetBlocked() == nil {
		t.Errorf("got %v and the error %v, want one device whose reserved address is blocked", found, err)
	}
}
