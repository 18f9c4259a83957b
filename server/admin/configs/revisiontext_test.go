package configs_test

import (
	"slices"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// On request, the list of revisions describes the changes of each revision.
func TestListRevisions_Changes(t *testing.T) {
	c := admintest.Sample(t)
	source := admintest.Source
	for _, change := range [][2]string{
		{"- range: 10.68.0.10-10.68.0.19", "- range: 10.68.0.10-10.68.0.99"},
		{"max: 24h", "max: 12h"}, {"hostname: printer", "hostname: plotter"},
	} {
		source = strings.Replace(source, change[0], change[1], 1)
		admintest.ApplyAsColleague(t, c, source)
	}
	api := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
	want := [][]string{
		{"hostname of reservation of hardware 02:67:00:00:00:01 of 10.67.0.0/16 changed from printer to plotter"},
		{"lease.max changed from 24h to 12h"},
		{"pool 10.68.0.10-10.68.0.99 of 10.68.0.0/24 added", "pool 10.68.0.10-10.68.0.19 of 10.68.0.0/24 removed"},
	}
	for _, wanted := range []bool{false, true} {
		resp, err := api.ListRevisions(admintest.Deadline(t), &adminv1.ListRevisionsRequest{Changes: wanted})
		if err != nil || len(resp.GetRevisions()) != 4 {
			t.Fatalf("%v, %v", resp, err)
		}
		for i, r := range resp.GetRevisions() {
			switch {
			case !wanted && r.GetChanges() != nil:
				t.Errorf("revision %d: %q, although nobody asked", r.GetRevision(), r.GetChanges())
			case wanted && i < len(want) && !slices.Equal(r.GetChanges(), want[i]):
				t.Errorf("revision %d: %q, want %q", r.GetRevision(), r.GetChanges(), want[i])
			case wanted && i == 3 && !slices.Contains(r.GetChanges(), "subnet 10.68.0.0/24 added"):
				t.Errorf("the first revision: %q, want all that it has", r.GetChanges())
			}
		}
	}
}
