package policy

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/lease"
)

// Timing is how patient a leader is with the other members, in milliseconds.
type Timing struct {
	Contact int64 // silence after which a member counts as failed
	Stable  int64 // how long a member must be heard without a gap before it gets buckets
	Promote int64 // how long a new member must keep up with the log before it gets a vote
}

// Member is what the leader knows about one member.
type Member struct {
	// Node is its replicated record. A member that only Raft's configuration has is an ID and an address.
	storage.Node
	Self    bool // it is the leader itself, for which only Trouble, DiskLow and Applied count below
	HasLog  bool // it is in Raft's configuration, with a vote or without
	Voter   bool // with one
	Applied uint64
	Trouble string // why it does not serve clients; empty if it does
	DiskLow bool   // too little free space for new bindings

	// Silent is for how many milliseconds it has been silent, Never if it was never heard.
	Silent int64
	// Heard says that it was heard within Cluster.Listening.
	Heard bool
	// Steady is for how many milliseconds it has been heard without a gap.
	Steady int64
}

// Never is more milliseconds than anything lasts.
const Never = math.MaxInt64

// Cluster is what the leader knows about all members at one moment, removed ones included.
type Cluster struct {
	Members []Member
	Timing  Timing
	// Listening is for how many milliseconds the leader has been able to hear the others: since its leadership
	// began, or since its process was stopped last.
	Listening int64
}

// Available reports whether a member takes part: it is heard and serves clients. A new leader trusts those
// that it has not heard yet, for as long as a member may be silent.
func (c *Cluster) Available(m *Member) bool {
	switch {
	case m.Trouble != "":
		return false
	case m.Self:
		return true
	case !m.Heard:
		return c.Listening < c.Timing.Contact
	}
	return m.Silent < c.Timing.Contact
}

// ShareBuckets returns who is to own which bucket. The table changes when a member fails, is drained,
// returns or has joined.
func (c *Cluster) ShareBuckets(owners [lease.Buckets]storage.NodeID) [lease.Buckets]storage.NodeID {
	var candidates []Candidate
	for i := range c.Members {
		if m := &c.Members[i]; !m.Removed && m.Voter && c.Available(m) {
			fresh := !m.Self && (!m.Heard || m.Steady < c.Timing.Stable)
			candidates = append(candidates, Candidate{ID: m.ID, Drained: m.Drained, Fresh: fresh})
		}
	}
	return Share(owners, candidates)
}

// MostDisksLow reports whether new bindings must stop, because no majority of the voters has room for them
// (safety.md G4). A failed voter writes nothing, so its disk does not count as one with room.
func (c *Cluster) MostDisksLow() bool {
	voters, room := 0, 0
	for i := range c.Members {
		m := &c.Members[i]
		if !m.Voter {
			continue
		}
		voters++
		if !m.DiskLow && (m.Self || c.Available(m)) {
			room++
		}
	}
	return room < voters/2+1
}

// LeaderWithRoom returns the node that should lead instead of a leader whose disk is nearly full: of the
// voters with room the one that has applied most. It returns none if the leader has room itself, or nobody
// else has.
func (c *Cluster) LeaderWithRoom() (next storage.NodeID) {
	var applied uint64
	for i := range c.Members {
		m := &c.Members[i]
		if m.Self && !m.DiskLow {
			return ""
		}
		if m.Voter && !m.Self && !m.DiskLow && m.Heard && c.Available(m) && (next == "" || m.Applied > applied) {
			next, applied = m.ID, m.Applied
		}
	}
	return next
}

// LeavingRaft returns the members that have been removed and are still in Raft's configuration. The leader
// removes them from it; itself it leaves to its successor.
func (c *Cluster) LeavingRaft() (ids []storage.NodeID) {
	for i := range c.Members {
		if m := &c.Members[i]; m.Removed && m.HasLog && !m.Self {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// UpdatedRecord returns the record of a member after its report about itself, and whether that differs from
// the old one. Whether a member is drained or removed is not for it to say.
func UpdatedRecord(old, reported storage.Node) (next storage.Node, changed bool) {
	changed = old.Name != reported.Name || old.PeerAddr != reported.PeerAddr ||
		old.AdminAddr != reported.AdminAddr || old.Level != reported.Level || old.Version != reported.Version ||
		!slices.Equal(old.Addresses, reported.Addresses)
	reported.ID, reported.Drained, reported.Removed = old.ID, old.Drained, old.Removed
	return reported, changed && !old.Removed
}

// RemovalRefusal returns why a member must not lose its vote now, nothing if it may. A majority of the
// voters that are left must be alive.
func (c *Cluster) RemovalRefusal(id storage.NodeID) string {
	left, alive := 0, 0
	var leaving *Member
	var failed []string
	for i := range c.Members {
		m := &c.Members[i]
		switch {
		case !m.Voter:
		case m.ID == id:
			leaving = m
		case m.Self || m.Silent < c.Timing.Contact:
			left, alive = left+1, alive+1
		default:
			left++
			failed = append(failed, m.title())
		}
	}
	switch {
	case leaving == nil || left > 0 && alive >= left/2+1:
		return ""
	case left == 0:
		return leaving.title() + " is the last voter of the cluster; to shut down the cluster, stop this node"
	}
	return fmt.Sprintf("without %s, only %d of %d voters would be alive, which is not a majority; start or "+
		"remove %s first",
		leaving.title(), alive, left, strings.Join(failed, ", "))
}

// title returns the name of a member, or its ID if the name is not known.
func (m *Member) title() string {
	if m.Name != "" {
		return m.Name
	}
	return string(m.ID)
}
