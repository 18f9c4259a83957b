package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func empty(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// crossSegments fills the current segment with the entry at index, and stores one entry in the next segment.
func crossSegments(t *testing.T, log *Log, index uint64) {
	t.Helper()
	must(t, log.StoreLog(&raft.Log{Index: index, Data: make([]byte, segmentSize)}))
	must(t, log.StoreLog(entry(index+1)))
}

func TestLost(t *testing.T) {
	move := func(dir string) error { return os.Rename(dir, dir+".old") }
	for name, tt := range map[string]struct {
		change func(dir string) error
		want   bool
	}{
		"emptied": {empty, true},
		"deleted": {os.RemoveAll, true},
		"moved":   {move, true},
		"replaced by a file": {func(dir string) error {
			return errors.Join(move(dir), os.WriteFile(dir, nil, 0o600))
		}, true},
		"replaced by a copy": {func(dir string) error {
			return errors.Join(move(dir), os.CopyFS(dir, os.DirFS(dir+".old")))
		}, true},
		"moved back": {func(dir string) error {
			return errors.Join(move(dir), os.Rename(dir+".old", dir))
		}, false},
		"behind a symbolic link": {func(dir string) error {
			return errors.Join(move(dir), os.Symlink(dir+".old", dir))
		}, false},
		"without its lock": {func(dir string) error { return os.Remove(filepath.Join(dir, lockFile)) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			for _, format := range []uint32{1, segmentsFormat, stableFormat} {
				f, err := Create(filepath.Join(t.TempDir(), "data"), format)
				must(t, err)
				log := openLog(t, f)
				must(t, tt.change(f.Dir()))
				if got := f.Lost(); got != tt.want {
					t.Errorf("format %d: Lost = %v, want %v", format, got, tt.want)
				}
				must(t, log.Close(), f.Close())
			}
		})
	}
}

func TestLost_NotByTheNodeItself(t *testing.T) {
	f := filled(t, stableFormat, 1)
	log := openLog(t, f)
	defer log.Close()
	crossSegments(t, log, 2)
	must(t, log.DeleteRange(1, 2), log.DeleteRange(3, 3), f.Raise(stableFormat+1), f.Replace("old", nil))
	if f.Lost() {
		t.Error("the folder is lost after a compaction and a replacement")
	}
}

// A failed write would stop the node, whose memory may be the last copy of the state.
func TestLost_TheLogContinuesInAnEmptiedFolder(t *testing.T) {
	f := filled(t, stableFormat, 1)
	log := openLog(t, f)
	defer log.Close()
	must(t, empty(f.Dir()))
	crossSegments(t, log, 2)
	must(t, log.SetUint64([]byte("CurrentTerm"), 8), log.store.GetLog(3, new(raft.Log)))
}

func TestLost_AMovedFolderStaysComplete(t *testing.T) {
	f := filled(t, stableFormat, 1)
	log := openLog(t, f)
	snapshots, err := f.Snapshots(hclog.NewNullLogger())
	must(t, err)
	must(t, os.Rename(f.Dir(), f.Dir()+".old"))
	if _, err := snapshots.Create(1, 1, 1, raft.Configuration{}, 1, nil); !errors.Is(err, errLost) {
		t.Errorf("a snapshot: got %v, want %v", err, errLost)
	}
	crossSegments(t, log, 2)
	must(t, os.Rename(f.Dir()+".old", f.Dir()), log.Close())
	log = openLog(t, f)
	defer log.Close()
	if last, err := log.LastIndex(); err != nil || last != 3 {
		t.Errorf("after the folder was moved back: LastIndex = %d, %v, want 3", last, err)
	}
}
