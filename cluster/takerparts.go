package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/status"

	"port67/cluster/fence"
	"port67/internal/feature"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// The types of this file implement the interfaces of takeover.Options. They look up a part of the node at
// each call, because some parts are created after the Taker.
type (
	takerLog        struct{ n *Node }
	takerLeadership struct{ n *Node }
	takerMembers    struct{ n *Node }
	takerPeers      struct{ n *Node }
	takerFence      struct{ n *Node }
	takerService    struct {
		n               *Node
		servedElsewhere func() bool // may be nil
	}
)

func (t takerLog) Voters() map[storage.NodeID]bool { return t.n.members.Voters() }
func (t takerLog) Terms() (term, logTerm uint64)   { return t.n.raft.CurrentTerm(), t.n.raft.end().Term }
func (t takerLog) Ticket() string                  { return t.n.ticket() }
func (t takerLog) Level() uint32                   { return t.n.knownLevel() }

func (t takerLog) Configuration() string {
	return fmt.Sprint(t.n.raft.changed.Load(), t.n.raft.servers())
}

func (t takerLog) Committed(floor uint64) (index uint64, settled bool) {
	index = max(floor, t.n.raft.CommitIndex(), t.n.raft.AppliedIndex(), t.n.fence.marks.Get(t.n.id).Index)
	last, err := t.n.data.store.LastIndex() // The library's own figure lags behind raftNode.changed.
	for at := last; at > index; at-- {
		var l raft.Log
		if t.n.data.store.GetLog(at, &l) != nil || l.Type == raft.LogConfiguration {
			return index, false
		}
	}
	return index, err == nil
}

func (t takerLeadership) InTouch() bool { return t.n.InTouch() }

func (t takerLeadership) Leader() storage.NodeID {
	if !t.n.clusterClock.InTouch() {
		return ""
	}
	return t.n.Leader()
}

func (t takerLeadership) Leads() bool {
	library := t.n.raft.started.Load()
	return library != nil && library.State() == raft.Leader
}

func (t takerLeadership) Follows(id storage.NodeID) bool {
	return time.Since(t.n.raft.transport.LastAck(raft.ServerID(id)).Began) <= aliveMax
}

func (t takerLeadership) Demote(ctx context.Context, id storage.NodeID) error {
	return waitFuture(ctx, t.n.raft.DemoteVoter(raft.ServerID(id), 0, enqueueMax))
}

func (t takerLeadership) Isolate(ctx context.Context, term uint64, running []storage.NodeID) error {
	return t.n.isolate(ctx, term, running)
}

func (t takerLeadership) Cover(ctx context.Context, name string, served int64) bool {
	return t.n.cover(ctx, name, served)
}

// EndRecovery relies on the states alone, because a member with this node's state has passed its own check
// for lost data.
func (t takerLeadership) EndRecovery(ctx context.Context, term uint64, absent []string) bool {
	if t.n.replica.level() < feature.Recoveries {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, 2*leaderCallMax)
	defer cancel()
	confirmed := everyMember{t.n}.Confirmed(ctx)
	for _, id := range absent {
		if !slices.Contains(confirmed, storage.NodeID(id)) {
			return false
		}
	}
	_, err := t.n.Propose(ctx, storage.EndRecovery{TookOver: term})
	return err == nil
}

func (t takerMembers) Get(id storage.NodeID) (storage.Node, bool) { return t.n.members.Get(id) }
func (t takerMembers) Others() []storage.Node                     { return t.n.members.Others() }

// Judged first waits until this node has called the members for long enough to know which of them are absent.
// A member that can only call this node is absent, too.
func (t takerMembers) Judged(ctx context.Context) (all []membership.Member, err error) {
	failing := func(m storage.Node) bool { return t.n.mesh.MayAnswerSoon(m.ID) }
	for began := time.Now(); !t.n.mesh.Settled(t.n.id) ||
		time.Since(began) < aliveMax && slices.ContainsFunc(t.n.members.Others(), failing); {
		if !wallclock.Sleep(ctx, 50*time.Millisecond) {
			return nil, errors.New("this node has just started: repeat the command in a few seconds")
		}
	}
	if !t.n.Serving() {
		return nil, errors.New("node " + t.n.info.Name + " does not serve: " + t.n.trouble())
	}
	voters := t.n.fence.voters()
	for _, node := range t.n.members.All() {
		if !t.n.members.ToldRemoved(node.ID) { // The state of a node that has just started is outdated.
			alive := node.ID == t.n.id || t.n.mesh.Calls(node.ID) && !t.n.isTooSlow(node.ID)
			halted := t.n.isHalted(node.ID)
			all = append(all, membership.Member{Node: node, Voter: voters[node.ID], Alive: alive, Halted: halted})
		}
	}
	return t.n.withOwnRole(all), nil
}

func (t takerPeers) Calls(id storage.NodeID) bool { return t.n.mesh.Calls(id) }
func (t takerPeers) Recheck()                     { t.n.port.Recheck() }

func (t takerPeers) TakeOverStatus(id storage.NodeID) (s *peerv1.Standing, current bool) {
	return t.n.mesh.TakeOverStatus(id)
}

func (t takerPeers) Ask(ctx context.Context, id storage.NodeID, in *peerv1.TakeOverRequest,
) (*peerv1.TakeOverClaim, error) {
	client, err := t.n.peers.ready(ctx, id)
	if err != nil {
		return nil, err
	}
	claim, err := client.TakeOver(ctx, in)
	if err != nil {
		return nil, errors.New(status.Convert(err).Message())
	}
	return claim, nil
}

func (t takerFence) Open() { t.n.fence.Open() }

func (t takerFence) Position() *peerv1.HighWaterMark {
	return fence.ToProto(t.n.id, fencedNode{t.n.fence}.Position())
}

func (t takerFence) Lost(p *peerv1.HighWaterMark) bool {
	return t.n.fence.marks.Get(storage.NodeID(p.GetId())).Ahead(fence.FromProto(p))
}

func (t takerService) Serving() bool             { return t.n.Serving() }
func (t takerService) Now() time.Time            { return t.n.Time() }
func (t takerService) Record()                   { t.n.former.Record(true) }
func (t takerService) Served() int64             { return t.n.served() }
func (t takerService) Seconds(since int64) int64 { return t.n.former.Seconds(since) }
func (t takerService) ServedElsewhere() bool     { return t.servedElsewhere != nil && t.servedElsewhere() }
func (t takerService) Halt(why error)            { t.n.halt(why) }

func (t takerService) Doubt(servedElsewhere bool) string {
	return redundancy.Doubt(t.n.info.Name, t.n.hasFollowed(), servedElsewhere)
}

// Rejoin only halts before finalize, because a leader of an earlier release would not cover this node's
// leases.
func (t takerService) Rejoin(why error) {
	t.Record()
	if t.n.knownLevel() < feature.Minorities {
		t.n.halt(fmt.Errorf("%w. %s", why, t.n.replaceRemedy(t.n.data.folder.Dir())))
		return
	}
	t.n.rejoiner.request(fmt.Errorf("%w. This node joins again by itself. If it is a copy of a machine, "+
		"switch it off", why))
}
