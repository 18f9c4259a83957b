package cluster

import (
	"errors"
	"testing"
	"time"

	"port67/storage"
)

// submit submits c, and returns a channel for its outcome. The channel has room for a second outcome, which
// would be a fault.
func submit(n *Node, c storage.Command, within time.Duration) <-chan proposalResult {
	ended := make(chan proposalResult, 2)
	n.Submit(c, within, func(r storage.Result, err error) { ended <- proposalResult{r, err} })
	return ended
}

func TestSubmit_CommitsThroughEveryNode(t *testing.T) {
	t.Parallel()
	members := three(t)
	leaderOf(t, members)
	for i, m := range members {
		got := <-submit(m.Node, bind(i), patience)
		if got.err != nil || got.result.Refusal != storage.Granted || !got.result.Lease.Addr.IsValid() {
			t.Errorf("node %d: got %+v and %v, want a lease", i, got.result, got.err)
		}
	}
}

// Without a quorum, a submission ends at its deadline, or when the node stops.
func TestSubmit_EndsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	leader, others := leaderOf(t, three(t))
	for _, m := range others {
		_ = m.kill()
	}
	eventually(t, "stepping down", func() bool { return leader.leader.current().id == "" })
	node := leader.Node
	lasting := submit(node, bind(1), time.Hour)
	brief := submit(node, bind(2), expireEvery)
	for _, ended := range []<-chan proposalResult{brief, submit(node, bind(3), 0)} {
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
	if got := <-submit(node, bind(4), time.Hour); !errors.Is(got.err, storage.ErrNoLeader) {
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
