package reservations_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// A program that reads a revision and sends it with its change loses nobody's change of a record, and succeeds
// after reading again. This holds whether or not all calls are in the same second.
func TestRecords_ExpectedRevision(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Minute} {
		cluster := admintest.Sample(t)
		client := adminv1.NewReservationServiceClient(admintest.Connect(t, cluster))
		const key = "10.67.0.120"
		read := func() *uint64 {
			t.Helper()
			list, err := client.ListReservations(admintest.Deadline(t), &adminv1.ListReservationsRequest{})
			admintest.WantCode(t, err, codes.OK)
			return &list.Revision
		}
		rename := func(name string, expected *uint64, want codes.Code) *uint64 {
			t.Helper()
			cluster.Advance(pause)
			resp, err := client.UpdateReservation(admintest.Deadline(t), &adminv1.UpdateReservationRequest{
				Key: key, Reservation: &adminv1.Reservation{Hostname: name}, ExpectedRevision: expected,
				UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"hostname"}}, Comment: "ticket " + name,
			})
			admintest.WantCode(t, err, want)
			return new(resp.GetRevision())
		}
		cluster.Advance(pause)
		_, err := client.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{Address: key, Hardware: []string{"02:67:00:00:01:20"}},
		})
		admintest.WantCode(t, err, codes.OK)
		first := read()
		rename("a", new(uint64(99)), codes.FailedPrecondition)
		second := rename("a", first, codes.OK)
		rename("b", first, codes.FailedPrecondition)
		third := rename("b", second, codes.OK)
		if got := rename("theirs", nil, codes.OK); *got != *third {
			t.Errorf("revision %d after a change without a guard, want %d", *got, *third)
		}
		_, err = client.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: key, ExpectedRevision: third})
		admintest.WantCode(t, err, codes.FailedPrecondition)
		rename("c", third, codes.FailedPrecondition)
		rename("c", read(), codes.OK)
		var subjects []string
		cluster.Read(func(v storage.View) {
			trail := v.Trail()
			for _, r := range trail.Records() {
				subjects = append(subjects, r.Subject)
			}
		})
		if all := strings.Join(subjects, "; "); !strings.Contains(all, "hostname theirs instead of b (ticket theirs)") {
			t.Errorf("the audit trail lacks the comment: %s", all)
		}
	}
}
