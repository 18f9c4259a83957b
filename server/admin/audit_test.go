package admin_test

import (
	"errors"
	"io"
	"net/netip"
	"testing"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/access"
)

// Every change has an audit record, regardless of its outcome. Other calls have none.
func TestAudit_EveryChange(t *testing.T) {
	auditEveryChange(t, admintest.Sample(t), [][4]string{
		{"ada", "LeaseService/ReleaseLease", "lease 10.67.1.5", "granted"},
		{"ada", "ReservationService/CreateReservation", "reservation 10.67.0.101 for scanner", "granted"},
		{"ada", "ClusterService/DrainNode", "node n2", "begun"},
		{"ada", "ClusterService/DrainNode", "node n2", "granted"},
		{"ada", "ClusterService/CreateToken", "token for a node, for 1h0m0s", "begun"},
		{"ada", "ClusterService/CreateToken", "token for a node, for 1h0m0s", "granted"},
		{"ada", "LeaseService/ImportLeases", "0 leases", "begun"},
		{"ada", "LeaseService/ImportLeases", "0 leases", "granted"},
		{"ada", "LeaseService/ReleaseLease", "lease 10.68.0.11", "no_such_lease"},
	})
}

// Below feature.Conclusions, the end of an action has no record.
func TestAudit_EveryChangeBeforeConclusions(t *testing.T) {
	auditEveryChange(t, admintest.SampleAt(t, feature.Conclusions-1), [][4]string{
		{"ada", "LeaseService/ReleaseLease", "lease 10.67.1.5", "granted"},
		{"ada", "ReservationService/CreateReservation", "reservation 10.67.0.101 for scanner", "granted"},
		{"ada", "ClusterService/DrainNode", "node n2", "begun"},
		{"ada", "ClusterService/CreateToken", "token for a node, for 1h0m0s", "begun"},
		{"ada", "LeaseService/ImportLeases", "0 leases", "begun"},
		{"ada", "LeaseService/ReleaseLease", "lease 10.68.0.11", "no_such_lease"},
	})
}

// auditEveryChange makes changes of several kinds, and expects these authors, methods, subjects and outcomes.
func auditEveryChange(t *testing.T, cluster *admintest.Cluster, want [][4]string) {
	conn := admintest.Connect(t, cluster)
	admintest.AddAccount(t, adminv1.NewAccessServiceClient(conn), "ada", adminv1.Role_ROLE_ADMINISTRATOR)
	ctx := admintest.Login(t, conn, "ada")
	root, leases := adminv1.NewAccessServiceClient(conn), adminv1.NewLeaseServiceClient(conn)
	nodes := adminv1.NewClusterServiceClient(conn)
	for name, err := range map[string]error{
		"read": admintest.ErrorOf(leases.ListLeases(ctx, &adminv1.ListLeasesRequest{})),
		"dry run": admintest.ErrorOf(leases.ReleaseLease(ctx,
			&adminv1.ReleaseLeaseRequest{Address: "10.67.1.5", ValidateOnly: true})),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i, err := range []error{
		admintest.ErrorOf(leases.ReleaseLease(ctx, &adminv1.ReleaseLeaseRequest{Address: "10.67.1.5"})),
		admintest.ErrorOf(adminv1.NewReservationServiceClient(conn).CreateReservation(ctx, admintest.ScannerRequest("10.67.0.101"))),
		admintest.ErrorOf(nodes.DrainNode(ctx, &adminv1.DrainNodeRequest{Node: "n2"})),
		admintest.ErrorOf(nodes.CreateToken(ctx, &adminv1.CreateTokenRequest{})),
		admintest.ErrorOf(leases.ImportLeases(ctx, &adminv1.ImportLeasesRequest{})),
	} {
		if err != nil {
			t.Errorf("change %d: %v", i, err)
		}
	}
	cluster.Before(func() { cluster.Apply(storage.DeleteLease{Addr: netip.MustParseAddr("10.68.0.11"), Force: true}) })
	_, err := leases.DeleteLease(ctx, &adminv1.DeleteLeaseRequest{Address: "10.68.0.11", Force: true})
	admintest.WantCode(t, err, codes.NotFound)
	if _, err := root.Logout(ctx, &adminv1.LogoutRequest{}); err != nil {
		t.Error(err)
	}

	var got [][4]string
	for _, r := range admintest.ExportedAudit(t, root, 1) {
		got = append(got, [4]string{r.GetAuthor(), r.GetMethod(), r.GetSubject(), r.GetOutcome()})
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("changes (-), records (+):\n%s", diff)
	}
	var trail access.Trail
	cluster.Read(func(v storage.View) { trail = v.Trail() })
	if n := access.Verify(trail.Records()); n != 0 || len(trail.Records()) != len(want)+1 {
		t.Errorf("%d records, broken at %d", len(trail.Records()), n)
	}
	newest, err := root.ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{PageSize: 2, Author: "ada", Search: "lease"})
	if err != nil || len(newest.GetRecords()) != 2 || newest.GetRecords()[0].GetNumber() != uint64(len(want)+1) ||
		newest.GetNextPageToken() == "" {
		t.Errorf("the newest two about leases: %v, %v", newest, err)
	}
	next, err := root.ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{
		PageSize: 2, Author: "ada", Search: "lease", PageToken: newest.GetNextPageToken(),
	})
	if err != nil || len(next.GetRecords()) != 1 || next.GetRecords()[0].GetNumber() != 2 || next.GetNextPageToken() != "" {
		t.Errorf("the rest: %v, %v", next, err)
	}
}

// A backup contains the cluster's keys, so requesting a stale backup must not bypass the audit trail.
func TestAudit_StaleBackup(t *testing.T) {
	cluster := admintest.Sample(t)
	conn := admintest.Connect(t, cluster)
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, lost := range []error{nil, storage.ErrNoLeader} {
		cluster.Lose(lost)
		stream, err := adminv1.NewBackupServiceClient(conn).CreateBackup(admintest.Deadline(t), &adminv1.CreateBackupRequest{
			Recipients: []string{key.Recipient().String()}, Stale: true,
		})
		for err == nil {
			_, err = stream.Recv()
		}
		if !errors.Is(err, io.EOF) {
			t.Errorf("with the quorum %v: %v", lost, err)
		}
	}
	cluster.Lose(nil)
	records := admintest.ExportedAudit(t, adminv1.NewAccessServiceClient(conn), 0)
	var got []string
	for _, r := range records {
		got = append(got, r.GetMethod()+" "+r.GetOutcome())
	}
	want := []string{"BackupService/CreateBackup begun", "BackupService/CreateBackup granted"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the backup that could be recorded (-), records (+):\n%s", diff)
	}
}

func TestAudit_AFinishedActionIsNotListedAsBegun(t *testing.T) {
	cluster := admintest.Sample(t)
	conn := admintest.ConnectWith(t, admin.Options{Cluster: cluster})
	_, err := adminv1.NewClusterServiceClient(conn).DrainNode(admintest.Deadline(t), &adminv1.DrainNodeRequest{Node: "n2"})
	if err != nil {
		t.Fatal(err)
	}
	root := adminv1.NewAccessServiceClient(conn)
	list, err := root.ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{})
	if err != nil || len(list.GetRecords()) != 1 || list.GetRecords()[0].GetOutcome() != "granted" {
		t.Errorf("listed: %v, %v; want one granted record", list, err)
	}
	if all := admintest.ExportedAudit(t, root, 0); len(all) != 2 || all[0].GetOutcome() != "begun" {
		t.Errorf("exported: %v; want the beginning and the end", all)
	}
}
