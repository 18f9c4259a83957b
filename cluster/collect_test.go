package cluster

import (
	"testing"
	"time"

	"port67/storage"
	"port67/test/testenv"
)

func TestWaitNextEntry(t *testing.T) {
	const arrival = 5 * time.Millisecond // of the queued commands
	for name, c := range map[string]struct {
		behind           bool
		previous, queued int
		want             time.Duration
	}{
		"few clients":            {previous: 4, want: entryEvery / 4},
		"many clients":           {previous: crowd, want: entryEvery},
		"messages wait":          {behind: true, queued: crowdBehind - 1, want: entryEveryBehind},
		"many commands wait too": {behind: true, previous: crowd, queued: crowdBehind, want: arrival},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			pr := &proposer{
				queue:   make(chan *proposal, crowdBehind),
				crowded: make(chan struct{}, 1),
				behind:  func() bool { return c.behind },
			}
			last := time.Now()
			time.AfterFunc(arrival, func() {
				for range c.queued {
					pr.push(new(proposal))
				}
			})
			pr.waitNextEntry(t.Context(), last, c.previous)
			if got := time.Since(last); got != c.want {
				t.Errorf("%s: the next entry starts after %v, want %v", name, got, c.want)
			}
		})
	}
}

// After a failover on a long line, new proposals keep arriving. Those that the dead leader has left
// unanswered must not wait behind them, because their clients would have to retransmit.
func TestCollect_TakesAllReturnedProposals(t *testing.T) {
	pr := &proposer{queue: make(chan *proposal, 1), returned: make(chan []*proposal, forwardsMax)}
	pr.queue <- &proposal{command: storage.Tick{}}
	for range forwardsMax {
		pr.returned <- []*proposal{{command: storage.Tick{}}}
	}
	if got := len(pr.collect(t.Context(), nil)); got != forwardsMax+1 {
		t.Errorf("the batch has %d proposals, want %d", got, forwardsMax+1)
	}
}
