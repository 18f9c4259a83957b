package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/health"
	"port67/cluster/internal/mesh"
	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/cluster/trust"
	"port67/internal/beat"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// Transfer hands leadership to id, or to the most up-to-date follower if id is empty.
func (n *Node) Transfer(ctx context.Context, id storage.NodeID) error {
	return n.peers.callLeader(ctx,
		func() error { return n.leadership.transferHere(id) },
		func(leader peerv1.PeerClient) error {
			_, err := leader.Transfer(ctx, &peerv1.TransferRequest{Id: string(id)})
			return err
		})
}

// leadership ends this node's leadership. It transfers leadership to another node, or stops this node if it
// leads but commits nothing. All fields are constant.
type leadership struct {
	*localNode
	raft    *raftNode
	replica *replica
	leader  *leaderTracker
	members *members.Directory
	health  *health.Table
	peers   *peers
}

// stepDown asks the node id to transfer leadership if it leads. It does not use callLeader, because another
// node may be leader by the time that the leader is found.
func (l *leadership) stepDown(ctx context.Context, id storage.NodeID) error {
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
	return &peerv1.TransferReply{}, toStatus(s.n.leadership.transferHere(storage.NodeID(in.GetId())))
}

// transferHere implements Transfer on the leader.
func (l *leadership) transferHere(id storage.NodeID) error {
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
func (l *leadership) insist(id storage.NodeID) error {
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

// transfer transfers leadership to id, or to the node that policy.NextLeader chooses if id is empty. All
// transfers use this method, because the target must be checked first: nothing is committed during a
// transfer, and the Raft library does not recover if the target does not answer (safety.md G15).
func (l *leadership) transfer(id storage.NodeID) error {
	if l.raft.State() != raft.Leader {
		return errNotLeader
	}
	all := l.transferTargets()
	if why := membership.TransferRefusal(all, id); why != "" {
		return errors.New(why)
	}
	if id == "" {
		id = policy.NextLeader(all)
	}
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
func (l *leadership) silence(id storage.NodeID) string {
	last := l.raft.transport.Contact(raft.ServerID(id))
	if last.IsZero() {
		return ", and has not answered since this node started"
	}
	return fmt.Sprintf(": last contact %v ago", time.Since(last).Round(100*time.Millisecond))
}

// transferTargets returns the status of the other voters. It first waits, for at most an election timeout,
// until each of them has acknowledged this node's log again.
func (l *leadership) transferTargets() (all []policy.Successor) {
	asked, voters := time.Now(), l.members.Voters()
	delete(voters, l.id)
	l.raft.transport.Refresh()
	for time.Since(asked) < l.timing.silence() && !l.raft.transport.Acknowledged(asked, voters) {
		time.Sleep(l.timing.ElectionTimeout / 60)
	}
	last := l.raft.LastIndex()
	for id := range voters {
		h, ack := l.health.Peer(id), l.raft.transport.LastAck(raft.ServerID(id))
		node, _ := l.members.Get(id)
		all = append(all, policy.Successor{
			ID: id, Name: l.members.Name(id), Answers: ack.Began.After(asked), Silence: l.silence(id),
			Behind: last - min(last, ack.Index), Trouble: h.Trouble, Applied: h.Applied, DiskLow: h.DiskLow,
			Drained: node.Drained,
		})
	}
	slices.SortFunc(all, func(a, b policy.Successor) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// deafTrouble describes a voter for which deaf is true.
const deafTrouble = "does not acknowledge log entries, so it does not count towards the quorum"

// deaf reports whether a member does not acknowledge the leader's entries. A leader knows that from its own
// calls, of which one carries the end of the log at least every two seconds. Other nodes are told.
func (l *leadership) deaf(id storage.NodeID) bool {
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

// newMesh returns the part of a node that judges the leader by its results.
func newMesh(n *Node) *mesh.Mesh {
	return mesh.New(mesh.Options{
		Self: n.id, Interval: n.timing.ReportInterval, Slow: n.timing.ElectionTimeout,
		Patience:  max(2*n.timing.ContactTimeout, 6*(n.timing.ElectionTimeout-roundTrips*n.timing.RoundTrip)),
		RoundTrip: n.timing.RoundTrip,
		Gauge:     &n.gauge, Dialer: n.dialer, Logger: n.logger, Client: n.peers.client,
		Local: func() mesh.Local {
			l := mesh.Local{
				Leader: n.Leader(), Term: n.raft.CurrentTerm(), Voters: n.members.Voters(), Members: n.members.All(),
				Busy: n.peers.busy(), Writing: n.data.store.Stuck(), Standing: n.taker.Standing(),
			}
			if l.Leader == n.id {
				l.Sending, l.Unfit = n.raft.transport.LongestTransfer(l.Voters), map[storage.NodeID]bool{}
				for id := range l.Voters {
					p := n.health.Peer(id)
					l.Unfit[id] = p.Trouble != "" || p.DiskLow
				}
			}
			return l
		},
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
		HandOver: n.leadership.transfer,
		Stretch:  func(silence, ballot time.Duration) { n.raft.stretch(n.timing.silence()+silence, ballot) },
	})
}

// admit returns an error if a node must not use a protocol of the peer port now.
func (n *Node) admit(id trust.Identity, proto string) error {
	if proto == trust.ProtoRaft && n.mesh.Rejects(storage.NodeID(id.Name)) {
		return fmt.Errorf("%s: a majority cannot get commands committed through this leader", id)
	}
	if proto == trust.ProtoRaft && !n.taker.Admits(storage.NodeID(id.Name)) {
		return fmt.Errorf("%s: its log and this node's may differ since a take-over", id)
	}
	return n.members.Admit(id, proto)
}

// Check is part of peerv1.PeerServer.
func (s *service) Check(ctx context.Context, in *peerv1.Vitals) (*peerv1.Vitals, error) {
	return s.n.mesh.Check(callerOf(ctx), in), nil
}

// Stuck returns for how long this node's proposals have had no result, although its leader answers. The
// leader of several such nodes is replaced within seconds, so a long time means that this process is stuck.
func (n *Node) Stuck() time.Duration {
	if !n.Serving() { // Such a node makes no proposals.
		return 0
	}
	return n.gauge.Stuck()
}

// errStalled is the error with which a leader exits if a majority follows it but it commits nothing.
var errStalled = errors.New("this node is the leader, but commits nothing")

// commitProgress measures how long proposals have been waiting without any commit.
type commitProgress struct {
	mu sync.Mutex
	// requested is the time of the first proposal after committed. If it is not later than committed, no
	// proposal is waiting.
	requested time.Time
	// committed is the time at which an entry was last applied, or the leader last refused a proposal.
	committed time.Time
	// proven is true once this process has committed an entry as leader.
	proven atomic.Bool
}

// noteRequest records that a proposal is waiting.
func (d *commitProgress) noteRequest() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.requested.After(d.committed) {
		d.requested = time.Now()
	}
}

// noteCommit records that an entry was committed, or that the leader refused a proposal.
func (d *commitProgress) noteCommit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.committed = time.Now()
}

// waitsFor returns how long a proposal has been waiting without any commit, or 0 if none is waiting.
func (d *commitProgress) waitsFor() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.requested.After(d.committed) {
		return 0
	}
	return time.Since(d.requested)
}

// idleFor returns the time since the last commit, whether or not a proposal is waiting.
func (d *commitProgress) idleFor() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.committed)
}

// watchCommits is the goroutine that stops this node if it leads a majority but commits nothing (G16).
// Otherwise the other nodes would follow it forever.
func (l *leadership) watchCommits(ctx context.Context) error {
	var s policy.StallDetector
	began := time.Now()
	for beat.Sleep(ctx, beat.Until(min(l.timing.ElectionTimeout, l.timing.ReportInterval))) {
		sending := l.raft.transport.LongestTransfer(l.members.Voters()).Milliseconds()
		lasts := s.Observe(l.observe(time.Since(began))) - sending
		if policy.StallIsFinal(lasts, l.timing.ElectionTimeout.Milliseconds(), l.replica.progress.proven.Load()) {
			return fmt.Errorf("%w: no commit for %v, although a majority follows it; the process exits, so that "+
				"another node takes over and this node restarts", errStalled, time.Duration(lasts)*time.Millisecond)
		}
	}
	return ctx.Err()
}

// observe returns this node's view of its own leadership. A node that has stopped serving is reported as not
// followed, because it must keep running so that an operator can examine it.
func (l *leadership) observe(at time.Duration) policy.Leadership {
	voters := l.members.Voters()
	progress := l.replica.position().index
	for id := range voters {
		progress += l.raft.transport.LastAck(raft.ServerID(id)).Index
	}
	return policy.Leadership{
		At: at.Milliseconds(),
		Followed: l.raft.State() == raft.Leader && l.Serving() &&
			l.raft.transport.LeadsSince(time.Now().Add(-l.timing.ElectionTimeout), voters),
		Wanted:   !l.leader.current().ready || l.replica.progress.waitsFor() > 0,
		Progress: progress,
	}
}
