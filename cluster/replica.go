package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/health"
	"port67/cluster/journal"
	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/cluster/transport"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/force"
	"port67/storage/history"
	"port67/storage/lease"
)

// replica holds this node's copy of the state, and implements raft.FSM. Nothing else changes the state.
//
// An unreadable entry halts the replica permanently (safety.md P16), because a node that skipped the entry
// would diverge from the other nodes.
type replica struct {
	onChange func()           // members, buckets or the level may have changed; must not block
	onHalt   func(error)      // the node must stop serving; must not block
	journal  *journal.Journal // nil if no journal is kept
	feed     *journal.Feed
	touched  []netip.Addr // leases changed by the entry being applied; the buffer is reused
	gauge    *health.CommitGauge
	codec    logcodec.Ahead
	// onJump is called with the clock of the state if cluster time may have been advanced. It must not block.
	onJump func(lease.Instant)
	// stored waits until this node's own disk has the log up to index.
	stored func(index uint64) error

	mu      sync.RWMutex
	state   *storage.State
	term    uint64   // of the last applied entry; 0 after a snapshot was restored
	halted  error    // the reason why no more entries are applied
	started bool     // snapshots that are restored from now on come from another node
	waiters []waiter // wait for indexes that are not applied yet
	octets  uint64   // total size of the entries applied since the last snapshot
	// restored is the index of the last restored snapshot, and restores counts its consecutive restores.
	restored uint64
	restores int
}

type waiter struct {
	index uint64
	done  chan struct{}
}

var _ raft.FSM = (*replica)(nil)

func newReplica() *replica {
	return &replica{
		state: storage.New(), feed: journal.NewFeed(feedMax), stored: func(uint64) error { return nil },
		onJump: func(lease.Instant) {}, gauge: new(health.CommitGauge),
	}
}

// feedMax is the number of lease changes that the feed keeps for slow readers: a few seconds at full load.
const feedMax = 65_536

// Apply is part of raft.FSM: it returns []storage.Result, or the error that halted the replica. The library
// may count a leader's entry as committed before the leader itself has stored it (safety.md G22).
func (r *replica) Apply(l *raft.Log) any {
	entry, err := r.codec.Decode(l.Data, r.level())
	if failed := r.stored(l.Index); failed != nil {
		err = failed
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.halted != nil {
		return r.halted
	}
	if err != nil {
		r.halted = fmt.Errorf("log entry %d: %w", l.Index, err)
		r.onHalt(r.halted)
		return r.halted
	}
	results := r.state.Apply(l.Index, entry)
	if force.Advances(entry) {
		r.onJump(storage.ViewOf(r.state).Clock())
	}
	r.journal.SetCalendar(storage.ViewOf(r.state).Calendar())
	r.journal.Applied(l.Index, entry, results, storage.ViewOf(r.state).Clock())
	if r.feed.Followed() {
		r.touched = history.Touched(r.touched[:0], entry, results)
		r.feed.Note(r.touched)
	}
	r.term = l.Term
	r.octets += uint64(len(l.Data))
	r.gauge.Moved(time.Now())
	r.wake()
	for _, c := range entry.Commands {
		if concernsMembers(c) {
			r.onChange()
			break
		}
	}
	return results
}

// concernsMembers reports whether c may change the members, their roles, or the feature level.
func concernsMembers(c storage.Command) bool {
	switch storage.Bare(c).(type) {
	case storage.Found, storage.PutNode, storage.RemoveNode, storage.ReplaceNode, storage.UseToken,
		storage.DrainNode, storage.SetBuckets, storage.SetLevel:
		return true
	}
	return false
}

// wake releases the waiters whose index has been applied.
func (r *replica) wake() {
	index := storage.ViewOf(r.state).Index()
	kept := r.waiters[:0]
	for _, w := range r.waiters {
		if w.index <= index {
			close(w.done)
		} else {
			kept = append(kept, w)
		}
	}
	r.waiters = kept
}

// Snapshot is part of raft.FSM. Apply waits for it, so it only freezes the state (safety.md G12).
func (r *replica) Snapshot() (raft.FSMSnapshot, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.halted != nil {
		return nil, r.halted
	}
	v := storage.ViewOf(r.state)
	return fsmSnapshot{r.state.Freeze(), v.Index(), v.Clock(), r.journal}, nil
}

// Restore is part of raft.FSM. If it fails while the node starts, the Raft library tries an older snapshot
// (safety.md G6). Later, an error halts the replica, or the leader would resend the snapshot endlessly.
func (r *replica) Restore(from io.ReadCloser) error {
	defer from.Close()
	state, err := storage.Restore(bufio.NewReaderSize(from, 1<<16))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.halted != nil {
		return r.halted
	}
	if err != nil {
		err = fmt.Errorf("%w; if the other nodes run a later release, install it here, too", err)
		if r.started {
			r.halted = err
			r.onHalt(err)
		}
		return err
	}
	r.state, r.term, r.octets = state, 0, 0
	if index := storage.ViewOf(state).Index(); index != r.restored {
		r.restored, r.restores = index, 0
	}
	r.restores++
	r.journal.SetCalendar(storage.ViewOf(state).Calendar())
	r.journal.Restored(storage.ViewOf(state).Index(), storage.ViewOf(state).Clock())
	r.onJump(storage.ViewOf(state).Clock())
	r.feed.Break()
	r.wake()
	r.onChange()
	return nil
}

// start is called when the node has restored the snapshot on its own disk.
func (r *replica) start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.started = true
}

// restoredOften reports whether the snapshot at index was restored repeatedly, and nothing was applied since
// (G5). The state may have a lower index, because the log also contains internal entries of the Raft library.
func (r *replica) restoredOften(index uint64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.restored <= index && r.restores >= transport.InstallsMax &&
		storage.ViewOf(r.state).Index() == r.restored
}

// unsaved returns the number of log bytes that were applied since the last snapshot. saved subtracts the
// bytes that a new snapshot covers.
func (r *replica) unsaved() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.octets
}

func (r *replica) saved(octets uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.octets -= min(r.octets, octets)
}

// fsmSnapshot implements raft.FSMSnapshot for a frozen state.
type fsmSnapshot struct {
	state   storage.Frozen
	index   uint64
	clock   lease.Instant
	journal *journal.Journal
}

// Persist is part of raft.FSMSnapshot. It writes the lease journal first, because the journal can be rebuilt
// only from the log, and the log is compacted when the snapshot is complete.
func (f fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	f.journal.Persisting(f.index, f.clock)
	buffer := bufio.NewWriterSize(&throttledWriter{Writer: sink, since: time.Now()}, 1<<16)
	_, err := f.state.WriteTo(buffer)
	if err == nil {
		err = buffer.Flush()
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// throttledWriter sleeps for as long as it has worked. Nothing waits for a snapshot, but
// clients wait for the processor that the snapshot uses. The total sleep is limited to restsMax, so that a
// node can still stop in time.
type throttledWriter struct {
	io.Writer
	since  time.Time // start of the current period of work
	rested time.Duration
}

const (
	workMost = time.Millisecond
	restsMax = 10 * time.Second
)

// Write is part of io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	if worked := time.Since(w.since); worked > workMost && w.rested < restsMax {
		time.Sleep(worked)
		w.rested += worked
		w.since = time.Now()
	}
	return w.Writer.Write(b)
}

// Release is part of raft.FSMSnapshot.
func (f fsmSnapshot) Release() {}

// read calls f with a view of the state. f must be short.
func (r *replica) read(f func(storage.View)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	f(storage.ViewOf(r.state))
}

// freeze calls f with a view of the state, and returns a frozen copy of the same state. Both steps must be
// short, because no entry is applied meanwhile.
func (r *replica) freeze(f func(storage.View)) storage.Frozen {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(storage.ViewOf(r.state))
	return r.state.Freeze()
}

// position describes the last entry that a replica has applied.
type position struct {
	index uint64
	clock lease.Instant
	term  uint64
}

// position returns the index and the clock of the state, and the term of the entry that set them (0:
// unknown).
func (r *replica) position() (p position) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	v := storage.ViewOf(r.state)
	return position{index: v.Index(), clock: v.Clock(), term: r.term}
}

// level returns the feature level of the state.
func (r *replica) level() (level uint32) {
	r.read(func(v storage.View) { level = v.Level() })
	return level
}

// reach waits until the log is applied up to index. If ctx is done first, it returns storage.ErrNoLeader.
func (r *replica) reach(ctx context.Context, index uint64) error {
	r.mu.Lock()
	if storage.ViewOf(r.state).Index() >= index {
		r.mu.Unlock()
		return nil
	}
	w := waiter{index: index, done: make(chan struct{})}
	r.waiters = append(r.waiters, w)
	r.mu.Unlock()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		r.mu.Lock()
		defer r.mu.Unlock()
		for i := range r.waiters {
			if r.waiters[i].done == w.done {
				r.waiters = append(r.waiters[:i], r.waiters[i+1:]...)
				break
			}
		}
		return storage.ErrNoLeader
	}
}

// Compare returns the index of the newest entry that this node has applied, the digest of each member's state
// at that index, and the highest feature level that each member can read. Members that do not answer within a
// second are omitted.
func (n *Node) Compare(ctx context.Context) (index uint64, digests map[storage.NodeID][32]byte,
	levels map[storage.NodeID]uint32,
) {
	var own [32]byte
	n.replica.read(func(v storage.View) { index, own = v.Index(), v.Digest() })
	digests = map[storage.NodeID][32]byte{n.id: own}
	levels = map[storage.NodeID]uint32{n.id: n.info.level()}
	for id, reply := range n.states.digestsAt(ctx, index) {
		digests[id], levels[id] = [32]byte(reply.GetDigest()), reply.GetLevel()
	}
	return index, digests, levels
}

// stateComparison compares the digests of the members' states, and stops this node from serving if its state
// differs from the cluster's. All fields are constant.
type stateComparison struct {
	*localNode
	folder  *disk.Folder
	replica *replica
	leader  *leaderTracker
	members *members.Directory
	peers   *peers
}

// watch is the goroutine that compares the states when a checkpoint has shown that this node's state differs
// from the leader's.
func (c *stateComparison) watch(ctx context.Context) error {
	compared := uint64(0)
	for wallclock.Sleep(ctx, wallclock.Until(c.timing.ReportInterval)) {
		var index uint64
		var parted bool
		c.replica.read(func(v storage.View) { index, _, _, parted = v.Divergence() })
		if parted && index != compared {
			compared = index
			c.compare(ctx, index)
		}
	}
	return ctx.Err()
}

// compare asks all members for their digests at index. If policy.Compare finds that this node's state differs
// from the cluster's, the node stops serving.
func (c *stateComparison) compare(ctx context.Context, index uint64) {
	var own [32]byte
	var known bool
	c.replica.read(func(v storage.View) { own, known = v.DigestAt(index) })
	if !known {
		return
	}
	digests := map[storage.NodeID][32]byte{c.id: own}
	for id, reply := range c.digestsAt(ctx, index) {
		digests[id] = [32]byte(reply.GetDigest())
	}
	verdict := policy.Compare(c.id, c.leader.current().id, digests, c.members.Voters())
	if verdict.Agreed {
		return
	}
	c.perMinute.Error("the states of the nodes differ; nodes in the minority stop serving", "index", index,
		"states", verdict.States, "nodes_like_this", verdict.Alike,
		"remedy", "dhcpctl cluster status shows the stopped node and how to replace it; keep its data folder, and "+
			"report the fault")
	if verdict.Wrong {
		c.diverged(index)
	}
}

// The pauses between two questions to a member that has not applied an entry yet. They begin short, because
// each forced deletion waits for the answers.
const pollMin, pollMax = 2 * time.Millisecond, 50 * time.Millisecond

// digestsAt asks the other members for the digests of their states at index. It polls members that have not
// applied index yet, for at most leaderCallMax. Every reply that it returns has a digest.
func (c *stateComparison) digestsAt(ctx context.Context, index uint64,
) map[storage.NodeID]*peerv1.DigestAtReply {
	ctx, cancel := context.WithTimeout(ctx, leaderCallMax)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[storage.NodeID]*peerv1.DigestAtReply{}
	for _, m := range c.members.Others() {
		wg.Go(func() {
			for pause := pollMin; ; pause = min(pause+pause/4, pollMax) {
				client, err := c.peers.client(m.ID)
				if err != nil {
					return
				}
				reply, err := client.DigestAt(ctx, &peerv1.DigestAtRequest{Index: index})
				if err == nil && reply.GetKnown() && len(reply.GetDigest()) == 32 {
					mu.Lock()
					defer mu.Unlock()
					out[m.ID] = reply
					return
				}
				if err != nil || !wallclock.Sleep(ctx, pause) {
					return
				}
			}
		})
	}
	wg.Wait()
	return out
}

// diverged stops this node from serving permanently, because its state differs from the cluster's.
func (c *stateComparison) diverged(index uint64) {
	c.halt(fmt.Errorf("the state of this node differs from that of the other nodes at log index %d. %s", index,
		c.replaceRemedy(c.folder.Dir())))
}
