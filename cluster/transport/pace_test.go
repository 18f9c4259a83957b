package transport

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/test/testenv"
)

// followers answers each follower's calls after its configured time. Followers with the time 0 are dead.
type followers struct {
	Network
	take map[raft.ServerID]time.Duration
}

func (f *followers) AppendEntries(id raft.ServerID, _ raft.ServerAddress,
	_ *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	if f.take[id] == 0 {
		return errors.New("dead")
	}
	<-time.After(f.take[id])
	reply.Success = true
	return nil
}

// feed sends entries to a follower as fast as possible for a second, and returns the number of calls.
func feed(g *Transport, id raft.ServerID, entries int) (calls int) {
	for end := time.Now().Add(time.Second); time.Now().Before(end); calls++ {
		args := &raft.AppendEntriesRequest{PrevLogEntry: 1}
		for range entries {
			args.Entries = append(args.Entries, &raft.Log{Index: 2})
		}
		if g.AppendEntries(id, "", args, &raft.AppendEntriesResponse{}) != nil {
			<-time.After(50 * time.Millisecond) // As the library does.
		}
	}
	return calls
}

// leading returns the transport of n1, which leads n2 and n3.
func leading(n2, n3 time.Duration) (*Transport, *followers) {
	f := &followers{take: map[raft.ServerID]time.Duration{"n2": n2, "n3": n3}}
	return New(f, Guards{
		Stuck: func() time.Duration { return 0 }, Stored: func() uint64 { return 0 },
		StillLeads: func(raft.ServerID, uint64) bool { return false },
		OnAck:      func(storage.NodeID, uint64, uint64) {},
		Voters: func() map[storage.NodeID]bool {
			return map[storage.NodeID]bool{"n1": true, "n2": true, "n3": true}
		},
	}), f
}

func TestPace_WhoIsNotNeededHearsOfSeveralEntriesTogether(t *testing.T) {
	const quick, slow = 500 * time.Microsecond, 900 * time.Microsecond
	for _, c := range []struct {
		name       string
		n2, n3     time.Duration
		entries    int
		now2, now3 bool // whether each follower receives entries at once
	}{
		{"the quicker one of two is needed", quick, slow, 1, true, false},
		{"the other one", slow, quick, 1, false, true},
		{"one is dead", 0, slow, 1, false, true},
		{"both catch up", quick, slow, CallEntries, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				g, _ := leading(c.n2, c.n3)
				calls := make(chan int)
				go func() { calls <- feed(g, "n2", c.entries) }()
				n3 := feed(g, "n3", c.entries)
				for id, got := range map[string]struct {
					calls int
					now   bool
				}{"n2": {<-calls, c.now2}, "n3": {n3, c.now3}} {
					if (got.calls > 900) != got.now || !got.now && got.calls > 200 {
						t.Errorf("%s was called %d times in a second, at once: want %t", id, got.calls, got.now)
					}
				}
			})
		})
	}
}

func TestPace_NobodyRestsWhileANeededFollowerHangs(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		g, f := leading(500*time.Microsecond, 900*time.Microsecond)
		feed(g, "n2", 1)
		f.take["n2"] = 2 * time.Second
		hung := make(chan int)
		go func() { hung <- feed(g, "n2", 1) }()
		if calls := feed(g, "n3", 1); calls < 900 {
			t.Errorf("n3 was called %d times in the second in which n2 hung", calls)
		}
		<-hung
	})
}
