package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"port67/cluster/health"
	"port67/storage"
)

// submit submits c, and returns a channel for its outcome. The channel has room for a second outcome, which
// would be a fault.
func submit(ctx context.Context, n *Node, c storage.Command, within time.Duration) <-chan proposalResult {
	ended := make(chan proposalResult, 2)
	n.Submit(ctx, c, within, func(r storage.Result, err error) { ended <- proposalResult{r, err} })
	return ended
}

func TestSubmit_CommitsThroughEveryNode(t *testing.T) {
	t.Parallel()
	members := three(t)
	leaderOf(t, members)
	for i, m := range members {
		got := <-submit(t.Context(), m.Node, bind(i), patience)
		if got.err != nil || got.result.Refusal != storage.Granted || !got.result.Lease.Addr.IsValid() {
			t.Errorf("node %d: got %+v and %v, want a lease", i, got.result, got.err)
		}
	}
}

// Without a quorum, a submission ends at its deadline, with its context, or when the node stops.
func TestSubmit_EndsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	leader, others := leaderOf(t, three(t))
	for _, m := range others {
		_ = m.kill()
	}
	eventually(t, "stepping down", func() bool { return leader.leader.current().id == "" })
	node := leader.Node
	ctx := t.Context()
	givenUp, giveUp := context.WithCancel(ctx)
	canceled := submit(givenUp, node, bind(5), time.Hour)
	giveUp()
	lasting := submit(ctx, node, bind(1), time.Hour)
	brief := submit(ctx, node, bind(2), expireEvery)
	for _, ended := range []<-chan proposalResult{canceled, brief, submit(ctx, node, bind(3), 0)} {
		if got := <-ended; !errors.Is(got.err, storage.ErrNoLeader) && !errors.Is(got.err, storage.ErrUnknown) {
			t.Errorf("at the deadline: got %v, want no leader", got.err)
		}
	}
	if len(lasting) > 0 {
		t.Fatalf("before its deadline, a submission has ended in %v", (<-lasting).err)
	}
	_ = leader.kill()
	if got := <-lasting; got.err == nil {
		t.Errorf("at the stop: got %+v, want an error", got.result)
	}
	if got := <-submit(ctx, node, bind(4), time.Hour); !errors.Is(got.err, storage.ErrNoLeader) {
		t.Errorf("after the stop: got %v, want no leader", got.err)
	}
	if len(brief)+len(lasting) > 0 {
		t.Error("a submission has ended twice")
	}
}

// A result that arrives after the deadline is ignored, because the memory of its exchange is in use again.
func TestSubmission_EndsOnce(t *testing.T) {
	var got []error
	s := &submission{store: func(_ storage.Result, err error) { got = append(got, err) }}
	s.submitted = s
	s.ctx = t.Context()
	var list submissionList
	list.add(s)
	s.take()
	if list.sweep(false) {
		t.Error("an overdue submission stays in the list")
	}
	s.end(storage.Result{}, nil)
	if len(got) != 1 || !errors.Is(got[0], storage.ErrUnknown) {
		t.Errorf("got %v, want only ErrUnknown", got)
	}
}

// A node whose queue is full of proposals without a result still counts as stuck.
func TestSubmit_AFullQueueIsNoAnswer(t *testing.T) {
	gauge := new(health.CommitGauge)
	n := new(Node)
	n.proposer = &proposer{replica: newReplica(), gauge: gauge, submissions: new(submissionList)}
	got := <-submit(t.Context(), n, storage.Tick{}, time.Hour)
	later := time.Now().Add(time.Second)
	gauge.Reached(time.Now())
	if stuck := gauge.Progress(later).Stuck; !errors.Is(got.err, storage.ErrOverloaded) || stuck == 0 {
		t.Errorf("got %v, and stuck for %v; want ErrOverloaded, and a second", got.err, stuck)
	}
}
