package events_test

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/history"
)

// The limit counts the selected events, even within one log entry, and does not apply to new events.
func TestWatchEvents_MaxPastEvents(t *testing.T) {
	t.Parallel()
	leases := []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE}
	for name, tc := range map[string]struct {
		req  *adminv1.WatchEventsRequest
		want []string
	}{
		"all": {&adminv1.WatchEventsRequest{}, []string{
			"10.67.1.32 bound: tablet 02:67:00:00:00:20", "node n2 drained",
		}},
		"kind": {&adminv1.WatchEventsRequest{Kinds: leases}, []string{
			"10.67.1.31 bound: tablet 02:67:00:00:00:1f", "10.67.1.32 bound: tablet 02:67:00:00:00:20",
		}},
		"search": {&adminv1.WatchEventsRequest{Kinds: leases, Search: "laptop"}, []string{
			"10.67.1.5 bound: laptop 02:67:00:00:00:05", "2001:db8:67::5 bound: laptop 02:67:00:00:00:05",
		}},
		"fewer than the limit": {&adminv1.WatchEventsRequest{Kinds: leases, Search: "router"}, []string{
			"2001:db8:1000:ab00::/56 bound: router duid:00030001026700000008/pd:1",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := admintest.Sample(t)
			if err := c.AddIPv6(); err != nil {
				t.Fatal(err)
			}
			c.Apply(
				admintest.Bind(admintest.Client(30, "tablet"), "10.67.0.0/16", "10.67.1.30"),
				admintest.Bind(admintest.Client(31, "tablet"), "10.67.0.0/16", "10.67.1.31"),
				admintest.Bind(admintest.Client(32, "tablet"), "10.67.0.0/16", "10.67.1.32"))
			c.Apply(storage.DrainNode{ID: node2, Drained: true})
			tc.req.After, tc.req.MaxPastEvents = "0", 2
			l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), tc.req)
			l.Want(tc.want...)
		})
	}
}

func TestWatchEvents_MaxPastEventsSparesNewEvents(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	c.Lose(storage.ErrNoLeader) // Past events need no quorum.
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{
		After: "0", MaxPastEvents: 1, Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE},
	})
	l.Want("10.67.1.7 declined: 02:67:00:00:00:07")
	c.Lose(nil)
	c.Apply(
		storage.ReleaseLease{Addr: netip.MustParseAddr("10.67.1.5")},
		storage.ReleaseLease{Addr: netip.MustParseAddr("10.68.0.11")})
	l.Want("10.67.1.5 released: laptop 02:67:00:00:00:05", "10.68.0.11 released: camera 02:67:00:00:00:08")
}

func TestWatchEvents_MaxPastEventsRefused(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	c.Gap(time.Minute)
	client := adminv1.NewEventServiceClient(admintest.Connect(t, c))
	for code, req := range map[codes.Code]*adminv1.WatchEventsRequest{
		codes.InvalidArgument: {After: "0", MaxPastEvents: 10_001},
		codes.OutOfRange:      {After: "0", MaxPastEvents: 10_000}, // The limit does not hide a gap.
	} {
		admintest.WantCode(t, receiveAll(client.WatchEvents(admintest.Deadline(t), req)), code)
	}
}

// busyCluster applies a log entry before each read of its journal, so a reader never finds the end.
type busyCluster struct{ *admintest.Cluster }

func (c busyCluster) Follow(after history.Position) (func() ([]history.Entry, error), error) {
	next, err := c.Cluster.Follow(after)
	addr := netip.MustParseAddr("10.67.1.30")
	return func() ([]history.Entry, error) {
		c.Apply(
			admintest.Bind(admintest.Client(30, "tablet"), "10.67.0.0/16", addr.String()),
			storage.ReleaseLease{Addr: addr})
		return next()
	}, err
}

// Past events and alarms do not wait for a pause between the events of other clients.
func TestWatchEvents_BusyCluster(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	c.Trouble("n3", "its disk is full")
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, busyCluster{c}), &adminv1.WatchEventsRequest{
		After: "0", MaxPastEvents: 1, Search: "laptop",
		Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE, adminv1.EventKind_EVENT_KIND_ALARM},
	})
	l.Want("10.67.1.5 bound: laptop 02:67:00:00:00:05", "node n3: its disk is full")
}

// timedCluster notes the time at which its journal is first read.
type timedCluster struct {
	*admintest.Cluster
	read atomic.Pointer[time.Time]
}

func (c *timedCluster) Follow(after history.Position) (func() ([]history.Entry, error), error) {
	next, err := c.Cluster.Follow(after)
	return func() ([]history.Entry, error) {
		c.read.CompareAndSwap(nil, new(time.Now()))
		return next()
	}, err
}

// The stream begins when the past events are known, so a caller does not conclude too early that none match.
func TestWatchEvents_BeginsAfterTheSearch(t *testing.T) {
	t.Parallel()
	c := &timedCluster{Cluster: admintest.Sample(t)}
	client := adminv1.NewEventServiceClient(admintest.Connect(t, c))
	stream, err := client.WatchEvents(admintest.Deadline(t),
		&adminv1.WatchEventsRequest{After: "0", MaxPastEvents: 1})
	if err != nil {
		t.Fatal(err)
	}
	first, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	if read := c.read.Load(); read == nil || first.GetEvent().GetTime().AsTime().Before(*read) {
		t.Errorf("%v was sent before the past events were read", first)
	}
}
