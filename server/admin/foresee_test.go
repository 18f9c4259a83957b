package admin_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/lease"
)

func TestReservation_WarnsOfWhatClientsNotice(t *testing.T) {
	c := admintest.Sample(t)
	api := adminv1.NewReservationServiceClient(admintest.ConnectRemembering(t, c))
	own := admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.68.0.11", Hardware: []string{"02:67:00:00:00:08"}})
	if len(own) > 0 {
		t.Errorf("a device's own address: got %q, want no warning", own)
	}
	admintest.WantWords(t, admintest.AddRecord(t, api, &adminv1.Reservation{
		Address: "10.67.1.5", Hardware: []string{"02:67:00:00:00:77"},
		Options: []*adminv1.Option{{Name: "routers", Value: "10.99.9.9"}},
	}), nil, "02:67:00:00:00:05 has a lease for 10.67.1.5, and will lose it", "10.99.9.9 lies outside 10.67.0.0/16")
	move := func(address, when string) {
		t.Helper()
		moved, err := api.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
			Key: "10.68.0.11", Reservation: &adminv1.Reservation{Address: address}, ValidateOnly: true,
			UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"address"}},
		})
		admintest.WantWords(t, moved.GetWarnings(), err, "has 10.68.0.11 now, and gets "+address+" "+when)
	}
	move("10.68.0.99", "when it restarts")
	c.Apply(admintest.Bind(admintest.Client(0x35, "guest"), "10.68.0.0/24", "10.68.0.16"))
	move("10.68.0.16", "only when that address is free")
}

func TestDeviceName_AClientCannotTakeOrBlockAReservation(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.ConnectRemembering(t, c)
	api := adminv1.NewReservationServiceClient(conn)
	admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.67.1.5", Hardware: []string{"02:67:00:00:00:05"}, Name: "Lab: 1"})
	_, err := api.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "laptop"})
	admintest.WantCode(t, err, codes.NotFound)
	c.Apply(admintest.Bind(admintest.Client(0x35, "printer"), "10.68.0.0/24", "10.68.0.16"))
	for name, address := range map[string]string{"printer": "10.67.0.100", "Lab: 1": "10.67.1.5"} {
		gone, err := api.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: name})
		admintest.WantWords(t, gone.GetReservation().GetAddress(), err, address)
	}
}

func TestListDevices_EqualPortsOfTwoSwitches(t *testing.T) {
	conn := admintest.ConnectRemembering(t, admintest.Sample(t))
	for i, name := range []string{"cam-a", "cam-b"} {
		admintest.AddRecord(t, adminv1.NewReservationServiceClient(conn), &adminv1.Reservation{
			Address: fmt.Sprint("10.68.0.5", i), Name: name, CircuitId: []string{"text:p2"},
			RemoteId: []string{"text:" + name},
		})
	}
	if rows := admintest.DeviceRows(t, adminv1.NewDeviceServiceClient(conn), `search: "10.68.0.5"`); len(rows) != 2 {
		t.Errorf("got %q, want two devices", rows)
	}
}

func TestDiffConfig_StatesThePriceOfWithoutQuorum(t *testing.T) {
	api := adminv1.NewConfigServiceClient(admintest.ConnectRemembering(t, admintest.Sample(t)))
	on := strings.Replace(admintest.Source, "    reservations:", "    without-quorum: {reservations: on}\n    reservations:", 1)
	diff, err := api.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: on})
	admintest.WantWords(t, diff.GetWarnings(), err, "a changed reservation for as long as any node is down")
	if _, err := api.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: on}); err != nil {
		t.Fatal(err)
	}
	relayed := admintest.Source + "  - {prefix: 10.71.0.0/24, relays: [10.71.0.1]}\n"
	diff, err = api.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: relayed})
	admintest.WantWords(t, diff.GetWarnings(), err, "another device can get 10.67.0.100 only 10m and the grace period after",
		"behind the relay agent 10.71.0.1 get no router")
}

// A node that lacks the new reservation of a client still gives it its former address.
func TestReservation_WarnsIfItTakesTheHolderOfAnother(t *testing.T) {
	c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
	conn := admintest.Connect(t, c)
	configs, api := adminv1.NewConfigServiceClient(conn), adminv1.NewReservationServiceClient(conn)
	const list, usual = "    reservations:", "01:02:67:00:00:00:72"
	on := strings.Replace(admintest.Source, list, "    without-quorum: {reservations: on}\n"+list, 1)
	if _, err := configs.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: on}); err != nil {
		t.Fatal(err)
	}
	add := func(address, id string) []string {
		return admintest.AddRecord(t, api, &adminv1.Reservation{Address: address, ClientId: []string{id}})
	}
	c.Down.Store(true)
	quiet := admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.67.0.72", Hardware: []string{usual[3:]}})
	if quiet = slices.Concat(quiet, add("10.67.0.70", "text:guest"), add("10.68.0.71", usual)); len(quiet) > 0 {
		t.Errorf("for a card, a new guest, or on another link: got %q, want no warning", quiet)
	}
	c.Apply(storage.Bind{Addr: netip.MustParseAddr("10.67.0.72"), Mode: storage.Selecting, Client: storage.Client{
		Key: lease.ClientIDKey([]byte("\x00vm")), HType: 1, CHAddr: "\x02\x67\x00\x00\x00\x72",
	}})
	for _, table := range []string{"address,hardware\n10.67.0.72,02:67:00:00:00:99\n", "address,client-id\n10.67.0.75,text:vm\n"} {
		shown, err := api.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{Table: []byte(table), ValidateOnly: true})
		admintest.WantWords(t, shown.GetRemarks(), err, "another device can get 10.67.0.72 only", "waits for n3")
	}
	moved := strings.Replace(on, list+"\n", list+"\n      - {client-id: '"+usual+"', address: 10.67.0.74}\n", 1)
	diff, err := configs.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: moved})
	admintest.WantWords(t, diff.GetWarnings(), err, "will refuse this configuration", "the reservation of 10.67.0.72")
	diff, err = configs.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: strings.Replace(moved, usual, "text:vm", 1)})
	admintest.WantWords(t, diff.GetWarnings(), err, "another device can get 10.67.0.72 only", "waits for n3")
	admintest.WantWords(t, add("10.67.0.73", "text:vm"), nil, "matched the reservation of 10.67.0.72", "waits for n3")
}

// The host has the address again, so no wait begins, but a node that lacks the change also serves the guest.
func TestReservation_WarnsIfANodeMissesASeparation(t *testing.T) {
	c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
	conn := admintest.Connect(t, c)
	configs, api := adminv1.NewConfigServiceClient(conn), adminv1.NewReservationServiceClient(conn)
	const list, warning = "    reservations:\n", "separates clients that have shared 10.67.0.72, but n3"
	on := strings.Replace(admintest.Source, list, "    without-quorum: {reservations: on}\n"+list, 1)
	if _, err := configs.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: on}); err != nil {
		t.Fatal(err)
	}
	admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.67.0.72", Hardware: []string{"02:67:00:00:00:72"}})
	for _, id := range []string{"\x00vm", "\xffiaid\x00\x02vm", "\x00host"} {
		c.Apply(storage.Bind{Addr: netip.MustParseAddr("10.67.0.72"), Mode: storage.Selecting, Client: storage.Client{
			Key: lease.ClientIDKey([]byte(id)), HType: 1, CHAddr: "\x02\x67\x00\x00\x00\x72",
		}})
	}
	for i, words := range []string{"have shared 10.67.0.72, but a node that is cut off", warning} {
		c.Down.Store(i == 1)
		for table, separates := range map[string]bool{
			"address,client-id\n10.67.0.75,text:vm\n":          true,
			"address,duid\n10.67.0.75,00:02:76:6d\n":           true,
			"address,client-id\n10.67.0.75,text:host\n":        true,
			"address,client-id\n10.67.0.75,text:new\n":         false,
			"address,client-id\n10.68.0.75,text:vm\n":          false,
			"address,hardware\n10.67.0.75,02:67:00:00:00:72\n": false,
		} {
			shown, err := api.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{Table: []byte(table), ValidateOnly: true})
			if got := fmt.Sprint(shown.GetRemarks()); err != nil || strings.Contains(got, words) != separates {
				t.Errorf("%q: got %s, %v; want %q: %v", table, got, err, words, separates)
			}
		}
	}
	moved := strings.Replace(on, list, list+"      - {client-id: 'text:vm', address: 10.67.0.74}\n", 1)
	diff, err := configs.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: moved})
	admintest.WantWords(t, diff.GetWarnings(), err, warning)
	admintest.WantWords(t, admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.67.0.73", ClientId: []string{"text:vm"}}), nil, warning)
	admintest.WantWords(t, admintest.AddRecord(t, api, &adminv1.Reservation{Subnet: "10.67.0.0/16", ClientId: []string{"duid:00:02:76:6d"}, Hostname: "vm"}), nil, warning)
}

func TestDiffConfig_WarnsOfEveryKindOfSeparation(t *testing.T) {
	const (
		host   = "{address: 10.67.0.72, hardware: [02:67:00:00:00:72, 02:67:00:00:00:73]}"
		both   = host + ", {address: 10.67.0.74, client-id: 'text:vm'}"
		floor  = "shared-networks: [{name: floor, subnets: [10.67.0.0/16, 10.99.0.0/24]}]"
		second = ", {prefix: 10.99.0.0/24, reservations: [{address: 10.99.0.7, client-id: 'text:vm'}]}"
	)
	file := func(top, reserved, more string) string {
		return top + "\nsubnets: [{prefix: 10.67.0.0/16, without-quorum: {reservations: on}, reservations: [" +
			reserved + "]}" + more + "]\n"
	}
	for name, tt := range map[string]struct{ before, after string }{
		"global":         {file("reservations: ["+host+"]", "", ""), file("reservations: ["+both+"]", "", "")},
		"order":          {file("reservation-identifiers: [hardware, client-id]", both, ""), file("", both, "")},
		"shared network": {file("", host, ""), file(floor, host, second)},
		"removed card":   {file("", host, ""), file("", "{address: 10.67.0.72, hardware: 02:67:00:00:00:72}", "")},
	} {
		t.Run(name, func(t *testing.T) {
			c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
			conn := admintest.Connect(t, c)
			api := adminv1.NewConfigServiceClient(conn)
			if _, err := api.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: tt.before}); err != nil {
				t.Fatal(err)
			}
			for i, id := range []string{"\x00host", "\x00vm"} {
				client := admintest.Client(byte(0x72+i), "")
				client.Key = lease.ClientIDKey([]byte(id))
				c.Apply(admintest.Bind(client, "10.67.0.0/16", "10.67.0.72"))
			}
			c.Down.Store(true)
			diff, err := api.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: tt.after})
			admintest.WantWords(t, diff.GetWarnings(), err, "can get 10.67.0.72 only", "clients that have shared 10.67.0.72")
			update, err := adminv1.NewReservationServiceClient(conn).UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
				Key: "10.67.0.72", Reservation: &adminv1.Reservation{Hardware: []string{"02:67:00:00:00:72"}},
				UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"hardware"}}, ValidateOnly: true,
			})
			admintest.WantWords(t, update.GetWarnings(), err, "clients that have shared 10.67.0.72")
		})
	}
}

func TestDevice_SaysThatAForcedDeletionNeedsEveryNode(t *testing.T) {
	const card, words = "02:67:00:00:00:77", "it is refused without n3"
	c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
	conn := admintest.ConnectWith(t, admintest.Answers{LastMessages: c.LastMessages}.For(c))
	admintest.AddRecord(t, adminv1.NewReservationServiceClient(conn), &adminv1.Reservation{Address: "10.67.1.5", Hardware: []string{card}})
	for _, down := range []bool{false, true} {
		c.Down.Store(down)
		found, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: card})
		admintest.WantWords(t, found, err, "update 10.67.1.5 --old-device-gone")
		if strings.Contains(found.String(), words) != down {
			t.Errorf("n3 down: %v: got %v, want %q only while it is down", down, found, words)
		}
	}
}

func TestDevice_NoAdviceForAGuestWithItsOwnAddress(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.ConnectRemembering(t, c)
	api := adminv1.NewReservationServiceClient(conn)
	admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.68.0.72", Hardware: []string{"02:67:00:00:00:72"}})
	admintest.AddRecord(t, api, &adminv1.Reservation{Address: "10.68.0.73", ClientId: []string{"text:vm"}})
	host, guest := admintest.Client(0x72, ""), admintest.Client(0x72, "")
	guest.Key = lease.ClientIDKey([]byte("\x00vm"))
	c.Apply(admintest.Bind(guest, "10.68.0.0/24", "10.68.0.73"))
	c.Apply(admintest.Bind(host, "10.68.0.0/24", "10.68.0.72"))
	c.Receive("n1", time.Now(), "10.68.0.1", admintest.Relayed(0x72, "10.68.0.1", "\x35\x03", "\x32\x0a\x44\x00\x48"))
	found, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: "10.68.0.72"})
	if err != nil {
		t.Fatal(err)
	}
	if advice := found.GetDevices()[0].GetAdvice(); len(advice) > 0 {
		t.Errorf("got %q, want no advice", advice)
	}
}

func TestDoctor_SuggestsWithoutQuorum(t *testing.T) {
	all := checks.Examine(&checks.Facts{
		Status: &adminv1.GetStatusResponse{Level: 6, Nodes: []*adminv1.Node{{}, {}, {}}},
		Subnets: []*adminv1.Subnet{
			{Prefix: "10.1.0.0/24", ReservationCount: 1},
			{Prefix: "10.2.0.0/24", ReservationCount: 1, ServedWithoutQuorum: true},
			{Prefix: "10.3.0.0/24", ReservationCount: 1, Pools: []*adminv1.Pool{{}}},
		},
	})
	admintest.WantWords(t, all, nil, "the reserved devices in 10.1.0.0/24 wait for a quorum",
		"serves the reserved devices in 10.2.0.0/24; a new machine")
}

// The console shows these texts too, so they name whole commands.
func TestAdvice_WithoutANodeIsAWholeCommand(t *testing.T) {
	c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
	conn := admintest.Connect(t, c)
	c.Apply(admintest.Bind(admintest.Client(0x71, ""), "10.67.0.0/16", "10.67.1.71"))
	c.Down.Store(true)
	_, err := adminv1.NewLeaseServiceClient(conn).DeleteLease(admintest.Deadline(t),
		&adminv1.DeleteLeaseRequest{Address: "10.67.1.71", Force: true})
	if want := "dhcpctl lease delete 10.67.1.71 --force --without-node n3"; err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	warnings := admintest.AddRecord(t, adminv1.NewReservationServiceClient(conn),
		&adminv1.Reservation{Address: "10.67.1.71", Hardware: []string{"02:67:00:00:00:72"}})
	admintest.WantWords(t, warnings, nil, "dhcpctl reservation update 10.67.1.71 --old-device-gone --without-node n3")
}
