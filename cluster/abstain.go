package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// abstain gives up this node's vote if it is one of two voters, so that the other keeps a quorum when this
// node stops. The leader gives the vote back when the node has returned and caught up.
func (n *Node) abstain(ctx context.Context) error {
	for voters := n.members.Voters(); len(voters) == 2 && voters[n.id]; voters = n.members.Voters() {
		err := errNotLeader
		if client, self := n.peers.client(n.Leader()); self == nil && n.Leader() != "" {
			_, err = client.Abstain(ctx, &peerv1.AbstainRequest{Process: n.process})
			err = fromStatus(err)
		}
		if errors.Is(err, storage.ErrRefused) || !wallclock.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
	return nil
}

// abstains reports whether the last known process of a member has given up its vote. That process is about to
// stop, so only its successor can have the vote.
func (c *memberChanges) abstains(id storage.NodeID) bool {
	process, ok := c.abstained.Load(id)
	return ok && process == c.health.Peer(id).Process
}

// returnVote lets the only voter wait until the other node, which has just returned from a clean stop, has
// its vote again. Two restarts in quick succession then leave no gap.
func (n *Node) returnVote(ctx context.Context) {
	id := n.taker.Released()
	if n.hasSlowDisk(id) { // It gets no vote.
		return
	}
	for id != "" && n.InTouch() && !n.isHalted(id) && time.Since(n.health.Peer(id).LastContact) < aliveMax {
		n.memberChanges.hurried.Store(true)
		if n.members.Voters()[id] || !wallclock.Sleep(ctx, 20*time.Millisecond) {
			return
		}
	}
}

// Abstain is part of peerv1.PeerServer.
func (s *service) Abstain(ctx context.Context, in *peerv1.AbstainRequest) (*peerv1.AbstainReply, error) {
	n, id := s.n, callerOf(ctx)
	process := n.health.Peer(id).Process
	hasReported := process != "" && process == in.GetProcess()
	switch voters := n.members.Voters(); {
	case !n.leader.current().ready || !hasReported: // The caller repeats the call.
		return nil, toStatus(errNotLeader)
	case len(voters) != 2 || !voters[id]:
		return &peerv1.AbstainReply{}, nil
	case n.restarts.stopping.Load() || !n.Serving() || n.info.Witness:
		return nil, toStatus(fmt.Errorf("%w: the vote stays, because %s would serve no clients alone",
			storage.ErrRefused, n.info.Name))
	}
	n.memberChanges.abstained.Store(id, process)
	err := n.tickets.without(ctx, func() error { return n.taker.Release(ctx, id) })
	if err == nil {
		n.logger.Info("the other node stops, so this node is the only voter until it is back",
			"peer", n.members.Name(id))
	}
	return &peerv1.AbstainReply{}, toStatus(err)
}
