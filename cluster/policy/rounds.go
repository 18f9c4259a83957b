package policy

import (
	"port67/storage"
	"port67/storage/lease"
)

// The limits for a leader's periodic checks. All durations are in milliseconds, and all times are from one
// monotonic clock.

const (
	// idleCommitEvery is the interval at which an idle leader commits an entry, so that a leader that cannot
	// commit is detected before a client needs it (safety.md G16).
	idleCommitEvery = 60_000
	// checkpointEntries is the number of entries after which a checkpoint is due early (safety.md G14).
	checkpointEntries = 4096
	// CaughtUp is the maximum number of entries that a member may be behind the leader and still count as up
	// to date.
	CaughtUp = 128
	// lagMax is the number of entries that a voter may be behind for lagPatience before operators are warned
	// (safety.md G2).
	lagMax      = 8192
	lagPatience = 10_000
)

// TickDue reports whether the leader should commit a tick, which moves the clock of the state from clock to
// now. A tick is due if next is due by now (any reports whether there is a next), or if nothing has been
// committed for a long time.
func TickDue(clock, now, next lease.Instant, any bool, idle int64) bool {
	return now > clock && (any && next <= now || idle > idleCommitEvery)
}

// CheckpointDue reports whether the leader should commit a digest of its state, given the entries and the
// milliseconds since the last checkpoint. If there are any entries, checkpoints are at most interval apart.
func CheckpointDue(entries uint64, since, interval int64) bool {
	return entries >= checkpointEntries || entries > 0 && since >= interval
}

// SnapshotLimits holds the number of entries and of bytes after which a snapshot is due.
type SnapshotLimits struct{ Entries, Octets uint64 }

// SnapshotDue reports whether a node should take a snapshot. The node has applied the log up to applied, and
// octets bytes since its newest snapshot, which has the index newest. place is the node's position among
// nodes. The nodes take turns, so that a majority is never busy with snapshots.
func SnapshotDue(applied, newest, octets uint64, place, nodes int, l SnapshotLimits) bool {
	entries := applied - min(applied, newest)
	if entries >= l.Entries || octets >= l.Octets {
		return true
	}
	turn := l.Entries * uint64(place) / uint64(max(1, nodes))
	return entries >= l.Entries/2 && (applied+turn)/l.Entries > (newest+turn)/l.Entries
}

// Promotions chooses the new members that get a vote: those that have acknowledged and applied the log for
// Timing.Promote (safety.md G10). A voter that is far behind would count for the quorum and could not help
// to make one.
type Promotions struct {
	// since holds, for each member without a vote, the time since which it has kept up without interruption.
	since map[storage.NodeID]int64
}

// Observe evaluates the leader's view at now; the leader has applied the log up to index. It returns the
// members that should get a vote. It must be called regularly, and returns a member again until that member
// has a vote.
func (p *Promotions) Observe(c *Cluster, index uint64, now int64) (promote []storage.NodeID) {
	since := map[storage.NodeID]int64{}
	for i := range c.Members {
		m := &c.Members[i]
		if !m.HasLog || m.Voter || m.Removed || m.Silent > c.Timing.Contact || !m.condition().MayVote() ||
			m.Deaf || m.Applied+CaughtUp < index {
			continue
		}
		if c.hasUnfitDisk(m) {
			continue
		}
		since[m.ID] = now
		if earlier, ok := p.since[m.ID]; ok {
			since[m.ID] = earlier
		}
		if now-since[m.ID] >= c.Timing.Promote {
			promote = append(promote, m.ID)
		}
	}
	p.since = since
	return promote
}

// LagDetector finds voters that are in contact but do not keep up with the log, because replication to them
// may have stalled (safety.md G2).
type LagDetector struct {
	// since holds, for each voter, the time since which it has been too far behind without interruption.
	since map[storage.NodeID]int64
}

// Observe evaluates the leader's view at now; the leader has applied the log up to index. It returns the
// voters that have been too far behind for too long, and by how many entries. It must be called regularly.
func (l *LagDetector) Observe(c *Cluster, index uint64, now int64) (behind map[storage.NodeID]uint64) {
	since := map[storage.NodeID]int64{}
	behind = map[storage.NodeID]uint64{}
	for i := range c.Members {
		m := &c.Members[i]
		if !m.Voter || m.Self || m.Silent > c.Timing.Contact || m.Applied+lagMax > index {
			continue
		}
		since[m.ID] = now
		if earlier, ok := l.since[m.ID]; ok {
			since[m.ID] = earlier
		}
		if now-since[m.ID] > lagPatience {
			behind[m.ID] = index - m.Applied
		}
	}
	l.since = since
	return behind
}
