package transport

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
)

const (
	// CallEntries is the maximum number of entries in one call.
	CallEntries = 32
	// restMax is the pause after a call to a follower that is not needed for the majority. restStep is the
	// interval at which the pause checks whether the follower has become needed.
	restMax, restStep = 6 * time.Millisecond, 3 * time.Millisecond
	// overdue is the duration of a call to a needed follower after which the other followers stop pausing.
	overdue = 2 * time.Millisecond
	// chooseEvery is the time for which a responsive follower stays needed. After that, another follower
	// replaces it only if its calls take less than steady times as long.
	chooseEvery, steady = time.Second, 0.7
)

// pacer decides which followers receive entries at once. Each call costs both nodes processor time, and the
// follower a sync, but an entry is committed as soon as a majority has it. So only the fastest followers that
// form a majority with the leader are needed. The others receive several entries at a time, a few
// milliseconds later, unless a needed follower takes too long (see the package comment).
type pacer struct {
	voters func() map[storage.NodeID]bool // the leader included

	mu     sync.Mutex
	took   map[raft.ServerID]time.Duration // average call duration, if the last call was answered
	began  map[raft.ServerID]time.Time     // start of the unanswered call
	needed map[raft.ServerID]bool          // empty: all followers are needed
	chosen time.Time
}

func newPace(voters func() map[storage.NodeID]bool) *pacer {
	return &pacer{voters: voters, took: map[raft.ServerID]time.Duration{}, began: map[raft.ServerID]time.Time{}}
}

// begin notes that a call with entries begins.
func (p *pacer) begin(id raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began[id] = time.Now()
}

// end notes that the call has ended.
func (p *pacer) end(id raft.ServerID, answered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	took := now.Sub(p.began[id])
	delete(p.began, id)
	before, known := p.took[id]
	switch {
	case !answered:
		delete(p.took, id)
	case known:
		p.took[id] = before + (took-before)/16
	default:
		p.took[id] = took
	}
	if now.Sub(p.chosen) >= chooseEvery || !answered && p.needed[id] {
		p.chosen, p.needed = now, p.choose()
	}
}

// choose returns the needed followers. If too few answer, all are needed. The caller holds mu.
func (p *pacer) choose() map[raft.ServerID]bool {
	voters := p.voters()
	var known []raft.ServerID
	for id := range p.took { //lint:sorted below
		if voters[storage.NodeID(id)] {
			known = append(known, id)
		}
	}
	most := len(voters) / 2 // With the leader they are a majority.
	if len(known) < most {
		return nil
	}
	weight := func(id raft.ServerID) float64 {
		if p.needed[id] {
			return steady * float64(p.took[id])
		}
		return float64(p.took[id])
	}
	slices.SortFunc(known, func(a, b raft.ServerID) int {
		return cmp.Or(cmp.Compare(weight(a), weight(b)), cmp.Compare(a, b))
	})
	needed := map[raft.ServerID]bool{}
	for _, id := range known[:most] {
		needed[id] = true
	}
	return needed
}

// rest blocks until a follower that has answered a call should receive the next entries.
func (p *pacer) rest(id raft.ServerID) {
	for end := time.Now().Add(restMax); p.mayRest(id) && time.Now().Before(end); {
		time.Sleep(restStep)
	}
}

func (p *pacer) mayRest(id raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.needed) == 0 || p.needed[id] {
		return false
	}
	for other := range p.needed { //lint:sorted one of them is enough
		if began, waits := p.began[other]; waits && time.Since(began) > overdue {
			return false
		}
	}
	return true
}
