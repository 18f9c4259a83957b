package admintest

import (
	"testing"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// EventStream is a client of WatchEvents.
type EventStream struct {
	t      *testing.T
	Stream grpc.ServerStreamingClient[adminv1.WatchEventsResponse]
}

// WatchEvents starts an event stream and returns its starting position.
func WatchEvents(t *testing.T, conn *grpc.ClientConn, req *adminv1.WatchEventsRequest) (EventStream, string) {
	t.Helper()
	stream, err := adminv1.NewEventServiceClient(conn).WatchEvents(Deadline(t), req)
	if err != nil {
		t.Fatal(err)
	}
	l := EventStream{t, stream}
	first, err := l.Stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	if k := first.GetEvent().GetKind(); k != adminv1.EventKind_EVENT_KIND_POSITION {
		t.Fatalf("begins with %v, want its position", first)
	}
	return l, first.GetEvent().GetPosition()
}

// Hear returns the next event, skipping positions.
func (l EventStream) Hear() *adminv1.Event {
	l.t.Helper()
	for {
		resp, err := l.Stream.Recv()
		if err != nil {
			l.t.Fatal(err)
		}
		if e := resp.GetEvent(); e.GetKind() != adminv1.EventKind_EVENT_KIND_POSITION {
			return e
		}
	}
}

// Want checks the next events against texts, and returns the last event.
func (l EventStream) Want(texts ...string) (last *adminv1.Event) {
	l.t.Helper()
	for _, text := range texts {
		last = l.Hear()
		if last.GetText() != text {
			l.t.Errorf("heard %q, want %q", last.GetText(), text)
		}
	}
	return last
}
