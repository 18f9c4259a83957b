// Package localstore keeps what the nodes remember outside the log: past alarms, mutes, the work of the last
// day, the times of backups, and audit records that wait for a quorum. These facts matter most while nothing
// can be committed (design/admin.md#the-memory-of-the-nodes).
//
// Each node stores its notes in a file (file.go), and copies the notes of the other nodes (exchange.go).
// Notes merge in any order and any number of times with the same result (notes.go), so the nodes need not
// agree.
//
// The nodes copy the notes every few seconds, because merging the files only on request would lose the past
// of a lost node. A note that was only extended is written about once a minute, so a crash of all nodes can
// lose that much of its end.
//
// Periods are wall times, so a node with a wrong clock adds entries of its own.
//
// This package is a shell.
package localstore

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// Note is a fact about a period of time. A stored Note never changes.
type Note = peerv1.Note

const (
	// notesMax is the maximum number of notes. The work of a day takes 1,440 of them.
	notesMax = 12_000
	// SpansMax is the maximum number of spans in a note.
	SpansMax = 32
	// Keep is the usual time for which a note is kept.
	Keep = 90 * 24 * time.Hour
	// Heavy is the weight of notes that a full store drops last. Past alarms weigh their severity.
	Heavy = 10
)

// stored is a note with the position of its last change on this node.
type stored struct {
	*Note
	position int64
}

// Store holds the notes of one node.
type Store struct {
	// Path names the file. If it is empty, the notes end with the process.
	Path    string
	Cluster interface {
		Status() membership.Status
		DiskTight() bool
	}
	Ask func(context.Context, storage.NodeID, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	Log *slog.Logger

	mu       sync.Mutex
	notes    map[string][]stored // by key, in the order of time
	count    int
	position int64
	news     int64 // the position of the last change that has not merely extended a note
	dropped  uint64
	life     int64
	peers    map[storage.NodeID]*peerv1.ReportReply // the last reply of each node, without its notes

	file noteFile
}

// Add merges notes into the store, which then owns them.
func (s *Store) Add(notes ...*Note) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.notes == nil {
		s.notes, s.life = map[string][]stored{}, time.Now().UnixNano()
	}
	now := time.Now().UnixMilli()
	for _, n := range notes {
		if !expired(n, now) {
			s.add(n)
		}
	}
	if s.count > notesMax {
		s.dropLightest()
	}
}

func expired(n *Note, now int64) bool { return n.GetEnd() < now-n.GetKeep() }

func (s *Store) add(n *Note) {
	list := s.notes[n.GetKey()]
	from, to := near(list, n)
	for _, old := range list[from:to] {
		n = merge(old.Note, n)
	}
	if to == from+1 && proto.Equal(n, list[from].Note) {
		return // Otherwise two nodes would copy the note from each other forever.
	}
	s.position++
	if to == from || n.GetWeight() != list[from].GetWeight() || len(n.GetSpans()) != len(list[from].GetSpans()) {
		s.news = s.position
	}
	s.count += 1 - (to - from)
	s.notes[n.GetKey()] = slices.Replace(list, from, to, stored{n, s.position})
}

// near returns the part of list with which n merges.
func near(list []stored, n *Note) (from, to int) {
	from, _ = slices.BinarySearchFunc(list, n.GetStart()-n.GetReach(), func(o stored, t int64) int {
		return cmp.Compare(o.GetEnd(), t)
	})
	for to = from; to < len(list) && list[to].GetStart() <= n.GetEnd()+n.GetReach(); {
		to++
	}
	return from, to
}

// merge returns a note that covers a and b.
func merge(a, b *Note) *Note {
	if cmp.Or(cmp.Compare(a.GetRank(), b.GetRank()), slices.Compare(a.GetBody(), b.GetBody())) < 0 {
		a, b = b, a
	}
	m := proto.CloneOf(a)
	m.Start, m.End = min(a.GetStart(), b.GetStart()), max(a.GetEnd(), b.GetEnd())
	m.Reach, m.Keep = max(a.GetReach(), b.GetReach()), max(a.GetKeep(), b.GetKeep())
	m.Weight, m.Devices = max(a.GetWeight(), b.GetWeight()), max(a.GetDevices(), b.GetDevices())
	m.SeenBy = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.GetSeenBy(), b.GetSeenBy()))))
	m.Spans = mergeSpans(slices.Concat(a.GetSpans(), b.GetSpans()))
	for node, t := range b.GetTallies() {
		if m.Tallies == nil {
			m.Tallies = map[string]*peerv1.Tally{}
		}
		own := m.GetTallies()[node]
		m.Tallies[node] = &peerv1.Tally{
			Count: max(own.GetCount(), t.GetCount()), Time: max(own.GetTime(), t.GetTime()),
		}
	}
	return m
}

// mergeSpans joins the spans that overlap, and returns the last SpansMax.
func mergeSpans(all []*peerv1.Span) (out []*peerv1.Span) {
	slices.SortFunc(all, func(a, b *peerv1.Span) int { return cmp.Compare(a.GetStart(), b.GetStart()) })
	for _, s := range all {
		if last := len(out) - 1; last >= 0 && s.GetStart() <= out[last].GetEnd() {
			out[last].End = max(out[last].GetEnd(), s.GetEnd())
		} else {
			out = append(out, proto.CloneOf(s))
		}
	}
	return out[max(0, len(out)-SpansMax):]
}

// dropLightest makes room for a tenth of notesMax. Of notes with the same weight, the oldest go first.
func (s *Store) dropLightest() {
	all := s.after(0)
	slices.SortFunc(all, func(a, b stored) int {
		return cmp.Or(cmp.Compare(a.GetWeight(), b.GetWeight()), cmp.Compare(a.GetEnd(), b.GetEnd()))
	})
	doomed := map[*Note]bool{}
	for _, n := range all[:s.count-notesMax*9/10] {
		doomed[n.Note] = true
	}
	s.remove(func(n *Note) bool { return doomed[n] })
	s.dropped += uint64(len(doomed))
	s.Log.Warn("the history of alarms is full, so its oldest and least severe entries were dropped",
		"dropped", len(doomed), "remedy", "find the cause of the many alarms: dhcpctl alarm history")
}

func (s *Store) remove(doomed func(*Note) bool) {
	for key, list := range s.notes {
		rest := slices.DeleteFunc(list, func(n stored) bool { return doomed(n.Note) })
		if s.notes[key], s.count = rest, s.count-len(list)+len(rest); len(rest) == 0 {
			delete(s.notes, key)
		}
	}
}

// after returns the notes that have changed after a position, in the order of their changes.
func (s *Store) after(position int64) (out []stored) {
	if position >= s.position {
		return nil
	}
	for list := range maps.Values(s.notes) {
		for _, n := range list {
			if n.position > position {
				out = append(out, n)
			}
		}
	}
	slices.SortFunc(out, func(a, b stored) int { return cmp.Compare(a.position, b.position) })
	return out
}

// List returns the notes whose key begins with prefix, in the order of their beginning.
func (s *Store) List(prefix string) (out []*Note) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, list := range s.notes {
		for i := 0; i < len(list) && strings.HasPrefix(key, prefix); i++ {
			out = append(out, list[i].Note)
		}
	}
	slices.SortFunc(out, func(a, b *Note) int {
		return cmp.Or(cmp.Compare(a.GetStart(), b.GetStart()), strings.Compare(a.GetKey(), b.GetKey()))
	})
	return out
}

// Near returns the latest stored note with which n would merge, or nil.
func (s *Store) Near(n *Note) *Note {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from, to := near(s.notes[n.GetKey()], n); to > from {
		return s.notes[n.GetKey()][to-1].Note
	}
	return nil
}

// Dropped returns the number of notes that this process has dropped because the store was full.
func (s *Store) Dropped() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dropped
}

// Encode returns m as the body of a note.
func Encode(m proto.Message) []byte {
	b, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m) // Only invalid UTF-8 fails.
	return b
}
