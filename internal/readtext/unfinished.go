package readtext

import (
	"bytes"
	"slices"
)

// BeingWritten returns the name of a file that a program was writing when the Set read it, or "". It needs
// AsksForWriters. Files of Records are omitted, because their programs keep them open permanently.
func (s *Set) BeingWritten() string { return s.beingWritten }

// EndingInsideLine returns the names of the files whose last line has no end.
func (s *Set) EndingInsideLine() []string { return slices.Clone(s.insideLine) }

// noteWriters examines a file that has just been read. A writer either still has the file open, or has
// finished during the reading, so the order of the two checks matters.
func (s *Set) noteWriters(r *Reader) {
	if !s.AsksForWriters || s.beingWritten != "" || !r.isRegular() || r.limit == Records {
		return
	}
	isOpen := isOpenForWriting(r.file)
	now, err := r.file.Stat()
	if isOpen || err == nil && differs(r.info, now) {
		s.beingWritten = r.name
	}
}

func (s *Set) noteEnd(name string, content []byte) {
	content = bytes.TrimSuffix(content, []byte{0}) // the second byte of a line end in UTF-16
	if n := len(content); n > 0 && content[n-1] != '\n' && content[n-1] != '\r' {
		s.insideLine = append(s.insideLine, name)
	}
}
