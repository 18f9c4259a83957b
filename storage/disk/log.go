package disk

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// Fault lets tests break the disk. It is called before every write to the log, while the write counts as in
// flight. An error fails the write, and blocking simulates a hung disk.
type Fault func() error

// Store stores a log and its votes.
type Store interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// Log is the node's log and its votes. It monitors its own writes, because the Raft library keeps reporting
// to the other nodes that all is well while its disk hangs (safety.md G3, G4).
type Log struct {
	store Store
	cache *cache
	ahead *asyncWriter
	leads func() bool // reports whether this node is the leader; nil: never
	fault Fault

	mu      sync.Mutex
	writes  map[uint64]time.Time // start times of the writes in flight
	next    uint64
	err     error
	failed  chan struct{} // closed at the first error
	onWrite func(time.Duration)
}

var (
	_ raft.MonotonicLogStore = (*Log)(nil)
	_ raft.LogStore          = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
)

// Log opens the log. fault may be nil. From format 2 on the log is in segments; older formats use a database.
func (f *Folder) Log(fault Fault, logger hclog.Logger) (*Log, error) {
	store, err := f.openStore(logger)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: log: %w", f.dir, err)
	}
	f.noteLogFiles()
	return NewLog(store, fault), nil
}

// NewLog returns a log that keeps its entries in store. fault may be nil.
func NewLog(store Store, fault Fault) *Log {
	l := &Log{
		store:  store,
		cache:  newCache(store),
		fault:  fault,
		writes: map[uint64]time.Time{},
		failed: make(chan struct{}),
	}
	l.ahead = newAsyncWriter(func(entries []*raft.Log) error {
		return l.watch(func() error { return l.store.StoreLogs(entries) })
	})
	return l
}

// NoLog returns an empty log in memory, for a node whose log is damaged. Nothing in it is durable, so the
// node must not vote or acknowledge anything.
func NoLog() *Log { return NewLog(memory{raft.NewInmemStore()}, nil) }

type memory struct{ *raft.InmemStore }

// Close is part of Store.
func (memory) Close() error { return nil }

func (f *Folder) openStore(logger hclog.Logger) (Store, error) {
	format, err := f.formatNow()
	if err != nil {
		return nil, err
	}
	if format < segmentsFormat {
		return f.openBolt()
	}
	if err := f.finishMend(); err != nil {
		return nil, err
	}
	if err := f.convert(logger); err != nil {
		return nil, err
	}
	return f.openChecked(format, logger)
}

// openBolt opens the log of a folder that must stay usable for release 0.1.0. The options follow safety.md
// G13: the free list is rebuilt at start instead of being synced at every commit, and if another process
// holds the log, opening fails after one second.
func (f *Folder) openBolt() (Store, error) {
	f.made(logFile)
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: f.Path(logFile),
		BoltOptions: &bbolt.Options{
			Timeout:        time.Second,
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("%w; stop that process first", ErrInUse)
	}
	if err != nil {
		return nil, err
	}
	return store, nil
}

// OnWrite registers f to receive the duration of each write. It must be called before the first write, and f
// must not block.
func (l *Log) OnWrite(f func(took time.Duration)) { l.onWrite = f }

// SendAhead makes the log store commands in the background, while they are already sent to other nodes,
// whenever leads reports that this node has followers. The library then assumes that the commands are stored,
// so the caller must check Stored and WaitStored. leads must not block.
func (l *Log) SendAhead(leads func() bool) { l.leads = leads }

// Stored returns an index up to which all entries are stored.
func (l *Log) Stored() uint64 { return l.ahead.stored() }

// WaitStored blocks until all entries up to index are stored, or returns the error that prevents it.
func (l *Log) WaitStored(index uint64) error { return l.ahead.wait(index) }

// Close closes the log.
func (l *Log) Close() error {
	_ = l.ahead.settle() // A write error has already stopped the node.
	return l.store.Close()
}

// Stuck returns how long the oldest write has been in flight, or 0 if there is none.
func (l *Log) Stuck() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	var longest time.Duration
	for _, begun := range l.writes {
		longest = max(longest, time.Since(begun))
	}
	return longest
}

// Measure reports the time of one sync in the log's folder to OnWrite, without changing the log.
func (l *Log) Measure(f *Folder) {
	begun := time.Now()
	if l.fault != nil {
		_ = l.fault()
	}
	injected := time.Since(begun)
	if took, err := f.MeasureSync(1, 0); err == nil && l.onWrite != nil {
		l.onWrite(injected + took.Median)
	}
}

// Failed returns a channel that is closed when a write has failed. From then on the log must not be trusted,
// because entries that the library considers stored may be missing.
func (l *Log) Failed() <-chan struct{} { return l.failed }

// Err returns the error of the first write that failed.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// watch runs a write with one sync, and records its duration and its error.
func (l *Log) watch(write func() error) error { return l.watchSyncs(1, write) }

// boltSyncs is the number of syncs for one change of a database.
const boltSyncs = 2

// watchSyncs is watch for a write with several syncs in a row. It records the time of one.
func (l *Log) watchSyncs(syncs time.Duration, write func() error) error {
	l.mu.Lock()
	id := l.next
	l.next++
	begun := time.Now()
	l.writes[id] = begun
	l.mu.Unlock()

	var err error
	if l.fault != nil {
		err = l.fault()
	}
	if err == nil {
		err = write()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.writes, id)
	took := time.Since(begun)
	if l.onWrite != nil {
		l.onWrite(took / syncs)
	}
	if err != nil {
		l.fail(err)
	}
	return err
}

// fail records the first error. The caller holds mu.
func (l *Log) fail(err error) {
	if l.err == nil {
		l.err = fmt.Errorf("log: %w", err)
		close(l.failed)
	}
}

// FirstIndex is part of raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) { return l.cache.FirstIndex() }

// LastIndex is part of raft.LogStore.
func (l *Log) LastIndex() (uint64, error) { return l.cache.LastIndex() }

// GetLog is part of raft.LogStore. A damaged entry is treated like a failed write, and the next start reports
// the remedy.
func (l *Log) GetLog(index uint64, into *raft.Log) error {
	err := l.cache.GetLog(index, into)
	if errors.Is(err, ErrDamaged) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.fail(err)
	}
	return err
}

// IsMonotonic is part of raft.MonotonicLogStore. Segments cannot have gaps, so the library must remove the
// entries that are older than a snapshot from another node.
func (l *Log) IsMonotonic() bool {
	_, is := l.store.(*segments)
	return is
}

// StoreLog is part of raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error {
	return l.StoreLogs([]*raft.Log{entry})
}

// StoreLogs is part of raft.LogStore.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if l.mayWait(entries) {
		l.cache.keep(entries) // The library sends the entries from the cache.
		if l.ahead.add(entries) {
			return nil
		}
	}
	if err := l.ahead.settle(); err != nil {
		return err
	}
	return l.watch(func() error {
		if err := l.clearGap(entries); err != nil {
			return err
		}
		return l.cache.StoreLogs(entries)
	})
}

// mayWait reports whether entries may be stored in the background. Only the library's main loop stores
// entries, so the result of leads stays valid during the call. Membership changes are stored at once.
func (l *Log) mayWait(entries []*raft.Log) bool {
	return len(entries) > 0 && l.leads != nil && l.leads() &&
		!slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}

// clearGap empties the log if entries do not directly follow it, because segments cannot have gaps. This
// happens if the node received a snapshot from another node, and stopped before the library had removed the
// older entries.
func (l *Log) clearGap(entries []*raft.Log) error {
	if !l.IsMonotonic() || len(entries) == 0 {
		return nil
	}
	last, err := l.cache.LastIndex()
	if err != nil || last == 0 || entries[0].Index <= last+1 {
		return err
	}
	first, err := l.cache.FirstIndex()
	if err != nil {
		return err
	}
	return l.cache.DeleteRange(first, last)
}

// DeleteRange is part of raft.LogStore.
func (l *Log) DeleteRange(first, last uint64) error {
	if err := l.ahead.settle(); err != nil {
		return err
	}
	return l.watch(func() error { return l.cache.DeleteRange(first, last) })
}

// Set is part of raft.StableStore. It first waits for pending writes. A node records the term before it
// follows another leader, and its vote before it grants it. So everything that the node acknowledges
// afterwards is stored, including the entries of its own term.
func (l *Log) Set(key, value []byte) error {
	if err := l.ahead.settle(); err != nil {
		return err
	}
	return l.watchSyncs(boltSyncs, func() error { return l.store.Set(key, value) })
}

// Get is part of raft.StableStore.
func (l *Log) Get(key []byte) ([]byte, error) { return l.store.Get(key) }

// SetUint64 is part of raft.StableStore.
func (l *Log) SetUint64(key []byte, value uint64) error {
	if err := l.ahead.settle(); err != nil {
		return err
	}
	return l.watchSyncs(boltSyncs, func() error { return l.store.SetUint64(key, value) })
}

// GetUint64 is part of raft.StableStore.
func (l *Log) GetUint64(key []byte) (uint64, error) { return l.store.GetUint64(key) }
