package admin_test

import (
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage/lease"
)

// Paging returns all names for any page size, and keeps the names of one address on one page.
func TestListNames_ByPage(t *testing.T) {
	cluster := sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewNameServiceClient(serve(t, cluster))
	var want string
	for _, size := range []int32{0, 1, 2, 3, 7} {
		var got []string
		req := &adminv1.ListNamesRequest{PageSize: size}
		for {
			page, err := client.ListNames(deadline(t), req)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range page.GetNames() {
				got = append(got, n.GetName()+" "+n.GetAddress())
			}
			if req.PageToken = page.GetNextPageToken(); req.PageToken == "" {
				break
			}
		}
		if all := strings.Join(got, "\n"); want == "" {
			want = all
		} else if all != want {
			t.Errorf("by %d:\n%s\nwant\n%s", size, all, want)
		}
	}
}

// The names of nodes are not written to zones on DNS servers, and are not reported as pending.
func TestListNames_OfNodes(t *testing.T) {
	cluster := sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewNameServiceClient(serve(t, cluster))
	page, err := client.ListNames(deadline(t), &adminv1.ListNamesRequest{Search: "n1."})
	if err != nil || len(page.GetNames()) == 0 {
		t.Fatal(page, err)
	}
	if got := page.GetNames()[0].GetTrouble(); !strings.Contains(got, "does not write the names of its nodes") {
		t.Errorf("of %s it says %q", page.GetNames()[0].GetName(), got)
	}
}

// hourAgoCluster is a cluster that converts every instant to one hour ago.
type hourAgoCluster struct{ *admintest.Cluster }

// Wall implements admin.Cluster.
func (hourAgoCluster) Wall(lease.Instant) time.Time { return time.Now().Add(-time.Hour) }

// A zone that could not be updated for a long time is an impairment, which doctor, status and alarms report.
func TestImpairments_ZoneInTrouble(t *testing.T) {
	cluster := sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	if n := admin.CountImpairments(admin.Impairments(hourAgoCluster{cluster}, admin.Exchanges{}))[admin.ImpairedZone]; n != 1 {
		t.Errorf("%d zones in trouble, want 1", n)
	}
}
