package sim

import (
	"bytes"
	"slices"
	"time"

	"port67/cluster/policy"
	"port67/storage"
)

// stored is the data that a node has written, and the part of it that has reached the disk.
type stored struct {
	// hardState is the state that the node wrote, and durableState the state that has reached the disk.
	hardState
	durableState hardState
	// log is the log that the node wrote. Its first durableIndex records have reached the disk.
	log          []record
	durableIndex int
	saved        snapshotFile
	// known are the members that the node learned of when it joined.
	known conf
	// positions are the high-water marks of the other nodes, savedPositions those on the disk (safety.md §6).
	positions, savedPositions []policy.LogPosition
}

// hardState is the state that a node must not lose once another node has seen it.
type hardState struct {
	term    uint64
	voted   int    // the node it voted for in term
	votedIn uint64 // the latest term in which it voted
}

// snapshotFile is a snapshot.
type snapshotFile struct {
	index int
	data  []byte
}

// space is the amount of free space on a disk.
type space int

const (
	roomy space = iota
	low         // no new bindings
	full
)

// fsync calls do when all earlier writes are on disk.
func (n *node) fsync(do func()) {
	written := n.hardState
	n.later(n.c.w.between(100*time.Microsecond, time.Millisecond)+n.disk, func() {
		before := n.durableState
		if written.term > before.term || written.term == before.term && written.votedIn >= before.votedIn {
			n.durableState = written
		}
		do()
	})
}

// loseUnsynced simulates the loss of unsynced writes in a crash: none, all, or those after some moment.
func (n *node) loseUnsynced() {
	keep := len(n.log)
	switch n.c.w.chance.IntN(3) {
	case 0:
		keep, n.hardState = n.durableIndex, n.durableState
	case 1:
		keep = n.durableIndex + n.c.w.chance.IntN(len(n.log)-n.durableIndex+1)
	}
	n.log = n.log[:keep:keep]
	n.durableIndex, n.durableState = keep, n.hardState
	n.positions = slices.Clone(n.savedPositions)
}

// diskImage returns a copy of the disk, for a later rollback.
func (n *node) diskImage() stored {
	s := n.stored
	s.hardState, s.log = s.durableState, s.log[:s.durableIndex:s.durableIndex]
	s.positions, s.savedPositions = slices.Clone(s.savedPositions), slices.Clone(s.savedPositions)
	return s
}

// notePosition raises the high-water mark of node i to the position seen.
func (n *node) notePosition(i int, seen policy.LogPosition) {
	if seen.Ahead(n.positions[i]) {
		n.positions[i] = n.positions[i].Merge(seen)
	}
}

// savePositions writes the high-water marks to the disk.
func (n *node) savePositions() { copy(n.savedPositions, n.positions) }

// snapshot saves the current state.
func (n *node) snapshot() {
	var b bytes.Buffer
	if _, err := n.state.Freeze().WriteTo(&b); err != nil {
		n.c.judge.broken("snapshot of %s: %v", n.id, err)
		return
	}
	if n.judged() {
		n.c.judge.restored(string(n.id), n.state)
	}
	n.saved = snapshotFile{n.applied, b.Bytes()}
	n.durableIndex = max(n.durableIndex, n.applied) // The model keeps the records that a snapshot replaces.
}

// restore replaces the state with a snapshot.
func (n *node) restore(s snapshotFile) {
	n.state, n.applied, n.lastTerm = storage.New(), 0, 0
	if s.data == nil {
		return
	}
	state, err := storage.Restore(bytes.NewReader(s.data))
	if err != nil {
		n.c.judge.broken("%s cannot restore the snapshot of index %d: %v", n.id, s.index, err)
		return
	}
	n.state, n.applied = state, s.index
	n.clusterClock.ObserveJump(storage.ViewOf(state).Clock())
}

// startupTimeout is the time that a starting node waits for members that may be dead.
const startupTimeout = 500 * time.Millisecond

// fence keeps a node that has just started from voting and serving, until the other members confirm that it
// has lost nothing (safety.md P15). policy.Startup decides, as in the product.
type fence struct {
	shut     bool
	since    time.Duration
	answered map[storage.NodeID]bool
	// latest is the membership according to the most advanced log among the answers, which ends at latestEnd.
	latest    conf
	latestEnd policy.LogPosition
}

// startup returns what the node knows about the members that can confirm its data.
func (n *node) startup() policy.Startup {
	voters := func(c conf) map[storage.NodeID]bool {
		out := map[storage.NodeID]bool{}
		for i, other := range n.c.nodes {
			if c.votes(i) {
				out[other.id] = true
			}
		}
		return out
	}
	s := policy.Startup{
		Self: n.id, LogEnd: n.logEnd(), Voters: voters(n.conf()), Answered: n.fence.answered,
		LatestEnd: n.fence.latestEnd, LatestVoters: voters(n.fence.latest),
		Late: n.c.w.now-n.fence.since >= startupTimeout,
	}
	for i, other := range n.c.nodes {
		known := n.conf().has(i) || n.fence.latest.has(i) || n.known.has(i) // As in the file members.
		if other != n && known {
			s.Members = append(s.Members, other.id)
		}
	}
	return s
}

// checkFence asks the other members for this node's high-water marks, and opens the fence if they allow it.
func (n *node) checkFence() {
	s := n.startup()
	silent, wait := s.Silent(), 4*startupTimeout
	for _, id := range silent {
		n.recall(n.c.nodes[n.c.indexOf(id)])
	}
	if n.fence.shut {
		wait = startupTimeout / 8
		if s.Confirmed() {
			n.openFence()
		}
	}
	if len(silent) > 0 {
		n.later(wait, n.checkFence)
	}
}

// recall asks one other member.
func (n *node) recall(to *node) {
	life := n.life
	n.send(to, func() {
		seen, conf, end := to.positions[n.index], to.conf(), to.logEnd()
		to.send(n, func() {
			if n.life != life {
				return // The node no longer waits for the answer.
			}
			n.fence.answered[to.id] = true
			if end.Ahead(n.fence.latestEnd) {
				n.fence.latest, n.fence.latestEnd = conf, end
			}
			if seen.Ahead(n.position()) {
				n.wentBack(to)
			}
		})
	})
}

// logEnd returns the end of the node's log.
func (n *node) logEnd() policy.LogPosition {
	index, term := n.last()
	return policy.LogPosition{Term: term, Index: uint64(index)}
}

// position returns the node's own high-water mark.
func (n *node) position() policy.LogPosition {
	return policy.LogPosition{Term: n.term, Index: uint64(len(n.log)), Voted: n.votedIn}
}

// openFence lets the node vote and serve.
func (n *node) openFence() {
	n.fence.shut, n.heard = false, n.c.w.now
	if n.setBack {
		n.c.judge.broken("P15: %s takes part, although its disk went back in time", n.id)
	}
	for _, to := range n.c.nodes {
		if to != n && to.up {
			to.sendOffers(n)
		}
	}
}

// wentBack stops a node that has lost data. Its host rejoins the cluster as a new member.
func (n *node) wentBack(witness *node) {
	n.note("has lost something, as %s remembers", witness.id)
	if !n.setBack {
		n.c.judge.broken("P15: %s is said to have lost something, and has not", n.id)
	}
	n.crash()
	n.retired = true
	n.c.replace(n)
}
