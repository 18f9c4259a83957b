package cluster

import (
	"context"
	"errors"
	"net"
	"slices"

	"port67/cluster/takeover"
	"port67/cluster/trust"
	"port67/internal/feature"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// TakeOver continues the cluster with the running members. It must never be called while the absent members
// serve clients.
func (n *Node) TakeOver(ctx context.Context, request redundancy.TakeOverRequest,
) (redundancy.TakeOverResult, error) {
	result, err := n.tickets.takeOverByHand(ctx, request)
	if err == nil && !request.ValidateOnly && n.Barrier(ctx) == nil &&
		n.drainCause(n.id) == storage.DrainForRemoval {
		// The operator has chosen this node since. After an error, the status shows it as drained.
		_ = n.drainFor(ctx, storage.DrainByOperator, n.id, false)
	}
	return result, err
}

// takeOverStatus returns what the other members learn about this node's take-overs and its arbiter.
func (n *Node) takeOverStatus() *peerv1.Standing {
	s := n.taker.TakeOverStatus()
	s.Arbiter = n.tickets.report()
	return s
}

// removedBy is called when a member answers that this node was removed. A node that has served without that
// member first reports that, so that the other side covers its leases.
func (n *Node) removedBy(id storage.NodeID) {
	// In its own history, a node with a quorum is drained before its removal.
	node, _ := n.members.Get(n.id)
	surprised := n.InTouch() && !node.Removed && n.drainCause(n.id) != storage.DrainForRemoval
	if n.taker.Without(id) || surprised && n.knownLevel() >= feature.Minorities {
		n.taker.Outdone(n.members.Name(id))
	} else {
		n.rejoiner.membershipEnded()
	}
}

// dialNoticingStrangers connects to a member, and notes if an unknown member runs at its address. That
// member may not know this node either, and then never calls.
func (n *Node) dialNoticingStrangers(ctx context.Context, addr, id, proto string) (net.Conn, error) {
	conn, err := n.dialer.Dial(ctx, addr, id, proto)
	if other, ok := errors.AsType[*trust.OtherNodeError](err); ok {
		if _, known := n.members.Get(storage.NodeID(other.Got.Name)); !known {
			n.taker.NoteStranger(storage.NodeID(other.Got.Name))
		}
	}
	return conn, err
}

// knownLevel returns the feature level. A node that has just started knows it only from its folder.
func (n *Node) knownLevel() uint32 { return max(n.replica.level(), n.data.folder.Format()) }

// TakeOver is part of peerv1.PeerServer.
func (s *service) TakeOver(ctx context.Context, in *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error) {
	claim, err := s.n.taker.Join(ctx, in)
	return claim, toStatus(err)
}

// loadTaker creates the part of a node that takes over.
func (n *Node) loadTaker(servedElsewhere func() bool) (err error) {
	var saved []byte
	if n.data.folder.Has(fileTakeOver) {
		if saved, err = n.data.folder.ReadFile(fileTakeOver); err != nil {
			return err
		}
	}
	n.taker, err = takeover.New(takeover.Options{
		Self:       n.id,
		Logger:     n.logger,
		Log:        takerLog{n},
		Leadership: takerLeadership{n},
		Members:    takerMembers{n},
		Peers:      takerPeers{n},
		Fence:      takerFence{n},
		Service:    takerService{n, servedElsewhere},
		Save:       func(b []byte) error { return n.data.folder.WriteFile(fileTakeOver, b) },
	}, saved)
	n.fence.taker = n.taker
	n.rejoiner.taker = n.taker
	if err != nil {
		n.logger.Warn("file damaged and replaced by a new one", "file", n.data.folder.Path(fileTakeOver),
			"error", err, "remedy", "check the disk")
	}
	return nil
}

// hasFollowed reports whether this process has had a leader, and its clocks have run steadily since. Cluster
// time alone does not show that, because a leader also gives it to a node that has yet to judge its claim.
func (n *Node) hasFollowed() bool {
	_, hasTime := n.clusterClock.LeaderBound()
	hadLeader := !n.leader.current().since.IsZero()
	return hasTime && hadLeader
}

// withOwnRole returns the members with this node as its node file describes it. Without a quorum, the record
// of a former witness cannot change.
func (n *Node) withOwnRole(all []membership.Member) []membership.Member {
	all = slices.Clone(all)
	for i := range all {
		if all[i].Node.ID == n.id {
			all[i].Node.Witness = n.info.Witness
		}
	}
	return all
}

// isHalted reports whether a member runs, but serves no clients until an operator acts.
func (n *Node) isHalted(id storage.NodeID) bool {
	s, current := n.mesh.TakeOverStatus(id)
	return current && s.GetHalted() || id == n.id && !n.Serving()
}

// isSplit reports whether the node has halted because both sides have taken over.
func (l *lifecycle) isSplit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Is(l.reason, takeover.ErrSplit)
}
