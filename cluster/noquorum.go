package cluster

import (
	"bytes"
	"context"
	"strconv"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/noquorum"
)

// noQuorumAfter is the time for which a node applies nothing without a leader, before it serves alone. A node
// that starts has asked the other members by then whether it has lost data, or was removed.
const noQuorumAfter = 2 * time.Second

// noQuorumCopy is what a node serves alone for as long as it has applied its log up to applied, and no
// further.
type noQuorumCopy struct {
	copy    *noquorum.Copy // nil if it serves nothing
	applied uint64
}

// NoQuorumCopy returns the reservations that this node serves now without a quorum, or nil.
func (n *Node) NoQuorumCopy() *noquorum.Copy {
	l := n.noQuorum.Load()
	if l == nil || n.InTouch() || !n.Serving() || n.rejoiner.underway.Load() || n.former.Outdated() ||
		n.replica.position().index != l.applied {
		return nil
	}
	return l.copy
}

// keepNoQuorumCopy is the goroutine that prepares what a node serves without a quorum.
func (n *Node) keepNoQuorumCopy(ctx context.Context) error {
	since, applied := time.Now(), uint64(0)
	for wallclock.Sleep(ctx, wallclock.Until(n.timing.ReportInterval)) {
		if now := n.replica.position().index; n.InTouch() || now != applied {
			since, applied = time.Now(), now
			n.noQuorum.Store(nil)
		}
		early := time.Since(since) < max(noQuorumAfter, 4*n.timing.StartupTimeout)
		if n.noQuorum.Load() != nil || early || n.info.Witness || n.data.damaged != nil {
			continue
		}
		c, err := n.copyForNoQuorum(applied)
		if err != nil {
			n.perMinute.Warn("this node cannot read its log, so it serves no reservations without a quorum",
				"error", err, "remedy", "start nodes until a majority is running")
			since = time.Now()
			continue
		}
		n.noQuorum.Store(&noQuorumCopy{c, applied})
		if c != nil {
			n.logger.Warn("no quorum: this node serves reserved devices alone", "reservations", c.Len(),
				"remedy", "start nodes until a majority is running")
		}
	}
	return ctx.Err()
}

// copyForNoQuorum applies the whole log to a copy of the state, which has been applied up to applied. It
// returns nil if no subnet is served without a quorum. The result is never used if the node has applied more
// meanwhile.
func (n *Node) copyForNoQuorum(applied uint64) (c *noquorum.Copy, err error) {
	// Entries before an installed snapshot may be from another history (G5).
	snapshot, err := strconv.ParseUint(n.raft.Stats()["last_snapshot_index"], 10, 64)
	if err != nil {
		return nil, err
	}
	last := n.raft.LastIndex()
	log := func(yield func(uint64, storage.Entry) bool) {
		for index := max(applied, snapshot) + 1; index <= last && err == nil; index++ {
			var e storage.Entry
			if e, err = n.storedEntry(index); err == nil && len(e.Commands) > 0 && !yield(index, e) {
				return
			}
		}
	}
	committed, used := noquorum.Survey(log)
	n.Read(func(v storage.View) { used = used || noquorum.Used(v) })
	if err != nil || !used {
		return nil, err
	}
	var b bytes.Buffer
	_, _ = n.Freeze(func(storage.View) {}).WriteTo(&b) // Restore detects an incomplete snapshot.
	state, err := storage.Restore(&b)
	if err != nil {
		return nil, err
	}
	c = noquorum.Build(state, n.id, committed, log)
	return c, err
}
