package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// older returns a folder of release 0.1.0, whose log has these entries and a vote.
func older(t *testing.T, indexes ...uint64) *Folder {
	t.Helper()
	f, err := Create(t.TempDir(), 1)
	if err != nil {
		t.Fatal(err)
	}
	log := openLog(t, f)
	for _, index := range indexes {
		if err := log.StoreLog(entry(index)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.SetUint64([]byte("CurrentTerm"), 7), log.SetUint64([]byte("LastVoteTerm"), 6),
		log.Set([]byte("LastVoteCand"), []byte("n2")), log.Close(), f.Seal(), f.Raise(2)); err != nil {
		t.Fatal(err)
	}
	return f
}

func openLog(t *testing.T, f *Folder) *Log {
	t.Helper()
	log, err := f.Log(nil, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// inLog describes the entries and the votes of a log.
func inLog(t *testing.T, log *Log) string {
	t.Helper()
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	term, err3 := log.GetUint64([]byte("CurrentTerm"))
	voted, err4 := log.GetUint64([]byte("LastVoteTerm"))
	candidate, err5 := log.Get([]byte("LastVoteCand"))
	if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
		t.Fatal(err)
	}
	for index := first; index <= last && index > 0; index++ {
		var e raft.Log
		if err := log.GetLog(index, &e); err != nil || e.Index != index || e.Term != 1 || string(e.Data) != "x" {
			t.Fatalf("entry %d: %+v, %v", index, e, err)
		}
	}
	return fmt.Sprintf("%d to %d, term %d, voted in %d for %s", first, last, term, voted, candidate)
}

// The level is raised while the log is in use, so the next start converts the log to segments. Entries before
// a gap are covered by a snapshot.
func TestLog_AnOlderFormatIsConverted(t *testing.T) {
	for _, c := range []struct {
		name    string
		indexes []uint64
		want    string
	}{
		{"nothing in it", nil, "0 to 0, term 7, voted in 6 for n2"},
		{"from the beginning", []uint64{1, 2, 3}, "1 to 3, term 7, voted in 6 for n2"},
		{"behind a snapshot", []uint64{8, 9}, "8 to 9, term 7, voted in 6 for n2"},
		{"with a gap", []uint64{1, 2, 8, 9}, "8 to 9, term 7, voted in 6 for n2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := older(t, c.indexes...)
			snapshotAt(t, f, 7)
			for range 2 {
				log := openLog(t, f)
				if got := inLog(t, log); got != c.want {
					t.Errorf("%s, want %s", got, c.want)
				}
				if err := log.Close(); err != nil {
					t.Fatal(err)
				}
			}
			if f.Has(logFile) {
				t.Error("the old log is still there")
			}
		})
	}
}

// An interrupted conversion restarts, or completes its remaining steps.
func TestLog_AConversionThatWasCutShort(t *testing.T) {
	const want = "1 to 2, term 7, voted in 6 for n2"
	f := older(t, 1, 2)
	if err := os.MkdirAll(f.Path(segmentsNew)+"/half", 0o700); err != nil {
		t.Fatal(err)
	}
	old, err := os.ReadFile(f.Path(logFile))
	if err != nil {
		t.Fatal(err)
	}
	log := openLog(t, f)
	if got := inLog(t, log); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if err := errors.Join(log.StoreLog(entry(3)), log.Close(), os.WriteFile(f.Path(logFile), old, 0o600)); err != nil {
		t.Fatal(err)
	}
	log = openLog(t, f)
	defer log.Close()
	if got, want := inLog(t, log), "1 to 3, term 7, voted in 6 for n2"; got != want {
		t.Errorf("with the old log left behind: %s, want %s", got, want)
	}
	if f.Has(logFile) {
		t.Error("the old log is still there")
	}
}

// A node that gets a snapshot, and stops before the library has removed the older entries, must be able to
// continue.
func TestLog_WhatIsOlderThanASnapshotGivesWay(t *testing.T) {
	log := openLog(t, create(t, t.TempDir()))
	defer log.Close()
	if !log.IsMonotonic() {
		t.Error("the library does not know that the log has no gaps")
	}
	for _, batch := range [][]uint64{{2, 3}, {10, 11}, {12}} {
		var entries []*raft.Log
		for _, index := range batch {
			entries = append(entries, entry(index))
		}
		if err := log.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := inLog(t, log), "10 to 12, term 0, voted in 0 for "; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if err := log.DeleteRange(10, 11); err != nil {
		t.Fatal(err)
	}
	for _, index := range []uint64{3, 11} {
		if err := log.GetLog(index, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("entry %d: %v, want ErrLogNotFound", index, err)
		}
	}
}

// A follower removes uncommitted entries, and finds the remaining entries at its next start.
func TestLog_EntriesTakenBackStayAway(t *testing.T) {
	f := create(t, t.TempDir())
	log := openLog(t, f)
	for index := range uint64(9) {
		if err := log.StoreLog(entry(index + 1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.DeleteRange(8, 9), log.StoreLog(entry(8)), log.DeleteRange(7, 8), log.Close()); err != nil {
		t.Fatal(err)
	}
	log = openLog(t, f)
	defer log.Close()
	if got, want := inLog(t, log), "1 to 6, term 0, voted in 0 for "; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if err := log.StoreLog(entry(7)); err != nil {
		t.Error(err)
	}
}

// An incomplete write was not acknowledged, and is dropped. Another entry replaces it.
func TestLog_ATornWriteIsLeftOut(t *testing.T) {
	f := create(t, t.TempDir())
	log := openLog(t, f)
	if err := errors.Join(log.StoreLog(entry(1)), log.StoreLog(entry(2)), log.Close()); err != nil {
		t.Fatal(err)
	}
	names, err := segmentFS{}.ListDir(f.Path(segmentsDir))
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(names, func(name string) bool { return name != "wal-meta.db" })
	segment := f.Path(segmentsDir) + "/" + names[at]
	b, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	end := len(b)
	for end > 0 && b[end-1] == 0 {
		end--
	}
	b[end-12] ^= 1 // In the last entry, before its checksum.
	if err := os.WriteFile(segment, b, 0o600); err != nil {
		t.Fatal(err)
	}
	log = openLog(t, f)
	defer log.Close()
	if last, err := log.LastIndex(); err != nil || last != 1 {
		t.Errorf("LastIndex = %d, %v, want 1", last, err)
	}
	if err := log.StoreLog(entry(2)); err != nil {
		t.Error(err)
	}
}

// Zeros are written after the entries, once for many entries, and never over an entry.
func TestFiles_ZerosBehindTheEntries(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	file, err := segmentFS{root}.Create(dir, "segment", segmentSize)
	if err != nil {
		t.Fatal(err)
	}
	want := make([]byte, 0, 3*zerosAhead)
	add := func(octets, size int) {
		t.Helper()
		entry := bytes.Repeat([]byte{1 + byte(len(want)%7)}, octets)
		if _, err := file.WriteAt(entry, int64(len(want))); err != nil {
			t.Fatal(err)
		}
		want = append(want, entry...)
		got, err := os.ReadFile(dir + "/segment")
		if err != nil {
			t.Fatal(err)
		}
		if len(got) != size || !bytes.Equal(got, append(want, make([]byte, size-len(want))...)) {
			t.Fatalf("after %d octets the file has %d octets, not these and zeros up to %d", len(want), len(got), size)
		}
	}
	add(100, 100+zerosAhead)
	add(zerosAhead-1, 100+zerosAhead)
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if file, err = (segmentFS{root}).OpenWriter(dir, "segment"); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	add(1, 100+zerosAhead)
	add(50, 150+2*zerosAhead)
}

// TestSegments_ClosedWhenOneIsFull: the library starts the next segment in the background. If it is closed
// before that is done, it refuses every write after the next start.
func TestSegments_ClosedWhenOneIsFull(t *testing.T) {
	full := &raft.Log{Index: 1, Data: make([]byte, segmentSize)}
	for range 5 {
		dir := t.TempDir()
		for index := uint64(1); index <= 2; index++ {
			s, err := openSegments(dir, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			full.Index = index
			if err := errors.Join(s.StoreLog(full), s.Close()); err != nil {
				t.Fatalf("entry %d: %v", index, err)
			}
		}
	}
}
