package admin_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
)

func TestBudget_RefusesOnlyWhatDoesNotFit(t *testing.T) {
	var memory atomic.Int64
	memory.Store(1 << 40)
	socket, ctx := filepath.Join(t.TempDir(), "s"), admintest.Deadline(t)
	c := admintest.Sample(t)
	admin.SetMemory(admintest.Serve(t, admin.Options{Cluster: c, Socket: socket}), memory.Load)
	conn := admintest.Dial(t, grpc.WithContextDialer(admintest.DialUnix(socket)), grpc.WithTransportCredentials(insecure.NewCredentials()))
	configs := adminv1.NewConfigServiceClient(conn)
	large := admintest.Source + strings.Repeat("#"+strings.Repeat("x", 999)+"\n", 2200)
	applied, err := configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: large})
	if err != nil {
		t.Fatal(err)
	}
	memory.Store(1 << 20)
	refused := func(_ any, err error) {
		t.Helper()
		if got := admintest.WantCode(t, err, codes.ResourceExhausted); !strings.Contains(fmt.Sprint(got), "more memory") {
			t.Errorf("got %v, want the remedy", got)
		}
	}
	refused(configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: large}))
	refused(configs.DiffConfig(ctx, &adminv1.DiffConfigRequest{Source: "[" + strings.Repeat("a,", 20_000) + "]"}))
	refused(configs.RollbackConfig(ctx, &adminv1.RollbackConfigRequest{Revision: applied.GetRevision()}))
	refused(configs.GetConfig(ctx, &adminv1.GetConfigRequest{}))
	refused(configs.ListRevisions(ctx, &adminv1.ListRevisionsRequest{Changes: true}))
	refused(adminv1.NewSubnetServiceClient(conn).DraftSubnet(ctx, &adminv1.DraftSubnetRequest{Prefix: "10.99.0.0/24"}))
	refused(adminv1.NewReservationServiceClient(conn).ImportReservations(ctx, &adminv1.ImportReservationsRequest{
		Table: []byte(strings.Repeat("10.67.0.9,02:67:00:00:00:09\n", 10_000)),
	}))
	key, err := age.GenerateX25519Identity()
	admintest.WantCode(t, err, codes.OK)
	recipient := key.Recipient().String()
	stream, err := adminv1.NewBackupServiceClient(conn).CreateBackup(ctx, &adminv1.CreateBackupRequest{Recipients: []string{recipient}})
	admintest.WantCode(t, err, codes.OK)
	refused(stream.Recv())
	if d, err := configs.DiffConfig(ctx, admintest.OtherDomainDiff()); err != nil || d.GetRehearsal().GetFailure() != "" {
		t.Errorf("a small text: got %v, %v; want a forecast", d, err)
	}
	_, err = configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: admintest.Source})
	admintest.WantCode(t, err, codes.OK)
	onLargeBase := fmt.Sprintf("# Revision %d of the configuration\n%s", applied.GetRevision(), admintest.Source)
	refused(configs.DiffConfig(ctx, &adminv1.DiffConfigRequest{Source: onLargeBase}))
	refused(configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: onLargeBase}))
}
