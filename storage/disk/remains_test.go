package disk

import (
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/raft"
)

// remainsOf describes the result of Remains and Damage.
func remainsOf(t *testing.T, f *Folder) string {
	t.Helper()
	snapshot, entries, err := f.Remains()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(indexesOf(entries))
	if snapshot != nil {
		text = "snapshot " + text
		_ = snapshot.Close()
	}
	damage, err := f.Damage()
	if err != nil {
		t.Fatal(err)
	}
	if damage != nil {
		text += fmt.Sprint(" damage from ", damage.From)
	}
	return text
}

func indexesOf(entries []*raft.Log) (indexes []uint64) {
	for _, e := range entries {
		indexes = append(indexes, e.Index)
	}
	return indexes
}

// Remains reads the log after the snapshot in every format, also before a conversion.
func TestRemains_EveryFormat(t *testing.T) {
	folders := map[string]*Folder{"raised, but not converted": older(t, 1, 2, 3, 4)}
	for format := uint32(1); format <= stableFormat; format++ {
		folders[fmt.Sprint("format ", format)] = filled(t, format, 4)
	}
	for name, f := range folders {
		if got, want := remainsOf(t, f), "[1 2 3 4]"; got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		f.noteLogFiles() // Remains has rewritten the list of segments, so the folder would count as lost.
		snapshotAt(t, f, 2)
		if got, want := remainsOf(t, f), "snapshot [3 4]"; got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestRemains_ADamagedSnapshotIsSkipped(t *testing.T) {
	f := filled(t, stableFormat, 4)
	snapshotAt(t, f, 1)
	snapshotAt(t, f, 3)
	newest, err := f.covered()
	if err == nil {
		err = os.WriteFile(f.Path(snapshotsDir+"/"+newest.id+"/state.bin"), []byte("damaged"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := remainsOf(t, f), "snapshot [2 3 4]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestRemains_DamageIsReported(t *testing.T) {
	f := filled(t, stableFormat, 5)
	path, b := newestSegment(t, f)
	rows, _ := readBatchRuns(b)
	b[rows[0].entries[2].at-batchAlign] ^= 4
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, want := remainsOf(t, f), "[1 2] damage from 3"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A log that a received snapshot has replaced is not applied to that snapshot.
func TestRemains_G5_ALogOfAnotherHistory(t *testing.T) {
	snapshot := snapshotCoverage{index: 5, term: 3}
	for name, c := range map[string]struct {
		first uint64
		terms []uint64
		want  string
	}{
		"the same history":              {4, []uint64{2, 3, 3, 4}, "[6 7]"},
		"begins after the snapshot":     {6, []uint64{3, 3}, "[6 7]"},
		"another entry at the snapshot": {4, []uint64{2, 2, 4, 4}, "[]"},
		"an earlier term after it":      {6, []uint64{2, 2}, "[]"},
		"a gap":                         {7, []uint64{3, 3}, "[]"},
	} {
		var log []*raft.Log
		for i, term := range c.terms {
			log = append(log, &raft.Log{Index: c.first + uint64(i), Term: term})
		}
		if got := fmt.Sprint(indexesOf(continuation(snapshot, log))); got != c.want {
			t.Errorf("%s: entries %s, want %s", name, got, c.want)
		}
	}
}
