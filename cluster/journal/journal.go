// Package journal keeps each node's history of leases on its disk, made from the log entries that the node
// applies, and searches it. Nothing waits for it: if the disk is full or slow, the journal has a gap, which
// is counted and shown.
//
// The journal consists of append-only segments with checksums. It has no index, so a query reads the segments
// backwards, which takes about half a second for 256 MiB in the page cache.
//
// Writing costs Apply one copy in memory and no sync. After a crash, replaying the log restores the missing
// frames. The journal is synced before a snapshot allows the log to be truncated. If a write hangs for 5 s,
// the snapshot continues without the sync, and readers get an error. Otherwise the log would fill the disk,
// and waiting readers would use up the calls that other nodes may make.
//
// This package is a shell.
package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/history"
	"port67/storage/lease"
)

const (
	// clockEvery is the interval for comparing wall time with cluster time. flushEvery is the time for which
	// events are buffered before they are written.
	clockEvery = 250 * time.Millisecond
	flushEvery = time.Second
	// lateMin is the age of an entry, in seconds, above which its wall time counts as estimated.
	lateMin = 10
	// writeWait is the maximum time for which a snapshot or a reader waits for a write.
	writeWait = 5 * time.Second
)

// errHung means that a write has not ended within writeWait.
var errHung = errors.New("the disk of the lease history does not answer")

// Options configures a Journal.
type Options struct {
	Folder *disk.Folder
	// Max is the maximum size of the journal, in bytes.
	Max int64
	// Old is the index of the last entry that was in the log when this node started. The commit times of the
	// entries up to it are unknown.
	Old uint64
	// Present returns the approximate current cluster time, or false if it is unknown.
	Present func() (lease.Instant, bool)
	// WriteLimit returns how much may be written.
	WriteLimit func() disk.WriteLimit
	Logger     *slog.Logger
	// Now returns the wall time. If it is nil, the machine's clock is used.
	Now func() time.Time
}

// Journal is a node's history of leases. A nil Journal keeps none.
type Journal struct {
	opt   Options
	store *disk.Journal
	turn  chan struct{} // full during a write, which never ends on a hung disk
	body  []byte        // of the entry being applied
	last  disk.Stamp    // of the entry applied last
	// present is the cluster time at the last comparison, or 0 if unknown.
	present atomic.Int64
	lost    uint64 // the count that was last logged

	calendar atomic.Pointer[lease.Calendar]
}

// Open opens the journal of a data folder.
func Open(o Options) (*Journal, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	store, err := o.Folder.Journal(o.Max)
	if err != nil {
		return nil, err
	}
	return &Journal{opt: o, store: store, turn: make(chan struct{}, 1), last: store.Last()}, nil
}

// SetCalendar passes the calendar of the state. Call it before Applied and Restored.
func (j *Journal) SetCalendar(c *lease.Calendar) {
	if j != nil {
		j.calendar.Store(c)
	}
}

// Applied adds the changes that an entry has made to leases. results are those of its commands, clock is
// cluster time after it. Calls of Applied and Restored must not overlap. It does not wait for the disk.
func (j *Journal) Applied(index uint64, e storage.Entry, results []storage.Result, clock lease.Instant) {
	if j == nil || index <= j.last.Index { // Replayed entries are already recorded.
		return
	}
	j.body = history.Append(j.body[:0], clock, e, results)
	if len(j.body) == 0 {
		return
	}
	j.last = j.stamp(index, clock)
	j.store.Append(j.last, j.body)
}

// Restored notes that the node's state was replaced by a snapshot. Earlier events that are not in the
// journal are missing here.
func (j *Journal) Restored(index uint64, clock lease.Instant) {
	if j == nil || index <= j.last.Index {
		return
	}
	j.last = j.stamp(index, clock)
	j.store.Skip(j.last)
}

// Persisting makes the journal durable up to a snapshot that is about to be written. After the snapshot the
// log up to there may be deleted. A journal that hangs must not let the log fill the disk, so Persisting
// gives up after writeWait. If the node then crashes, Restored records a gap.
func (j *Journal) Persisting(index uint64, clock lease.Instant) {
	if j == nil {
		return
	}
	wall, reckoned := j.wall(index, clock, disk.Stamp{})
	j.store.Mark(disk.Stamp{Index: index, Clock: int64(clock), Wall: wall, Reckoned: reckoned})
	if err := j.write(true); err != nil {
		j.notWritten(err)
	}
}

// write writes the waiting events. It returns errHung after writeWait, and the write then continues in the
// only goroutine that a hung disk can occupy.
func (j *Journal) write(durable bool) error {
	tired := time.NewTimer(writeWait)
	defer tired.Stop()
	select {
	case j.turn <- struct{}{}:
	case <-tired.C:
		return errHung
	}
	written := make(chan error, 1)
	go func() {
		written <- j.store.Flush(durable)
		<-j.turn
	}()
	select {
	case err := <-written:
		return err
	case <-tired.C:
		return errHung
	}
}

// catchUp writes the waiting events for a reader. It fails only if the disk hangs, because the reader would
// then hang, too. After other errors, the older events can still be read.
func (j *Journal) catchUp() error {
	err := j.write(false)
	if err == nil || errors.Is(err, errHung) {
		return err
	}
	j.notWritten(err)
	return nil
}

func (j *Journal) stamp(index uint64, clock lease.Instant) disk.Stamp {
	wall, reckoned := j.wall(index, clock, j.last)
	return disk.Stamp{Index: index, Clock: int64(clock), Wall: wall, Reckoned: reckoned}
}

// wall returns the wall time of an entry. The age of a recently committed entry is the current cluster time
// minus the entry's time. But an entry that was in the log when this node started may be older than an outage
// of the whole cluster, during which cluster time stood still. Its wall time is from the calendar. Without a
// calendar, it is estimated from the last known wall time and the entries' clocks, and may be too early.
func (j *Journal) wall(index uint64, clock lease.Instant, last disk.Stamp) (seconds int64, reckoned bool) {
	now := j.opt.Now().Unix()
	if j.present.Load() == 0 { // The time may be known before the first comparison is due.
		j.compare()
	}
	present := j.present.Load()
	old := index <= j.opt.Old || present == 0
	dates := j.calendar.Load()
	switch late := present - int64(clock); {
	case dates != nil && (old || late > lateMin): // The leader's clock must not disorder the journal.
		return min(now, max(last.Wall, dates.Wall(clock))), true
	case old && last.Wall != 0:
		return min(now, last.Wall+max(0, int64(clock)-last.Clock)), true
	case present == 0:
		return now, true
	case late > 0:
		return now - late, old || late > lateMin
	}
	return now, old
}

// Run compares the clocks and writes the events until ctx is done.
func (j *Journal) Run(ctx context.Context) error {
	if j == nil {
		<-ctx.Done()
		return ctx.Err()
	}
	writing := make(chan struct{}, 1) // full during a flush
	flushed := j.opt.Now()
	for {
		due := false
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-j.store.Waiting():
			due = true
		case <-wallclock.After(clockEvery):
			j.compare()
			due = j.opt.Now().Sub(flushed).Abs() >= flushEvery
		}
		if !due {
			continue
		}
		select {
		case writing <- struct{}{}:
			flushed = j.opt.Now()
			go func() {
				j.flush()
				<-writing
			}()
		default:
		}
	}
}

// compare records the current cluster time.
func (j *Journal) compare() {
	present, ok := j.opt.Present()
	if !ok {
		present = 0
	}
	j.present.Store(int64(present))
}

// flush writes the waiting events, and warns operators when some were lost.
func (j *Journal) flush() {
	j.store.SetWriteLimit(j.opt.WriteLimit())
	err := j.write(false)
	lost := j.store.Lost()
	switch {
	case lost > j.lost:
		j.opt.Logger.Warn("the lease history has a gap, because the disk cannot store it", "lost", lost,
			"error", err, "remedy", "free some space, or set a smaller history.size in the node file")
	case err != nil:
		j.notWritten(err)
	}
	j.lost = lost
}

// notWritten warns that events could not be stored. The next write contains them, too.
func (j *Journal) notWritten(err error) {
	j.opt.Logger.Warn("lease history not written; port67d tries again, and clients are still served",
		"error", err, "remedy", "free some space, or set a smaller history.size in the node file")
}

// Lost returns the number of entries that could not be written since the start.
func (j *Journal) Lost() uint64 {
	if j == nil {
		return 0
	}
	return j.store.Lost()
}

// Err returns the reason why events cannot be written, or nil. It does not block.
func (j *Journal) Err() error {
	if j == nil {
		return nil
	}
	return j.store.Err()
}

// Close writes the waiting events and closes the journal.
func (j *Journal) Close() error {
	if j == nil {
		return nil
	}
	if err := j.store.Close(); err != nil {
		return fmt.Errorf("history: %w", err)
	}
	return nil
}
