package readtext

import (
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"strings"
)

const (
	// Each reading costs its bytes and openCost. The readings of a Set may cost costFree, and costFactor times
	// the size of all different contents. So every subnet or host may include the same files, but includes
	// that multiply from level to level are refused early.
	openCost   = 256
	costFree   = 8 << 20
	costFactor = 100
)

// Set reads the files of one configuration of another server: those that the user has named, and the files
// and folders that these include. The zero value is ready for use. Call Reset to release the files.
type Set struct {
	// AsksForWriters makes the Set ask the kernel about each file that it reads (see BeingWritten).
	AsksForWriters bool

	streams map[string][]byte // the content of each pipe, which can be read only once
	reading
}

// reading is what a Set knows about the files that it has read since the last Reset.
type reading struct {
	seed     maphash.Seed
	contents map[uint64]bool
	distinct int64 // the size of all different contents
	included int64 // the size of all includes, with their repetitions
	cost     int64
	refusal  error

	beingWritten string   // the first file that a program was writing
	insideLine   []string // the files that end inside a line

	named []*Reader              // the regular files that the user has named, still open
	found map[string]fs.FileInfo // the included files and folders, from before they were read
	texts map[string][]byte      // the content of each included file, so that a repeated include opens no file
}

// Named returns the content of a file that the user has named. A pipe gives the same content each time.
func (s *Set) Named(name string, limit Limit) ([]byte, error) {
	b, err := s.readNamed(name, limit)
	if err != nil {
		return nil, err
	}
	if limit != Records {
		s.count(b)
	}
	s.noteEnd(name, b)
	return b, nil
}

func (s *Set) readNamed(name string, limit Limit) ([]byte, error) {
	if b, known := s.streams[name]; known {
		return b, nil
	}
	r, err := Open(name, limit)
	if err != nil {
		return nil, err
	}
	b, err := r.all()
	s.noteWriters(r)
	if err == nil && r.isRegular() {
		s.named = append(s.named, r)
		return b, nil
	}
	_ = r.Close() // The file was only read.
	if err != nil {
		return nil, err
	}
	if s.streams == nil {
		s.streams = make(map[string][]byte)
	}
	s.streams[name] = b
	return b, nil
}

// Include returns the content of a file that a configuration names, or that is in a folder. It refuses
// devices and pipes, except the streams of this process, such as /dev/stdin. The caller must not change the
// content.
func (s *Set) Include(name string) ([]byte, error) {
	if s.refusal != nil {
		return nil, s.refusal
	}
	b, err := s.readIncluded(name)
	if _, refused := errors.AsType[*RefusedError](err); refused {
		s.refusal = err
	}
	if err != nil {
		return nil, err
	}
	if err := s.charge(name, b); err != nil {
		return nil, err
	}
	if s.texts == nil {
		s.texts = make(map[string][]byte)
	}
	if _, known := s.texts[name]; !known {
		s.noteEnd(name, b)
	}
	s.texts[name] = b
	return b, nil
}

func (s *Set) readIncluded(name string) ([]byte, error) {
	if b, known := s.texts[name]; known {
		return b, nil
	}
	if name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") {
		return s.readNamed(name, Foreign)
	}
	if err := CheckStored(name); err != nil {
		return nil, err
	}
	r, err := Open(name, Foreign)
	if err != nil {
		return nil, err
	}
	defer r.Close() // The file is only read.
	if r.isRegular() {
		s.remember(name, r.info)
	}
	b, err := r.all()
	s.noteWriters(r)
	return b, err
}

// List returns the names in a folder, without those of folders.
func (s *Set) List(dir string) ([]string, error) {
	if s.refusal != nil {
		return nil, s.refusal
	}
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		s.remember(dir, info)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, s.charge(dir, []byte(strings.Join(names, "\n")))
}

func (s *Set) remember(name string, info fs.FileInfo) {
	if s.found == nil {
		s.found = make(map[string]fs.FileInfo)
	}
	if s.found[name] == nil {
		s.found[name] = info
	}
}

// count records a content. Names would not do, because links give a file any number of names.
func (s *Set) count(content []byte) {
	if s.contents == nil {
		s.contents = make(map[uint64]bool)
		s.seed = maphash.MakeSeed()
	}
	if sum := maphash.Bytes(s.seed, content); !s.contents[sum] {
		s.contents[sum] = true
		s.distinct += int64(len(content))
	}
}

// charge counts an include, and refuses it if it exceeds a limit.
func (s *Set) charge(name string, content []byte) error {
	s.count(content)
	s.included += int64(len(content))
	s.cost += int64(len(content)) + openCost
	switch {
	case s.cost > costFree+costFactor*s.distinct:
		s.refusal = &RefusedError{name, "the includes multiply, so the same files are read too often: " +
			"remove the repeated includes"}
	case s.included > int64(Foreign):
		s.refusal = &RefusedError{name, fmt.Sprintf("the included files are larger than %v in total: "+
			"include only the files for DHCP", Foreign)}
	}
	return s.refusal
}

// Refusal returns the error for the first include that was refused, or nil. The caller must discard what was
// converted, because a converter may take that include for a missing file and go on.
func (s *Set) Refusal() error { return s.refusal }

// Rewritten returns the name of a file or folder that has changed since it was read, or "". A named file
// counts as unchanged if another file has replaced it, because the content that was read is still complete.
// Records may have grown.
func (s *Set) Rewritten() string {
	for _, r := range s.named {
		now, err := r.file.Stat()
		if err != nil || differs(r.info, now) && (r.limit != Records || now.Size() <= r.info.Size()) {
			return r.name
		}
	}
	first := ""
	for name, before := range s.found {
		now, err := os.Stat(name)
		if (err != nil || differs(before, now)) && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

func differs(a, b fs.FileInfo) bool {
	return !os.SameFile(a, b) || a.Size() != b.Size() || !a.ModTime().Equal(b.ModTime())
}

// Reset closes the files, and forgets everything but the content of pipes.
func (s *Set) Reset() {
	for _, r := range s.named {
		_ = r.Close() // The file was only read.
	}
	s.reading = reading{}
}
