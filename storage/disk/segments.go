package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"golang.org/x/sys/unix"
)

const (
	// segmentSize is the size of one file of the log, in bytes. It holds a few seconds of the heaviest load.
	segmentSize = 16 << 20
	// zerosAhead is the number of zero bytes that are written after the newest entry. Syncing data in an
	// already written part of a file takes one write. Elsewhere, the file system must also update its
	// metadata.
	zerosAhead = 256 << 10
	// convertBatch is the number of entries that are copied at once from a log in an older format.
	convertBatch = 256
)

// segments is a log in append-only files. Each batch of entries takes one write and one sync.
type segments struct {
	*wal.WAL
	root   *os.Root           // the folder of the segments
	meta   *metadb.BoltMetaDB // the list of segments; before stableFormat also the votes
	sums   sums
	stable *stableStore // nil before stableFormat
}

func openSegments(dir string, logger hclog.Logger) (*segments, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	meta := &metadb.BoltMetaDB{}
	w, err := wal.Open(dir,
		wal.WithSegmentSize(segmentSize),
		wal.WithSegmentFiler(segment.NewFiler(dir, segmentFS{root})),
		wal.WithMetaStore(meta),
		wal.WithLogger(logger))
	if err == nil { // The library makes the file readable by all.
		err = os.Chmod(filepath.Join(dir, metadb.FileName), 0o600)
	}
	if err != nil {
		return nil, errors.Join(err, meta.Close(), root.Close())
	}
	return &segments{WAL: w, root: root, meta: meta}, nil
}

// Close also closes the files that the library leaves open. When a segment is full, the library starts the
// next one in the background. If it is closed during that time, it refuses all entries after the next start.
// So Close waits for the rotation by deleting index 0, which does not exist: every deletion waits.
func (s *segments) Close() error {
	var err error
	if last, _ := s.LastIndex(); last > 0 { // An error means that the log is already closed.
		err = s.WAL.DeleteRange(0, 0)
	}
	if s.stable != nil {
		err = errors.Join(err, s.stable.close())
	}
	return errors.Join(err, s.WAL.Close(), s.meta.Close(), s.root.Close())
}

// GetLog is part of raft.LogStore. It adds two checks, because the library still returns deleted entries of a
// segment that is in use, and does not verify the data that it reads.
func (s *segments) GetLog(index uint64, into *raft.Log) (err error) {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}
	if index < first {
		return raft.ErrLogNotFound
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("log entry %d: %w: %v", index, ErrDamaged, r)
		}
	}()
	err = s.WAL.GetLog(index, into)
	switch {
	case errors.Is(err, wal.ErrNotFound), errors.Is(err, wal.ErrClosed):
		return err
	case err != nil:
		return fmt.Errorf("log entry %d: %w: %w", index, ErrDamaged, err)
	case into.Index != index || !s.sums.fit(into):
		return fmt.Errorf("log entry %d: %w", index, ErrDamaged)
	}
	return nil
}

// StoreLog is part of raft.LogStore.
func (s *segments) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs is part of raft.LogStore.
func (s *segments) StoreLogs(entries []*raft.Log) error {
	if err := s.WAL.StoreLogs(entries); err != nil || len(entries) == 0 {
		return err
	}
	for _, e := range entries {
		s.sums.put(e.Index, sumOf(e))
	}
	if s.stable != nil {
		s.stable.stored.Store(entries[len(entries)-1].Index)
	}
	return nil
}

// DeleteRange is part of raft.LogStore.
func (s *segments) DeleteRange(from, to uint64) error {
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	if s.stable != nil && to >= last {
		if err := s.stable.lowerReached(from); err != nil {
			return err
		}
	}
	if err := s.WAL.DeleteRange(from, to); err != nil || to >= last {
		return err
	}
	s.sums.drop(to + 1)
	return nil
}

// Set is part of raft.StableStore.
func (s *segments) Set(key, value []byte) error {
	if s.stable == nil { // One flipped bit can roll the database back by one change, so write twice.
		return errors.Join(s.WAL.Set(key, value), s.WAL.Set(key, value))
	}
	return s.stable.set(key, value)
}

// Get is part of raft.StableStore.
func (s *segments) Get(key []byte) ([]byte, error) {
	if s.stable == nil {
		return s.WAL.Get(key)
	}
	return s.stable.get(key), nil
}

// SetUint64 is part of raft.StableStore.
func (s *segments) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.LittleEndian.AppendUint64(nil, value))
}

// GetUint64 is part of raft.StableStore.
func (s *segments) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil || len(value) == 0 {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%s: %d bytes, want a number of 8 bytes", key, len(value))
	}
	return binary.LittleEndian.Uint64(value), nil
}

// convert creates the segmented log, from the log in the older format if there is one. It can restart from
// the beginning until the new folder has its final name.
func (f *Folder) convert(logger hclog.Logger) error {
	if f.Has(segmentsDir) {
		return f.Remove(logFile)
	}
	f.made(segmentsDir)
	f.made(segmentsNew)
	if err := os.RemoveAll(f.Path(segmentsNew)); err != nil {
		return err
	}
	if err := os.Mkdir(f.Path(segmentsNew), 0o700); err != nil {
		return err
	}
	if f.Has(logFile) {
		if err := f.copyLog(logger); err != nil {
			return err
		}
	}
	if err := os.Rename(f.Path(segmentsNew), f.Path(segmentsDir)); err != nil {
		return err
	}
	if err := f.sync(); err != nil { // The new name must be durable before the old log is removed.
		return err
	}
	return f.Remove(logFile)
}

func (f *Folder) copyLog(logger hclog.Logger) (err error) {
	from, err := f.openBolt()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := openSegments(f.Path(segmentsNew), logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if err := copyVotes(from, to); err != nil {
		return err
	}
	entries, err := lastRun(from)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(entries, convertBatch) {
		if err := to.StoreLogs(batch); err != nil {
			return err
		}
	}
	return nil
}

// copyVotes copies the term and the last vote, under the library's keys.
func copyVotes(from, to raft.StableStore) error {
	for _, name := range []string{"CurrentTerm", "LastVoteTerm"} {
		n, err := from.GetUint64([]byte(name))
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			continue
		}
		if err == nil {
			err = to.SetUint64([]byte(name), n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	candidate := []byte("LastVoteCand")
	who, err := from.Get(candidate)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil
	}
	if err == nil {
		err = to.Set(candidate, who)
	}
	return err
}

// lastRun returns the consecutive entries at the end of a log. Entries before a gap are covered by a
// snapshot.
func lastRun(from raft.LogStore) ([]*raft.Log, error) {
	first, err := from.FirstIndex()
	if err != nil {
		return nil, err
	}
	last, err := from.LastIndex()
	if err != nil {
		return nil, err
	}
	var run []*raft.Log
	for index := last; index >= max(first, 1); index-- {
		entry := new(raft.Log)
		err := from.GetLog(index, entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err != nil {
			return nil, err
		}
		run = append(run, entry)
	}
	slices.Reverse(run)
	return run, nil
}

// segmentFS is the file system for segments. Its files are readable only by their owner, and only slightly
// larger than their content. It keeps their folder open, so the log continues if the folder is moved.
type segmentFS struct{ root *os.Root }

// ListDir is part of types.VFS.
func (segmentFS) ListDir(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Create is part of types.VFS. If the folder was deleted, the segment is in memory: the earlier segments are
// no longer durable either, and an error would stop a node that may have the last copy of the state.
func (s segmentFS) Create(_, name string, _ uint64) (types.WritableFile, error) {
	file, err := s.root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = createInMemory(name)
	}
	if err != nil {
		return nil, err
	}
	return &segmentWriter{File: file, folder: s}, nil
}

// Delete is part of types.VFS.
func (s segmentFS) Delete(_, name string) error {
	if err := s.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.sync()
}

// sync makes the names in the folder durable.
func (s segmentFS) sync() error {
	dir, err := s.root.Open(".")
	if errors.Is(err, fs.ErrNotExist) { // Some file systems cannot open a deleted folder.
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// OpenReader is part of types.VFS.
func (s segmentFS) OpenReader(_, name string) (types.ReadableFile, error) {
	return s.root.Open(name)
}

// OpenWriter is part of types.VFS.
func (s segmentFS) OpenWriter(_, name string) (types.WritableFile, error) {
	file, err := s.root.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &segmentWriter{File: file, folder: s, written: info.Size()}, nil
}

// segmentWriter is the segment that is being appended to. Its name becomes durable with its first entries.
type segmentWriter struct {
	*os.File
	folder  segmentFS
	named   atomic.Bool
	written int64 // end of the entries and the zeros after them
}

// WriteAt is part of types.WritableFile. The library expects zeros after the entries.
func (w *segmentWriter) WriteAt(b []byte, at int64) (int, error) {
	n, err := w.File.WriteAt(b, at)
	if end := at + int64(n); err == nil && end > w.written {
		ahead, _ := w.File.WriteAt(make([]byte, zerosAhead), end) // The zeros only speed up syncs.
		w.written = end + int64(ahead)
	}
	return n, err
}

// Sync is part of types.WritableFile.
func (w *segmentWriter) Sync() error {
	err := unix.Fdatasync(int(w.Fd()))
	for errors.Is(err, unix.EINTR) {
		err = unix.Fdatasync(int(w.Fd()))
	}
	if err != nil {
		return err
	}
	if w.named.Load() {
		return nil
	}
	if err := w.folder.sync(); err != nil {
		return err
	}
	w.named.Store(true)
	return nil
}
