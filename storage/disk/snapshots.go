package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// snapshotsKept is more than one, so that a node survives an unreadable snapshot (safety.md G6).
const snapshotsKept = 3

// snapshotsDir is the folder in which the library stores snapshots.
const snapshotsDir = "snapshots"

// Snapshots opens the store of snapshots. A new snapshot is synced, read back and checked, so the log is
// trimmed only if the snapshot is readable (safety.md G6).
func (f *Folder) Snapshots(logger hclog.Logger) (*Snapshots, error) {
	f.made(snapshotsDir)
	// The library would create the folder with mode 0755 and world-readable files, which contain the
	// cluster's keys.
	if err := os.Mkdir(f.Path(snapshotsDir), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("data folder %s: snapshots: %w", f.dir, err)
	}
	if err := os.Chmod(f.Path(snapshotsDir), 0o700); err != nil {
		return nil, fmt.Errorf("data folder %s: snapshots: %w", f.dir, err)
	}
	store, err := raft.NewFileSnapshotStoreWithLogger(f.dir, snapshotsKept, logger)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: snapshots: %w", f.dir, err)
	}
	made := &Snapshots{SnapshotStore: store, folder: f}
	made.sweep("")
	list, err := store.List()
	if err != nil {
		return nil, fmt.Errorf("data folder %s: snapshots: %w", f.dir, err)
	}
	if len(list) > 0 {
		made.note(list[0].ID)
	}
	return made, nil
}

// Snapshots is the store of snapshots of a data folder.
type Snapshots struct {
	raft.SnapshotStore
	folder *Folder
	newest atomic.Int64 // Unix milliseconds; 0 if there is no snapshot
	index  atomic.Uint64
}

// NewestIndex returns the log index of the newest snapshot, 0 if there is none. It does not touch the disk.
func (s *Snapshots) NewestIndex() uint64 { return s.index.Load() }

// Newest returns when the newest snapshot was started, by this machine's clock, or the zero time if there is
// none. It does not touch the disk.
func (s *Snapshots) Newest() time.Time {
	if at := s.newest.Load(); at > 0 {
		return time.UnixMilli(at)
	}
	return time.Time{}
}

// note records the newest snapshot. The library names snapshots TERM-INDEX-MILLISECONDS.
func (s *Snapshots) note(id string) {
	parts := strings.Split(id, "-")
	if len(parts) != 3 {
		return
	}
	if at, err := strconv.ParseInt(parts[2], 10, 64); err == nil {
		s.newest.Store(at)
	}
	if index, err := strconv.ParseUint(parts[1], 10, 64); err == nil {
		s.index.Store(index)
	}
}

// Create is part of raft.SnapshotStore. It fails while the folder is lost. The library would create a new
// folder that everybody can read, and compact the log, so a folder that is moved back would lack entries.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	if s.folder.Lost() {
		return nil, errLost
	}
	sink, err := s.SnapshotStore.Create(version, index, term, members, membersIndex, transport)
	if err != nil {
		s.sweep(fmt.Sprintf("%d-%d-", term, index))
		return nil, err
	}
	file, err := os.Open(s.folder.Path(snapshotsDir + "/" + sink.ID() + ".tmp/state.bin"))
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return &checkedSink{SnapshotSink: sink, store: s, file: file}, nil
}

// sweep removes the unfinished snapshots whose names begin with prefix. The library leaves them behind if the
// process stops or the disk fills up during a snapshot, and a full disk would then stay full.
func (s *Snapshots) sweep(prefix string) {
	dir := s.folder.Path(snapshotsDir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return // The next snapshot or the next start reports the error.
	}
	for _, e := range entries {
		if name := e.Name(); strings.HasPrefix(name, prefix) && strings.HasSuffix(name, ".tmp") {
			// The library may still have the file open, so removing it alone would not free its space.
			_ = os.Truncate(filepath.Join(dir, name, "state.bin"), 0)
			_ = os.RemoveAll(filepath.Join(dir, name))
		}
	}
}

// syncEvery is the number of bytes of a snapshot after which writeback is started. If the whole snapshot were
// synced at the end, writes to the log would have to wait for it.
const syncEvery = 1 << 20

// checkedSink reads a finished snapshot back, and removes an unfinished one.
type checkedSink struct {
	raft.SnapshotSink
	store   *Snapshots
	file    *os.File // the file that the sink writes
	written int      // bytes since the last writeback
}

// Write is part of io.Writer.
func (c *checkedSink) Write(b []byte) (int, error) {
	n, err := c.SnapshotSink.Write(b)
	if c.written += n; c.written >= syncEvery && err == nil {
		c.written = 0
		// This also waits for the previous writeback. Errors are ignored, because Close syncs everything.
		_ = unix.SyncFileRange(int(c.file.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
	}
	return n, err
}

// Close finishes the snapshot and checks it. An unreadable snapshot is removed, so that it cannot displace an
// older, readable one.
func (c *checkedSink) Close() error {
	defer c.file.Close()
	if err := c.SnapshotSink.Close(); err != nil {
		c.store.sweep(c.ID())
		return err
	}
	_, content, err := c.store.Open(c.ID())
	if err != nil {
		_ = os.RemoveAll(c.store.folder.Path(snapshotsDir + "/" + c.ID()))
		return fmt.Errorf("snapshot %s: unreadable right after writing: %w", c.ID(), err)
	}
	c.store.note(c.ID())
	return errors.Join(content.Close(), c.store.folder.sumMeta(c.ID()))
}

// Cancel removes what was written.
func (c *checkedSink) Cancel() error {
	defer c.store.sweep(c.ID())
	defer c.file.Close()
	return c.SnapshotSink.Cancel()
}
