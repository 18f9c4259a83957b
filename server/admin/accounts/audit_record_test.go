package accounts_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// The audit record of a bulk change names only a few reservations. The node's history has all of them.
func TestGetAuditRecord(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	audit := adminv1.NewAccessServiceClient(conn)
	change := func(hosts ...string) *adminv1.AuditRecord {
		t.Helper()
		req := &adminv1.ChangeReservationsRequest{}
		for i, host := range hosts {
			req.Changes = append(req.Changes, &adminv1.ReservationChange{Reservation: &adminv1.Reservation{
				Address: fmt.Sprintf("10.67.9.%d", 10*len(hosts)+i), Hostname: host,
				Hardware: []string{fmt.Sprintf("02:67:09:00:%02x:%02x", len(hosts), i)},
			}})
		}
		if _, err := adminv1.NewReservationServiceClient(conn).ChangeReservations(admintest.Deadline(t), req); err != nil {
			t.Fatal(err)
		}
		list, err := audit.ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{PageSize: 1})
		if err != nil {
			t.Fatal(err)
		}
		return list.GetRecords()[0]
	}
	change("scanner-1", "scanner-2")
	c.Advance(60e9)
	var hosts []string
	for i := range 9 {
		hosts = append(hosts, fmt.Sprint("printer-", i+1))
	}
	r := change(hosts...)
	const want = "9 reservations: 9 new (printer-1, printer-2, printer-3, printer-4, printer-5, printer-6 and 3 more)"
	if r.GetSubject() != want {
		t.Errorf("%q, want %q", r.GetSubject(), want)
	}
	resp, err := audit.GetAuditRecord(admintest.Deadline(t), &adminv1.GetAuditRecordRequest{Number: r.GetNumber()})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for i, e := range resp.GetReservations() {
		if e.GetKind() != adminv1.ReservationEventKind_RESERVATION_EVENT_KIND_CREATED || e.GetAddress() != fmt.Sprint("10.67.9.", 90+i) {
			t.Errorf("%v", e)
		}
		got = append(got, e.GetHostname())
	}
	if strings.Join(got, " ") != strings.Join(hosts, " ") {
		t.Errorf("all are %q, want %q", got, hosts)
	}
	_, err = audit.GetAuditRecord(admintest.Deadline(t), &adminv1.GetAuditRecordRequest{Number: 4711})
	admintest.WantCode(t, err, codes.NotFound)
}
