package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/status"

	"port67/cluster/fence"
	"port67/cluster/takeover"
	"port67/internal/feature"
	"port67/internal/wallclock"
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
	hasReported := process != "" && process == cmp.Or(in.GetProcess(), process)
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

// giveWay implements takeover.Options.Rejoin. A leader of an earlier release would not cover this
// node's leases.
func (n *Node) giveWay(why error) {
	n.former.Record(true)
	if n.knownLevel() < feature.Minorities {
		n.halt(fmt.Errorf("%w. %s", why, n.replaceRemedy(n.data.folder.Dir())))
		return
	}
	n.rejoiner.request(fmt.Errorf("%w. This node joins again by itself. If it is a copy of a machine, "+
		"switch it off", why))
}

// knownLevel returns the feature level. A node that has just started knows it only from its folder.
func (n *Node) knownLevel() uint32 { return max(n.replica.level(), n.data.folder.Format()) }

// endRecovery implements takeover.Options.EndRecovery. A member with this node's state has passed its own
// check for lost data.
func (n *Node) endRecovery(ctx context.Context, term uint64, absent []string) bool {
	if n.replica.level() < feature.Recoveries {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, 2*leaderCallMax)
	defer cancel()
	confirmed := everyMember{n}.Confirmed(ctx)
	for _, id := range absent {
		if !slices.Contains(confirmed, storage.NodeID(id)) {
			return false
		}
	}
	_, err := n.Propose(ctx, storage.EndRecovery{TookOver: term})
	return err == nil
}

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
		Self: n.id, Logger: n.logger, Members: n.judgedMembers, Voters: n.members.Voters, Committed: n.committed,
		Terms:  func() (uint64, uint64) { return n.raft.CurrentTerm(), n.raft.end().Term },
		Member: n.members.Get, Ask: n.askTakeOver, InTouch: n.InTouch, Open: n.fence.Open, Halt: n.halt,
		Others: n.members.Others, Serving: n.Serving, Served: n.served, Now: n.Time, Level: n.knownLevel,
		Seconds: n.former.Seconds, Isolate: n.isolate, Cover: n.cover, Rejoin: n.giveWay,
		Calls: func(id storage.NodeID) bool { return n.mesh.Calls(id) },
		Follows: func(id storage.NodeID) bool {
			return time.Since(n.raft.transport.LastAck(raft.ServerID(id)).Began) <= aliveMax
		},
		TakeOverStatusOf: func(id storage.NodeID) (*peerv1.Standing, bool) { return n.mesh.TakeOverStatus(id) },
		Position: func() *peerv1.HighWaterMark {
			return fence.ToProto(n.id,
				fencedNode{n.fence}.Position())
		},
		Lost: func(p *peerv1.HighWaterMark) bool {
			return n.fence.marks.Get(storage.NodeID(p.GetId())).Ahead(fence.FromProto(p))
		},
		Leader: func() storage.NodeID {
			if !n.clusterClock.InTouch() {
				return ""
			}
			return n.Leader()
		},
		EndRecovery: n.endRecovery, ServedElsewhere: servedElsewhere,
		Doubt: func(hasSign bool) string { return redundancy.Doubt(n.info.Name, n.hasFollowed(), hasSign) },
		Leads: func() bool {
			library := n.raft.started.Load()
			return library != nil && library.State() == raft.Leader
		},
		Demote: func(ctx context.Context, id storage.NodeID) error {
			return waitFuture(ctx, n.raft.DemoteVoter(raft.ServerID(id), 0, enqueueMax))
		},
		Configuration: func() string { return fmt.Sprint(n.raft.changed.Load(), n.raft.servers()) },
		Ticket:        n.ticket,
		Recheck:       func() { n.port.Recheck() },
		Save:          func(b []byte) error { return n.data.folder.WriteFile(fileTakeOver, b) },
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

// judgedMembers returns the members for a take-over. It first waits until this node has called them for long
// enough to know which of them are absent. A member that can only call this node is absent, too.
func (n *Node) judgedMembers(ctx context.Context) (all []membership.Member, err error) {
	failing := func(m storage.Node) bool { return n.mesh.MayAnswerSoon(m.ID) }
	for began := time.Now(); !n.mesh.Settled(n.id) ||
		time.Since(began) < aliveMax && slices.ContainsFunc(n.members.Others(), failing); {
		if !wallclock.Sleep(ctx, 50*time.Millisecond) {
			return nil, errors.New("this node has just started: repeat the command in a few seconds")
		}
	}
	if !n.Serving() {
		return nil, errors.New("node " + n.info.Name + " does not serve: " + n.trouble())
	}
	voters := n.fence.voters()
	for _, node := range n.members.All() {
		if !n.members.ToldRemoved(node.ID) { // The state of a node that has just started is outdated.
			alive := node.ID == n.id || n.mesh.Calls(node.ID) && !n.isTooSlow(node.ID)
			m := membership.Member{Node: node, Voter: voters[node.ID], Alive: alive, Halted: n.isHalted(node.ID)}
			all = append(all, m)
		}
	}
	return n.withOwnRole(all), nil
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

// committed implements takeover.Options.Committed.
func (n *Node) committed(floor uint64) (index uint64, settled bool) {
	index = max(floor, n.raft.CommitIndex(), n.raft.AppliedIndex(), n.fence.marks.Get(n.id).Index)
	last, err := n.data.store.LastIndex() // The library's own figure lags behind raftNode.changed.
	for at := last; at > index; at-- {
		var l raft.Log
		if n.data.store.GetLog(at, &l) != nil || l.Type == raft.LogConfiguration {
			return index, false
		}
	}
	return index, err == nil
}

func (n *Node) askTakeOver(ctx context.Context, id storage.NodeID, in *peerv1.TakeOverRequest,
) (*peerv1.TakeOverClaim, error) {
	client, err := n.peers.ready(ctx, id)
	if err != nil {
		return nil, err
	}
	claim, err := client.TakeOver(ctx, in)
	if err != nil {
		return nil, errors.New(status.Convert(err).Message())
	}
	return claim, nil
}

// isSplit reports whether the node has halted because both sides have taken over.
func (l *lifecycle) isSplit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Is(l.reason, takeover.ErrSplit)
}
