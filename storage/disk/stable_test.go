package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// The level is raised while the log is in use, so the next start moves the votes to their own file. That
// start may be interrupted at any point.
func TestStable_AnOlderFormatIsConverted(t *testing.T) {
	const want = "1 to 5, term 7, voted in 6 for n2"
	older := filled(t, segmentsFormat, 5)
	if err := older.Raise(stableFormat); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		crash func(f *Folder) error
	}{
		{"not cut short", func(*Folder) error { return nil }},
		{"half a file", func(f *Folder) error { return os.WriteFile(f.Path(stableFile+".new"), []byte("half"), 0o600) }},
		{"before it stands a second time", func(f *Folder) error {
			_, kept, err := readList(f.Path(segmentsDir))
			if err == nil {
				err = writeBolt(f.Path(stableFile), buckets{confBucket: {keyStable: hardState{Kept: kept}.encode()}})
			}
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := copied(t, older)
			if err := c.crash(f); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				log := openLog(t, f)
				if got := inLog(t, log); got != want {
					t.Errorf("%s, want %s", got, want)
				}
				if err := log.Close(); err != nil {
					t.Fatal(err)
				}
			}
			if len(f.Warnings()) > 0 {
				t.Errorf("warnings %q, want none", f.Warnings())
			}
			if _, err := Open(f.Dir(), segmentsFormat); err == nil || !strings.Contains(err.Error(), "reads only formats up to 2") {
				t.Errorf("a release that does not know of it: Open = %v, want a refusal", err)
			}
		})
	}
}

// A follower removes uncommitted entries. If it then crashes, its log is shorter than it was before, which is
// not damage.
func TestStable_WhatIsTakenBackIsNotMissing(t *testing.T) {
	f := filled(t, stableFormat, 20)
	log := openLog(t, f)
	if err := log.DeleteRange(11, 20); err != nil {
		t.Fatal(err)
	}
	crashed := copied(t, f)
	if err := errors.Join(log.StoreLog(entry(11)), log.DeleteRange(1, 11)); err != nil { // As for a snapshot from another node.
		t.Fatal(err)
	}
	emptied := copied(t, f)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	for want, f := range map[uint64]*Folder{10: crashed, 0: emptied} {
		log := openLog(t, f)
		if last, err := log.LastIndex(); err != nil || last != want || len(f.Warnings()) > 0 {
			t.Errorf("LastIndex = %d, %v, warnings %q; want %d and none", last, err, f.Warnings(), want)
		}
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestStable_ALogThatEndsEarlier: a file was truncated, rolled back or removed, and the rest looks intact.
func TestStable_ALogThatEndsEarlier(t *testing.T) {
	for _, c := range []struct {
		name     string
		lose     func(path string, b []byte) error
		from, to uint64
	}{
		{"the last batch is gone", func(path string, b []byte) error {
			rows, _ := readBatchRuns(b)
			return os.Truncate(path, int64(rows[0].entries[19].at-batchAlign))
		}, 20, 20},
		{"the end is zeros", func(path string, b []byte) error {
			rows, _ := readBatchRuns(b)
			clear(b[rows[0].entries[12].at:])
			return os.WriteFile(path, b, 0o600)
		}, 13, 20},
		{"zeros were added, and the end is gone", func(path string, b []byte) error {
			rows, _ := readBatchRuns(b)
			return os.WriteFile(path, append(b[:rows[0].entries[15].at+4], make([]byte, 4<<20)...), 0o600)
		}, 16, 20},
		{"the file is empty", func(path string, _ []byte) error { return os.Truncate(path, 0) }, 1, 20},
		{"the file is gone", func(path string, _ []byte) error { return os.Remove(path) }, 1, 20},
		{"the log is gone", func(path string, _ []byte) error { return os.RemoveAll(filepath.Dir(path)) }, 1, 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := filled(t, stableFormat, 20)
			if err := c.lose(newestSegment(t, f)); err != nil {
				t.Fatal(err)
			}
			for range 2 { // The first start must not hide the damage.
				_, err := f.Log(nil, hclog.NewNullLogger())
				var damage *Damage
				if !errors.As(err, &damage) || damage.From != c.from || damage.To != c.to {
					t.Errorf("Log = %v, want entries %d to %d missing", err, c.from, c.to)
				}
			}
		})
	}
}

// TestStable_AreKeptInTwoPlaces: a node that forgets a vote may vote again.
func TestStable_AreKeptInTwoPlaces(t *testing.T) {
	const want = "1 to 5, term 7, voted in 6 for n2"
	whole := filled(t, stableFormat, 5)
	for _, name := range []string{stableFile, segmentsDir + "/wal-meta.db"} {
		f := copied(t, whole)
		if err := os.WriteFile(f.Path(name), []byte("nothing that makes sense"), 0o600); err != nil {
			t.Fatal(err)
		}
		log := openLog(t, f)
		if got := inLog(t, log); got != want {
			t.Errorf("without %s: %s, want %s", name, got, want)
		}
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	}
}

// big returns an entry with a sixteenth of the size of a segment.
func big(index uint64) *raft.Log {
	e := entry(index)
	e.Data = make([]byte, segmentSize/16)
	return e
}

// TestLog_SeveralSegments: the behaviour at segment boundaries.
func TestLog_SeveralSegments(t *testing.T) {
	f, err := Create(filepath.Join(t.TempDir(), "data"), stableFormat)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	log := openLog(t, f)
	var list []byte // the list of segments before the last segment began
	for i := range uint64(36) {
		if i == 30 {
			if list, err = os.ReadFile(f.Path(segmentsDir + "/wal-meta.db")); err != nil {
				t.Fatal(err)
			}
		}
		if err := log.StoreLog(big(i + 1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.Close(), f.Seal()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name    string
		change  func(f *Folder, segments []string) error
		damaged bool
		first   uint64
	}{
		{"as it was left", func(*Folder, []string) error { return nil }, false, 1},
		{"an old list of segments", func(f *Folder, _ []string) error {
			return os.WriteFile(f.Path(segmentsDir+"/wal-meta.db"), list, 0o600)
		}, false, 1},
		{"damage in an old one", func(_ *Folder, segments []string) error { return flip(segments[0], segmentSize/2) }, true, 0},
		{"damage that a snapshot covers", func(f *Folder, segments []string) error {
			snapshotAt(t, f, 20)
			return flip(segments[0], segmentSize/2)
		}, false, 9},
		{"an old one is gone", func(_ *Folder, segments []string) error { return os.Remove(segments[1]) }, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := copied(t, f)
			segments, err := filepath.Glob(f.Path(segmentsDir + "/*.wal"))
			if err != nil || len(segments) != 3 {
				t.Fatalf("segments %q, %v, want 3", segments, err)
			}
			if err := c.change(f, segments); err != nil {
				t.Fatal(err)
			}
			log, err := f.Log(nil, hclog.NewNullLogger())
			if c.damaged != errors.Is(err, ErrDamaged) {
				t.Fatalf("Log = %v, want damage: %t", err, c.damaged)
			}
			if err != nil {
				return
			}
			defer log.Close()
			first, err1 := log.FirstIndex()
			last, err2 := log.LastIndex()
			if err := errors.Join(err1, err2); err != nil || first != c.first || last != 36 {
				t.Errorf("entries %d to %d, %v, want %d to 36", first, last, err, c.first)
			}
			for i := first; i <= last; i++ {
				if err := log.GetLog(i, new(raft.Log)); err != nil {
					t.Errorf("entry %d: %v", i, err)
				}
			}
			if err := log.StoreLog(entry(37)); err != nil {
				t.Error(err)
			}
		})
	}
}

// flip flips a bit of a file.
func flip(path string, at int) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	b[at] ^= 1
	return os.WriteFile(path, b, 0o600)
}

// TestLog_AnEntryThatIsDamagedLater: the library would send it to another node, or apply it.
func TestLog_AnEntryThatIsDamagedLater(t *testing.T) {
	f := filled(t, stableFormat, 20)
	log := openLog(t, f)
	defer log.Close()
	path, b := newestSegment(t, f)
	rows, _ := readBatchRuns(b)
	if err := flip(path, rows[0].entries[9].at+3); err != nil {
		t.Fatal(err)
	}
	if err := log.GetLog(9, new(raft.Log)); err != nil {
		t.Errorf("entry 9: %v", err)
	}
	if err := log.GetLog(10, new(raft.Log)); !errors.Is(err, ErrDamaged) {
		t.Errorf("entry 10: %v, want %v", err, ErrDamaged)
	}
	select {
	case <-log.Failed():
	default:
		t.Error("the node would go on")
	}
}
