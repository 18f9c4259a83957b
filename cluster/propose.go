package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/clustertime"
	"port67/cluster/health"
	"port67/cluster/logcodec"
	"port67/internal/wallclock"
	"port67/storage"
)

const (
	queueMax      = 16384
	batchMax      = 512
	batchBytesMax = 128 << 10
	// enqueueMax is the timeout for the Raft library's queue, and commitMax is the timeout for the whole commit
	// of one entry. The library itself has a timeout only for its queue (G7).
	enqueueMax = time.Second
	commitMax  = 3 * time.Second
)

// proposalState is the progress of a proposal. It determines which error the caller gets when ctx is done.
type proposalState = int32

const (
	waiting   proposalState = iota // queued, for the first attempt or a retry
	taken                          // being proposed
	abandoned                      // the caller has stopped waiting
)

// proposal is a command on its way into the log, and the caller that waits for its result.
type proposal struct {
	command storage.Command
	ctx     context.Context // the caller's context; the caller stops waiting when it is done
	// forwarded is true if another node forwarded the proposal to this node. It is then not forwarded again.
	forwarded bool
	// state changes from waiting to taken and back for each attempt. abandoned is final.
	state atomic.Int32
	// doubtful is true if an earlier attempt may have succeeded. It never becomes false again.
	doubtful atomic.Bool
	done     chan proposalResult // receives at most one outcome; capacity 1
	// submitted replaces done if no caller waits.
	submitted *submission
}

type proposalResult struct {
	result storage.Result
	err    error
}

func (p *proposal) end(r storage.Result, err error) {
	if p.submitted != nil {
		p.submitted.finish(r, err)
		return
	}
	p.done <- proposalResult{r, err}
}

// abandon ends the attempts for p, and returns the error for a caller that stops waiting.
func (p *proposal) abandon() error {
	if p.state.Swap(abandoned) == waiting && !p.doubtful.Load() {
		return storage.ErrNoLeader
	}
	return storage.ErrUnknown
}

// take claims p for an attempt. It returns false if the caller has stopped waiting.
func (p *proposal) take() bool { return p.state.CompareAndSwap(waiting, taken) }

// giveBack returns p to the state waiting, so that another attempt can claim it.
func (p *proposal) giveBack() { p.state.CompareAndSwap(taken, waiting) }

// proposer appends commands to the log: through this node's Raft instance while this node leads, and
// otherwise through the leader. All fields except the queues are constant.
type proposer struct {
	self        storage.NodeID
	raft        *raftNode
	replica     *replica
	leader      *leaderTracker
	clock       *clustertime.ClusterClock // timestamps entries
	peers       *peers                    // forwards proposals
	space       *spaceMonitor             // refuses some commands when the disk fills up
	observer    Observer
	gauge       *health.CommitGauge
	serving     func() bool     // a node that does not serve proposes nothing
	behind      func() bool     // Options.Behind
	done        <-chan struct{} // closed when queue is no longer read
	extendAfter time.Duration   // the time for which extensions are collected

	queue       chan *proposal   // proposals that no attempt has taken yet; at most queueMax
	crowded     chan struct{}    // signals that queue has had crowdBehind proposals; capacity 1
	forwards    chan struct{}    // semaphore for the batches in flight to the leader
	returned    chan []*proposal // forwarded proposals that have to be retried
	extensions  *extensionQueue
	submissions *submissionList
}

// newProposer returns the proposer of a node whose other parts are complete.
func newProposer(n *Node) *proposer {
	return &proposer{
		self:        n.id,
		raft:        n.raft,
		replica:     n.replica,
		leader:      n.leader,
		clock:       n.clusterClock,
		peers:       n.peers,
		space:       n.data.space,
		observer:    n.observer,
		gauge:       &n.gauge,
		serving:     n.Serving,
		done:        n.lifecycle.done,
		extendAfter: n.timing.Extend,

		queue:       make(chan *proposal, queueMax),
		crowded:     make(chan struct{}, 1),
		forwards:    make(chan struct{}, forwardsMax),
		returned:    make(chan []*proposal, forwardsMax),
		extensions:  newExtensionQueue(),
		submissions: &submissionList{nonEmpty: make(chan struct{}, 1)},
	}
}

// Propose submits c to the cluster and waits until it is committed and applied, or until ctx is done. Any
// node may call it.
//
// The errors, and what the caller may assume:
//
//	storage.ErrNoLeader     c was not proposed; nothing happened
//	storage.ErrOverloaded   c was not proposed; a queue or the disk is full
//	storage.ErrUnknown      c may be committed, now, later or never
//
// If it is unknown whether c was committed, an idempotent command is proposed again until ctx is done (G8).
// For other commands, Propose returns ErrUnknown at once.
func (n *Node) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	// The leader may run an older release, which cannot judge c. So this node refuses c itself, after it has
	// made sure that the feature level has not just been raised.
	if _, beyond := storage.Beyond(c, n.proposer.level()); beyond {
		if n.Barrier(ctx) != nil {
			return storage.Result{}, storage.ErrNoLeader
		}
		if r, beyond := storage.Beyond(c, n.proposer.level()); beyond {
			return r, nil
		}
	}
	return n.proposer.propose(ctx, n.announce(ctx, c))
}

// ProposeAll is like Propose for many small commands, which share log entries but need no goroutine each. It
// returns their results in order. After an error, any of the commands may have been committed.
func (n *Node) ProposeAll(ctx context.Context, commands []storage.Command) ([]storage.Result, error) {
	pr := n.proposer
	asked := time.Now()
	level := pr.level()
	queued := make([]*proposal, len(commands))
	var err error
	for i, c := range commands {
		if _, beyond := storage.Beyond(c, level); !beyond {
			queued[i], _ = pr.enqueue(ctx, c, false)
		}
	}
	results := make([]storage.Result, len(commands))
	for i, p := range queued {
		switch {
		case err != nil && p != nil:
			p.state.Store(abandoned)
		case err != nil:
		case p == nil: // Propose checks the level and the queue again.
			results[i], err = n.Propose(ctx, commands[i])
		default:
			results[i], err = pr.awaitGauged(p, asked)
		}
	}
	return results, err
}

// level returns the feature level in this node's copy of the state.
func (pr *proposer) level() (level uint32) {
	pr.replica.read(func(v storage.View) { level = v.Level() })
	return level
}

func (pr *proposer) propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	p, err := pr.enqueue(ctx, c, false)
	if err != nil {
		return storage.Result{}, err
	}
	return pr.awaitGauged(p, time.Now())
}

// awaitGauged is like await, and reports the wait to the gauge.
func (pr *proposer) awaitGauged(p *proposal, asked time.Time) (storage.Result, error) {
	pr.gauge.Asked(asked)
	r, err := pr.await(p)
	pr.noteAnswer(asked, err)
	return r, err
}

// noteAnswer tells the gauge of a proposal that has ended in err, if the leader has committed or refused it.
func (pr *proposer) noteAnswer(asked time.Time, err error) {
	if err == nil || errors.Is(err, storage.ErrOverloaded) {
		pr.gauge.Answered(asked, time.Now())
	}
}

func (pr *proposer) enqueue(ctx context.Context, c storage.Command, here bool) (*proposal, error) {
	if err := ctx.Err(); err != nil {
		return nil, storage.ErrNoLeader
	}
	p := &proposal{
		command:   c,
		ctx:       ctx,
		forwarded: here,
		done:      make(chan proposalResult, 1),
	}
	if !pr.push(p) {
		return nil, storage.ErrOverloaded
	}
	return p, nil
}

// push queues p. It returns false if the queue is full.
func (pr *proposer) push(p *proposal) bool {
	select {
	case pr.queue <- p:
	default:
		return false
	}
	if len(pr.queue) >= crowdBehind {
		select {
		case pr.crowded <- struct{}{}:
		default:
		}
	}
	return true
}

func (pr *proposer) await(p *proposal) (storage.Result, error) {
	select {
	case o := <-p.done:
		return o.result, o.err
	case <-p.ctx.Done():
	case <-pr.done:
	}
	if err := p.abandon(); errors.Is(err, storage.ErrNoLeader) {
		return storage.Result{}, err
	}
	select { // The proposal may have completed at the same moment.
	case o := <-p.done:
		return o.result, o.err
	default:
		return storage.Result{}, storage.ErrUnknown
	}
}

// Each entry costs every node a sync and some processor time, whatever it contains. When many clients are
// waiting, fewer and larger entries serve them sooner, so entries start entryEvery apart. The size of the
// last entry indicates how many clients are waiting: below crowd commands, the interval is proportionally
// shorter. While messages wait for the processor of any node, a small entry would only take that processor
// from them. An entry then waits for crowdBehind commands, but at most for entryEveryBehind. It does not wait
// for more commands, because a relay agent may drop a larger burst of ACKs.
const (
	entryEvery       = 2 * time.Millisecond
	entryEveryBehind = 24 * time.Millisecond
	crowd            = 16
	crowdBehind      = 128
)

// waitNextEntry waits until the next entry may start. The previous entry started at last, and contained the
// given number of commands.
func (pr *proposer) waitNextEntry(ctx context.Context, last time.Time, commands int) {
	pause := entryEvery*time.Duration(min(commands, crowd))/crowd - time.Since(last)
	if pause > 0 {
		wallclock.Sleep(ctx, pause)
	}
	if pr.behind == nil || !pr.behind() {
		return
	}
	latest := time.NewTimer(entryEveryBehind - time.Since(last))
	defer latest.Stop()
	for len(pr.queue) < crowdBehind {
		select {
		case <-pr.crowded:
		case <-latest.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// run is the only goroutine that proposes. Commands that are queued while an entry is in flight form the next
// entry, so nothing waits on an idle node, and entries grow under load. A follower has several batches in
// flight to the leader at once. The leader combines the batches that arrive during one entry into the next.
func (pr *proposer) run(ctx context.Context) error {
	var again []*proposal
	for {
		batch := pr.collect(ctx, again)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		leader := pr.leader.current()
		switch {
		case leader.ready && pr.serving():
			begun := time.Now()
			again = pr.commit(ctx, batch)
			pr.waitNextEntry(ctx, begun, len(batch))
		case leader.id != "" && leader.id != pr.self:
			begun := time.Now()
			pr.beginForward(ctx, batch, leader)
			again = nil
			pr.waitNextEntry(ctx, begun, len(batch))
		default:
			pr.gauge.Sent(time.Now())
			again = giveBack(batch)
		}
		if len(again) > 0 {
			leader.waitChange(ctx)
		}
	}
}

// collect claims and returns the proposals for the next attempt, retries first. It waits for at least one
// proposal, unless ctx is done.
func (pr *proposer) collect(ctx context.Context, again []*proposal) []*proposal {
	var batch []*proposal
	size := 0
	add := func(p *proposal) {
		if p.take() {
			batch = append(batch, p)
			size += sizeOf(p.command)
		}
	}
	for _, p := range again {
		add(p)
	}
	for len(batch) == 0 {
		select {
		case p := <-pr.queue:
			add(p)
		case again := <-pr.returned:
			for _, p := range again {
				add(p)
			}
		case <-ctx.Done():
			return nil
		}
	}
	for len(batch) < batchMax && size < batchBytesMax {
		select {
		case p := <-pr.queue:
			add(p)
		case again := <-pr.returned:
			for _, p := range again {
				add(p)
			}
		default:
			return batch
		}
	}
	return batch
}

// sizeOf estimates the size of c in the log, in bytes. It is used only to limit batches.
func sizeOf(c storage.Command) int {
	const fixed = 64
	switch c := storage.Bare(c).(type) {
	case storage.SetConfig:
		return fixed + 2*c.Size()
	case storage.Bind:
		return fixed + sizeOfClient(c.Client) + len(c.VendorClass)
	case storage.Offer:
		return fixed + sizeOfClient(c.Client)
	case storage.Extend:
		return fixed + len(c.Key) + len(c.RelayInfo) + len(c.VendorClass)
	case storage.Batch:
		all := fixed
		for _, part := range c.Commands {
			all += sizeOf(part)
		}
		return all
	case storage.SetBuckets:
		return 256 * 40
	}
	return 2 * fixed
}

func sizeOfClient(c storage.Client) int {
	return len(c.Key) + len(c.CHAddr) + len(c.Hostname) + len(c.RelayInfo) + 16*len(c.Classes)
}

// commit proposes batch as one entry, on the leader. It completes the proposals whose result is known, and
// returns the others for a retry.
func (pr *proposer) commit(ctx context.Context, batch []*proposal) (again []*proposal) {
	batch = pr.admitted(batch)
	commands := make([]storage.Command, len(batch))
	for i, p := range batch {
		commands[i] = p.command
	}
	results, err := pr.commitEntry(ctx, commands)
	switch {
	case err == nil:
		for i, p := range batch {
			r := results[i]
			r.Here = true
			p.end(r, nil)
		}
	case errors.Is(err, storage.ErrNoLeader):
		return giveBack(batch)
	case errors.Is(err, storage.ErrUnknown):
		return retryUnknown(batch)
	default:
		return encodable(batch)
	}
	return nil
}

// encodable fails the proposals that cannot be encoded, and returns the rest of the batch for a retry.
func encodable(batch []*proposal) (again []*proposal) {
	for _, p := range batch {
		if _, err := logcodec.EncodeCommand(p.command); err != nil {
			p.end(storage.Result{}, err)
			continue
		}
		again = append(again, p)
	}
	return giveBack(again)
}

// retryUnknown sorts proposals that may or may not have been committed. It returns the idempotent proposals
// for a retry, and fails the others with ErrUnknown.
func retryUnknown(batch []*proposal) (again []*proposal) {
	for _, p := range batch {
		if !storage.Idempotent(p.command) {
			p.end(storage.Result{}, storage.ErrUnknown)
			continue
		}
		p.doubtful.Store(true)
		again = append(again, p)
	}
	return giveBack(again)
}

func giveBack(batch []*proposal) []*proposal {
	for _, p := range batch {
		p.giveBack()
	}
	return batch
}

// admitted fails the proposals that this leader must not accept, and returns the others. It refuses new
// bindings when the disk is nearly full (G4). It also refuses configurations that Apply would refuse as too
// long, because followers could miss the leader's heartbeats while they receive such an entry.
func (pr *proposer) admitted(batch []*proposal) []*proposal {
	kept := batch[:0]
	for _, p := range batch {
		if c, ok := storage.Bare(p.command).(storage.SetConfig); ok {
			if r, hopeless := c.Hopeless(); hopeless {
				p.end(r, nil)
				continue
			}
		}
		if err := pr.space.admit(p.command); err != nil {
			p.end(storage.Result{}, err)
			continue
		}
		kept = append(kept, p)
	}
	return kept
}

// commitEntry timestamps commands, proposes them as one entry, and waits until this node has applied it. It
// must be called only while this node leads. Calls must not overlap, because package salvage relies on that.
//
// It is the only function that gives commands to Raft, so it is the gate of feature levels (P16): a command
// that some member cannot read is left out of the entry, and its result is the refusal.
func (pr *proposer) commitEntry(ctx context.Context, commands []storage.Command) ([]storage.Result, error) {
	level := pr.level()
	refused := map[int]storage.Result{}
	readable := make([]storage.Command, 0, len(commands))
	for i, c := range commands {
		if r, beyond := storage.Beyond(c, level); beyond {
			refused[i] = r
		} else {
			readable = append(readable, c)
		}
	}
	withRefused := func(results []storage.Result) []storage.Result {
		for _, i := range slices.Sorted(maps.Keys(refused)) {
			results = slices.Insert(slices.Clip(results), i, refused[i])
		}
		return results
	}
	if len(readable) == 0 {
		return withRefused(nil), nil
	}
	now, _, leading := pr.clock.LeaderTime(pr.replica.position().clock)
	if !leading {
		return nil, storage.ErrNoLeader
	}
	data, err := pr.replica.codec.Encode(storage.Entry{At: now.Floor(), Commands: readable})
	if err != nil {
		return nil, err
	}
	began := time.Now()
	pr.gauge.Sent(began)
	future := pr.raft.Apply(data, enqueueMax)
	err = waitFuture(ctx, future)
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout),
		errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return nil, storage.ErrNoLeader
	case err != nil:
		return nil, storage.ErrUnknown
	}
	results, ok := future.Response().([]storage.Result)
	if !ok || len(results) != len(readable) {
		return nil, storage.ErrUnknown // The replica has halted; the node is about to stop.
	}
	took := time.Since(began)
	pr.observer.Committed(len(readable), took)
	pr.gauge.Led(took, len(data) <= batchBytesMax)
	return withRefused(results), nil
}

// errTimedOut means that a Raft future has no result yet. Its operation may still succeed.
var errTimedOut = errors.New("no result in time")

// waitFuture waits until a Raft future has a result, ctx is done, or commitMax has passed. The library's own
// timeouts limit only the wait for its queues (G7), so a future never gets a result when the disk hangs.
func waitFuture(ctx context.Context, f raft.Future) error {
	ended := make(chan error, 1)
	go func() { ended <- f.Error() }()
	deadline := time.NewTimer(commitMax)
	defer deadline.Stop()
	select {
	case err := <-ended:
		return err
	case <-deadline.C:
	case <-ctx.Done():
	}
	return errTimedOut
}
