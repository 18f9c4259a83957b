package accounts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// The audit log describes changes in the sentences of the history. An export omits the sentences, so that
// earlier releases can verify it.
func TestAudit_Descriptions(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	ctx, configs := admintest.Deadline(t), adminv1.NewConfigServiceClient(conn)
	many := admintest.Source
	for i := range 20 {
		many += fmt.Sprintf("  - prefix: 10.70.%d.0/24\n", i)
	}
	for i, err := range []error{
		admintest.ErrorOf(configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: strings.Replace(admintest.Source, "24h", "12h", 1)})),
		admintest.ErrorOf(configs.RollbackConfig(ctx, &adminv1.RollbackConfigRequest{Revision: 1})),
		admintest.ErrorOf(adminv1.NewReservationServiceClient(conn).CreateReservation(ctx, &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{Address: "10.67.0.7", Hardware: []string{"02:67:00:00:00:77"}, Name: "room 3: fax"},
		})),
		admintest.ErrorOf(configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: many})),
	} {
		if err != nil {
			t.Fatalf("change %d: %v", i, err)
		}
	}
	api := adminv1.NewAccessServiceClient(conn)
	list, err := api.ListAudit(ctx, &adminv1.ListAuditRequest{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range list.GetRecords() {
		got = append(got, r.GetDescription())
	}
	want := []string{
		"reservation 10.67.0.7 for room 3: fax added", "revision 3, a rollback: lease.max changed from 12h to 24h",
		"revision 2: lease.max changed from 24h to 12h",
	}
	if !slices.Equal(got[1:], want) || !strings.HasSuffix(got[0], "subnet 10.70.9.0/24 added; 10 more") {
		t.Errorf("got %q, want 10 of 20 subnets, followed by %q", got, want)
	}
	for _, r := range admintest.ExportedAudit(t, api, 0) {
		if r.Description != nil {
			t.Errorf("the export has the description %q", r.GetDescription())
		}
	}
}
