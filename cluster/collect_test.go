package cluster

import (
	"testing"

	"port67/storage"
)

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
