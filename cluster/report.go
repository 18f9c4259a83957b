package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cluster/clustertime"
	"port67/cluster/fence"
	"port67/cluster/health"
	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/condition"
)

const (
	reportMax = time.Second // timeout for one report and its reply
	verifyMax = time.Second // timeout for one confirmation of leadership
	// A confirmation that has proved nothing is repeated verifyAtOnce times without a pause, and then after
	// verifyAgain. During a take-over, the library confirms without waiting for any node.
	verifyAtOnce, verifyAgain = 3, 250 * time.Microsecond
	// reportsApart is the time for which a report waits for the reports of the other nodes, which are sent at
	// the same moments. One round of heartbeats then confirms the leadership for all of them.
	reportsApart = 3 * time.Millisecond
	// aliveMax is the time after the last contact for which a member is shown to operators as alive.
	aliveMax = 3 * time.Second
)

// reporter reports this node's health to the leader. From the replies it learns cluster time, the health of
// the other members, and the list of members. All fields except the last three are constant.
type reporter struct {
	*localNode
	data         *dataFolder
	raft         *raftNode
	replica      *replica
	clusterClock *clustertime.ClusterClock
	leader       *leaderTracker
	members      *members.Directory
	health       *health.Table
	fence        *startupCheck
	rejoiner     *rejoiner
	peers        *peers
	resigner     *resigner
	verifier     *verifier
	// offerIndex is the log index that this node must have applied before it makes offers. See follow.
	offerIndex atomic.Uint64
	confirmed  atomic.Bool   // a follower's report has confirmed the leadership since the last round
	window     health.Window // of answeredTotal
}

// answered returns the number of leases that this node has granted or renewed in the last ten minutes.
func (r *reporter) answered() *uint64 {
	var count uint64
	if r.answeredTotal != nil {
		count = r.window.Increase(r.answeredTotal(), time.Now())
	}
	return &count
}

// run is the goroutine that reports this node's health to the leader, or to all members if none is known.
func (r *reporter) run(ctx context.Context) error {
	for {
		r.reportOnce(ctx)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-wallclock.After(r.timing.ReportInterval):
		case <-r.leader.current().changed:
			// Report to a new leader at once, but not more often than it can answer.
			if !wallclock.Sleep(ctx, 10*time.Millisecond) {
				return ctx.Err()
			}
		}
	}
}

func (r *reporter) reportOnce(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reportMax)
	defer cancel()
	switch leader := r.leader.current(); {
	case leader.ready:
		r.answered() // Advance the window even if no other node asks.
		// A confirmation costs a round of heartbeats, so skip it if a follower's report has caused one.
		if !r.confirmed.Swap(false) {
			_, _, _, _ = r.verified(ctx, reportsApart)
		}
	case leader.id != "" && leader.id != r.id:
		first, cancel := context.WithTimeout(ctx, reportMax/2)
		_, err := r.reportTo(first, leader.id)
		cancel()
		if err != nil {
			r.reportToAll(ctx, leader.id)
		}
	default:
		r.reportToAll(ctx, "")
	}
}

// reportToAll sends a report to all other members, apart from except.
func (r *reporter) reportToAll(ctx context.Context, except storage.NodeID) {
	var wg sync.WaitGroup
	for _, m := range r.members.Others() {
		if m.ID == except {
			continue
		}
		wg.Go(func() { _, _ = r.reportTo(ctx, m.ID) })
	}
	wg.Wait()
}

// reportTo sends a report to a member, and updates health, members and cluster time from the reply.
func (r *reporter) reportTo(ctx context.Context, id storage.NodeID) (*peerv1.HealthReportReply, error) {
	client, err := r.peers.client(id)
	if err != nil {
		return nil, err
	}
	request := r.healthReport()
	sent := r.machineClock.Now()
	reply, err := client.Pulse(ctx, request)
	if err != nil {
		if status.Code(err) == codes.PermissionDenied {
			r.fence.removedBy(id)
		}
		return nil, err
	}
	r.health.Answer(id, reply.GetApplied(), seenByLeader(reply.GetHealth()), time.Now())
	r.health.SetAnswered(id, reply.Answered)
	for _, h := range reply.GetHealth() {
		r.health.SetAnswered(storage.NodeID(h.GetId()), h.Answered)
		r.health.SetDiskLow(storage.NodeID(h.GetId()), h.GetDiskLow())
	}
	r.health.SetDiskLow(id, reply.GetDiskLow())
	r.health.SetCondition(id, condition.Of(condition.Findings(reply.GetFindings()), reply.GetTrouble()))
	if !r.fence.taker.Admits(id) { // Its members and its time may be those of another history.
		return reply, nil
	}
	if at := r.replica.position().index; reply.GetMembersIndex() > at && r.members.Learn(reply.GetMembers()) {
		r.members.NoteChange()
	}
	if reply.GetLeading() {
		r.follow(reply.GetApplied())
		r.learnFromLeader(id, reply)
		if id == r.leader.current().id && !r.health.Peer(r.id).Deaf {
			r.gauge.Reached(time.Now())
		}
	}
	if reply.GetTerm() < r.raft.CurrentTerm() {
		return reply, nil // The sender's term is over, so its time is no longer a bound.
	}
	if reply.GetLeading() {
		r.clusterClock.ObserveApplied(reply.GetApplied())
		r.clusterClock.ObserveLeader(reply.GetTerm(), clustertime.Millis(reply.GetTimeMillis()), sent)
	} else if reply.GetTimeBoundMillis() > 0 {
		r.clusterClock.ObserveBound(clustertime.Millis(reply.GetTimeBoundMillis()))
	}
	return reply, nil
}

// follow sets offerIndex from the index that the leader has applied. A node may lag slightly while it stays
// in contact. After a start or a loss of contact it must apply every entry that it has missed, because one of
// them may have given its buckets and service addresses to another node.
func (r *reporter) follow(applied uint64) {
	required := applied
	if r.clusterClock.InTouch() && !r.gauge.Fails() {
		required = max(r.offerIndex.Load(), applied-min(applied, policy.CaughtUp))
	}
	r.offerIndex.Store(required)
}

func (r *reporter) healthReport() *peerv1.HealthReportRequest {
	own := r.ownCondition()
	return &peerv1.HealthReportRequest{
		Self:            members.ToProto(r.describe()),
		Applied:         r.replica.position().index,
		LastIndex:       r.raft.LastIndex(),
		Trouble:         own.Trouble(),
		Findings:        uint32(own.Findings()),
		Split:           r.isSplit(),
		DiskLow:         r.data.space.low(),
		ProcessId:       r.process,
		TimeBoundMillis: r.boundMillis(),
		Answered:        r.answered(),
	}
}

func seenByLeader(all []*peerv1.MemberHealth) []health.MemberHealth {
	out := make([]health.MemberHealth, len(all))
	for i, h := range all {
		out[i] = health.MemberHealth{
			ID: storage.NodeID(h.GetId()), Ago: time.Duration(h.GetLastContactMillis()) * time.Millisecond,
			Applied: h.GetApplied(), Trouble: h.GetTrouble(), Split: h.GetSplit(), Deaf: h.GetDeaf(),
			Findings: condition.Findings(h.GetFindings()),
		}
	}
	return out
}

// learnFromLeader raises the high-water marks of the other members from a leader's reply. The leader's own
// mark includes its vote for itself in its term. If the leader keeps sending the same snapshot, and this node
// has restored it as many times, replication is stuck, so this node gives up its membership (G5).
func (r *reporter) learnFromLeader(leader storage.NodeID, reply *peerv1.HealthReportReply) {
	term := reply.GetTerm()
	if leader != r.leader.current().id || term > r.raft.CurrentTerm() {
		return // It may have taken over, and this node must judge that by its earlier marks.
	}
	r.fence.marks.Raise(leader, policy.LogPosition{Term: term, Index: reply.GetApplied(), Voted: term})
	for _, h := range reply.GetHealth() {
		if id := storage.NodeID(h.GetId()); id != r.id {
			r.fence.marks.Raise(id, fence.FromProto(h.GetMark()))
		}
	}
	if at := reply.GetUnusableSnapshot(); at > 0 && r.replica.restoredOften(at) {
		r.rejoiner.request(fmt.Errorf("data folder %s: its log does not match the snapshot of index %d, and the "+
			"Raft library cannot repair that. If this node does not rejoin automatically, replace it. %s",
			r.data.folder.Dir(), at, r.replaceRemedy(r.data.folder.Dir())))
	}
}

// repeatedInstall is called when the same snapshot was sent to a node too often (G5). That node is notified
// in the reply to its next health report.
func (r *reporter) repeatedInstall(id raft.ServerID, index uint64) {
	r.perMinute.Error("a node repeatedly fails to install the same snapshot",
		"peer", r.members.Name(storage.NodeID(id)), "snapshot_index", index,
		"remedy", "the node rejoins automatically; otherwise its log and dhcpctl cluster status say "+
			"how to replace it")
	r.health.SetStuck(storage.NodeID(id), index)
}

// boundMillis returns the upper bound on cluster time that this node sends to the other nodes. It uses only
// the bound from this node's own exchange with a leader. Bounds are rounded up, so nodes that passed on each
// other's bounds would raise them endlessly.
func (r *reporter) boundMillis() int64 {
	bound, _ := r.clusterClock.LeaderBound()
	return int64(bound)
}

// verified returns cluster time, the term and the applied index of this node, which must be the leader. It
// reads the values first, and then waits until a majority confirms the leadership. It also updates this
// node's own bounds of cluster time. For patience, see verifier.verify.
func (r *reporter) verified(ctx context.Context, patience time.Duration,
) (at clustertime.Millis, term, index uint64, err error) {
	if !r.leader.current().ready {
		return 0, 0, 0, storage.ErrNoLeader
	}
	position := r.replica.position()
	read := r.machineClock.Now()
	at, term, ok := r.clusterClock.LeaderTime(position.clock)
	if !ok || r.raft.CurrentTerm() != term {
		return 0, 0, 0, storage.ErrNoLeader
	}
	if err := r.verifier.verify(ctx, patience); err != nil {
		return 0, 0, 0, err
	}
	// The confirmation must belong to the term in which the time was read.
	_, now, ok := r.clusterClock.LeaderTime(position.clock)
	if !ok || now != term || r.raft.CurrentTerm() != term {
		return 0, 0, 0, storage.ErrNoLeader
	}
	r.clusterClock.ObserveApplied(position.index)
	r.clusterClock.ObserveLeader(term, at, read)
	r.gauge.Reached(time.Now())
	return at, term, position.index, nil
}

// leads returns nil if this node was leader at some moment after the call. The Raft library's own check is
// not enough, because it also counts replies to earlier calls and replies from non-voters. The other nodes
// may have elected a new leader by then.
func (r *reporter) leads() error {
	rounds := 0
	since := time.Now()
	r.raft.transport.Hurry()
	for {
		err := r.raft.VerifyLeader().Error()
		if err != nil || r.raft.transport.LeadsSince(since, r.members.Voters()) {
			return err
		}
		rounds++
		if rounds > verifyAtOnce {
			time.Sleep(verifyAgain)
		}
	}
}

// verifier confirms this node's leadership. Callers that arrive during a heartbeat round share the next.
type verifier struct {
	asks chan verification // of the callers that wait for the next round
	once func() error      // runs one round
}

// verification is one call of verify.
type verification struct {
	patience time.Duration
	done     chan error
}

func newVerifier(once func() error) *verifier {
	return &verifier{asks: make(chan verification, 64), once: once}
}

// verify returns nil if this node was leader at some moment after the call. A call that starts a round
// first waits for further callers, for the time patience.
func (v *verifier) verify(ctx context.Context, patience time.Duration) error {
	done := make(chan error, 1)
	select {
	case v.asks <- verification{patience, done}:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (v *verifier) run(ctx context.Context) error {
	for {
		var round []verification
		select {
		case a := <-v.asks:
			round = append(round, a)
			time.Sleep(a.patience)
		case <-ctx.Done():
			return ctx.Err()
		}
		for len(v.asks) > 0 {
			round = append(round, <-v.asks)
		}
		ended := make(chan error, 1)
		go func() { ended <- v.once() }()
		var err error
		select {
		case err = <-ended:
		case <-time.After(verifyMax):
			err = storage.ErrNoLeader
		}
		for _, a := range round {
			a.done <- err
		}
	}
}

// Pulse is part of peerv1.PeerServer: it receives a health report.
func (s *service) Pulse(ctx context.Context, in *peerv1.HealthReportRequest,
) (*peerv1.HealthReportReply, error) {
	n, caller := s.n, callerOf(ctx)
	if in.GetSelf().GetId() != string(caller) {
		return nil, status.Error(codes.InvalidArgument, "a node may report only its own health")
	}
	theirs, own := condition.Of(condition.Findings(in.GetFindings()), in.GetTrouble()), n.ownCondition()
	n.health.Report(health.Report{
		ID: caller, Process: in.GetProcessId(), Applied: in.GetApplied(), Trouble: theirs.Trouble(),
		Findings: theirs.Findings(), Split: in.GetSplit(), DiskLow: in.GetDiskLow(),
	}, time.Now())
	n.health.SetAnswered(caller, in.Answered)
	if theirs.Answers() {
		n.members.Report(members.FromProto(in.GetSelf()))
	}
	if in.GetTimeBoundMillis() > 0 {
		n.clusterClock.ObserveBound(clustertime.Millis(in.GetTimeBoundMillis()))
	}
	position := n.replica.position()
	reply := &peerv1.HealthReportReply{
		Leader:   string(n.leader.current().id),
		Term:     n.raft.CurrentTerm(),
		Applied:  position.index,
		Commit:   n.raft.CommitIndex(),
		Answered: n.reporter.answered(),
		DiskLow:  n.data.space.low(),
		Trouble:  own.Trouble(),
		Findings: new(uint32(own.Findings())),
	}
	if !n.taker.Admits(caller) { // It must not take the members or the time of another history.
		return reply, nil
	}
	if position.index > in.GetApplied() {
		reply.MembersIndex = position.index
		n.replica.read(func(v storage.View) { reply.Members = members.ListToProto(v.Nodes()) })
	}
	if at, term, index, err := n.reporter.verified(ctx, reportsApart); err == nil {
		reply.Leading, reply.Term, reply.TimeMillis, reply.Applied = true, term, int64(at), index
		n.reporter.confirmed.Store(true)
		reply.Health = n.reporter.healthOfOthers()
		reply.UnusableSnapshot = n.health.StuckSnapshot(caller)
	}
	reply.TimeBoundMillis = n.reporter.boundMillis()
	return reply, nil
}

// healthOfOthers returns the health of the other members, as this node sees it as leader.
func (r *reporter) healthOfOthers() []*peerv1.MemberHealth {
	voters := r.members.Voters()
	var out []*peerv1.MemberHealth
	for _, m := range r.members.Others() {
		p, c := r.health.Peer(m.ID), r.health.Condition(m.ID)
		h := &peerv1.MemberHealth{
			Id: string(m.ID), Applied: p.Applied, Trouble: c.Trouble(), Voter: voters[m.ID], LastContactMillis: -1,
			Mark: fence.ToProto(m.ID, r.fence.marks.Get(m.ID)), Answered: p.Answered, Deaf: r.resigner.deaf(m.ID),
			Split: p.Split, DiskLow: p.DiskLow, Findings: uint32(c.Findings()),
		}
		if !p.LastContact.IsZero() {
			h.LastContactMillis = time.Since(p.LastContact).Milliseconds()
		}
		out = append(out, h)
	}
	return out
}

// MachineClock reads the clocks of this machine.
type MachineClock struct{}

// CheapNow reads clocks that need no system call.
func (MachineClock) CheapNow() time.Time { return time.Now() }

// Now reads the three clocks, which all exist since Linux 2.6.39. It panics on an error, because a wrong time
// could assign an address to two clients.
func (MachineClock) Now() clustertime.Reading {
	read := func(id int32) time.Duration {
		var ts unix.Timespec
		if err := unix.ClockGettime(id, &ts); err != nil {
			panic(fmt.Sprintf("clock %d: %v", id, err))
		}
		return time.Duration(ts.Nano())
	}
	return clustertime.Reading{
		Raw:  read(unix.CLOCK_MONOTONIC_RAW),
		Boot: read(unix.CLOCK_BOOTTIME),
		Wall: read(unix.CLOCK_REALTIME),
	}
}
