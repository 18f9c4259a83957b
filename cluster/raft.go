package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"port67/cluster/policy"
	"port67/cluster/transport"
	"port67/internal/ratelog"
	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/disk"
)

const (
	// trailingLogs is the number of entries that are kept after a snapshot is taken, unless they are too large
	// (G5). A follower that lags by fewer entries receives entries. So it never has to install a snapshot on top
	// of a divergent log suffix, which the Raft library cannot do.
	trailingLogs = 65_536
)

// raftConfig returns the settings of the Raft library.
//
// CommitTimeout is short because followers learn the commit index only with the next message (G11). The
// leader's lease is shorter than the election timeout, so that a partitioned leader steps down before another
// is elected. snapshotter triggers the snapshots, because the library counts only entries and not bytes.
func raftConfig(id string, t Timing, logger hclog.Logger, leaderCh chan<- bool) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(id)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = t.silence(), t.silence(), t.silence()
	c.CommitTimeout = 10 * time.Millisecond
	c.MaxAppendEntries = transport.CallEntries
	c.TrailingLogs = trailingLogs
	c.SnapshotThreshold = math.MaxUint64
	c.SnapshotInterval = 30 * time.Second
	c.ShutdownOnRemove = false // A removed node learns of its removal from peers, and exits with ErrRemoved.
	c.NotifyCh = leaderCh
	c.Logger = logger
	c.NoLegacyTelemetry = true
	return c
}

// raftNode holds this node's Raft instance and its transport.
type raftNode struct {
	*raft.Raft // nil until start has returned
	transport  *transport.Transport
	leaderCh   chan bool // receives true when this node becomes leader, and false when it steps down
	// started holds Raft for callbacks, which the library also makes during its start. It is nil until then.
	started    atomic.Pointer[raft.Raft]
	reloading  sync.Mutex
	candidates candidates
	// held is true while the timeouts are endless, so that the only voter cannot elect itself.
	held atomic.Bool
	// changed is the index of the latest entry since the start that changes the members. The library does not
	// report it.
	changed atomic.Uint64
}

// start starts the Raft instance.
func (r *raftNode) start(c *raft.Config, state raft.FSM, logs raft.LogStore, stable raft.StableStore,
	snapshots raft.SnapshotStore, network transport.Network,
) (err error) {
	r.Raft, err = raft.NewRaft(c, state, logs, stable, snapshots, takingTurns{network, r})
	if err == nil {
		r.RegisterObserver(raft.NewObserver(nil, false, r.candidates.observe))
		r.started.Store(r.Raft)
	}
	return err
}

// watchedLog is a log store that reports new entries.
type watchedLog struct {
	*disk.Log
	to *raftNode
}

// StoreLogs is part of raft.LogStore. The Raft library stores all entries through this method.
func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	if err := l.Log.StoreLogs(entries); err != nil || len(entries) == 0 {
		return err
	}
	for _, e := range entries {
		if e.Type == raft.LogConfiguration {
			l.to.changed.Store(e.Index)
		}
	}
	l.to.transport.Appended(entries[len(entries)-1].Index)
	return nil
}

// servers returns Raft's configuration, empty before Raft has started.
func (r *raftNode) servers() []raft.Server {
	library := r.started.Load()
	if library == nil {
		return nil
	}
	future := library.GetConfiguration()
	if future.Error() != nil {
		return nil
	}
	return future.Configuration().Servers
}

// leadsIn reports whether this node leads in term, and id is a member.
func (r *raftNode) leadsIn(id raft.ServerID, term uint64) bool {
	library := r.started.Load()
	return library != nil && library.State() == raft.Leader && library.CurrentTerm() == term &&
		slices.ContainsFunc(r.servers(), func(s raft.Server) bool { return s.ID == id })
}

// leadsOthers reports whether this node leads a cluster of more than one node.
func (r *raftNode) leadsOthers() bool {
	library := r.started.Load()
	return library != nil && library.State() == raft.Leader && len(r.servers()) > 1
}

// end returns the position of the last entry in this node's log.
func (r *raftNode) end() policy.LogPosition {
	stats := r.Stats()
	last := "last_log_term"
	if stats["last_snapshot_index"] == strconv.FormatUint(r.LastIndex(), 10) { // The log may be empty.
		last = "last_snapshot_term"
	}
	term, err := strconv.ParseUint(stats[last], 10, 64)
	if err != nil {
		// All releases of the library so far report this value. Without it, a node that was down for a long time
		// waits for all members that it knows.
		term = 0
	}
	return policy.LogPosition{Term: term, Index: r.LastIndex()}
}

// snapshotter takes snapshots, so that the log can be compacted. All fields are constant.
type snapshotter struct {
	self      storage.NodeID
	raft      *raftNode
	store     *disk.Log
	snapshots *disk.Snapshots
	replica   *replica
	space     *spaceMonitor
	lost      func() bool // reports whether the data folder is lost, so that it accepts no snapshot
	limits    LogLimits
	folder    string // for log messages
	logger    *slog.Logger
}

// run is the goroutine that takes snapshots, after which the Raft library compacts the log. The library
// itself counts only entries, so a script that applies a configuration of several megabytes a thousand times
// would fill the disk before a snapshot was due.
func (s *snapshotter) run(ctx context.Context) error {
	wait, crowded := trimEvery, false
	var measured uint64 // index of the snapshot whose size s.space knows
	for wallclock.Sleep(ctx, wait-trimEvery+wallclock.Until(trimEvery)) {
		wait = trimEvery
		octets := s.replica.unsaved()
		applied, newest := s.raft.AppliedIndex(), s.snapshots.NewestIndex()
		if newest != measured {
			s.space.snapshotBytes.Store(s.newestSize())
			measured = newest
		}
		place, nodes := s.place()
		limits := policy.SnapshotLimits{Entries: s.limits.Entries, Octets: s.limits.Octets}
		if s.lost() || !policy.SnapshotDue(applied, newest, octets, place, nodes, limits) {
			continue
		}
		size, fits := s.roomForSnapshot()
		if !fits {
			if !crowded {
				s.logger.Warn("too little free space for a snapshot; the log grows until there is enough",
					"folder", s.folder, "needed_mib", size>>20+1, "remedy", "free some space, or enlarge the disk")
			}
			crowded = true
			continue
		}
		crowded = false
		if err := s.keepEntries(s.trailing()); err != nil {
			return err
		}
		began := time.Now()
		switch err := s.snapshot(ctx); {
		case err == nil:
			s.replica.saved(octets)
			s.logger.Debug("snapshot taken", "entries", applied-newest, "octets", octets)
		case !errors.Is(err, raft.ErrNothingNewToSnapshot):
			s.logger.Info("cannot take a snapshot now; trying again later", "error", err)
			wait = max(trimEvery, 10*time.Since(began)) // The failed attempt may have written a lot.
		}
	}
	return ctx.Err()
}

// place returns this node's rank among the members, ordered by ID, and the number of members.
func (s *snapshotter) place() (place, nodes int) {
	s.replica.read(func(v storage.View) {
		for _, n := range v.Nodes() {
			if n.Removed {
				continue
			}
			if n.ID < s.self {
				place++
			}
			nodes++
		}
	})
	return place, nodes
}

// roomForSnapshot estimates the size of the next snapshot from the previous snapshot, and reports whether it
// fits into the free space. A snapshot that does not fit would fill the disk, and then the log could not be
// written (safety.md G4).
func (s *snapshotter) roomForSnapshot() (size uint64, fits bool) {
	size = s.newestSize() * 5 / 4
	if size == 0 {
		return 0, true // The size is unknown, but the first snapshot is small.
	}
	return size, s.space.has(size + configFloor)
}

// newestSize returns the size of the newest snapshot in bytes, or 0 if it is unknown.
func (s *snapshotter) newestSize() uint64 {
	list, err := s.snapshots.List()
	if err != nil || len(list) == 0 {
		return 0
	}
	return uint64(list[0].Size)
}

// snapshot takes a snapshot. If ctx is done first, the snapshot continues in the background.
func (s *snapshotter) snapshot(ctx context.Context) error {
	ended := make(chan error, 1)
	go func() { ended <- s.raft.Snapshot().Error() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// trailing returns the number of entries to keep after the next snapshot: trailingLogs, or as many of the
// newest entries as fit into KeepOctets, but at least KeepLeast. A node's log can end with uncommitted
// entries, but only a few, because a leader has one entry in flight at a time. Far more entries than that are
// kept, so no node is sent a snapshot while it has uncommitted entries (G5).
func (s *snapshotter) trailing() uint64 {
	first, err := s.store.FirstIndex()
	if err != nil {
		return trailingLogs
	}
	var entry raft.Log
	var kept, octets uint64
	for index := s.raft.LastIndex(); index >= max(first, 1) && kept < trailingLogs; index-- {
		if s.store.GetLog(index, &entry) != nil {
			return trailingLogs // The log has changed meanwhile.
		}
		octets += uint64(len(entry.Data))
		if octets > s.limits.KeepOctets && kept >= s.limits.KeepLeast {
			return kept
		}
		kept++
	}
	return trailingLogs
}

// keepEntries sets the number of entries that the Raft library keeps after a snapshot.
func (s *snapshotter) keepEntries(count uint64) error {
	if err := s.raft.reload(false, func(c *raft.ReloadableConfig) { c.TrailingLogs = count }); err != nil {
		return fmt.Errorf("log: keeping %d entries: %w", count, err)
	}
	return nil
}

// raftLogger passes the Raft library's messages to slog, one level lower, because they are about the
// library's internals. Repeated messages are rate-limited, because the library logs the same line about a
// dead node five times per second.
func raftLogger(to *slog.Logger) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Debug})
	logger.RegisterSink(&logSink{to: ratelog.Limit(to, slog.LevelInfo)})
	return logger
}

type logSink struct{ to *slog.Logger }

// Accept is part of hclog.SinkAdapter.
func (s *logSink) Accept(name string, level hclog.Level, text string, args ...any) {
	quieter := slog.LevelDebug
	switch level {
	case hclog.Error:
		quieter = slog.LevelWarn
	case hclog.Warn:
		quieter = slog.LevelInfo
	}
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == "peer" { // The peer identifies where the problem is, so it comes first.
			args = slices.Concat(args[i:i+2], args[:i], args[i+2:])
			break
		}
	}
	s.to.Log(context.Background(), quieter, text, append(args, "from", "raft")...)
}
