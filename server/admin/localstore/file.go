package localstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/atomicfile"
	"port67/internal/outputhealth"
)

const (
	// headerLen is the length of the two numbers before each note in the file: its length and its CRC-32.
	headerLen = 8
	// growthMax is the number of bytes by which the file may exceed twice the size at its last rewrite.
	growthMax = 256 << 10
	// extendPause is the maximum delay of notes that were only extended. They are usually written earlier,
	// together with the new note of each minute.
	extendPause = time.Minute + 5*time.Second
)

// noteFile is the state of the file. Changed notes are appended, because a later version of a note absorbs
// the earlier versions when the file is read.
type noteFile struct {
	mu       sync.Mutex
	position int64 // of the last change that the file has
	written  time.Time
	// room is the number of bytes that may still be appended. If it is not positive, the file is rewritten.
	room   int
	health outputhealth.Health
}

// Load reads the file. It skips damaged parts, and the other nodes supply what they have.
func (s *Store) Load() {
	b, err := os.ReadFile(s.Path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		s.Log.Warn("the history of alarms cannot be read; leases are not affected", "error", err)
	}
	notes, skipped := decode(b)
	if skipped > 0 {
		s.Log.Warn("a part of the history of alarms is damaged; leases are not affected", "file", s.Path,
			"bytes", skipped)
	}
	s.Add(notes...)
}

// decode returns the notes of a file, and the number of bytes that belong to no intact note.
func decode(b []byte) (notes []*Note, skipped int) {
	for len(b) > headerLen {
		size, n := int(binary.BigEndian.Uint32(b)), new(Note)
		if rest := b[headerLen:]; size > 0 && size <= min(len(rest), pageMax) &&
			crc32.ChecksumIEEE(rest[:size]) == binary.BigEndian.Uint32(b[4:]) &&
			proto.Unmarshal(rest[:size], n) == nil {
			notes, b = append(notes, n), rest[size:]
		} else {
			skipped, b = skipped+1, b[1:]
		}
	}
	return notes, skipped + len(b)
}

// Save makes all notes durable. After a failure, the next call writes the whole file again.
func (s *Store) Save() error { return s.save(true) }

// save is Save if all is true. Otherwise it delays notes that were only extended, as some are every few
// seconds.
func (s *Store) save(all bool) error {
	f := &s.file
	f.mu.Lock()
	defer f.mu.Unlock()
	whole, from := f.room <= 0, f.position
	s.mu.Lock()
	due := all || s.news > from || time.Since(f.written) >= extendPause
	changed := due && s.position > from
	if changed && whole {
		now := time.Now().UnixMilli()
		s.remove(func(n *Note) bool { return expired(n, now) })
		from = 0
	}
	notes, position := s.after(from), s.position
	s.mu.Unlock()
	if !changed || s.Path == "" {
		return nil
	}
	var b []byte
	for _, n := range notes {
		body := Encode(n.Note)
		b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
		b = append(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(body)), body...)
	}
	var err error
	f.health.Begin()
	if whole {
		f.room, err = len(b)+growthMax, replace(s.Path, b)
	} else {
		f.room, err = f.room-len(b), appendSynced(s.Path, b)
	}
	if f.health.End(err) {
		s.Log.Warn("the history of alarms cannot be saved; leases are not affected", "error", err)
	}
	if err != nil {
		f.room = 0
		return err
	}
	f.position = position
	f.written = time.Now()
	return nil
}

// Err returns the reason why the file cannot be written, or nil.
func (s *Store) Err() error { return s.file.health.Err() }

// replace gives the file a new content, so that a crash leaves either the old content or the new.
func replace(path string, b []byte) error {
	err := atomicfile.Write(path, b, atomicfile.Options{})
	if err != nil {
		_ = os.Remove(path + atomicfile.TempSuffix) // It may be a leftover that cannot be opened.
	}
	return err
}

func appendSynced(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
