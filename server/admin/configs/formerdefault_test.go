package configs_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// A configuration of release 0.1.0 gets no default route in option 121 until a text is applied again, before
// or after the upgrade is finalized. Editing a reservation changes neither the default nor the comments.
func TestConfig_FormerDefault(t *testing.T) {
	const text = `# Cameras have no default route.
subnets:
  - prefix: 10.67.0.0/16
    options: {routers: [10.67.0.1], 121: "hex:100a440a430001"}
    reservations: [{hardware: "02:67:00:00:00:02", address: 10.67.0.101}]
`
	for _, finalized := range []bool{false, true} {
		cluster := admintest.SampleAt(t, feature.Defaults-1)
		admintest.ApplyAsColleague(t, cluster, text)
		conn := admintest.Connect(t, cluster)
		want := func(when string, adds bool) {
			t.Helper()
			cluster.Read(func(v storage.View) {
				if got := v.Config().Subnets()[0].Effective.Layout.AddDefaultTo121; got != adds {
					t.Errorf("finalized: %v, %s: adds a default route: %v, want %v", finalized, when, got, adds)
				}
			})
		}
		if finalized {
			admintest.Raise(t, cluster, storage.Level)
		}
		want("as stored", false)
		_, err := adminv1.NewReservationServiceClient(conn).UpdateReservation(admintest.Deadline(t),
			&adminv1.UpdateReservationRequest{
				Key: "10.67.0.101", Reservation: &adminv1.Reservation{Hostname: "scanner"},
				UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"hostname"}},
			})
		admintest.WantCode(t, err, codes.OK)
		want("after an edit", false)
		client := adminv1.NewConfigServiceClient(conn)
		now, err := client.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{})
		source := now.GetRevision().GetSource()
		if err != nil || !strings.Contains(source, "# Cameras") {
			t.Fatalf("got %q, %v, want the text with its comment", source, err)
		}
		diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: source})
		if err != nil || len(diff.GetChanges()) != 1 || !strings.Contains(diff.GetChanges()[0].GetPath(), "121") {
			t.Errorf("got %v, %v, want the changed default", diff, err)
		}
		_, err = client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: source})
		admintest.WantCode(t, err, codes.OK)
		want("after an apply", true)
	}
}
