package admin_test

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

// listener is a client of WatchEvents.
type listener struct {
	t      *testing.T
	stream grpc.ServerStreamingClient[adminv1.WatchEventsResponse]
}

// listen starts an event stream and returns its starting position.
func listen(t *testing.T, conn *grpc.ClientConn, req *adminv1.WatchEventsRequest) (listener, string) {
	t.Helper()
	stream, err := adminv1.NewEventServiceClient(conn).WatchEvents(deadline(t), req)
	if err != nil {
		t.Fatal(err)
	}
	l := listener{t, stream}
	first, err := l.stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	if k := first.GetEvent().GetKind(); k != adminv1.EventKind_EVENT_KIND_POSITION {
		t.Fatalf("begins with %v, want its position", first)
	}
	return l, first.GetEvent().GetPosition()
}

// hear returns the next event, skipping positions.
func (l listener) hear() *adminv1.Event {
	l.t.Helper()
	for {
		resp, err := l.stream.Recv()
		if err != nil {
			l.t.Fatal(err)
		}
		if e := resp.GetEvent(); e.GetKind() != adminv1.EventKind_EVENT_KIND_POSITION {
			return e
		}
	}
}

func (l listener) want(texts ...string) (last *adminv1.Event) {
	l.t.Helper()
	for _, text := range texts {
		if last = l.hear(); last.GetText() != text {
			l.t.Errorf("heard %q, want %q", last.GetText(), text)
		}
	}
	return last
}

// Test certificates expire in an hour, so they raise the alarm.
func TestWatchEvents_CertificateEnds(t *testing.T) {
	t.Parallel()
	authority := admintest.NewAuthority(t)
	cert := authority.Named(t, "")
	conn := serveWith(t, admin.Options{
		Cluster:  sample(t),
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return cert, authority.Pool(), nil },
	})
	l, _ := listen(t, conn, &adminv1.WatchEventsRequest{})
	l.want("certificate of n1: expires on " + cert.Leaf.NotAfter.Format(time.DateOnly) +
		" and was not renewed; the log of the node says why")
}

const node2 = storage.NodeID("21111111-0000-4000-8000-000000000002")

func TestWatchEvents(t *testing.T) {
	t.Parallel()
	c := sample(t)
	l, _ := listen(t, serve(t, c), &adminv1.WatchEventsRequest{})
	c.Apply(admintest.Bind(admintest.Client(30, "tablet"), "10.67.0.0/16", "10.67.1.30"))
	l.want("10.67.1.30 bound: tablet 02:67:00:00:00:1e")
	c.Apply(storage.ReleaseLease{Addr: netip.MustParseAddr("10.67.1.30"), Author: "ada"})
	l.want("10.67.1.30 released: tablet 02:67:00:00:00:1e, by ada")
	c.Apply(storage.DrainNode{ID: node2, Drained: true}, storage.RemoveNode{ID: node2})
	l.want("node n2 drained", "node n2 removed")
	const margin = "margin: if one of the two nodes fails, new clients get no address until you act"
	l.want(margin)
	conf, err := admintest.Parse(admintest.Source)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, admintest.Source)
	if r := l.want("revision 2 in force, by test: first").GetConfig(); r.GetRevision() != 2 || r.GetSource() != "" {
		t.Errorf("got %v, want revision 2 without its source", r)
	}
	c.Advance(3 * time.Hour) // Leases expire without any command.
	l.want("10.67.1.5 expired: laptop 02:67:00:00:00:05", "10.68.0.11 expired: camera 02:67:00:00:00:08")
	c.Lose(storage.ErrNoLeader)
	l.want("over: "+margin, "node n3: not responding",
		"quorum: quorum lost: new clients get no address, and existing leases gradually expire")
	c.Lose(nil)
	l.want("over: node n3: not responding")
}

// A full subnet raises an alarm, which clears when an address becomes free.
func TestWatchEvents_FullSubnet(t *testing.T) {
	t.Parallel()
	c := sample(t)
	l, _ := listen(t, serve(t, c), &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	var last netip.Addr
	for i := range uint8(10) { // The camera already has 10.68.0.11.
		last = netip.AddrFrom4([4]byte{10, 68, 0, 10 + i})
		c.Apply(admintest.Bind(admintest.Client(50+i, ""), "10.68.0.0/24", last.String()))
	}
	l.want("subnet 10.68.0.0/24: no address is free: most are in use")
	c.Apply(storage.DeleteLease{Addr: last, Force: true})
	l.want("over: subnet 10.68.0.0/24: no address is free: most are in use")
}

// If a node's problem changes, the old alarm is cleared and a new one is raised.
func TestWatchEvents_AlarmChanges(t *testing.T) {
	t.Parallel()
	c := sample(t)
	l, _ := listen(t, serve(t, c), &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	c.Trouble("n3", "its disk is full")
	l.want("node n3: its disk is full")
	c.Trouble("n3", "its state is wrong")
	l.want("over: node n3: its disk is full", "node n3: its state is wrong")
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
	c := &watchedCluster{Cluster: sample(t)}
	conn := serve(t, c)
	followers := make([]listener, 30)
	for i := range followers {
		followers[i], _ = listen(t, conn, &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	}
	for _, state := range []string{"tired", "ill"} {
		c.Trouble("n3", state)
		for _, f := range followers {
			for f.hear().GetText() != "node n3: "+state {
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
	c := sample(t)
	one, other := serve(t, c), serve(t, c)
	l, begin := listen(t, one, &adminv1.WatchEventsRequest{})
	for i := range uint8(5) { // Two events in one entry.
		c.Apply(admintest.Bind(admintest.Client(30+i, ""), "10.67.0.0/16", "10.67.1.3"+string('0'+i)),
			admintest.Bind(admintest.Client(40+i, ""), "10.67.0.0/16", "10.67.1.4"+string('0'+i)))
	}
	positions, texts := []string{begin}, []string{}
	for range 10 {
		e := l.hear()
		positions, texts = append(positions, e.GetPosition()), append(texts, e.GetText())
	}
	for i, p := range positions[:10] {
		again, from := listen(t, other, &adminv1.WatchEventsRequest{After: p})
		if from != p {
			t.Errorf("after %s it begins at %s", p, from)
		}
		again.want(texts[i:]...)
	}
	c.Advance(3 * time.Hour)
	l, _ = listen(t, other, &adminv1.WatchEventsRequest{After: positions[10], Search: "laptop"})
	l.want("10.67.1.5 expired: laptop 02:67:00:00:00:05")
}

func TestWatchEvents_Filters(t *testing.T) {
	t.Parallel()
	c := sample(t)
	conn := serve(t, c)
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
		l, _ := listen(t, conn, f.req)
		if got := l.hear().GetText(); !strings.HasPrefix(got, f.want) {
			t.Errorf("%v: heard %q, want %q", f.req, got, f.want)
		}
	}
}

// A caller that has missed events gets the position at which to resume after it has read the lists again.
func TestWatchEvents_Missed(t *testing.T) {
	t.Parallel()
	c := sample(t)
	conn := serve(t, c)
	live, at := listen(t, conn, &adminv1.WatchEventsRequest{})
	c.Gap(time.Minute)
	refused := func(stream grpc.ServerStreamingClient[adminv1.WatchEventsResponse], err error) string {
		t.Helper()
		for err == nil {
			_, err = stream.Recv()
		}
		info := detail[*errdetails.ErrorInfo](wantCode(t, err, codes.OutOfRange))
		if info.GetReason() != "MISSED" || !strings.Contains(err.Error(), "list leases") {
			t.Errorf("got %v, want the reason and the remedy", err)
		}
		return info.GetMetadata()["position"]
	}
	refused(live.stream, nil)
	client := adminv1.NewEventServiceClient(conn)
	next := refused(client.WatchEvents(deadline(t), &adminv1.WatchEventsRequest{After: at}))
	// From another cluster.
	refused(client.WatchEvents(deadline(t), &adminv1.WatchEventsRequest{After: "4711.3@99"}))
	l, _ := listen(t, conn, &adminv1.WatchEventsRequest{After: next})
	c.Apply(storage.DrainNode{ID: node2, Drained: true})
	for l.hear().GetText() != "node n2 drained" { // Skip the expiries during the gap.
	}
}

func TestWatchEvents_Refused(t *testing.T) {
	t.Parallel()
	c := sample(t)
	conn := serve(t, c)
	client := adminv1.NewEventServiceClient(conn)
	wantRefusal := func(ctx context.Context, req *adminv1.WatchEventsRequest, code codes.Code) {
		t.Helper()
		stream, err := client.WatchEvents(ctx, req)
		if err == nil {
			_, err = stream.Recv()
		}
		wantCode(t, err, code)
	}
	for _, after := range []string{"yesterday", "1.", "1.x@2", "1@", "-1"} {
		wantRefusal(deadline(t), &adminv1.WatchEventsRequest{After: after}, codes.InvalidArgument)
	}
	wantRefusal(deadline(t), &adminv1.WatchEventsRequest{Subnet: "10.67.0.0"}, codes.InvalidArgument)
	for range 32 {
		listen(t, conn, &adminv1.WatchEventsRequest{})
	}
	wantRefusal(deadline(t), &adminv1.WatchEventsRequest{}, codes.ResourceExhausted)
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
	conn := serve(t, sample(t))
	for range 10 { // gRPC itself may end a stream first.
		ctx := patient{deadline(t), time.Now().Add(20 * time.Millisecond)}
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
