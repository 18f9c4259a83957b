package cluster

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/storage/lease"
)

// Read calls f with a view of this node's copy of the state. f must not call a port.
//
// No entry is applied while f runs, and a waiting entry blocks all later readers, so every client waits for
// f. Therefore f may cost about a millisecond: look-ups, the work for one machine or subnet, or a bounded
// batch of leases or records. It must not read all leases or reservations, or parse, compile or send
// anything. For longer work, read in batches, use Freeze, or keep the configuration and a Copy of the
// records, and continue after f has returned (design/overload.md#the-lock-of-the-state).
func (n *Node) Read(f func(storage.View)) { n.replica.read(f) }

// Freeze calls f with a view of this node's copy of the state, and returns a frozen copy of the same state. f
// must be as short as for Read.
func (n *Node) Freeze(f func(storage.View)) storage.Frozen { return n.replica.freeze(f) }

// Entries calls f with each stored log entry whose index is greater than after and at most last, oldest
// first. Both indexes must belong to entries that this node has applied since it last restored a snapshot,
// because older entries in its log may never have been committed (G5).
func (n *Node) Entries(after, last uint64, f func(index uint64, entry []byte) error) error {
	for index := after + 1; index <= last; index++ {
		var l raft.Log
		if err := n.data.store.GetLog(index, &l); err != nil {
			return fmt.Errorf("%w: entry %d is no longer in this node's log: make a full backup",
				storage.ErrRefused, index)
		}
		if l.Type != raft.LogCommand {
			continue // An internal entry of the Raft library.
		}
		if err := f(index, l.Data); err != nil {
			return err
		}
	}
	return nil
}

// Barrier returns when this node has applied everything that any node acknowledged before the call. It needs
// a leader that a majority confirms. Without such a leader, it returns storage.ErrNoLeader when ctx is done.
func (n *Node) Barrier(ctx context.Context) error {
	for {
		leader := n.leader.current()
		if leader.ready {
			if _, _, index, err := n.reporter.verified(ctx, 0); err == nil {
				return n.replica.reach(ctx, index)
			}
		} else if leader.id != "" && leader.id != n.id {
			if reply, err := n.reporter.reportTo(ctx, leader.id); err == nil && reply.GetLeading() {
				return n.replica.reach(ctx, reply.GetApplied())
			}
		}
		leader.waitChange(ctx)
		if ctx.Err() != nil {
			return storage.ErrNoLeader
		}
	}
}

// Upper returns an upper bound on cluster time: an instant that cluster time has certainly not passed. It
// returns false if this node has no bound, has halted, or is still fenced.
func (n *Node) Upper() (lease.Instant, bool) {
	at := n.replica.position()
	bound, ok := n.clusterClock.Upper(at.index, at.clock)
	if !ok || !n.Serving() || !n.fence.IsOpen() {
		return 0, false
	}
	return bound, true
}

// Leader returns the leader as far as this node knows, or "" if it knows none.
func (n *Node) Leader() storage.NodeID { return n.leader.current().id }

// InTouch reports whether this node may make offers: it has had contact with the leader within the last 3 s,
// gets its commands committed, and has caught up with the leader's log (reporter.follow). A node that
// has just started is in contact long before it has applied its log. Its outdated state shows used addresses
// as free, and other nodes' buckets as its own.
func (n *Node) InTouch() bool {
	return n.clusterClock.InTouch() && !n.gauge.Fails() && n.Serving() && n.fence.IsOpen() &&
		n.replica.position().index >= n.reporter.offerIndex.Load()
}
