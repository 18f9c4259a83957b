package cluster

import (
	"testing"

	"port67/storage"
)

// The Raft library counts an entry as applied as soon as it has queued the entry for the state.
func TestStatus_ListsAllMembersWhileTheLogIsReplayed(t *testing.T) {
	t.Parallel()
	first := found(t)
	beforeJoin := first.replica.position().index
	second := first.grow("n2")
	_ = second.kill()
	_ = first.kill()

	second.relisten()
	second.start() // Without a quorum, it applies nothing yet.
	resume := make(chan struct{})
	defer close(resume)
	stored := second.replica.stored
	second.replica.mu.Lock()
	second.replica.stored = func(index uint64) error {
		if index > beforeJoin {
			<-resume
		}
		return stored(index)
	}
	second.replica.mu.Unlock()
	first.relisten()
	first.start()
	eventually(t, "a state that is behind the library", func() bool {
		return second.replica.position().index == beforeJoin && second.raft.AppliedIndex() >= second.data.lastAtStart
	})

	listed := map[storage.NodeID]bool{}
	for _, m := range second.Status().Members {
		listed[m.Node.ID] = true
	}
	if !listed[first.id] || !listed[second.id] {
		t.Errorf("got the members %v, want %s and %s", listed, first.id, second.id)
	}
}
