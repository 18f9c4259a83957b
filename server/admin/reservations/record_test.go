package reservations_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// TestRecords creates a list of devices in one call, and then finds, changes and deletes them. The
// configuration stays unchanged.
func TestRecords(t *testing.T) {
	cluster := admintest.Sample(t)
	conn := admintest.Connect(t, cluster)
	client := adminv1.NewReservationServiceClient(conn)
	req := &adminv1.ChangeReservationsRequest{ValidateOnly: true}
	for n := range 12 {
		req.Changes = append(req.Changes, &adminv1.ReservationChange{ChooseAddress: n%2 == 0, Reservation: &adminv1.Reservation{
			Subnet: "10.67.0.0/16", Hardware: []string{fmt.Sprintf("02:67:00:00:01:%02x", n)}, Name: fmt.Sprint("Printer ", n),
			Note: "Floor 3", Labels: map[string]string{"rack": "b12"},
		}})
		if n%2 == 1 {
			req.Changes[n].Reservation.Address = fmt.Sprint("10.67.200.", n)
		}
	}
	req.Changes[11].Reservation.Address = "10.67.200.9"
	resp, err := client.ChangeReservations(admintest.Deadline(t), req)
	if err != nil || len(resp.GetProblems()) != 1 || resp.GetProblems()[0].GetIndex() != 11 {
		t.Fatalf("got %v, %v, want one problem with the last", resp, err)
	}
	req.ValidateOnly = false
	if _, err = client.ChangeReservations(admintest.Deadline(t), req); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "12 of 12: 10.67.200.9 is listed twice") {
		t.Errorf("got %v", err)
	}
	req.Changes[11].Reservation.Address = "10.67.200.11"
	if resp, err = client.ChangeReservations(admintest.Deadline(t), req); err != nil || len(resp.GetReservations()) != 12 {
		t.Fatalf("got %v, %v", resp, err)
	}
	for _, r := range resp.GetReservations() {
		if r.GetAddress() == "" || r.GetNumber() == 0 || r.GetCreatedBy() == "" {
			t.Errorf("made %v", r)
		}
	}
	found, token := 0, ""
	for range 20 {
		list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{PageSize: 5, PageToken: token, Search: "rack=B12"})
		if err != nil {
			t.Fatal(err)
		}
		found += len(list.GetReservations())
		if token = list.GetNextPageToken(); token == "" {
			break
		}
	}
	if found != 12 {
		t.Errorf("%d reservations found by their label, want 12", found)
	}
	changed, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
		Key: "10.67.200.3", Reservation: &adminv1.Reservation{Name: "Scanner", Address: "10.67.200.33"},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"name", "address"}},
	})
	if r := changed.GetReservation(); err != nil || r.GetName() != "Scanner" || r.GetAddress() != "10.67.200.33" || r.GetNote() != "Floor 3" {
		t.Errorf("got %v, %v", changed, err)
	}
	if _, err := client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "02:67:00:00:01:03"}); err != nil {
		t.Error(err)
	}
	made, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{Subnet: "10.67.0.0/16", Hardware: []string{"02:67:00:00:01:99"}}, ChooseAddress: true,
	})
	if err != nil || made.GetReservation().GetAddress() == "" || made.GetRevision() != 1 {
		t.Errorf("got %v, %v, want an address and the configuration as it was", made, err)
	}
	_, err = client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{ExpectedRevision: new(uint64(1)), Reservation: &adminv1.Reservation{
		Address: "10.67.200.77", Hardware: []string{"02:67:00:00:01:77"}, Name: "lost in the configuration",
	}})
	admintest.WantCode(t, err, codes.InvalidArgument)
	_, err = client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{ChooseAddress: true,
		Reservation: &adminv1.Reservation{Subnet: "10.67.0.0/16", Class: []string{"pxe"}},
	})
	if s := admintest.WantCode(t, err, codes.InvalidArgument); !strings.Contains(s.Message(), "choose_address") {
		t.Errorf("got %q, want a refusal of choose_address", s.Message())
	}
	twice := &adminv1.ReservationChange{Delete: true, Reservation: &adminv1.Reservation{Number: 1}}
	_, err = client.ChangeReservations(admintest.Deadline(t), &adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{twice, twice}})
	admintest.WantCode(t, err, codes.InvalidArgument)
	devices := adminv1.NewDeviceServiceClient(conn)
	for _, search := range []string{"printer 5", "10.67.200.5", "02-67-00-00-01-05", "rack=b12"} {
		list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{Search: search})
		if n := len(list.GetReservations()); err != nil || n == 0 || n > 1 && search != "rack=b12" {
			t.Errorf("%s: %d reservations, %v", search, n, err)
		}
		found, err := devices.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: search})
		if n := len(found.GetDevices()); err != nil || n == 0 || n > 1 && search != "rack=b12" {
			t.Errorf("%s: %d devices, %v", search, n, err)
			continue
		}
		if r := found.GetDevices()[0].GetReservations(); len(r) != 1 || r[0].GetNote() != "Floor 3" {
			t.Errorf("%s: %v", search, r)
		}
	}
}

// A refusal names the field that caused it, so that forms can show the error next to the field.
func TestRecords_RefusalNamesItsField(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
	create := func(address, hardware, hostname string) error {
		_, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
			Address: address, Hardware: []string{hardware}, Hostname: hostname,
		}})
		return err
	}
	if err := create("10.67.200.1", "02:67:00:00:02:01", "printer-3"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ field, address, hardware, hostname string }{
		{"address", "10.67.200.1", "02:67:00:00:02:02", ""}, {"hardware", "10.67.200.2", "02:67:00:00:02:01", ""},
		{"hostname", "10.67.200.2", "02:67:00:00:02:02", "-"}, {"address", "192.0.2.1", "02:67:00:00:02:02", ""},
		{"hardware", "10.67.200.2", "02:67", ""},
	} {
		admintest.WantField(t, create(c.address, c.hardware, c.hostname), "reservation."+c.field)
	}
	change := func(validate bool, labels map[string]string, hardware string) (*adminv1.ChangeReservationsResponse, error) {
		return client.ChangeReservations(admintest.Deadline(t), &adminv1.ChangeReservationsRequest{
			ValidateOnly: validate, Changes: []*adminv1.ReservationChange{
				{Reservation: &adminv1.Reservation{Address: "10.67.200.3", Hardware: []string{"02:67:00:00:02:03"}}},
				{Reservation: &adminv1.Reservation{Address: "10.67.200.4", Hardware: []string{hardware}, Labels: labels}},
			},
		})
	}
	for field, c := range map[string]struct {
		labels   map[string]string
		hardware string
	}{
		"labels": {map[string]string{"": "b12"}, "02:67:00:00:02:04"}, "hardware": {nil, "printer"},
	} {
		_, err := change(false, c.labels, c.hardware)
		admintest.WantField(t, err, "changes[1].reservation."+field)
		resp, err := change(true, c.labels, c.hardware)
		if p := resp.GetProblems(); err != nil || len(p) != 1 || p[0].GetIndex() != 1 || p[0].GetField() != field {
			t.Errorf("got %v, %v, want a problem with %s", resp, err, field)
		}
	}
}
