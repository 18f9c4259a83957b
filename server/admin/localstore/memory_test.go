package localstore

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// pair is a cluster of this node and one other.
type pair struct{}

func (pair) DiskTight() bool { return false }

func (pair) Status() membership.Status {
	return membership.Status{Members: []membership.Member{{Node: storage.Node{ID: "other"}, Alive: true}}}
}

func open(path string) *Store {
	s := &Store{Path: path, Cluster: pair{}, Log: slog.New(slog.DiscardHandler)}
	s.Load()
	return s
}

func randomNotes(r *rand.Rand, n int) (out []*Note) {
	now := time.Now().UnixMilli()
	for range n {
		start, node := now+r.Int64N(2000), fmt.Sprint("n", r.IntN(3))
		out = append(out, &Note{
			Key: fmt.Sprint("k", r.IntN(5)), Start: start, End: start + r.Int64N(30), Reach: 10, Keep: Keep.Milliseconds(),
			Rank: r.Int64N(3), Body: []byte{byte(r.IntN(9))}, Devices: r.Uint32N(9), SeenBy: []string{node},
			Spans:   []*peerv1.Span{{Start: start, End: start + 1}},
			Tallies: map[string]*peerv1.Tally{node: {Count: r.Uint32N(9), Time: r.Int64N(9)}},
		})
	}
	return out
}

func wantSame(t *testing.T, when string, got, want *Store) {
	t.Helper()
	if a, b := got.List(""), want.List(""); len(b) == 0 || !slices.EqualFunc(a, b, func(x, y *Note) bool { return proto.Equal(x, y) }) {
		t.Errorf("%s: got %d notes, want the same %d", when, len(a), len(b))
	}
}

func TestAdd_AnyOrderGivesTheSameNotes(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 67))
		notes, a, b := randomNotes(r, 200), open(""), open("")
		a.Add(notes...)
		r.Shuffle(len(notes), func(i, j int) { notes[i], notes[j] = notes[j], notes[i] })
		b.Add(notes...)
		before := b.position
		b.Add(notes...)
		if wantSame(t, fmt.Sprint("seed ", seed), a, b); b.position != before {
			t.Errorf("seed %d: known notes count as changes", seed)
		}
	}
}

func TestFile_SurvivesRestartsAndDamage(t *testing.T) {
	path, r := filepath.Join(t.TempDir(), "memory"), rand.New(rand.NewPCG(1, 67))
	s := open(path)
	for range 3 {
		if s.Add(randomNotes(r, 40)...); s.Save() != nil {
			t.Fatal(s.Save())
		}
	}
	wantSame(t, "after a restart", open(path), s)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	intact, _ := decode(whole)
	for range 200 {
		b := slices.Clone(whole[:len(whole)-r.IntN(20)])
		b[r.IntN(len(b))] ^= 1 << r.IntN(8)
		if got, skipped := decode(b); len(got) < len(intact)-2 || skipped == 0 {
			t.Fatalf("a wrong bit and a torn end leave %d of %d notes, and %d skipped bytes", len(got), len(intact), skipped)
		}
	}
}

func TestFile_StaysSmall(t *testing.T) {
	path := filepath.Join(t.TempDir(), "memory")
	s, now := open(path), time.Now().UnixMilli()
	for i := range int64(100) {
		if s.Add(&Note{Key: "k", Start: now, End: now + i, Keep: 1e9, Body: make([]byte, 20<<10)}); s.Save() != nil {
			t.Fatal(s.Save())
		}
	}
	if info, err := os.Stat(path); err != nil || info.Size() > growthMax+80<<10 {
		t.Errorf("100 versions of a note of 20 KiB: %v, %v", info.Size(), err)
	}
}

func TestAdd_DropsTheLightestAndOldest(t *testing.T) {
	s, now := open(""), time.Now().UnixMilli()
	s.Add(&Note{Key: "outage", Start: now - 99, End: now - 99, Keep: 1e9, Weight: 3}, &Note{Key: "expired", End: now - 99, Keep: 1})
	for i := range int64(2 * notesMax) {
		s.Add(&Note{Key: fmt.Sprint("notice ", i), Start: now + i, End: now + i, Keep: 1e9, Weight: 1})
	}
	all := s.List("")
	if len(all) > notesMax || uint64(len(all))+s.Dropped() != 2*notesMax+1 || all[0].GetKey() != "outage" ||
		all[1].GetStart() != now+int64(s.Dropped()) {
		t.Errorf("%d notes, %d dropped, beginning with %v", len(all), s.Dropped(), all[:2])
	}
}

func TestExchange_CopiesInPagesAndAfterRestarts(t *testing.T) {
	self, other, sent := open(""), open(""), 0
	self.Ask = func(_ context.Context, _ storage.NodeID, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
		reply, err := other.Report(req)
		if sent += len(reply.GetNotes()); proto.Size(reply) > 2*pageMax {
			t.Errorf("a reply has %d bytes", proto.Size(reply))
		}
		return reply, err
	}
	now := time.Now().UnixMilli()
	for i := range 30 {
		other.Add(&Note{Key: fmt.Sprint(i), End: now, Keep: 1e9, Body: make([]byte, 100<<10)})
	}
	self.Exchange(t.Context())
	self.Exchange(t.Context())
	if wantSame(t, "after the exchange", self, other); sent != 30 {
		t.Errorf("%d notes were sent, want each of the 30 once", sent)
	}
	other = open("")
	other.Add(&Note{Key: "after the restart", End: now, Keep: 1e9})
	if err := self.Spread(t.Context(), &Note{Key: "spread", End: now, Keep: 1e9}); err != nil ||
		len(self.List("after")) != 1 || len(other.List("spread")) != 1 {
		t.Errorf("%v; the nodes have %v and %v", err, self.List("after"), other.List(""))
	}
}

func TestFile_ExtendedNotesWaitAndNewNotesDoNot(t *testing.T) {
	s, now := open(filepath.Join(t.TempDir(), "memory")), time.Now().UnixMilli()
	for _, step := range []struct {
		key        string
		end, want  int64 // of the note "a": as added, and in the file
		sinceWrite time.Duration
	}{
		{"a", 1, 1, 0}, {"a", 2, 1, -time.Hour}, {"a", 3, 3, extendPause}, {"a", 4, 3, -time.Hour},
		{"b", 4, 4, -time.Hour},
	} {
		s.file.written = time.Now().Add(-step.sinceWrite)
		s.Add(&Note{Key: step.key, Start: now, End: now + step.end, Keep: Keep.Milliseconds()})
		if err := s.save(false); err != nil {
			t.Fatal(err)
		}
		if got := open(s.Path).List("a")[0].GetEnd() - now; got != step.want {
			t.Errorf("%+v: the file has the end %d", step, got)
		}
	}
	s.Add(&Note{Key: "a", Start: now, End: now + 5, Keep: Keep.Milliseconds()})
	if err := s.Save(); err != nil || open(s.Path).List("a")[0].GetEnd() != now+5 {
		t.Errorf("Save has not written an extended note: %v", err)
	}
}
