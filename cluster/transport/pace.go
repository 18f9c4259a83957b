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
	// CallEntries is how many entries one call has at most.
	CallEntries = 32
	// restMax is how long a follower that is not needed hears of no entries after a call. restStep is how
	// often it is looked at meanwhile whether it is needed after all.
	restMax, restStep = 6 * time.Millisecond, 3 * time.Millisecond
	// overdue is when a needed follower takes too long for the others to rest.
	overdue = 2 * time.Millisecond
	// chooseEvery is how long a follower that answers stays needed. Then another one takes its place only if
	// that takes less than steady of its time.
	chooseEvery, steady = time.Second, 0.7
)

// pace decides which followers hear of entries at once. Each call costs both nodes processor time, and the
// follower a sync, but an entry is committed as soon as a majority has it. So the quickest followers that
// make up a majority with the leader are needed. The others hear of several entries at a time, some
// milliseconds later, unless one that is needed takes too long (design/replication.md#pacing-followers).
type pace struct {
	voters func() map[storage.NodeID]bool // the leader included

	mu     sync.Mutex
	took   map[raft.ServerID]time.Duration // how long calls take on average, of those that answered the last
	began  map[raft.ServerID]time.Time     // when the call began that is not answered yet
	needed map[raft.ServerID]bool          // empty: all are
	chosen time.Time
}

func newPace(voters func() map[storage.NodeID]bool) *pace {
	return &pace{voters: voters, took: map[raft.ServerID]time.Duration{}, began: map[raft.ServerID]time.Time{}}
}

// begin notes that a call with entries begins.
func (p *pace) begin(id raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began[id] = time.Now()
}

// end notes that the call has ended.
func (p *pace) end(id raft.ServerID, answered bool) {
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

// choose returns who is needed. If too few answer, all are. The caller holds mu.
func (p *pace) choose() map[raft.ServerID]bool {
	voters := p.voters()
	var known []raft.ServerID
	for id := range p.took { //tidy:sorted below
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

// rest returns when the follower, which has answered a call, is to hear of the next entries.
func (p *pace) rest(id raft.ServerID) {
	for end := time.Now().Add(restMax); p.mayRest(id) && time.Now().Before(end); {
		time.Sleep(restStep)
	}
}

func (p *pace) mayRest(id raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.needed) == 0 || p.needed[id] {
		return false
	}
	for other := range p.needed { //tidy:sorted one of them is enough
		if began, waits := p.began[other]; waits && time.Since(began) > overdue {
			return false
		}
	}
	return true
}
