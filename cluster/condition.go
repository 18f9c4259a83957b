package cluster

import (
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/condition"
)

// ownCondition returns the findings of this node about itself, which it reports to the other nodes.
func (l *localNode) ownCondition() condition.Member {
	var c condition.Member
	if l.clientCondition != nil {
		c = l.clientCondition()
	}
	if !l.Serving() {
		c = c.With(condition.Halted, l.trouble())
	}
	return c
}

// reportedCondition returns the findings of a member about itself, and the leader's findings about its log.
// The leader passes both on, so all nodes have the same result.
func (l *resigner) reportedCondition(id storage.NodeID) condition.Member {
	leader, peer := l.leader.current().id, l.health.Peer(id)
	reported := condition.Of(peer.Findings, peer.Trouble)
	switch {
	case id != l.id && leader == l.id:
		return l.health.Condition(id)
	case id != l.id:
		return reported
	case leader == "" || leader == l.id:
		return l.ownCondition()
	}
	return l.ownCondition().With(peer.Findings&(condition.Stranded|condition.Lagging), peer.Trouble)
}

const deafText = "does not acknowledge log entries, so it does not count towards the quorum"

// conditionOf returns the condition of a member for the decisions of the leader.
func (l *resigner) conditionOf(id storage.NodeID) condition.Member {
	c := l.reportedCondition(id)
	if l.deaf(id) {
		c = c.With(condition.Deaf, deafText)
	}
	if l.stillAbsent(id) {
		c = c.With(condition.Absent, "")
	}
	return c
}

// stillAbsent reports whether this leader has replaced the member because of its absence, and has had no
// contact with it since. A new leader assumes for a moment that all other members run. An absence long before
// the election does not count, because the election may have waited for the end of a partition.
func (l *resigner) stillAbsent(id storage.NodeID) bool {
	found, elected := l.absence.Absence(), l.leader.current().since
	recent := elected.Sub(found.Since) < l.timing.silence()+l.timing.ContactTimeout
	return id == found.Leader && recent && l.health.Peer(id).LastContact.Before(elected)
}

// deaf reports whether a member does not acknowledge the leader's entries. A leader knows that from its own
// calls, of which one carries the end of the log at least every two seconds. Other nodes are told.
func (l *resigner) deaf(id storage.NodeID) bool {
	leader := l.leader.current()
	if leader.id != l.id {
		return l.health.Peer(id).Deaf
	}
	t, to := l.raft.transport, raft.ServerID(id)
	late := func(last time.Time, limit time.Duration) bool {
		return min(time.Since(last), time.Since(leader.since)) > limit
	}
	sending := t.LongestTransfer(map[storage.NodeID]bool{id: true})
	return id != l.id && (late(t.Contact(to), aliveMax) || late(t.LastAck(to).Began, 2*aliveMax+sending))
}

// shownCondition returns the condition of a member for the status. It adds what this node knows from its own
// contact with the member. mute is true if the member's calls to the leader get no answer.
func (n *Node) shownCondition(m *membership.Member, mute bool) condition.Member {
	id := m.Node.ID
	c := n.resigner.reportedCondition(id)
	deaf := n.resigner.deaf(id)
	settled := m.Voter && n.mesh.Settled(id) // The leader may still be dialling a member that has just started.
	switch {
	case !m.Alive:
		c = c.With(condition.Absent, "")
	case deaf && !settled:
		c = c.With(condition.Joining, "")
	case deaf:
		c = c.With(condition.Deaf, deafText)
	case mute && settled && !m.Leader:
		c = c.With(condition.Mute, "gets no answers from the leader, so it only renews leases")
	}
	if m.Halted { // A node with a quorum of its own sends no reports.
		c = c.With(condition.Halted, "it has stopped itself: dhcpctl status on that node says why")
	}
	return c
}
