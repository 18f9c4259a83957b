package transport

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/test/testenv"
)

// slowNetwork answers each heartbeat after a second.
type slowNetwork struct{ Network }

func (slowNetwork) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest,
	reply *raft.AppendEntriesResponse,
) error {
	<-time.After(time.Second)
	reply.Success = true
	return nil
}

func TestG23_SlackExtendsTheLeaseButProvesNothing(t *testing.T) {
	voters := map[storage.NodeID]bool{"n1": true, "n2": true}
	for slack, want := range map[time.Duration]time.Duration{
		0: time.Second, 400 * time.Millisecond: 600 * time.Millisecond, time.Minute: excuseEvery,
	} {
		testenv.Bubble(t, func(t *testing.T) {
			answered := false
			g := New(slowNetwork{}, Guards{
				Slack: func(storage.NodeID) time.Duration { return slack },
				OnAck: func(storage.NodeID, uint64, uint64) {},
			})
			began, longest := time.Now(), time.Duration(0)
			for !answered {
				asked := time.Now()
				var reply raft.AppendEntriesResponse
				if err := g.heartbeat("n2", "", &raft.AppendEntriesRequest{Term: 1}, &reply); err != nil || !reply.Success {
					t.Fatal(reply, err)
				}
				longest, answered = max(longest, time.Since(asked)), g.LeadsSince(began.Add(-1), voters)
			}
			if longest != want || time.Since(began) < time.Second {
				t.Errorf("slack %v: the library waits for %v, and leadership is proven after %v; want %v and 1s", slack,
					longest, time.Since(began), want)
			}
			<-time.After(time.Second) // A last call may be under way.
		})
	}
}
