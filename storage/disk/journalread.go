package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// readLen is how many octets of a journal are read at a time; a frame that is longer is read whole.
const readLen = 256 << 10

// ErrGone means that a part of the journal which was to be read has been given up.
var ErrGone = errors.New("already deleted")

// Place is how far somebody has read in a journal. The zero Place is its very beginning.
type Place struct {
	segment uint64
	offset  int64
}

// Beyond returns the place behind all of a segment, for who cannot read on in it.
func (p Place) Beyond() Place { return Place{segment: p.segment + 1} }

// Seek returns a place before all frames whose index is above index. It is false if some of them may have
// been given up.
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

// Read calls yield for some frames from a place on, marks left out, and returns the place behind them; it
// is the same if there are no more yet. What waits in memory is not there before Flush. The error wraps
// ErrGone or ErrDamaged if frames cannot be read any more.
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

// segment returns the segment of a place, or the oldest if that was given up, and whether it is the newest.
// There is none if nothing was written yet. The zero Place becomes that of the first segment.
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

// frames calls yield for the whole frames at the beginning of b, and returns how long they are together.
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
