package events_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/membership"
)

// Test certificates expire in an hour, so they raise the alarm.
func TestWatchEvents_CertificateEnds(t *testing.T) {
	t.Parallel()
	authority := admintest.NewAuthority(t)
	cert := authority.Named(t, "")
	conn := admintest.ConnectWith(t, admin.Options{
		Cluster:  admintest.Sample(t),
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return cert, authority.Pool(), nil },
	})
	l, _ := admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{})
	l.Want("certificate of n1: expires on " + cert.Leaf.NotAfter.Format(time.DateOnly) +
		" and was not renewed; the log of the node says why")
}

const node2 = storage.NodeID("21111111-0000-4000-8000-000000000002")

func TestWatchEvents(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{})
	c.Apply(admintest.Bind(admintest.Client(30, "tablet"), "10.67.0.0/16", "10.67.1.30"))
	l.Want("10.67.1.30 bound: tablet 02:67:00:00:00:1e")
	c.Apply(storage.ReleaseLease{Addr: netip.MustParseAddr("10.67.1.30"), Author: "ada"})
	l.Want("10.67.1.30 released: tablet 02:67:00:00:00:1e, by ada")
	c.Apply(storage.DrainNode{ID: node2, Drained: true}, storage.RemoveNode{ID: node2})
	l.Want("node n2 drained", "node n2 removed")
	const margin = "margin: if one of the two nodes fails, new clients get no address until you act"
	l.Want(margin)
	conf, err := admintest.Parse(admintest.Source)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, admintest.Source)
	if r := l.Want("revision 2 in force, by test: first").GetConfig(); r.GetRevision() != 2 || r.GetSource() != "" {
		t.Errorf("got %v, want revision 2 without its source", r)
	}
	c.Advance(3 * time.Hour) // Leases expire without any command.
	l.Want("10.67.1.5 expired: laptop 02:67:00:00:00:05", "10.68.0.11 expired: camera 02:67:00:00:00:08")
	c.Lose(storage.ErrNoLeader)
	l.Want("over: "+margin, "node n3: not responding",
		"quorum: quorum lost: new clients get no address, and existing leases gradually expire")
	c.Lose(nil)
	l.Want("over: node n3: not responding")
}

// A full subnet raises an alarm, which clears when an address becomes free.
func TestWatchEvents_FullSubnet(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	var last netip.Addr
	for i := range uint8(10) { // The camera already has 10.68.0.11.
		last = netip.AddrFrom4([4]byte{10, 68, 0, 10 + i})
		c.Apply(admintest.Bind(admintest.Client(50+i, ""), "10.68.0.0/24", last.String()))
	}
	l.Want("subnet 10.68.0.0/24: no address is free: most are in use")
	c.Apply(storage.DeleteLease{Addr: last, Force: true})
	l.Want("over: subnet 10.68.0.0/24: no address is free: most are in use")
}

// If a node's problem changes, the old alarm is cleared and a new one is raised.
func TestWatchEvents_AlarmChanges(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	c.Trouble("n3", "its disk is full")
	l.Want("node n3: its disk is full")
	c.Trouble("n3", "its state is wrong")
	l.Want("over: node n3: its disk is full", "node n3: its state is wrong")
}

// watchedCluster counts the calls of Status.
type watchedCluster struct {
	*admintest.Cluster
	looks atomic.Int32
}

func (c *watchedCluster) Status() membership.Status {
	c.looks.Add(1)
	return c.Cluster.Status()
}

// Alarms are computed once for all subscribers.
func TestWatchEvents_ManyLookOnce(t *testing.T) {
	t.Parallel()
	c := &watchedCluster{Cluster: admintest.Sample(t)}
	conn := admintest.Connect(t, c)
	followers := make([]admintest.EventStream, 30)
	for i := range followers {
		followers[i], _ = admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	}
	for _, state := range []string{"tired", "ill"} {
		c.Trouble("n3", state)
		for _, f := range followers {
			for f.Hear().GetText() != "node n3: "+state {
			}
		}
	}
	if n := int(c.looks.Load()); n >= 2*len(followers) {
		t.Errorf("%d looks for %d who follow", n, len(followers))
	}
}

// A stream can resume from every position on any node, and sends each remaining event once.
func TestWatchEvents_GoesOnAnywhere(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	one, other := admintest.Connect(t, c), admintest.Connect(t, c)
	l, begin := admintest.WatchEvents(t, one, &adminv1.WatchEventsRequest{})
	for i := range uint8(5) { // Two events in one entry.
		c.Apply(admintest.Bind(admintest.Client(30+i, ""), "10.67.0.0/16", "10.67.1.3"+string('0'+i)),
			admintest.Bind(admintest.Client(40+i, ""), "10.67.0.0/16", "10.67.1.4"+string('0'+i)))
	}
	positions, texts := []string{begin}, []string{}
	for range 10 {
		e := l.Hear()
		positions, texts = append(positions, e.GetPosition()), append(texts, e.GetText())
	}
	for i, p := range positions[:10] {
		again, from := admintest.WatchEvents(t, other, &adminv1.WatchEventsRequest{After: p})
		if from != p {
			t.Errorf("after %s it begins at %s", p, from)
		}
		again.Want(texts[i:]...)
	}
	c.Advance(3 * time.Hour)
	l, _ = admintest.WatchEvents(t, other, &adminv1.WatchEventsRequest{After: positions[10], Search: "laptop"})
	l.Want("10.67.1.5 expired: laptop 02:67:00:00:00:05")
}

func TestWatchEvents_Filters(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	lease := []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_LEASE}
	for _, f := range []struct {
		req  *adminv1.WatchEventsRequest
		want string
	}{
		{&adminv1.WatchEventsRequest{After: "0", Kinds: lease, Subnet: "10.68.0.0/24"}, "10.68.0.11 bound"},
		{&adminv1.WatchEventsRequest{After: "0", Kinds: lease, Search: "PHONE"}, "10.67.1.6 bound"},
		{&adminv1.WatchEventsRequest{After: "0"}, "node n1 joined"},
		{&adminv1.WatchEventsRequest{After: "0", Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_CONFIG}},
			"revision 1 in force"},
	} {
		l, _ := admintest.WatchEvents(t, conn, f.req)
		if got := l.Hear().GetText(); !strings.HasPrefix(got, f.want) {
			t.Errorf("%v: heard %q, want %q", f.req, got, f.want)
		}
	}
}

// A caller that has missed events gets the position at which to resume after it has read the lists again.
func TestWatchEvents_Missed(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	live, at := admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{})
	c.Gap(time.Minute)
	refused := func(stream grpc.ServerStreamingClient[adminv1.WatchEventsResponse], err error) string {
		t.Helper()
		for err == nil {
			_, err = stream.Recv()
		}
		info := admintest.Detail[*errdetails.ErrorInfo](admintest.WantCode(t, err, codes.OutOfRange))
		if info.GetReason() != "MISSED" || !strings.Contains(err.Error(), "list leases") {
			t.Errorf("got %v, want the reason and the remedy", err)
		}
		return info.GetMetadata()["position"]
	}
	refused(live.Stream, nil)
	client := adminv1.NewEventServiceClient(conn)
	c.Apply(storage.DrainNode{ID: node2, Drained: true}) // The caller must get this event too.
	next := refused(client.WatchEvents(admintest.Deadline(t), &adminv1.WatchEventsRequest{After: at}))
	// From another cluster.
	refused(client.WatchEvents(admintest.Deadline(t), &adminv1.WatchEventsRequest{After: "4711.3@99"}))
	l, _ := admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{After: next})
	for l.Hear().GetText() != "node n2 drained" { // Skip the expiries during the gap.
	}
}

func TestWatchEvents_Refused(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	client := adminv1.NewEventServiceClient(conn)
	wantRefusal := func(ctx context.Context, req *adminv1.WatchEventsRequest, code codes.Code) {
		t.Helper()
		stream, err := client.WatchEvents(ctx, req)
		if err == nil {
			_, err = stream.Recv()
		}
		admintest.WantCode(t, err, code)
	}
	for _, after := range []string{"yesterday", "1.", "1.x@2", "1@", "-1"} {
		wantRefusal(admintest.Deadline(t), &adminv1.WatchEventsRequest{After: after}, codes.InvalidArgument)
	}
	wantRefusal(admintest.Deadline(t), &adminv1.WatchEventsRequest{Subnet: "10.67.0.0"}, codes.InvalidArgument)
	for range 32 {
		admintest.WatchEvents(t, conn, &adminv1.WatchEventsRequest{})
	}
	wantRefusal(admintest.Deadline(t), &adminv1.WatchEventsRequest{}, codes.ResourceExhausted)
}

// patient tells the server a deadline, but waits for the server's answer.
type patient struct {
	context.Context //nolint:containedctx // It is a context.
	deadline        time.Time
}

func (p patient) Deadline() (time.Time, bool) { return p.deadline, true }

// receiveAll returns the error that ends a stream.
func receiveAll[T any](stream grpc.ServerStreamingClient[T], err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

func TestStreams_ADeadlineIsNoLostQuorum(t *testing.T) {
	t.Parallel()
	conn := admintest.Connect(t, admintest.Sample(t))
	for range 10 { // gRPC itself may end a stream first.
		ctx := patient{admintest.Deadline(t), time.Now().Add(20 * time.Millisecond)}
		err := receiveAll(adminv1.NewEventServiceClient(conn).WatchEvents(ctx, &adminv1.WatchEventsRequest{}))
		if status.Code(err) != codes.DeadlineExceeded {
			t.Fatalf("events: got %v, want DeadlineExceeded", err)
		}
		ctx.deadline = time.Now().Add(20 * time.Millisecond)
		err = receiveAll(adminv1.NewLeaseServiceClient(conn).WatchLeases(ctx, &adminv1.WatchLeasesRequest{}))
		if status.Code(err) != codes.DeadlineExceeded {
			t.Fatalf("leases: got %v, want DeadlineExceeded", err)
		}
	}
}
