package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"port67/cluster/leaderwatch"
	"port67/cluster/transport"
	"port67/storage"
)

// newAbsenceWatch returns the part of a node that finds out whether its leader is gone.
func newAbsenceWatch(n *Node) *leaderwatch.Watch {
	return leaderwatch.New(leaderwatch.Options{
		Inbox:   n.inbox,
		Silence: n.timing.silence(),
		Leader:  n.followedLeader,
		Dial:    n.dialMember,
		Found:   n.mesh.JudgeNow,
	})
}

// followedLeader returns the other node that the Raft library follows.
func (n *Node) followedLeader() leaderwatch.Leader {
	l := leaderwatch.Leader{Term: n.raft.CurrentTerm(), Heard: n.raft.LastContact()}
	if _, id := n.raft.LeaderWithID(); id != raft.ServerID(n.id) {
		l.ID = storage.NodeID(id)
	}
	return l
}

// dialMember opens a TCP connection to a member, and closes it.
func (n *Node) dialMember(ctx context.Context, id storage.NodeID) error {
	addr, known := n.members.Addr(id)
	if !known {
		return nil // Nothing can be concluded.
	}
	return n.dialer.Touch(ctx, addr)
}

// passCalls is the goroutine that passes the Raft calls of the other members to the library.
func (n *Node) passCalls(ctx context.Context) error {
	return n.inbox.Run(ctx, n.raft.transport.Consumer())
}

// throughInbox is a transport whose incoming calls have passed an Inbox.
type throughInbox struct {
	transport.Network
	inbox *leaderwatch.Inbox
}

// Consumer is part of raft.Transport.
func (t throughInbox) Consumer() <-chan raft.RPC { return t.inbox.Calls() }
