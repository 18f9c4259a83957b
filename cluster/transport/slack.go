package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
)

// excuseEvery is the interval at which the library is told that a slow follower still follows.
const excuseEvery = 50 * time.Millisecond

func (t *Transport) slack(id raft.ServerID) time.Duration {
	if t.guards.Slack == nil {
		return 0
	}
	return t.guards.Slack(storage.NodeID(id))
}

// heartbeat is a call that runs in the background.
type heartbeat struct {
	term  uint64
	began time.Time
	done  chan struct{} // closed when reply and err are set
	reply raft.AppendEntriesResponse
	err   error
}

// heartbeat sends a heartbeat, and reports a success while the answer is overdue by less than Guards.Slack
// (G23). That only extends the library's lease. LeadsSince, on which safety rests, counts real answers.
func (t *Transport) heartbeat(id raft.ServerID, to raft.ServerAddress,
	args *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	slack := t.slack(id)
	t.mu.Lock()
	b := t.beats[id]
	delete(t.beats, id)
	t.mu.Unlock()
	if b == nil || b.term != args.Term {
		if slack == 0 {
			return t.append(id, to, args, reply)
		}
		b = &heartbeat{term: args.Term, began: time.Now(), done: make(chan struct{})}
		go func(args raft.AppendEntriesRequest) {
			defer close(b.done)
			b.err = t.append(id, to, &args, &b.reply)
		}(*args)
	}
	var excuse <-chan time.Time
	if time.Since(b.began) < slack {
		excuse = time.After(excuseEvery)
	}
	select {
	case <-b.done:
		*reply = b.reply
		return b.err
	case <-excuse:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.beats[id] = b
		*reply = raft.AppendEntriesResponse{Term: args.Term, Success: true}
		return nil
	}
}
