package sim

import (
	"slices"
	"time"

	"port67/cluster/logcodec"
	"port67/cluster/policy"
	"port67/storage"
)

// This file models the contract of hashicorp/raft, not its code: terms, votes, logs that are replicated and
// truncated, a leader that does not know yet that it was deposed, entries with an unknown result, lagging
// followers, and snapshots at any index. Each message is handled in one event, and a node may crash between
// any two events.

const (
	beat        = 100 * time.Millisecond
	patienceMin = 300 * time.Millisecond // the minimum election timeout
	patienceMax = 600 * time.Millisecond
	// leaderLease is the time for which a leader keeps leading without an answer from a majority.
	leaderLease = 250 * time.Millisecond
	nobody      = -1
)

// record is a log entry. A record without data is the first entry of a new leader, or a membership change.
type record struct {
	term uint64
	conf conf // the membership from this record on
	data []byte
	// stamped is the true time at which the leader read its clock.
	stamped time.Duration
}

// conf is Raft's configuration: sets of nodes by index.
type conf struct {
	voters, others uint32 // others get the log and have no vote
	since          int    // the index of the record that set it
}

func (c conf) votes(i int) bool { return c.voters>>i&1 == 1 }
func (c conf) has(i int) bool   { return (c.voters|c.others)>>i&1 == 1 }

// with returns c with node i as a voter or non-voter. without returns c without node i.
func (c conf) with(i int, voter bool) conf {
	c = c.without(i)
	if voter {
		c.voters |= 1 << i
	} else {
		c.others |= 1 << i
	}
	return c
}

func (c conf) without(i int) conf {
	c.voters, c.others = c.voters&^(1<<i), c.others&^(1<<i)
	return c
}

// raftNode is a node's Raft state. Everything except stored is in memory, and is lost in a crash.
type raftNode struct {
	stored

	leading   bool
	ready     bool          // leads, has applied all earlier entries, and so accepts proposals
	leader    int           // the constant nobody if unknown
	commit    int           // index of the last record that is known to be committed; never above len(log)
	applied   int           // index of the last record in state; never above commit
	committed time.Duration // when a record was last applied
	lastTerm  uint64        // of the record that set the state's clock; 0 if that is not known
	heard     time.Duration // when it last heard from a leader, or granted a vote
	patience  time.Duration // the current election timeout

	votes uint32 // the set of nodes that voted for it; 0 if it is not a candidate

	// A leader's view of each node, by index: the next record to send, the last record that the node has, and
	// the time of its last answer.
	next     []int
	match    []int
	acked    []time.Duration
	opening  int         // the index of this leader's first record
	flight   *flight     // nil if no entry is being committed
	queue    []*proposal // proposals that wait until flight has a result
	applying bool        // an event that applies the next record is already scheduled
}

// flight is the single entry that a leader has proposed, and whose result is not known yet.
type flight struct {
	index     int
	proposals []*proposal
}

// conf returns the latest membership that this node knows, whether or not it is committed.
func (n *node) conf() conf {
	if len(n.log) == 0 {
		return conf{}
	}
	return n.log[len(n.log)-1].conf
}

func (n *node) last() (index int, term uint64) {
	index = len(n.log)
	return index, n.termAt(index)
}

func (n *node) termAt(index int) uint64 {
	if index == 0 {
		return 0
	}
	return n.log[index-1].term
}

// tickRaft sends heartbeats if the node leads, and otherwise checks the election timeout.
func (n *node) tickRaft() {
	n.later(beat*n.c.pace, n.tickRaft)
	switch {
	case n.leading && !n.hasMajority(func(i int) bool { return n.c.w.now-n.acked[i] <= leaderLease*n.c.pace }):
		n.note("leads no more: no majority answers")
		n.follow(n.term, nobody)
	case n.leading:
		for i := range n.c.nodes {
			n.replicate(i)
		}
	case n.c.w.now-n.heard > n.patience && !n.fence.shut && n.conf().votes(n.index):
		n.campaign(false)
	}
}

// hasMajority reports whether such is true for a majority of the voters. It is assumed for this node.
func (n *node) hasMajority(such func(i int) bool) bool {
	conf, count, all := n.conf(), 0, 0
	for i := range n.c.nodes {
		if conf.votes(i) {
			all++
			if i == n.index || such(i) {
				count++
			}
		}
	}
	return count > all/2
}

// patienceNow draws the next election timeout.
func (n *node) patienceNow() time.Duration {
	return n.c.w.between(patienceMin*n.c.pace, patienceMax*n.c.pace)
}

// campaign makes the node stand for election. transfer means that the leader has asked it to.
func (n *node) campaign(transfer bool) {
	n.follow(n.term+1, nobody)
	n.voted, n.votedIn, n.votes = n.index, n.term, 1<<n.index
	n.heard, n.patience = n.c.w.now, n.patienceNow()
	n.note("stands for election of term %d", n.term)
	term := n.term
	lastIndex, lastTerm := n.last()
	n.fsync(func() {
		if n.term == term && n.hasMajority(func(int) bool { return false }) {
			n.becomeLeader() // It is the only voter.
		}
		for i, to := range n.c.nodes {
			if to != n && n.term == term && n.conf().votes(i) {
				n.send(to, func() { to.vote(n, term, lastIndex, lastTerm, transfer) })
			}
		}
	})
}

// vote handles a request for a vote.
func (n *node) vote(from *node, term uint64, lastIndex int, lastTerm uint64, transfer bool) {
	if !transfer && n.leader != nobody && n.leader != from.index && n.c.w.now-n.heard < patienceMin*n.c.pace {
		return // The node has a leader, so it refuses to vote.
	}
	if conf := n.conf(); n.fence.shut || n.rejects(from) || len(n.log) > 0 && !conf.votes(from.index) {
		return
	}
	if term > n.term {
		n.follow(term, nobody)
	}
	index, mine := n.last()
	fresh := lastTerm > mine || lastTerm == mine && lastIndex >= index
	granted := term == n.term && fresh && (n.voted == nobody || n.voted == from.index)
	if granted {
		n.voted, n.votedIn, n.heard = from.index, n.term, n.c.w.now
	}
	mineNow := n.term
	n.fsync(func() { n.send(from, func() { from.takeVote(n.index, mineNow, term, granted) }) })
}

// takeVote handles the answer to a request for a vote.
func (n *node) takeVote(from int, theirs, term uint64, granted bool) {
	switch {
	case theirs > n.term:
		n.follow(theirs, nobody)
	case granted && term == n.term && !n.leading && n.votes != 0:
		n.notePosition(from, policy.LogPosition{Term: term, Voted: term})
		n.savePositions() // The vote is saved before it is counted.
		n.votes |= 1 << from
		if n.hasMajority(func(i int) bool { return n.votes>>i&1 == 1 }) {
			n.becomeLeader()
		}
	}
}

func (n *node) becomeLeader() {
	n.leading, n.leader, n.votes = true, n.index, 0
	n.note("leads in term %d", n.term)
	n.next, n.match = make([]int, len(n.c.nodes)), make([]int, len(n.c.nodes))
	n.acked = make([]time.Duration, len(n.c.nodes))
	for i := range n.c.nodes {
		n.next[i], n.acked[i] = len(n.log)+1, n.c.w.now
	}
	n.opening = n.append(n.conf(), nil)
}

// follow makes the node a follower of leader in term.
func (n *node) follow(term uint64, leader int) {
	if term > n.term {
		n.term, n.voted = term, nobody
	}
	n.leader = leader
	if !n.leading {
		return
	}
	n.leading, n.ready = false, false
	n.clusterClock.StopLeading()
	if f := n.flight; f != nil {
		n.flight = nil
		for _, p := range f.proposals {
			p.settle(storage.Result{}, storage.ErrUnknown)
		}
	}
	for _, p := range n.queue {
		p.settle(storage.Result{}, storage.ErrNoLeader)
	}
	n.queue = nil
}

// changeMembers makes the leader propose a new membership, if the previous change is committed.
func (n *node) changeMembers(next conf) {
	if n.ready && n.conf().since <= n.commit {
		next.since = len(n.log) + 1
		n.note("has voters %b and others %b take part", next.voters, next.others)
		n.append(next, nil)
	}
}

// append adds a record to the leader's log, and starts its replication.
func (n *node) append(conf conf, data []byte) (index int) {
	n.log = append(n.log, record{n.term, conf, data, n.c.w.now})
	index = len(n.log)
	n.persist(index, func() {
		n.match[n.index] = max(n.match[n.index], index)
		n.advance()
	})
	for i := range n.c.nodes {
		n.replicate(i)
	}
	return index
}

// persist writes the log up to index to the disk, and then calls do, unless the log has changed meanwhile.
func (n *node) persist(index int, do func()) {
	term, at := n.term, n.termAt(index)
	if n.durableIndex >= index && n.durableState.term == n.term {
		do()
		return
	}
	n.fsync(func() {
		if len(n.log) < index || n.termAt(index) != at {
			return
		}
		n.durableIndex = max(n.durableIndex, index)
		if n.term == term {
			do()
		}
	})
}

// replicate sends node i the records that it lacks.
func (n *node) replicate(i int) {
	if !n.leading || i == n.index || !n.conf().has(i) {
		return
	}
	to, term, sent := n.c.nodes[i], n.term, n.c.w.now
	prev := n.next[i] - 1
	unlogged := prev == 0 && n.c.restores > 0 // The log of a restored cluster begins after a snapshot.
	if prev < n.applied-n.c.o.TrailingLogs && n.saved.index > prev || unlogged {
		data, index := n.saved.data, n.saved.index
		n.send(to, func() { to.install(n, term, index, n.termAt(index), data, sent) })
		return
	}
	prevTerm, records, commit := n.termAt(prev), n.log[prev:len(n.log):len(n.log)], n.commit
	n.send(to, func() { to.receive(n, term, prev, prevTerm, records, commit, sent) })
}

// receive handles records from a leader. A call without records is a heartbeat.
func (n *node) receive(from *node, term uint64, prev int, prevTerm uint64, records []record, commit int,
	sent time.Duration,
) {
	if !n.acceptLeader(from, term) {
		return
	}
	if prev > len(n.log) || n.termAt(prev) != prevTerm {
		hint := min(prev, len(n.log)+1)
		n.send(from, func() { from.refused(n.index, term, hint) })
		return
	}
	end := prev + len(records)
	for i, r := range records {
		at := prev + i + 1
		if at <= len(n.log) && n.log[at-1].term == r.term {
			continue
		}
		if at <= n.commit {
			n.c.judge.broken("%s cuts back committed entry %d", n.id, at)
		}
		if at <= len(n.log) { // Messages in flight still refer to the old log.
			n.log = slices.Clone(n.log[:at-1])
		}
		n.log = append(n.log, records[i:]...)
		n.durableIndex = min(n.durableIndex, at-1)
		break
	}
	if commit = min(commit, end); commit > n.commit {
		n.commit = commit
		n.apply()
	}
	n.persist(end, func() { n.send(from, func() { from.accepted(n.index, term, end, sent) }) })
}

// acceptLeader handles any message from a leader. It returns false if that leader has been deposed.
func (n *node) acceptLeader(from *node, term uint64) bool {
	if n.fence.shut || n.rejects(from) {
		return false
	}
	if term < n.term {
		theirs := n.term
		n.send(from, func() {
			if theirs > from.term {
				from.follow(theirs, nobody)
			}
		})
		return false
	}
	if n.leading && term > n.term {
		n.note("is deposed by %s", from.id)
	}
	n.follow(term, from.index)
	n.heard, n.patience = n.c.w.now, n.patienceNow()
	return true
}

// install handles a snapshot from a leader.
func (n *node) install(from *node, term uint64, index int, at uint64, data []byte, sent time.Duration) {
	if !n.acceptLeader(from, term) {
		return
	}
	if index > n.applied {
		n.note("installs the snapshot of index %d", index)
		n.restore(snapshotFile{index, data})
		n.saved = snapshotFile{index, data}
		if len(n.log) < index || n.termAt(index) != at {
			n.log = slices.Clone(from.log[:index]) // The model keeps the records that a snapshot replaces.
		}
		n.durableIndex, n.commit = max(n.durableIndex, index), max(n.commit, index)
	}
	n.fsync(func() { n.send(from, func() { from.accepted(n.index, term, index, sent) }) })
}

// refused handles the answer of a follower i that lacks the preceding records.
func (n *node) refused(i int, term uint64, hint int) {
	if n.leading && term == n.term {
		n.next[i] = max(1, min(hint, n.next[i]-1))
		n.replicate(i)
	}
}

// accepted handles the answer of a follower i that has the log up to index.
func (n *node) accepted(i int, term uint64, index int, sent time.Duration) {
	if !n.leading || term != n.term {
		return
	}
	n.notePosition(i, policy.LogPosition{Term: term, Index: uint64(index)})
	n.match[i], n.next[i] = max(n.match[i], index), max(n.next[i], index+1)
	n.acked[i] = max(n.acked[i], sent)
	n.advance()
}

// advance commits the records of this leader's term that a majority has.
func (n *node) advance() {
	if !n.leading {
		return
	}
	var room [32]int
	sorted, conf := room[:0], n.conf()
	for i, m := range n.match {
		if conf.votes(i) {
			sorted = append(sorted, m)
		}
	}
	slices.Sort(sorted)
	index := sorted[(len(sorted)-1)/2]
	// The library writes its own log before it sends anything.
	if index > n.commit && index <= n.durableIndex && n.termAt(index) == n.term {
		if n.judged() {
			n.c.judge.committed(n.log[:index], n.commit)
		}
		n.commit = index
		n.apply()
		for i := range n.c.nodes {
			n.replicate(i)
		}
	}
}

// apply applies the committed records in order, each in its own event.
func (n *node) apply() {
	if n.applying || n.applied >= n.commit {
		return
	}
	n.applying = true
	n.later(n.c.lag(), func() {
		n.applying = false
		if n.applied < n.commit {
			n.applyNext()
		}
		n.apply()
	})
}

func (n *node) applyNext() {
	r := n.log[n.applied]
	n.applied++
	n.committed = n.c.w.now
	index := n.applied
	if r.data == nil {
		if n.leading && index == n.opening && r.term == n.term {
			n.open()
		}
		return
	}
	entry, err := new(logcodec.Ahead).Decode(r.data, storage.ViewOf(n.state).Level())
	if err != nil {
		n.c.judge.broken("%s cannot read entry %d: %v", n.id, index, err)
		return
	}
	if !n.reads(entry) {
		return
	}
	results := n.state.Apply(uint64(index), entry)
	n.lastTerm = r.term
	n.noteAdvance(entry)
	if n.judged() {
		n.c.judge.appliedBy(n, index, results)
	}
	if f := n.flight; f != nil && f.index == index && r.term == n.term && n.leading {
		n.flight = nil
		var err error
		if n.c.doubtful && n.c.w.oneIn(3) { // A timeout: the entry is committed, but its result is unknown (G8).
			err = storage.ErrUnknown
		}
		for i, p := range f.proposals {
			p.settle(results[i], err)
		}
	}
	n.pump()
}

// reads reports whether this node's release can read all of an entry. If not, the node stops (P16). This
// happens if the node was downgraded while its record still had the higher level.
func (n *node) reads(e storage.Entry) bool {
	for _, c := range e.Commands {
		if needs(c) <= n.level {
			continue
		}
		if m, _ := storage.ViewOf(n.state).Node(n.id); m.Level < needs(c) {
			n.c.judge.broken("P16: %s of level %d is to read a %T", n.id, m.Level, c)
		}
		n.note("cannot read a %T and halts", c)
		n.level = needs(c)
		n.crashFor(10 * time.Second)
		return false
	}
	return true
}
