package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"port67/internal/atomicfile"
	"port67/internal/outputhealth"
)

const (
	// JournalDir is the folder of the lease history in a data folder.
	JournalDir = "journal"
	// journalPendingMax is the maximum number of bytes that wait in memory for a slow disk; further frames
	// are lost. journalWake is the number of waiting bytes at which the writer is woken.
	journalPendingMax = 8 << 20
	journalWake       = 64 << 10
	// journalSpareMax is the maximum size of the buffer that is kept for reuse after a burst.
	journalSpareMax = 1 << 20
	// journalSegments is the number of segments in a full journal. When the journal exceeds its size limit,
	// the oldest segment is deleted.
	journalSegments   = 64
	journalSegmentMin = 64 << 10
)

// ErrDamaged means that stored data cannot be read beyond some position.
var ErrDamaged = errors.New("damaged")

// WriteLimit limits how much a journal may write.
type WriteLimit int32

// The values of Room.
const (
	WriteAll     WriteLimit = iota // up to the journal's limit
	WriteLittle                    // up to its current size: new frames displace old ones
	WriteNothing                   // nothing
)

// Journal stores frames by ascending index, in segments. When it exceeds its limit, the oldest segment is
// deleted. Unlike the log, it never fails its caller, and it writes and syncs only when its owner calls
// Flush. Frames that the disk cannot store are counted, and replaced by a gap frame.
//
// Append buffers a frame in memory, and Flush writes it. A frame whose index is not above the last index is
// ignored, so that a log can be replayed.
type Journal struct {
	dir    string
	limit  int64
	wake   chan struct{}
	health outputhealth.Health

	mu      sync.Mutex
	last    Stamp // of the last frame that was appended or lost
	pending []byte
	frames  uint64 // in pending, without marks and gaps
	gaps    uint64 // frames that gaps in pending count as lost
	lost    loss
	lostAll uint64 // since the journal was opened
	room    WriteLimit

	// writing guards the fields below. It may be held for as long as the disk takes.
	writing sync.Mutex
	spare   []byte
	file    *os.File
	size    int64 // of the newest segment
	written Stamp // of the last frame in that segment
	// tightLimit is the size limit during WriteLittle, and otherwise 0.
	tightLimit int64
	segments   []Segment
}

// loss is a sequence of frames that the disk could not store.
type loss struct {
	count uint64
	from  Stamp // of the last frame before the loss
	to    Stamp // of the last lost frame
}

// Segment is one file of a journal.
type Segment struct {
	First Stamp // of its first frame
	// Gap is true if the first frame marks a gap. The missing frames may be much older than First.
	Gap  bool
	path string
	seq  uint64
	size int64
}

// Journal opens or creates the folder's journal, which keeps at most limit bytes. A torn end after a crash is
// cut off. Its entries are still in the log, because the journal is flushed before the log is trimmed.
func (f *Folder) Journal(limit int64) (*Journal, error) {
	f.made(JournalDir)
	j := &Journal{dir: f.Path(JournalDir), limit: limit, wake: make(chan struct{}, 1)}
	if err := os.Mkdir(j.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("data folder %s: journal: %w", f.dir, err)
	}
	if err := j.open(); err != nil {
		return nil, fmt.Errorf("data folder %s: journal: %w", f.dir, err)
	}
	return j, nil
}

// open finds the segments, and the end of the newest segment.
func (j *Journal) open() error {
	paths, err := filepath.Glob(filepath.Join(j.dir, "*.seg"))
	if err != nil {
		return err
	}
	slices.Sort(paths) // The numbers in the names all have the same length.
	for _, path := range paths {
		s, err := openSegment(path)
		if err != nil {
			return err
		}
		j.segments = append(j.segments, s)
	}
	for n := len(j.segments); n > 0; n-- {
		s := &j.segments[n-1]
		end, last, err := s.end()
		if err != nil {
			return err
		}
		if end > 0 {
			if err := os.Truncate(s.path, end); err != nil {
				return err
			}
			s.size = end
			j.last, j.written, j.size = last, last, end
			j.file, err = os.OpenFile(s.path, os.O_WRONLY, 0)
			return err
		}
		if err := os.Remove(s.path); err != nil {
			return err
		}
		j.segments = j.segments[:n-1]
	}
	return nil
}

// Last returns the stamp of the last frame. All frames up to it are in the journal, or are counted as lost.
func (j *Journal) Last() Stamp {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}

// Lost returns the number of frames that could not be stored since the journal was opened.
func (j *Journal) Lost() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.lostAll
}

// Size returns the size of the journal on the disk, in bytes.
func (j *Journal) Size() int64 {
	j.writing.Lock()
	defer j.writing.Unlock()
	return j.total()
}

// SetWriteLimit sets how much the journal may write.
func (j *Journal) SetWriteLimit(r WriteLimit) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.room = r
}

// Waiting returns a channel that signals when enough data is buffered for a Flush.
func (j *Journal) Waiting() <-chan struct{} { return j.wake }

// Append buffers a frame with a copy of body. It does not wait for the disk, and allocates only until the
// buffer has reached its usual size.
func (j *Journal) Append(s Stamp, body []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s.Index <= j.last.Index {
		return
	}
	if !j.take(frameEvents, s, body) {
		j.lose(1, 0, j.last, s)
	} else {
		j.frames++
	}
	j.last = s
	if len(j.pending) >= journalWake {
		select {
		case j.wake <- struct{}{}:
		default:
		}
	}
}

// Mark records that nothing is missing up to s: the entries that were not appended had no events.
func (j *Journal) Mark(s Stamp) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s.Index <= j.last.Index && j.lost.count == 0 {
		return
	}
	if s.Index < j.last.Index {
		s = j.last
	}
	if j.take(frameMark, s, nil) {
		j.last = s
	}
}

// Skip records a permanent gap from the last frame up to s. It does nothing if the journal has already
// reached s.
func (j *Journal) Skip(s Stamp) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s.Index <= j.last.Index {
		return
	}
	if !j.take(frameSkip, s, appendGap(nil, j.last, 0)) {
		j.lose(0, 0, j.last, s)
	}
	j.last = s
}

// take buffers a frame, preceded by a gap frame if a loss has not been recorded yet. It reports whether the
// buffer had room.
func (j *Journal) take(kind frameKind, s Stamp, body []byte) bool {
	if j.lost.count > 0 {
		gap := appendGap(nil, j.lost.from, j.lost.count)
		if len(j.pending)+2*frameHead+len(gap)+len(body) > journalPendingMax {
			return false
		}
		j.pending = appendFrame(j.pending, frameLost, j.lost.to, gap)
		j.gaps += j.lost.count
		j.lost = loss{}
	}
	if len(j.pending)+frameHead+len(body) > journalPendingMax || len(body) > frameBodyMax {
		return false
	}
	j.pending = appendFrame(j.pending, kind, s, body)
	return true
}

// lose records the loss of the frames after from, up to to. fresh is the number of newly lost frames, and
// counted the number of frames that were already counted as lost. A gap is recorded even if both are 0.
func (j *Journal) lose(fresh, counted uint64, from, to Stamp) {
	if j.lost.count == 0 {
		j.lost.from = from
	}
	j.lost.to = to
	j.lost.count = max(1, j.lost.count+fresh+counted)
	j.lostAll += fresh
}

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
	return atomicfile.SyncDir(j.dir)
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

// readLen is the number of bytes that are read from a journal at a time. A longer frame is read whole.
const readLen = 256 << 10

// ErrGone means that the requested part of the journal has been deleted.
var ErrGone = errors.New("already deleted")

// Place is a reader's position in a journal. The zero Place is the beginning.
type Place struct {
	segment uint64
	offset  int64
}

// Beyond returns the position after the current segment, for a reader that cannot read the rest of it.
func (p Place) Beyond() Place { return Place{segment: p.segment + 1} }

// Seek returns a position before all frames with an index above index. It returns false if some of these
// frames may have been deleted.
func (j *Journal) Seek(index uint64) (Place, bool) {
	segments := j.Segments()
	for i := range segments {
		if segments[i].First.Index <= index {
			return Place{segment: segments[i].seq}, true
		}
	}
	if n := len(segments); n > 0 {
		return Place{segment: segments[n-1].seq}, segments[n-1].seq == 1
	}
	return Place{}, true
}

// Read calls yield for some frames starting at from, except marks, and returns the position after them. If
// there are no more frames yet, it returns from. Buffered frames are visible only after Flush. The error
// wraps ErrGone or ErrDamaged if frames can no longer be read.
func (j *Journal) Read(from Place, yield func(Frame)) (Place, error) {
	segment, last, ok := j.segment(&from)
	switch {
	case !ok:
		return from, nil
	case segment.seq != from.segment:
		return from, fmt.Errorf("journal: segment %x: %w", from.segment, ErrGone)
	case from.offset >= segment.size && last:
		return from, nil
	case from.offset >= segment.size:
		return Place{segment: segment.seq + 1}, nil
	}
	file, err := os.Open(segment.path)
	if errors.Is(err, os.ErrNotExist) {
		err = ErrGone
	}
	if err != nil {
		return from, fmt.Errorf("journal: %w", err)
	}
	defer file.Close()
	left := segment.size - from.offset
	for size := min(left, readLen); ; size = min(left, 2*size) {
		b := make([]byte, size)
		if _, err := io.ReadFull(io.NewSectionReader(file, from.offset, size), b); err != nil {
			return from, fmt.Errorf("journal: %w", err)
		}
		if n := frames(b, yield); n > 0 {
			from.offset += n
			return from, nil
		}
		if size == left || size > frameHead+frameBodyMax {
			return from, fmt.Errorf("journal: %s: %w: %d bytes before its end", segment.path, ErrDamaged, left)
		}
	}
}

// segment returns the segment of a position, or the oldest segment if that one was deleted, and whether it is
// the newest. ok is false if nothing has been written yet. The zero Place is moved to the first segment.
func (j *Journal) segment(at *Place) (s Segment, last, ok bool) {
	j.writing.Lock()
	defer j.writing.Unlock()
	at.segment = max(at.segment, 1)
	for i := range j.segments {
		if j.segments[i].seq >= at.segment {
			return j.segments[i], i == len(j.segments)-1, true
		}
	}
	return Segment{}, false, false
}

// frames calls yield for the complete frames at the beginning of b, and returns their total length.
func frames(b []byte, yield func(Frame)) (length int64) {
	for {
		f, kind, size, ok := nextFrame(b[length:])
		if !ok {
			return length
		}
		length += int64(size)
		if kind != frameMark {
			yield(f)
		}
	}
}
