package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/health"
	"port67/cluster/leaderwatch"
	"port67/cluster/members"
	"port67/cluster/mesh"
	"port67/cluster/policy"
	"port67/cluster/policy/leadership"
	"port67/cluster/splitbrain"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// Transfer hands leadership to id, or to the best other voter if id is empty.
func (n *Node) Transfer(ctx context.Context, id storage.NodeID) error {
	return n.peers.callLeader(ctx,
		func() error { return n.resigner.transferHere(id) },
		func(leader peerv1.PeerClient) error {
			_, err := leader.Transfer(ctx, &peerv1.TransferRequest{Id: string(id)})
			return err
		})
}

// resigner ends this node's leadership. It transfers leadership to another node, or stops this node if it
// leads but commits nothing. All fields are constant.
type resigner struct {
	*localNode
	raft    *raftNode
	replica *replica
	leader  *leaderTracker
	members *members.Directory
	health  *health.Table
	peers   *peers
	mesh    *mesh.Mesh
	absence *leaderwatch.Watch
}

// stepDown asks the node id to transfer leadership if it leads. It does not use callLeader, because another
// node may be leader by the time that the leader is found.
func (l *resigner) stepDown(ctx context.Context, id storage.NodeID) error {
	leader := l.leader.current()
	if leader.id != id {
		return nil
	}
	err := errNotLeader
	if id == l.id && leader.ready {
		err = l.transferHere("")
	} else if id != l.id {
		client, unreachable := l.peers.ready(ctx, id)
		if unreachable == nil {
			_, err = client.Transfer(ctx, &peerv1.TransferRequest{})
			err = fromStatus(err)
		}
	}
	if errors.Is(err, errNotLeader) {
		return nil
	}
	return err
}

// Transfer is part of peerv1.PeerServer.
func (s *service) Transfer(_ context.Context, in *peerv1.TransferRequest) (*peerv1.TransferReply, error) {
	if !s.n.leader.current().ready {
		return nil, toStatus(errNotLeader)
	}
	return &peerv1.TransferReply{}, toStatus(s.n.resigner.transferHere(storage.NodeID(in.GetId())))
}

// transferHere implements Transfer on the leader.
func (l *resigner) transferHere(id storage.NodeID) error {
	if id == l.id {
		return nil
	}
	voters := l.members.Voters()
	switch {
	case id != "" && !voters[id]:
		return fmt.Errorf("%w: node %s is not a voter, so it cannot lead", storage.ErrRefused, id)
	case len(voters) < 2:
		return fmt.Errorf("%w: there is no other voter", storage.ErrRefused)
	}
	err := l.insist(id)
	if err != nil && !errors.Is(err, errNotLeader) {
		return fmt.Errorf("%w: leadership not handed over: %w", storage.ErrRefused, err)
	}
	return err
}

var errNotTakenOver = errors.New("did not take over")

// insist is transfer for a caller who waits for the result. The library allows a transfer one election
// timeout, which a short stall of either node uses up. So insist tries once more, and judges by who leads.
func (l *resigner) insist(id storage.NodeID) error {
	err := l.transfer(id)
	if !errors.Is(err, errNotTakenOver) {
		return err
	}
	if err = l.transfer(id); err == nil || l.raft.State() == raft.Leader {
		return err
	}
	if id == "" {
		return nil
	}
	return errNotLeader // The caller asks the next leader, which is probably id.
}

// transfer is handOver on request, to id or else to the best other voter.
func (l *resigner) transfer(id storage.NodeID) error {
	to, why := l.mesh.Successors()
	if id != "" {
		to = []storage.NodeID{id}
	}
	_, err := l.handOver(why, to)
	return err
}

// handOver transfers leadership to the first of some voters that is fit, and returns that voter. All
// transfers use this method, because the target must be checked first: nothing is committed during a
// transfer, and the Raft library does not recover if the target does not answer (safety.md G15).
func (l *resigner) handOver(why leadership.Reason, to []storage.NodeID) (storage.NodeID, error) {
	if l.raft.State() != raft.Leader {
		return "", errNotLeader
	}
	l.mesh.Announce(why, l.raft.CurrentTerm(), to) // Nothing may delay the transfer after the check.
	all := l.transferTargets()
	isFit := func(id storage.NodeID) bool { return membership.TransferRefusal(all, id) == "" }
	fit := slices.IndexFunc(to, isFit)
	if fit < 0 {
		wanted := slices.DeleteFunc(all, func(s membership.Successor) bool { return !slices.Contains(to, s.ID) })
		return "", errors.New(membership.TransferRefusal(wanted, ""))
	}
	return to[fit], l.transferTo(to[fit])
}

// transferTo makes the library transfer leadership.
func (l *resigner) transferTo(id storage.NodeID) error {
	addr, err := l.members.ServerAddr(raft.ServerID(id))
	if err != nil {
		return err
	}
	l.raft.transport.HoldNothing(l.timing.silence())
	err = waitFuture(context.Background(), l.raft.LeadershipTransferToServer(raft.ServerID(id), addr))
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return errNotLeader
	case err != nil:
		return fmt.Errorf("node %s %w: %w", l.members.Name(id), errNotTakenOver, err)
	}
	return nil
}

// silence returns a phrase for an error text that says how long the node id has been silent.
func (l *resigner) silence(id storage.NodeID) string {
	last := l.raft.transport.Contact(raft.ServerID(id))
	if last.IsZero() {
		return ", and has not answered since this node started"
	}
	return fmt.Sprintf(": last contact %v ago", time.Since(last).Round(100*time.Millisecond))
}

// transferTargets returns the status of the other voters. It first waits, for at most an election timeout,
// until each of them has acknowledged this node's log again.
func (l *resigner) transferTargets() (all []membership.Successor) {
	asked, voters := time.Now(), l.members.Voters()
	delete(voters, l.id)
	l.raft.transport.Refresh()
	for time.Since(asked) < l.timing.silence() && !l.raft.transport.Acknowledged(asked, voters) {
		time.Sleep(l.timing.ElectionTimeout / 60)
	}
	last := l.raft.LastIndex()
	for id := range voters {
		c, ack := l.conditionOf(id), l.raft.transport.LastAck(raft.ServerID(id))
		all = append(all, membership.Successor{
			ID: id, Name: l.members.Name(id), Answers: ack.Began.After(asked), Silence: l.silence(id),
			Behind: last - min(last, ack.Index), Trouble: c.Trouble(), Findings: c.Findings(),
		})
	}
	slices.SortFunc(all, func(a, b membership.Successor) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// newMesh returns the part of a node that judges the leader by its results.
func newMesh(n *Node) *mesh.Mesh {
	return mesh.New(mesh.Options{
		Self: n.id, Interval: n.timing.ReportInterval, Slow: n.timing.ElectionTimeout,
		Patience:  max(2*n.timing.ContactTimeout, 6*(n.timing.ElectionTimeout-roundTrips*n.timing.RoundTrip)),
		RoundTrip: n.timing.RoundTrip,
		Gauge:     &n.gauge, Dialer: n.dialer, Logger: n.logger, Client: n.peers.client,
		Local: n.facts,
		Probe: func(ctx context.Context) {
			if n.Leader() == "" { // Nothing is written, so a disk that has recovered would still count as slow.
				n.data.store.Measure(n.data.folder)
			}
			if n.Serving() {
				_, _ = n.proposer.propose(ctx, storage.Tick{})
			}
		},
		Rejected: func() { n.port.Recheck() },
		Removed:  n.removedBy,
		HandOver: n.resigner.handOver,
		Stand:    n.inbox.Stand,
		Stretch:  n.stretch,
	})
}

// facts returns what this node knows about the leader and the members without calling them.
func (n *Node) facts() mesh.Local {
	l := mesh.Local{Nodes: n.members.All(), Writing: n.data.store.Stuck(),
		TakeOverStatus: n.takeOverStatus()}
	l.Leader, l.Term, l.Busy = n.Leader(), n.raft.CurrentTerm(), n.peers.busy()
	l.Absence = n.resigner.absence.Absence()
	if l.Absence.Ended && l.Absence.Term == l.Term {
		end := n.raft.end()
		l.Log = leadership.LogEnd{Term: end.Term, Index: end.Index}
	}
	voters, records := n.members.Voters(), map[storage.NodeID]storage.Node{}
	for id := range voters { // A voter's record may not be applied yet.
		records[id] = storage.Node{}
	}
	for _, node := range l.Nodes {
		records[node.ID] = node
	}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		h := n.health.Peer(id)
		if id == n.id {
			h.DiskLow = n.data.space.low()
		}
		l.Members = append(l.Members, leadership.Member{
			ID: id, Voter: voters[id], Witness: records[id].Witness, Drained: records[id].Drained,
			Troubled: !n.resigner.reportedCondition(id).MayLead(), DiskLow: h.DiskLow, Applied: h.Applied,
		})
	}
	if l.Leader == n.id {
		l.Sending = n.raft.transport.LongestTransfer(voters)
	}
	return l
}

// admit returns an error if a node must not use a protocol of the peer port now.
func (n *Node) admit(id trust.Identity, proto string) error {
	if proto == trust.ProtoRaft && n.mesh.Rejects(storage.NodeID(id.Name)) {
		return fmt.Errorf("%s: a majority cannot get commands committed through this leader", id)
	}
	if proto == trust.ProtoRaft && !n.taker.Admits(storage.NodeID(id.Name)) {
		return fmt.Errorf("%s: its log and this node's may differ since a take-over", id)
	}
	err := n.members.Admit(id, proto)
	if proto == trust.ProtoPeer && n.taker.JudgesStrangers() {
		return nil
	}
	return err
}

// Check is part of peerv1.PeerServer.
func (s *service) Check(ctx context.Context, in *peerv1.Vitals) (*peerv1.Vitals, error) {
	caller := callerOf(ctx)
	from := caller
	if s.n.taker.Dismisses(from, splitbrain.Caller(ctx), in.GetStanding()) {
		from = "" // The measurements are not those of a member.
	}
	if _, known := s.n.members.Get(caller); !known {
		s.n.taker.NoteStranger(caller)
		s.n.taker.Meet(caller, in.GetStanding(), true)
		return &peerv1.Vitals{Standing: s.n.taker.StatusFor(caller)}, nil
	}
	return s.n.mesh.Check(from, in), nil
}

// Stuck returns for how long this node's proposals have had no result, although its leader answers. The
// leader of several such nodes is replaced within seconds, so a long time means that this process is stuck.
func (n *Node) Stuck() time.Duration {
	if !n.Serving() { // Such a node makes no proposals.
		return 0
	}
	return n.gauge.Progress(time.Now()).Stuck
}

// errStalled is the error with which a leader exits if a majority follows it but it commits nothing.
var errStalled = errors.New("this node is the leader, but commits nothing")

// watchCommits is the goroutine that stops this node if it leads a majority but commits nothing (G16).
// Otherwise the other nodes would follow it forever.
func (l *resigner) watchCommits(ctx context.Context) error {
	var s policy.StallDetector
	began := time.Now()
	for wallclock.Sleep(ctx, wallclock.Until(min(l.timing.ElectionTimeout, l.timing.ReportInterval))) {
		sending := l.raft.transport.LongestTransfer(l.members.Voters()).Milliseconds()
		lasts := s.Observe(l.observe(time.Since(began))) - sending
		if policy.StallIsFinal(lasts, l.timing.ElectionTimeout.Milliseconds(), l.gauge.Progress(time.Now()).Led) {
			return fmt.Errorf("%w: no commit for %v, although a majority follows it; the process exits, so that "+
				"another node takes over and this node restarts", errStalled, time.Duration(lasts)*time.Millisecond)
		}
	}
	return ctx.Err()
}

// observe returns this node's view of its own leadership. A node that has stopped serving is reported as not
// followed, because it must keep running so that an operator can examine it.
func (l *resigner) observe(at time.Duration) policy.Leadership {
	voters := l.members.Voters()
	progress := l.replica.position().index
	for id := range voters {
		progress += l.raft.transport.LastAck(raft.ServerID(id)).Index
	}
	return policy.Leadership{
		At: at.Milliseconds(),
		Followed: l.raft.State() == raft.Leader && l.Serving() &&
			l.raft.transport.LeadsSince(time.Now().Add(-l.timing.ElectionTimeout), voters),
		Wanted:   !l.leader.current().ready || l.gauge.Progress(time.Now()).Waiting > 0,
		Progress: progress,
	}
}
