// Package leaselog writes the lease history to files for legal retention, as JSON with one event per line.
//
// It reads the node's journal, which also serves as a buffer: when the disk of the lease log is full or slow,
// the events are written later. Nothing waits for the lease log. After a restart it continues after the last
// line.
//
// The journal is binary, bounded, and readable only through a node, so legal retention needs plain files. A
// reader of the journal writes and syncs them once per second. If Apply wrote them, a slow disk would delay
// clients or lose lines. With the journal as a buffer, a failed disk loses nothing until the journal wraps,
// and that gap is recorded.
//
// The last line contains the position to continue from, so no second file can disagree with it. Cluster,
// index and ordinal identify an event on all nodes, so files of several nodes can be merged to fill gaps.
//
// The only format is self-contained JSON lines with the field names of the admin API. Templates, compression
// and forwarding are left to other programs. Lines contain the whole option 82, but not the relay agent's
// address, which leases do not store. A file never contains lines from a later day (UTC) than its name says.
//
// If several nodes answer the same renewal, the log can have one line for each of them. A client that returns
// during its booking is logged as renewed, even if its lease had ended. The line of a lease that was granted
// without a quorum is recorded nowhere else. It is lost if the node crashes before it has written the line,
// or restarts while the lease log is paused.
//
// This package is a shell.
package leaselog

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"port67/cluster/journal"
	"port67/internal/outputhealth"
	"port67/storage/history"
)

const (
	// every is the interval at which new events are written and synced.
	every = time.Second
	// roundMax is the number of pieces of the journal, of about 1 MiB each, that are written before the free
	// space is checked again.
	roundMax = 16
	// endMax is the maximum time that Run waits for a hung disk before it returns.
	endMax = 2 * time.Second
)

// Options configures a Log.
type Options struct {
	Folder string
	// Size is the approximate size limit of a file, in bytes.
	Size int64
	// Keep is the number of days for which finished files are kept. 0 means forever.
	Keep int
	// Node and Cluster are written to each line.
	Node, Cluster string
	// Begins is the time before which lines have positions in another log. It may be zero.
	Begins time.Time
	// After reads the journal (journal.Journal.After).
	After  func(journal.Place) ([]history.Record, journal.Place, error)
	Logger *slog.Logger
	// Now returns the wall time. If it is nil, the machine's clock is used.
	Now func() time.Time
}

// Log writes the lease log of a node.
type Log struct {
	opt      Options
	files    files
	place    journal.Place
	buf      bytes.Buffer
	swept    time.Time    // the hour in which expired files were last removed
	done     atomic.Int64 // when the whole journal was last written, ns since 1970
	noQuorum noQuorumLines

	health outputhealth.Health
	// written is the time up to which the files have the events from another log, or zero.
	written time.Time
}

// New returns a Log that writes while Run runs.
func New(o Options) *Log {
	if o.Now == nil {
		o.Now = time.Now
	}
	l := &Log{opt: o, files: files{dir: o.Folder, max: o.Size, keep: o.Keep}}
	l.done.Store(o.Now().UnixNano())
	return l
}

// Behind returns how long the log has been behind the journal. It does not block.
func (l *Log) Behind() time.Duration {
	return max(0, l.opt.Now().Sub(time.Unix(0, l.done.Load())))
}

// Err returns the reason why the log is not written, or nil. It does not block.
func (l *Log) Err() error { return l.health.Err() }

// Run writes until ctx is done, and then one last time.
func (l *Log) Run(ctx context.Context) error {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(every)
		defer tick.Stop()
		for ctx.Err() == nil {
			l.round()
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
		}
		l.round()
		l.files.close()
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(endMax):
		l.opt.Logger.Warn("lease log incomplete at shutdown; the next start completes it", "folder", l.opt.Folder,
			"remedy", "start this node again, or keep its data folder together with the lease log")
	}
	return nil
}

// round writes the new events, and logs when writing starts or stops failing.
func (l *Log) round() {
	previous := l.health.Err()
	l.health.Begin()
	l.sweep()
	all, err := l.write()
	if now := l.opt.Now().UTC(); all && err == nil && l.files.outdated(now) { // No new line has closed the file.
		if err = l.files.finish(now, now); err != nil {
			l.files.close()
		}
	}
	l.health.End(err)
	switch {
	case err != nil && (previous == nil || previous.Error() != err.Error()):
		l.opt.Logger.Warn("lease log not written; port67d retries every second, and nothing is lost while the "+
			"node's history still has the events", "folder", l.opt.Folder, "error", err,
			"remedy", "free some space, or set another lease-log.folder in the node file")
	case err == nil && previous != nil:
		l.opt.Logger.Info("lease log is being written again")
	}
	if all {
		l.done.Store(l.opt.Now().UnixNano())
	}
}

// sweep removes expired files once per hour, even if no event closes a file or the disk is full.
func (l *Log) sweep() {
	hour := l.opt.Now().Truncate(time.Hour)
	if hour.Equal(l.swept) {
		return
	}
	l.swept = hour
	if err := l.files.expire(hour); err != nil {
		l.opt.Logger.Warn("expired files of the lease log cannot be removed", "folder", l.opt.Folder, "error", err,
			"remedy", "check the owner of the folder, or remove the files yourself")
	}
}

// write writes up to roundMax pieces and makes them durable. It reports whether that was the end of the
// journal.
func (l *Log) write() (all bool, err error) {
	l.files.closeIfGone()
	if !l.files.isOpen() {
		last, err := l.files.open()
		if err != nil {
			return false, err
		}
		l.place = l.placeAfter(last)
		if last != nil && last.Time.Before(l.opt.Begins) {
			l.written = last.Time
		}
	}
	for range roundMax {
		records, next, err := l.opt.After(l.place)
		if err == nil && next == l.place {
			if err = l.writeNoQuorumLines(); err == nil {
				return true, l.files.sync()
			}
		}
		if err == nil {
			isWritten := func(old line) bool { return !old.Time.After(l.written) }
			err = l.append(slices.DeleteFunc(linesOf(records), isWritten))
		}
		if err != nil {
			l.files.close() // A partial write is cut off, or counted, when the files are reopened.
			return false, err
		}
		l.place = next
	}
	return false, l.files.sync()
}

// append writes some lines, each to the file of its day.
func (l *Log) append(lines []line) error {
	l.buf.Reset()
	encoder := json.NewEncoder(&l.buf)
	encoder.SetEscapeHTML(false)
	for _, next := range lines {
		next.Node, next.Cluster = l.opt.Node, l.opt.Cluster
		if l.files.full(next.Time, l.buf.Len()) {
			if err := l.files.write(l.buf.Bytes()); err != nil {
				return err
			}
			l.buf.Reset()
			if err := l.files.finish(next.Time, l.opt.Now()); err != nil {
				return err
			}
		}
		if err := encoder.Encode(next); err != nil {
			return err
		}
	}
	return l.files.write(l.buf.Bytes())
}

// placeAfter returns the place after the last line on the disk, or the place that this process has reached if
// that is later. Lines with positions in another log are ignored.
func (l *Log) placeAfter(last *line) journal.Place {
	if last == nil || last.Cluster != l.opt.Cluster || last.Time.Before(l.opt.Begins) {
		return l.place
	}
	at := history.Position{Index: last.LogIndex, Ordinal: last.Ordinal}
	if at.Before(l.place.Last) {
		return l.place
	}
	return journal.PlaceAfter(at, last.Time.Unix())
}
