package admin_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// cutLength is a little longer than the bookings of the sample.
const cutLength = 2*time.Hour + time.Minute

// cutOff is a node that has lost its peers while cut is set.
type cutOff struct {
	*admintest.Cluster
	cut atomic.Bool
	// behind is set while the node's last entry is cutLength old.
	behind atomic.Bool
	// refused receives a value for each barrier that fails, if there is room.
	refused chan struct{}
}

func newCutOff(t *testing.T) *cutOff {
	c := &cutOff{Cluster: admintest.Sample(t), refused: make(chan struct{}, 1)}
	c.cut.Store(true)
	return c
}

func (c *cutOff) Wall(i lease.Instant) time.Time {
	if c.behind.Load() {
		return time.Now().Add(-cutLength)
	}
	return c.Cluster.Wall(i)
}

func (c *cutOff) Barrier(context.Context) error {
	if !c.cut.Load() {
		return nil
	}
	select {
	case c.refused <- struct{}{}:
	default:
	}
	return storage.ErrNoLeader
}

// Propose fails at once, unless a real node would wait for ever.
func (c *cutOff) Propose(ctx context.Context, command storage.Command) (storage.Result, error) {
	if !c.cut.Load() {
		return c.Cluster.Propose(ctx, command)
	}
	if _, ends := ctx.Deadline(); !ends {
		return storage.Result{}, status.Error(codes.Internal, "the proposal has no time limit")
	}
	return storage.Result{}, storage.ErrNoLeader
}

// outlastBookings lets the bookings of the sample end while the node is cut off, and waits for a scan. The
// node then returns, and learns that the majority has renewed the lease of 10.67.1.5.
func (c *cutOff) outlastBookings(t *testing.T) {
	t.Helper()
	c.behind.Store(true)
	for range 2 { // The first value may be from before.
		select {
		case <-c.refused:
		case <-admintest.Deadline(t).Done():
			t.Fatal("the node looks for expiries without asking the leader")
		}
	}
	c.behind.Store(false)
	c.Advance(cutLength / 2)
	c.Apply(admintest.Bind(admintest.Client(5, "laptop"), "10.67.0.0/16", "10.67.1.5"))
	c.Advance(cutLength / 2)
	c.cut.Store(false)
}

func TestWatchEvents_OnlyACurrentNodeReportsAnExpiry(t *testing.T) {
	t.Parallel()
	c := newCutOff(t)
	leases := []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE}
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{Kinds: leases})
	c.outlastBookings(t)
	l.Want("10.67.1.5 renewed: laptop 02:67:00:00:00:05", "10.68.0.11 expired: camera 02:67:00:00:00:08")
}

func TestWatchLeases_OnlyACurrentNodeReportsAnExpiry(t *testing.T) {
	t.Parallel()
	c := newCutOff(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	stream, err := client.WatchLeases(admintest.Deadline(t), &adminv1.WatchLeasesRequest{Search: "laptop"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Header(); err != nil {
		t.Fatal(err)
	}
	c.outlastBookings(t)
	got, err := stream.Recv()
	if err != nil || got.GetLease().GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND {
		t.Errorf("got %v, %v, want the renewed lease", got, err)
	}
}

func TestCreateBackup_FailsWithoutAQuorum(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewBackupServiceClient(admintest.Connect(t, newCutOff(t)))
	for kind, after := range map[string][]*adminv1.BackupEnd{"full": nil, "incremental": {{Index: 1}}} {
		req := &adminv1.CreateBackupRequest{Recipients: []string{key.Recipient().String()}, After: after}
		stream, err := client.CreateBackup(t.Context(), req) // The timer of a scheduled backup sets no deadline.
		if err == nil {
			_, err = stream.Recv()
		}
		if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "--stale") {
			t.Errorf("%s: got %v, want a lost quorum and the advice --stale", kind, err)
		}
	}
}
