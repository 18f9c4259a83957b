package events

import (
	"testing"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/history"
)

// recordedStream keeps the kinds of the events that are sent.
type recordedStream struct {
	grpc.ServerStream
	kinds []adminv1.EventKind
}

func (s *recordedStream) Send(resp *adminv1.WatchEventsResponse) error {
	s.kinds = append(s.kinds, resp.GetEvent().GetKind())
	return nil
}

// A long search without a match sends positions, so that the caller does not give up on the node.
func TestReadJournal_SendsPositions(t *testing.T) {
	t.Parallel()
	stream := &recordedStream{}
	var index uint64
	f := &subscriber{stream: stream, sent: time.Now(), next: func() ([]history.Entry, error) {
		index++
		return []history.Entry{{Position: history.Position{Index: index}}}, nil
	}}
	err := f.readJournal(history.Position{Index: 3}, func([]history.Entry) error {
		if index == 2 {
			f.sent = f.sent.Add(-quietMax)
		}
		return nil
	})
	if err != nil || len(stream.kinds) != 1 || stream.kinds[0] != adminv1.EventKind_EVENT_KIND_POSITION {
		t.Errorf("got %v and %v, want one position", stream.kinds, err)
	}
}
