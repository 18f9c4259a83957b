// Package health is what one node knows about the health of the other members. Members report to the leader,
// and to everybody while there is none; the leader's answer says how it sees the others. A Table keeps the
// latest of that. It decides nothing: cluster/policy does.
//
// Times are arguments, so that the simulator can use a Table, too.
//
// This package is a spine.
package health

import (
	"fmt"
	"sync"
	"time"

	"port67/cluster/policy"
	"port67/storage"
)

// Report is what a member reports about itself.
type Report struct {
	ID storage.NodeID
	// Process names the process that sends the report. It is made anew at each start.
	Process string
	Applied uint64 // index of the last log entry in its state
	Trouble string // why it does not serve clients; empty if it does
	DiskLow bool   // too little free space for new bindings
}

// Peer is what is known about one member.
type Peer struct {
	// LastContact is when the member was last heard from, by this node or by the leader; zero: never.
	LastContact time.Time
	// StableSince is when the member's process was first heard after its last silence of more than the contact
	// timeout. It is only known at nodes to which the member reports, and never after LastContact.
	StableSince time.Time
	// Applied, Trouble and DiskLow are from its last Report, or from the leader's answer.
	Applied uint64
	Trouble string
	DiskLow bool
	// Answered is the number of leases that it has granted or renewed within a Window; nil: unknown.
	Answered *uint64

	// process sent the last report that was used.
	process string
	// otherProcess is when another process was last heard as the same member: the one before a restart, or one
	// that runs on a copy of its data folder.
	otherProcess time.Time
}

// Table is what this node knows about all members. A member that was never heard of has the zero Peer.
type Table struct {
	// contactTimeout is the silence after which a member counts as failed.
	contactTimeout time.Duration

	mu    sync.Mutex
	peers map[storage.NodeID]Peer
	// lagging says of voters that do not keep up with the log how far they are behind, in words for operators.
	lagging map[storage.NodeID]string
	// stuckSnapshots has members that were sent the same snapshot over and over, with its log index. A member is
	// removed from it as soon as it has applied more.
	stuckSnapshots map[storage.NodeID]uint64
}

// NewTable returns a Table without any member.
func NewTable(contactTimeout time.Duration) *Table {
	return &Table{
		contactTimeout: contactTimeout, peers: map[storage.NodeID]Peer{},
		lagging: map[storage.NodeID]string{}, stuckSnapshots: map[storage.NodeID]uint64{},
	}
}

// Peer returns what is known about a member.
func (t *Table) Peer(id storage.NodeID) Peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peers[id]
}

// Report takes a report that came at now.
func (t *Table) Report(r Report, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[r.ID]
	restarted := p.process != r.Process
	if p.process != "" && restarted {
		p.otherProcess = p.LastContact
		if r.Trouble != "" && now.Sub(p.LastContact) < t.contactTimeout {
			// Two processes run as one member: a copy of its data folder was started. The copy is in trouble, and
			// its report must not hide that the original is well.
			p.otherProcess = now
			t.peers[r.ID] = p
			return
		}
	}
	if restarted || now.Sub(p.LastContact) > t.contactTimeout {
		p.StableSince = now
	}
	p.LastContact, p.process = now, r.Process
	p.Applied, p.Trouble, p.DiskLow = r.Applied, r.Trouble, r.DiskLow
	t.peers[r.ID] = p
}

// Describe fills in what is known about a member at now. Whether it was heard is judged from listening on.
func (t *Table) Describe(m *policy.Member, listening, now time.Time) {
	p := t.Peer(m.ID)
	m.Trouble, m.DiskLow, m.Applied, m.Silent = p.Trouble, p.DiskLow, p.Applied, policy.Never
	if !p.LastContact.IsZero() {
		m.Silent, m.Steady = now.Sub(p.LastContact).Milliseconds(), now.Sub(p.StableSince).Milliseconds()
		m.Heard = !p.LastContact.Before(listening)
	}
}

// Seen is how the leader sees one member.
type Seen struct {
	ID      storage.NodeID
	Ago     time.Duration // since the leader last heard from it; negative: it never has
	Applied uint64
	Trouble string
}

// Answer takes the answer to a report of this node. from has answered and has applied the log up to applied;
// others is how it sees the other members, if it leads.
func (t *Table) Answer(from storage.NodeID, applied uint64, others []Seen, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range others {
		p := t.peers[o.ID]
		if o.Ago >= 0 {
			p.LastContact = now.Add(-o.Ago)
		}
		p.Applied, p.Trouble = o.Applied, o.Trouble
		t.peers[o.ID] = p
	}
	p := t.peers[from]
	p.LastContact, p.Applied = now, max(p.Applied, applied)
	t.peers[from] = p
}

// SetAnswered records the number of leases that a member has granted or renewed within a Window.
func (t *Table) SetAnswered(id storage.NodeID, count *uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	p.Answered = count
	t.peers[id] = p
}

// RunsTwice reports whether two processes have reported as one member since a moment: one of them runs on a
// copy of the other's data folder.
func (t *Table) RunsTwice(id storage.NodeID, since time.Time) bool {
	p := t.Peer(id)
	return p.LastContact.After(since) && p.otherProcess.After(since)
}

// SetLagging notes that a voter does not keep up with the log, in words for operators. It returns false, and
// changes nothing, if that or a stuck snapshot is known already.
func (t *Table) SetLagging(id storage.NodeID, text string) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lagging[id] != "" || t.stuckSnapshots[id] > 0 {
		return false
	}
	t.lagging[id] = text
	return true
}

// SetKeepingUp notes that a voter keeps up, and has applied the log up to an index.
func (t *Table) SetKeepingUp(id storage.NodeID, applied uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.lagging, id)
	if applied > t.stuckSnapshots[id] {
		delete(t.stuckSnapshots, id)
	}
}

// SetStuck notes that a member was sent the snapshot of a log index too often.
func (t *Table) SetStuck(id storage.NodeID, snapshot uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stuckSnapshots[id] = snapshot
}

// StuckSnapshot returns the index of the snapshot that a member was sent too often, 0 if there is none.
func (t *Table) StuckSnapshot(id storage.NodeID) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.stuckSnapshots[id]
}

// Problem returns what is wrong with a member, in words for operators, empty if nothing is known: what it
// reports itself, or else what this node has found.
func (t *Table) Problem(id storage.NodeID) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if trouble := t.peers[id].Trouble; trouble != "" {
		return trouble
	}
	if index := t.stuckSnapshots[id]; index > 0 {
		return fmt.Sprintf("cannot install the snapshot of log index %d; if it does not rejoin automatically, "+
			"remove it, empty its data folder and join again", index)
	}
	return t.lagging[id]
}
