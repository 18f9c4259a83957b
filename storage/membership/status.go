// Package membership describes the cluster and its members as one node sees them. Package cluster produces
// the description, and the admin API shows it. Neither package imports the other.
//
// refusal.go has the rules by which the leader refuses a change of the members. Dry runs of the admin API
// apply the same rules to the status.
//
// This package is pure.
package membership

import (
	"time"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership/condition"
)

// Status is the cluster as one node sees it.
type Status struct {
	ClusterID    string
	Self         storage.NodeID
	Leader       storage.NodeID // empty: none known
	Term         uint64
	CommitIndex  uint64
	AppliedIndex uint64
	// Unapplied is the number of entries that were in the log when this node started, and that it has not
	// applied yet. It applies them only when a leader confirms them.
	Unapplied   uint64
	Digest      [32]byte // of the state at AppliedIndex
	Clock       lease.Instant
	Level       uint32
	BucketEpoch uint64
	Revision    uint64
	// FailureTolerance is the number of further voters that can fail without loss of the quorum; -1: it is lost.
	FailureTolerance int
	// CommitWait is the time for which a proposal of this node has been waiting without any commit.
	CommitWait time.Duration
	// SnapshotAt is the local time at which this node started its newest snapshot; zero: it has none yet.
	SnapshotAt time.Time
	// Disk is the free space of this node's data folder, as last read. It has the fields of disk.Space, because
	// the admin API must not depend on package disk.
	Disk struct {
		Free, Total uint64
		NoFiles     bool
	}
	// LostFolder is the path of this node's data folder if the folder was emptied or moved while the node was
	// running; empty: it was not.
	LostFolder string
	// DisksFull is true if this node is the leader, and refuses new leases for lack of disk space.
	DisksFull bool
	Members   []Member
	// Predecessor names the running nodes of the cluster from which this one was restored; empty: none.
	Predecessor string
	// Successor describes a running cluster that has continued without this node; empty: none.
	Successor string
	// ServedWithoutQuorum is the number of reserved devices that this node serves without a quorum.
	ServedWithoutQuorum int
	// Doubt is the reason why a take-over by this node would begin a recovery, or be refused; empty: none.
	Doubt string
	// Obstacle says why the running nodes cannot take over although the quorum is lost, and what to do.
	Obstacle string
	// SetAside describes a folder with changes that the cluster lacks since a take-over; empty: there is none.
	SetAside string
	// Arbiter says whether a node can take over by itself.
	Arbiter Arbiter
	// Yields is true if there are two voters, and each gives up its vote when it stops cleanly.
	Yields bool
	// CommitTime is the usual time from a proposal of this node to its result; 0: unknown.
	CommitTime time.Duration
	// Causes are the partial failures that this node knows.
	Causes []Cause
	// LeaderOfOthers is the leader that other members follow while this node has none; empty: unknown.
	LeaderOfOthers storage.NodeID
	// LeadsBecause says why this node has replaced the previous leader; empty: it has not, or does not know.
	LeadsBecause string
	// Unplaced is true if this node has a room or is a witness, but the feature level cannot store that.
	Unplaced bool
}

// Cause is a partial failure: calls to a node fail although it runs, its disk is slow, or it is too far away.
type Cause struct {
	Node         string // the name of that node
	Disk, Far    bool
	Text, Remedy string
}

// Member is one member as a node sees it.
type Member struct {
	Node     storage.Node
	Voter    bool
	Leader   bool
	Alive    bool          // in contact within the last 3 s
	LastSeen time.Duration // time since the last contact; 0 for this node
	Lag      uint64        // entries behind the leader; 0 if unknown
	Buckets  int
	// Answered is the number of leases that the member granted or renewed in the last ten minutes; nil: unknown.
	Answered *uint64
	// Trouble describes why the member does not serve clients. It is empty if there is no problem.
	Trouble string
	// Lagging is true if the trouble is that the member does not keep up with the log, so it serves clients from
	// old data. Split is true if the trouble is that both sides have taken over.
	Lagging, Split bool
	// Halted is true if the member serves no clients until an operator acts.
	Halted bool
	// Deaf is true if the member does not acknowledge the leader's entries.
	Deaf bool
	// DiskLow is true if its disk has too little free space for new leases.
	DiskLow bool
	// Apart are the running members that it cannot call, or that cannot call it.
	Apart []storage.NodeID
	// Findings are the facts and guesses about it. If Trouble is set without them, it does not serve clients.
	Findings condition.Findings
}

// Condition returns what the member can do. Alive and Lagging count as findings.
func (m *Member) Condition() condition.Member {
	findings := m.Findings
	if !m.Alive {
		findings |= condition.Absent
	}
	if m.Lagging {
		findings |= condition.Lagging
	}
	return condition.Of(findings, m.Trouble)
}
