package disk

import (
	"sync"

	"github.com/hashicorp/raft"
)

// sums holds the checksums of the log's entries in memory, because a disk may return other data than was
// written to it, or read from it at startup.
type sums struct {
	mu    sync.Mutex
	first uint64 // index of the entry with the first checksum
	of    []uint32
}

// put records the checksum of an entry, and drops those of later entries. If the entry does not follow the
// known ones, all checksums are dropped.
func (s *sums) put(index uint64, sum uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index < s.first || index > s.first+uint64(len(s.of)) {
		s.first, s.of = index, nil
	}
	s.of = append(s.of[:index-s.first], sum)
}

// fit reports whether an entry matches its checksum. An entry without a known checksum matches.
func (s *sums) fit(e *raft.Log) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := e.Index - s.first
	return at >= uint64(len(s.of)) || s.of[at] == sumOf(e)
}

// drop drops the checksums of the entries before index.
func (s *sums) drop(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := index - s.first; index > s.first && n <= uint64(len(s.of)) {
		s.first, s.of = index, append([]uint32(nil), s.of[n:]...)
	}
}
