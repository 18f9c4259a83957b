// Package health holds what one node knows about the health of the other members. Members report to the
// leader, or to all members while there is no leader. The leader's answer contains its view of the others. A
// Table keeps the latest information. Decisions are made in cluster/policy.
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
	"port67/storage/membership/condition"
)

// Report is a member's report about itself.
type Report struct {
	ID storage.NodeID
	// Process identifies the process that sends the report. It changes at each start.
	Process string
	Applied uint64 // index of the last log entry in its state
	Trouble string // why it does not serve clients; empty if it does
	Split   bool   // the trouble is that both sides have taken over
	DiskLow bool   // too little free space for new bindings
	// Findings are the facts and guesses about it. If Trouble is set without them, it does not serve clients.
	Findings condition.Findings
}

// Peer holds the known health of one member.
type Peer struct {
	// LastContact is the time of the member's last contact with this node or the leader, or zero if there was
	// none.
	LastContact time.Time
	// StableSince is the time of the first contact with the member's process after its last silence longer
	// than the contact timeout. Only nodes that receive the member's reports know it. It is never after
	// LastContact.
	StableSince time.Time
	// Applied, Trouble, Split and DiskLow are from its last Report, or from the leader's answer.
	Applied uint64
	Trouble string
	Split   bool
	DiskLow bool
	// Deaf is true if the leader has last said that the member does not acknowledge its entries.
	Deaf bool
	// Answered is the number of leases that the member has granted or renewed within a Window, or nil if
	// unknown.
	Answered *uint64
	// Findings belong to Trouble.
	Findings condition.Findings
	// Process identifies the sender of the last report that was used. It is empty before the first report.
	Process string

	// otherProcess is the last time that another process reported as the same member: the process before a
	// restart, or one that runs on a copy of the data folder.
	otherProcess time.Time
}

// Table holds the known health of all members. An unknown member has the zero Peer.
type Table struct {
	// contactTimeout is the silence after which a member counts as failed.
	contactTimeout time.Duration

	mu    sync.Mutex
	peers map[storage.NodeID]Peer
	// lagging holds, for each voter that does not keep up with the log, a text for operators on how far it is
	// behind.
	lagging map[storage.NodeID]string
	// stuckSnapshots holds the members that were repeatedly sent the same snapshot, with the snapshot's log
	// index. A member is removed as soon as it has applied more.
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

// Report records a report that arrived at now.
func (t *Table) Report(r Report, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[r.ID]
	restarted := p.Process != r.Process
	if p.Process != "" && restarted {
		p.otherProcess = p.LastContact
		if !condition.Of(r.Findings, r.Trouble).Answers() && now.Sub(p.LastContact) < t.contactTimeout {
			// Two processes run as one member, because a copy of its data folder was started. The copy
			// reports a problem, which must not hide that the original is healthy.
			p.otherProcess = now
			t.peers[r.ID] = p
			return
		}
	}
	if restarted || now.Sub(p.LastContact) > t.contactTimeout {
		p.StableSince = now
	}
	p.LastContact, p.Process = now, r.Process
	p.Applied, p.Trouble, p.Split, p.DiskLow = r.Applied, r.Trouble, r.Split, r.DiskLow
	p.Findings = r.Findings
	t.peers[r.ID] = p
}

// Describe fills in the health of a member at now. m.Heard considers only contacts since listening.
func (t *Table) Describe(m *policy.Member, listening, now time.Time) {
	p := t.Peer(m.ID)
	m.Trouble, m.DiskLow, m.Applied, m.Silent = p.Trouble, p.DiskLow, p.Applied, policy.Never
	m.Findings = p.Findings
	if !p.LastContact.IsZero() {
		m.Silent, m.Steady = now.Sub(p.LastContact).Milliseconds(), now.Sub(p.StableSince).Milliseconds()
		m.Heard = !p.LastContact.Before(listening)
	}
}

// MemberHealth is the leader's view of one member.
type MemberHealth struct {
	ID      storage.NodeID
	Ago     time.Duration // since the leader's last contact with it; negative: never
	Applied uint64
	Trouble string
	Split   bool
	Deaf    bool
	// Findings belong to Trouble.
	Findings condition.Findings
}

// Answer records the answer to a report of this node. The node from has answered, and has applied the log up
// to applied. If from is the leader, others is its view of the other members.
func (t *Table) Answer(from storage.NodeID, applied uint64, others []MemberHealth, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range others {
		p := t.peers[o.ID]
		if o.Ago >= 0 {
			p.LastContact = now.Add(-o.Ago)
		}
		p.Applied, p.Trouble, p.Split, p.Deaf = o.Applied, o.Trouble, o.Split, o.Deaf
		p.Findings = o.Findings
		t.peers[o.ID] = p
	}
	p := t.peers[from]
	p.LastContact, p.Applied = now, max(p.Applied, applied)
	p.Deaf = p.Deaf && len(others) == 0 // A leader has its own entries.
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

// SetDiskLow records what the answer to a report says about the disk of a member.
func (t *Table) SetDiskLow(id storage.NodeID, low bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	p.DiskLow = low
	t.peers[id] = p
}

// RunsTwice reports whether two processes have reported as one member since the given time. One of them then
// runs on a copy of the other's data folder.
func (t *Table) RunsTwice(id storage.NodeID, since time.Time) bool {
	p := t.Peer(id)
	return p.LastContact.After(since) && p.otherProcess.After(since)
}

// SetLagging records that a voter does not keep up with the log, with a text for operators. It returns false
// and changes nothing if the lag or a stuck snapshot is already known.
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

// SetCondition records what a member says about itself in its answer to a report.
func (t *Table) SetCondition(id storage.NodeID, c condition.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	p.Findings = c.Findings()
	p.Trouble = c.Trouble()
	t.peers[id] = p
}

// Condition returns the findings of a member about itself, and those of this node as its leader.
func (t *Table) Condition(id storage.NodeID) condition.Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := condition.Of(t.peers[id].Findings, t.peers[id].Trouble)
	if index := t.stuckSnapshots[id]; index > 0 {
		c = c.With(condition.Stranded, fmt.Sprintf("cannot install the snapshot of log index %d; if it does not "+
			"rejoin automatically, remove it, empty its data folder and join again", index))
	}
	if text, lags := t.lagging[id]; lags {
		c = c.With(condition.Lagging, text)
	}
	return c
}
