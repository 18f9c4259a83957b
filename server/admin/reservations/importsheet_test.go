package reservations_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/devicetable"
	"port67/storage"
	"port67/test/bulk"
)

// rowsOf formats the results of the rows, one per line.
func rowsOf(resp *adminv1.ImportReservationsResponse) string {
	var b strings.Builder
	for _, r := range resp.GetRows() {
		fmt.Fprintf(&b, "%d %s", r.GetRow(), strings.ToLower(strings.TrimPrefix(r.GetResult().String(), "IMPORTED_ROW_RESULT_")))
		for _, c := range r.GetChanges() {
			fmt.Fprintf(&b, " %s %q→%q", c.GetField(), c.GetBefore(), c.GetAfter())
		}
		for _, p := range r.GetProblems() {
			fmt.Fprintf(&b, " %s: %s", p.GetColumn(), p.GetText())
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// TestImportReservations repeatedly imports a list that is maintained in a spreadsheet.
func TestImportReservations(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
	for _, step := range []struct{ name, table, want string }{
		{
			"new devices", "ip,mac,name,note\n10.67.0.5,02:67:00:00:01:05,A,x\n10.67.0.6,02:67:00:00:01:06,B,\n10.67.0.100,02:67:00:00:00:01,,\n",
			"2 added\n3 added\n4 unchanged\n",
		},
		{"the same again", "mac,ip\n02-67-00-00-01-05,10.67.0.5\n", "2 unchanged\n"},
		{
			"two devices swap their addresses, and one has another name", "mac,ip,name\n02:67:00:00:01:05,10.67.0.6,A\n02:67:00:00:01:06,10.67.0.5,C\n",
			"2 changed address \"10.67.0.5\"→\"10.67.0.6\"\n3 changed address \"10.67.0.6\"→\"10.67.0.5\" name \"B\"→\"C\"\n",
		},
		{
			"another device at the address", "mac,ip\n02:67:00:00:01:07,10.67.0.5\n",
			"2 changed hardware \"02:67:00:00:01:06\"→\"02:67:00:00:01:07\"\n",
		},
		{"only a note", "ip,note\n10.67.0.5,y\n", "2 changed note \"\"→\"y\"\n"},
	} {
		req := &adminv1.ImportReservationsRequest{Table: []byte(step.table), ValidateOnly: true}
		shown, err := client.ImportReservations(admintest.Deadline(t), req)
		if err != nil || rowsOf(shown) != step.want {
			t.Fatalf("%s: got %v\n%swant\n%s", step.name, err, rowsOf(shown), step.want)
		}
		req.ValidateOnly, req.Plan = false, shown.GetPlan()
		if done, err := client.ImportReservations(admintest.Deadline(t), req); err != nil || rowsOf(done) != step.want {
			t.Fatalf("%s: another thing was done than shown: %v\n%s", step.name, err, rowsOf(done))
		}
		if done, err := client.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{Table: req.GetTable()}); err != nil ||
			int(done.GetUnchanged()) != len(done.GetRows()) {
			t.Errorf("%s: the table changes something a second time: %v\n%s", step.name, err, rowsOf(done))
		}
		if _, err := client.ImportReservations(admintest.Deadline(t), req); step.name != "the same again" {
			admintest.WantCode(t, err, codes.FailedPrecondition) // The plan is out of date.
		}
	}

	// Importing an export changes nothing.
	list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if err := devicetable.Write(&file, list.GetReservations()); err != nil {
		t.Fatal(err)
	}
	again, err := client.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{Table: file.Bytes()})
	if err != nil || int(again.GetUnchanged()) != len(list.GetReservations()) {
		t.Errorf("got %v\n%sof\n%s", err, rowsOf(again), file.String())
	}
}

// Each refused row has its reason. The other rows are imported only on request.
func TestImportReservations_Refused(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
	req := &adminv1.ImportReservationsRequest{ValidateOnly: true, Table: []byte("ip,subnet,mac,hostname\n" +
		"10.67.0.5,,02:67:00:00:01:05,\n" +
		"10.67.0.5,,02:67:00:00:01:06,\n" +
		"10.67.0.7,,02:67:00:00:01:07,\n" +
		"10.67.0.8,,02:67:00:00:01:07,\n" +
		"192.0.2.1,,02:67:00:00:01:08,\n" +
		"10.67.0.9,10.68.0.0/24,02:67:00:00:01:09,\n" +
		",,02:67:00:00:01:0a,\n" +
		",10.68.0.0,02:67:00:00:01:0b,\n" +
		"10.67.0.100,,02:67:00:00:01:0c,\n" +
		"10.67.0.0,,02:67:00:00:01:0d,\n" +
		"10.67.0.12,,,\n" +
		"10.67.0.13,,02:67:00:00:01:0e,Printer 1\n")}
	want := `2 refused ip: 10.67.0.5 is also in row 3: keep one
3 refused ip: 10.67.0.5 is also in row 2: keep one
4 refused mac: the device is also in row 5: keep one
5 refused mac: the device is also in row 4: keep one
6 refused subnet: 192.0.2.1 is in no subnet of the configuration: add the subnet first
7 refused ip: 10.67.0.9 lies outside 10.68.0.0/24, the subnet of the row: correct one of them
8 refused : neither an address nor a subnet: add one of them, or give a default subnet for the import
9 added
10 refused : the reservation of 10.67.0.100 is in the configuration file, and differs in hardware: change it there, or delete it there and import the table again
11 refused ip: 10.67.0.0 is the network or broadcast address of 10.67.0.0/16
12 refused mac: no identifier: specify hardware, client-id or duid, or circuit-id, remote-id or relay-id
13 refused hostname: "Printer 1" is not a host name: ' ' is not a letter, digit or hyphen
`
	resp, err := client.ImportReservations(admintest.Deadline(t), req)
	if err != nil || rowsOf(resp) != want {
		t.Fatalf("got %v\n%swant\n%s", err, rowsOf(resp), want)
	}
	req.ValidateOnly = false
	_, err = client.ImportReservations(admintest.Deadline(t), req)
	admintest.WantCode(t, err, codes.InvalidArgument)
	req.LeaveRefused, req.Plan = true, resp.GetPlan()
	resp, err = client.ImportReservations(admintest.Deadline(t), req)
	if err != nil || rowsOf(resp) != want {
		t.Fatalf("got %v\n%s", err, rowsOf(resp))
	}
	made := slices.IndexFunc(resp.GetRows(), func(r *adminv1.ImportedRow) bool { return r.GetReservation().GetNumber() != 0 })
	if a := resp.GetRows()[made].GetReservation().GetAddress(); !strings.HasPrefix(a, "10.68.0.") {
		t.Errorf("the cluster chose %s, want an address of 10.68.0.0/24", a)
	}
}

// A table that is too large for one command is imported in batches, within the test's deadline.
func TestImportReservations_InSteps(t *testing.T) {
	bulk.Postpone(t)
	cluster := admintest.Sample(t)
	client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
	table := bytes.NewBufferString("ip,mac\n")
	const rows = storage.ReservationChangesMax + 1
	for i := range rows {
		fmt.Fprintf(table, "10.67.%d.%d,02:67:01:%02x:%02x:%02x\n", 2+i/250, 1+i%250, i>>16, i>>8&255, i&255)
	}
	unbounded := grpc.MaxCallRecvMsgSize(32 << 20)
	resp, err := client.ImportReservations(t.Context(), &adminv1.ImportReservationsRequest{Table: table.Bytes()}, unbounded)
	if err != nil || resp.GetAdded() != rows || resp.GetSteps() != 2 {
		t.Fatalf("%d added in %d steps, %v, want %d in 2", resp.GetAdded(), resp.GetSteps(), err, rows)
	}
	resp, err = client.ImportReservations(t.Context(), &adminv1.ImportReservationsRequest{Table: table.Bytes()}, unbounded)
	if err != nil || resp.GetUnchanged() != rows || resp.GetSteps() != 0 {
		t.Errorf("the same again: %d of %d unchanged, %v", resp.GetUnchanged(), rows, err)
	}
}
