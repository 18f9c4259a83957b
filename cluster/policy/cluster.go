package policy

import (
	"math"
	"slices"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/membership/condition"
)

// Timing holds a leader's time limits for the other members, in milliseconds.
type Timing struct {
	Contact int64 // silence after which a member counts as failed
	Stable  int64 // how long a member must stay in contact before it gets buckets
	Promote int64 // how long a new member must keep up with the log before it gets a vote
}

// Member is the leader's view of one member.
type Member struct {
	// Node is the replicated record. A member that is only in Raft's configuration has just an ID and an
	// address.
	storage.Node
	Self    bool // it is the leader; only Trouble, Findings, Applied and the disk apply below
	HasLog  bool // it is in Raft's configuration, with a vote or without
	Voter   bool // it has a vote
	Applied uint64
	Trouble string // why it does not serve clients; empty if it does
	DiskLow bool   // too little free space for new bindings
	// DiskSlow is true if its syncs are so slow that it would cost a pair the quorum.
	DiskSlow bool
	// Deaf is true unless it has just acknowledged nearly all of the leader's log. Reports prove only that it
	// can call the leader.
	Deaf bool

	// Silent is the time since the last contact, in milliseconds, or Never if there was none.
	Silent int64
	// Heard is true if there was a contact within Cluster.Listening.
	Heard bool
	// Steady is the duration of uninterrupted contact, in milliseconds.
	Steady int64
	// Findings are the facts and guesses about it. If Trouble is set without them, it does not serve clients.
	Findings condition.Findings
}

func (m *Member) condition() condition.Member { return condition.Of(m.Findings, m.Trouble) }

// Never is an infinite duration in milliseconds.
const Never = math.MaxInt64

// Cluster is the leader's view of all members at one moment, including removed members.
type Cluster struct {
	Members []Member
	Timing  Timing
	// Listening is the time for which the leader has been able to receive reports, in milliseconds: since its
	// leadership began, or since its process was last paused.
	Listening int64
	// SparesFullDisk is true if a leader with room votes alone instead of with a partner whose disk is full.
	SparesFullDisk bool
}

// Available reports whether a member is in contact and serves clients.
func (c *Cluster) Available(m *Member) bool { return c.inContact(m) && m.condition().MayOwn() }

// inContact reports whether a member sends its reports. A new leader assumes that members without a contact
// do so until the contact timeout has passed.
func (c *Cluster) inContact(m *Member) bool {
	switch {
	case m.Self:
		return true
	case !m.Heard:
		return c.Listening < c.Timing.Contact
	}
	return m.Silent < c.Timing.Contact
}

// ShareBuckets returns the new owner of each bucket. The table changes when a member fails, is drained,
// returns or joins.
func (c *Cluster) ShareBuckets(owners [lease.Buckets]storage.NodeID) [lease.Buckets]storage.NodeID {
	var candidates []Candidate
	for i := range c.Members {
		if m := &c.Members[i]; !m.Removed && !m.Witness && m.Voter && c.Available(m) {
			fresh := !m.Self && (!m.Heard || m.Steady < c.Timing.Stable)
			candidates = append(candidates, Candidate{ID: m.ID, Drained: m.Drained, Fresh: fresh})
		}
	}
	return Share(owners, candidates)
}

// MostDisksLow reports whether new bindings must stop, because no majority of the voters has room for them
// (safety.md G4). A failed voter writes nothing, so its disk does not count as one with room. Silence alone
// is not a full disk, so some voter must have reported one.
func (c *Cluster) MostDisksLow() bool {
	voters, room, low := 0, 0, false
	for i := range c.Members {
		m := &c.Members[i]
		if !m.Voter {
			continue
		}
		voters++
		switch {
		case !c.inContact(m), !m.Self && !m.condition().Stores():
		case m.DiskLow:
			low = true
		default:
			room++
		}
	}
	return low && room < voters/2+1
}

// LeavingRaft returns the removed members that are still in Raft's configuration. The leader removes them
// from the configuration, but leaves its own removal to its successor.
func (c *Cluster) LeavingRaft() (ids []storage.NodeID) {
	for i := range c.Members {
		if m := &c.Members[i]; m.Removed && m.HasLog && !m.Self {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// UpdatedRecord returns the record of a member after its report about itself, and whether the record has
// changed. A report cannot change whether the member is drained or removed.
func UpdatedRecord(old, reported storage.Node) (next storage.Node, changed bool) {
	changed = old.Name != reported.Name || old.PeerAddr != reported.PeerAddr ||
		old.AdminAddr != reported.AdminAddr || old.Level != reported.Level || old.Version != reported.Version ||
		!slices.Equal(old.Addresses, reported.Addresses) || old.Room != reported.Room ||
		old.Witness != reported.Witness || !slices.Equal(old.Addresses6, reported.Addresses6)
	reported.ID, reported.Drained, reported.Removed = old.ID, old.Drained, old.Removed
	return reported, changed && !old.Removed
}

// RemovalRefusal returns why a member must not lose its vote now, or "" if it may.
func (c *Cluster) RemovalRefusal(id storage.NodeID) string {
	var all []membership.Member
	for i := range c.Members {
		m := &c.Members[i]
		alive := m.Self || m.Silent < c.Timing.Contact
		all = append(all, membership.Member{Node: m.Node, Voter: m.Voter, Alive: alive})
	}
	return membership.RemovalRefusal(all, id)
}
