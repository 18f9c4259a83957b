package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// errNoRoom is the error for frames that are lost because of WriteNothing.
var errNoRoom = errors.New("the disk is nearly full")

// Flush writes the buffered frames. If durable is true, everything written so far survives a crash. Frames
// that cannot be written are counted as lost, and the error gives the reason.
func (j *Journal) Flush(durable bool) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	batch, frames, gaps, room := j.pending, j.frames, j.gaps, j.room
	j.pending, j.frames, j.gaps = j.spare[:0], 0, 0
	newest := j.last
	j.mu.Unlock()
	if j.spare = batch; cap(batch) > journalSpareMax {
		j.spare = nil
	}
	if len(batch) == 0 {
		return j.sync(durable)
	}
	var err error
	if room == WriteNothing {
		err = errNoRoom
	} else {
		j.health.Begin()
		err = j.write(batch, room)
		j.health.End(err)
	}
	if err == nil {
		j.written = newest
		return j.sync(durable)
	}
	j.forget(frames, gaps)
	return fmt.Errorf("journal: %w", err)
}

// Err returns the reason why the last write has failed, or nil. With WriteNothing, no write is attempted.
func (j *Journal) Err() error { return j.health.Err() }

func (j *Journal) sync(durable bool) error {
	if !durable || j.file == nil {
		return nil
	}
	if err := unix.Fdatasync(int(j.file.Fd())); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

// forget counts a batch as lost, together with the frames that were buffered in the meantime, because a gap
// must be written before the frames that follow it. gaps is the number of lost frames that the batch itself
// reported.
func (j *Journal) forget(frames, gaps uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lose(frames+j.frames, gaps+j.gaps, j.written, j.last)
	if j.written.Index < j.lost.from.Index {
		j.lost.from = j.written // A gap in the batch becomes part of this gap.
	}
	j.pending, j.frames, j.gaps = j.pending[:0], 0, 0
}

// write appends a batch to the newest segment, or to a new segment if the newest is full.
func (j *Journal) write(batch []byte, room WriteLimit) error {
	limit := j.limitFor(room)
	if j.file == nil || j.size > 0 && j.size+int64(len(batch)) > j.segmentMax() {
		if err := j.begin(); err != nil {
			return err
		}
	}
	n, err := j.file.WriteAt(batch, j.size)
	if err != nil {
		// Otherwise the partial write would remain after the next frames.
		return errors.Join(err, j.file.Truncate(j.size))
	}
	segment := &j.segments[len(j.segments)-1]
	if j.size == 0 {
		first, kind, _, _ := nextFrame(batch)
		segment.First, segment.Gap = first.Stamp, isGap(kind)
	}
	j.size += int64(n)
	segment.size = j.size
	for len(j.segments) > 1 && j.total() > limit {
		if err := os.Remove(j.segments[0].path); err != nil {
			return err
		}
		j.segments = j.segments[1:]
	}
	return nil
}

// limitFor returns the size limit for the next write. It remembers the size at which WriteLittle has begun,
// because a limit that followed the current size would fall with each deleted segment.
func (j *Journal) limitFor(room WriteLimit) int64 {
	if room != WriteLittle {
		j.tightLimit = 0
		return j.limit
	}
	if j.tightLimit == 0 {
		j.tightLimit = min(j.limit, max(j.total(), j.segmentMax()))
	}
	return j.tightLimit
}

// segmentMax returns the approximate size limit of a segment, in bytes. A larger batch is not split.
func (j *Journal) segmentMax() int64 { return max(j.limit/journalSegments, journalSegmentMin) }

func (j *Journal) total() (sum int64) {
	for i := range j.segments {
		sum += j.segments[i].size
	}
	return sum
}

// begin starts a new segment. The previous segment is synced first, so that only the newest can have a torn
// end.
func (j *Journal) begin() error {
	seq := uint64(1)
	if n := len(j.segments); n > 0 {
		seq = j.segments[n-1].seq + 1
	}
	if j.file != nil {
		err := errors.Join(j.sync(true), j.file.Close())
		j.file = nil
		if err != nil {
			return err
		}
	}
	path := filepath.Join(j.dir, fmt.Sprintf("%016x.seg", seq))
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	j.file, j.size = file, 0
	j.segments = append(j.segments, Segment{path: path, seq: seq})
	return syncDir(j.dir)
}

// Segments returns the segments on the disk, newest first. Buffered frames are visible only after Flush.
func (j *Journal) Segments() []Segment {
	j.writing.Lock()
	defer j.writing.Unlock()
	out := slices.Clone(j.segments)
	slices.Reverse(out)
	return out
}

// Close makes the journal durable and closes it.
func (j *Journal) Close() error {
	err := j.Flush(true)
	j.writing.Lock()
	defer j.writing.Unlock()
	if j.file != nil {
		err = errors.Join(err, j.file.Close())
		j.file = nil
	}
	return err
}
