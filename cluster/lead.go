package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/policy"
	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

const (
	startAgain    = 125 * time.Millisecond // interval between two attempts to start a term
	leaderCallMax = time.Second            // timeout for one of the leader's own proposals
)

// follow is the goroutine that tracks the leader. While this node leads, it runs lead.
func (n *Node) follow(ctx context.Context) error {
	seen := make(chan raft.Observation, 16)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	n.raft.RegisterObserver(observer)
	defer n.raft.DeregisterObserver(observer)
	stop := func() {}
	defer func() { stop() }()
	// A node with a bad line loses and finds the same leader again and again, which counts only once.
	var found, lost uint64 // the last terms whose leaders were counted as found and as lost
	for {
		term := n.raft.CurrentTerm()
		_, leader := n.raft.LeaderWithID()
		if leader != "" && found != term {
			found = term
			n.observer.LeaderChanged()
		} else if leader == "" && lost != found {
			lost = found
			n.observer.LeaderChanged()
		}
		n.leader.setLeader(storage.NodeID(leader), n.id)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-seen:
		case <-wallclock.After(n.timing.ReportInterval): // An observation may be lost.
		case leads := <-n.raft.leaderCh:
			stop()
			stop = func() {}
			if leads {
				stop = n.startLead(ctx)
			}
		}
	}
}

// startLead runs lead in a goroutine until stop is called.
func (n *Node) startLead(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.lead(ctx)
	}()
	return func() {
		cancel()
		n.leader.setReady(n.id, false)
		<-done
		n.leader.setReady(n.id, false)
		n.clusterClock.StopLeading()
	}
}

// lead runs one term of leadership. It first waits until this node has applied all earlier commits. Then it
// commits a tick before any other command. The tick ties this leader's clock to its term, so that no later
// leader continues from an older and faster clock (clustertime.ClusterClock.StartLeading).
func (n *Node) lead(ctx context.Context) {
	n.members.ForgetReports()
	for ctx.Err() == nil && !n.startTerm(ctx) {
		wallclock.Sleep(ctx, startAgain)
	}
	if ctx.Err() != nil {
		return
	}
	n.logger.Info("leading", "term", n.raft.CurrentTerm())
	n.reporter.offerIndex.Store(0) // After a take-over, the log can be shorter than that of the last leader.
	n.leader.setReady(n.id, true)
	now := time.Now()
	l := &leaderLoop{n: n, began: now, listening: now, lastRound: now, checked: now}
	if n.Serving() {
		l.shareBuckets(ctx) // The buckets of an absent leader do not wait for the first round.
	}
	for wallclock.Sleep(ctx, wallclock.Until(n.timing.ReportInterval)) {
		l.round(ctx)
	}
	n.data.space.setShort(false)
	n.logger.Info("no longer the leader")
}

// startTerm commits the first entry of a term of leadership. It reports whether this node applied the entry
// without a change of term.
func (n *Node) startTerm(ctx context.Context) bool {
	term := n.raft.CurrentTerm()
	if waitFuture(ctx, n.raft.Barrier(enqueueMax)) != nil || n.raft.CurrentTerm() != term {
		return false
	}
	position := n.replica.position()
	n.clusterClock.StartLeading(term, position.clock, position.term)
	undated, behind := n.compareCalendar()
	if max(behind, -behind) > outageMin {
		n.awaitNextSecond(ctx, position.clock)
	}
	wall := time.Now().Unix()
	first, err := n.firstCommand(term, wall)
	if err != nil {
		n.perMinute.Error("the take-over cannot be completed", "error", err,
			"remedy", "free some space on this disk")
		return false
	}
	if n.raft.CurrentTerm() != term { // The leader's clock belongs to term.
		return false
	}
	commands := []storage.Command{first}
	if undated {
		commands = append(commands, storage.Checkpoint{Wall: wall})
	}
	_, err = n.proposer.commitEntry(ctx, commands)
	return err == nil && n.raft.CurrentTerm() == term
}

// leaderLoop runs the leader's periodic tasks. cluster/policy makes the decisions, and leaderLoop carries
// them out. A task that fails is retried in a later round, by this leader or the next.
type leaderLoop struct {
	n     *Node
	began time.Time // the origin of the times that are passed to policy

	// listening is the time from which the silence of other members is measured: the start of the term, or the
	// end of the last pause of this process, during which it could receive nothing.
	listening time.Time
	lastRound time.Time // when the last round ended

	ticked     time.Time // when the last tick was proposed; at most one per second
	checked    time.Time // when the last checkpoint was committed; initially the start of the term
	checkpoint uint64    // log index of the last checkpoint, 0 before the first
	proven     uint64    // noquorum.Changes at the last checkpoint

	slowRound  time.Time // when the less urgent checks last ran
	promotions policy.Promotions
	lagging    policy.LagDetector
}

func (l *leaderLoop) round(ctx context.Context) {
	n, now := l.n, time.Now()
	if now.Sub(l.lastRound) > n.timing.ContactTimeout/2 {
		l.listening = now
	}
	defer func() { l.lastRound = time.Now() }() // The duration of a round is not a pause of the process.
	if !n.Serving() {                           // A leader whose state is wrong must not decide anything.
		return
	}
	l.shareBuckets(ctx)
	tick := l.tickDue(now)
	if tick {
		l.ticked = now
	}
	checked := l.commitCheckpoint(ctx, now, tick)
	if tick && !checked { // A checkpoint advances the clock, too.
		l.propose(ctx, storage.Tick{})
	}
	if now.Sub(l.slowRound) < min(time.Second, n.timing.PromoteAfter/2) {
		return
	}
	l.slowRound = now
	if undated, _ := n.compareCalendar(); undated { // The wall clock was set, or has drifted.
		l.propose(ctx, storage.Checkpoint{Wall: time.Now().Unix()})
	}
	l.updateRecords(ctx)
	cluster, at := n.memberChanges.clusterView(l.listening), now.Sub(l.began).Milliseconds()
	for _, id := range cluster.LeavingRaft() {
		_ = n.memberChanges.removeServer(ctx, id)
	}
	n.judgeDisks(ctx, cluster)
	l.promote(ctx, cluster, at)
	n.data.space.setShort(cluster.MostDisksLow())
	l.watchLag(cluster, at)
}

// propose commits one of the leader's own commands, and reports whether the command was granted.
func (l *leaderLoop) propose(ctx context.Context, c storage.Command) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderCallMax)
	defer cancel()
	r, err := l.n.Propose(ctx, c)
	return err == nil && r.Refusal == storage.Granted
}

// shareBuckets commits a new bucket table if the current table is out of date.
func (l *leaderLoop) shareBuckets(ctx context.Context) {
	var owners [lease.Buckets]storage.NodeID
	var epoch uint64
	l.n.replica.read(func(v storage.View) { owners, epoch = v.Buckets() })
	cluster := l.n.memberChanges.clusterView(l.listening)
	next := cluster.ShareBuckets(owners)
	l.n.replica.read(func(v storage.View) {
		if next != owners {
			keepServiceAddresses(v, &next)
		} else {
			tryOtherHolders(v, cluster.Members, &next)
		}
	})
	if next == owners {
		return
	}
	if l.propose(ctx, storage.SetBuckets{Epoch: epoch + 1, Owners: next}) {
		nodes := map[storage.NodeID]bool{}
		for _, id := range next {
			nodes[id] = true
		}
		l.n.logger.Info("buckets assigned", "epoch", epoch+1, "nodes", len(nodes))
	}
}

// tickDue reports whether an idle cluster needs an entry that advances the state's clock.
func (l *leaderLoop) tickDue(now time.Time) bool {
	position := l.n.replica.position()
	at, _, ok := l.n.clusterClock.LeaderTime(position.clock)
	if !ok || now.Sub(l.ticked) < time.Second || at.Floor() <= position.clock {
		return false
	}
	var next lease.Instant
	var some bool
	l.n.replica.read(func(v storage.View) { next, some = v.NextDue() })
	idle := l.n.gauge.Progress(now).Idle.Milliseconds()
	return policy.TickDue(position.clock, at.Floor(), next, some, idle)
}

// commitCheckpoint commits the digest of this leader's state when a checkpoint is due, so that all nodes can
// compare it with their own digests (G14). Then it asks the other nodes for their digests, because the
// checkpoint cannot show the leader that its own state is wrong. It reports whether it has committed one.
// A due tick counts as an entry, so that an idle node writes one entry instead of two.
func (l *leaderLoop) commitCheckpoint(ctx context.Context, now time.Time, tick bool) bool {
	n := l.n
	var checkpoint storage.Checkpoint
	var changes uint64
	n.replica.read(func(v storage.View) { checkpoint, changes = v.Checkpoint(now.Unix()), noquorum.Changes(v) })
	index := checkpoint.Index
	since, interval := now.Sub(l.checked).Milliseconds(), n.timing.Checkpoint.Milliseconds()
	entries := index - min(index, l.checkpoint)
	if tick {
		entries++
	}
	due := changes != l.proven || policy.CheckpointDue(entries, since, interval)
	if !due || !l.propose(ctx, checkpoint) {
		return false
	}
	// Do not count the checkpoint's own entry, or an idle cluster would commit checkpoints endlessly.
	l.checked, l.checkpoint, l.proven = now, n.replica.position().index, changes
	n.states.compare(ctx, index)
	return true
}

// updateRecords commits a new record for each member, including this node, whose report about itself differs
// from its record.
func (l *leaderLoop) updateRecords(ctx context.Context) {
	reports := l.n.members.Reports()
	reports[l.n.id] = l.n.describe()
	for id, reported := range reports {
		if old, ok := l.n.members.Get(id); ok {
			if next, changed := policy.UpdatedRecord(old, reported.AsOf(l.n.replica.level())); changed {
				l.propose(ctx, storage.PutNode{Node: next})
			}
		}
	}
}

// promote turns learners into voters when they have kept up with the log for long enough (G10).
func (l *leaderLoop) promote(ctx context.Context, c *policy.Cluster, at int64) {
	n := l.n
	for _, id := range l.promotions.Observe(c, n.replica.position().index, at) {
		s, ok := n.members.Server(id)
		if ok && waitFuture(ctx, n.raft.AddVoter(s.ID, s.Address, 0, enqueueMax)) == nil {
			n.logger.Info("new voter", "node", id)
		}
	}
}

// watchLag alerts operators to a voter that is in contact but does not keep up with the log (G2).
func (l *leaderLoop) watchLag(c *policy.Cluster, at int64) {
	n := l.n
	behind := l.lagging.Observe(c, n.replica.position().index, at)
	for _, m := range c.Members {
		entries := behind[m.ID]
		text := fmt.Sprintf("%d log entries behind and not catching up; restart it", entries)
		switch {
		case !m.Voter:
		case entries == 0:
			n.health.SetKeepingUp(m.ID, m.Applied)
		case n.health.SetLagging(m.ID, text):
			n.logger.Error("a node is falling behind", "peer", n.members.Name(m.ID), "entries_behind", entries,
				"remedy", "restart port67d on that node; if this repeats, check its disk and network")
		}
	}
}
