package configs_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// previewEdit returns the request that applies an edit as it was previewed.
func previewEdit(t *testing.T, api adminv1.ConfigServiceClient, edit *adminv1.DraftSubnetRequest,
) *adminv1.ApplyConfigRequest {
	t.Helper()
	edits := []*adminv1.ConfigEdit{{Kind: &adminv1.ConfigEdit_Subnet{Subnet: edit}}}
	preview, err := api.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Edits: edits})
	if err != nil {
		t.Fatal(err)
	}
	return &adminv1.ApplyConfigRequest{Edits: edits, ExpectedDigest: preview.GetDigest()}
}

func TestEdits_ParallelOnesAllSucceed(t *testing.T) {
	const edits = 50
	c := admintest.Sample(t)
	var nodes []adminv1.ConfigServiceClient
	for range 3 {
		nodes = append(nodes, adminv1.NewConfigServiceClient(admintest.Connect(t, c)))
	}
	var requests []*adminv1.ApplyConfigRequest
	for i := range edits {
		edit := &adminv1.DraftSubnetRequest{Prefix: fmt.Sprintf("10.80.%d.0/24", i), Like: "10.68.0.0/24"}
		requests = append(requests, previewEdit(t, nodes[i%3], edit))
	}
	var running sync.WaitGroup
	for i, req := range requests {
		running.Go(func() {
			if _, err := nodes[i%3].ApplyConfig(admintest.Deadline(t), req); err != nil {
				t.Errorf("edit %d: %v", i, err)
			}
		})
	}
	running.Wait()
	c.Read(func(v storage.View) {
		if got := len(v.Config().Subnets()); got != 2+edits {
			t.Errorf("got %d subnets, want %d", got, 2+edits)
		}
	})
}

func TestEdits_AreRefusedIfTheyWouldMakeOtherChanges(t *testing.T) {
	c := admintest.Sample(t)
	api := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
	lease := &adminv1.DraftSubnetRequest{
		Prefix:     "10.67.0.0/16",
		LeaseTime:  "2h",
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"lease_time"}},
	}
	unaffected := previewEdit(t, api, lease)
	affected := previewEdit(t, api, &adminv1.DraftSubnetRequest{Prefix: "10.80.0.0/24", Like: "10.68.0.0/24"})
	admintest.ApplyAsColleague(t, c, strings.Replace(admintest.Source, "10.68.0.19", "10.68.0.99", 1))
	if _, err := api.ApplyConfig(admintest.Deadline(t), affected); err == nil {
		t.Error("the copy of a model that has changed since the preview was applied")
	}
	if _, err := api.ApplyConfig(admintest.Deadline(t), unaffected); err != nil {
		t.Errorf("the edit of another subnet: %v", err)
	}
}
