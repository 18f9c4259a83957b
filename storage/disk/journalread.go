package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
)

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
