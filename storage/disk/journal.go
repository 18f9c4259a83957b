package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"port67/internal/outputhealth"
)

const (
	journalDir = "journal"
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
	f.made(journalDir)
	j := &Journal{dir: f.Path(journalDir), limit: limit, wake: make(chan struct{}, 1)}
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
