package disk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// fill simulates a full disk for every open file with that name in this process.
func fill(t *testing.T, name string) {
	t.Helper()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, e := range open {
		if to, err := os.Readlink("/proc/self/fd/" + e.Name()); err != nil || !strings.HasSuffix(to, name) {
			continue
		}
		number, err := strconv.Atoi(e.Name())
		if err == nil {
			err = unix.Dup3(int(full.Fd()), number, unix.O_CLOEXEC)
		}
		if err != nil {
			t.Fatal(err)
		}
		found = true
	}
	if !found {
		t.Fatalf("%s: not open", name)
	}
}

// TestSnapshots_WhatIsNotFinishedTakesNoRoom_G4: otherwise a snapshot that did not fit would keep the disk
// full forever.
func TestSnapshots_WhatIsNotFinishedTakesNoRoom_G4(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(f *Folder, sink raft.SnapshotSink) error
	}{
		{"cancelled, as the disk was full", func(_ *Folder, sink raft.SnapshotSink) error {
			fill(t, sink.ID()+".tmp/state.bin")
			if _, err := io.WriteString(sink, strings.Repeat("lease", 10_000)); !errors.Is(err, unix.ENOSPC) {
				t.Errorf("Write = %v, want a full disk", err)
			}
			_ = sink.Cancel()
			return nil
		}},
		{"closed, and the rest did not fit", func(_ *Folder, sink raft.SnapshotSink) error {
			fill(t, sink.ID()+".tmp/state.bin")
			if err := sink.Close(); err == nil {
				t.Error("Close: no error")
			}
			return nil
		}},
		{"the process ended", func(f *Folder, _ raft.SnapshotSink) error {
			_, err := f.Snapshots(hclog.NewNullLogger())
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := create(t, t.TempDir())
			store, err := f.Snapshots(hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			good, err := snapshot(t, store, 1, "content")
			if err != nil {
				t.Fatal(err)
			}
			sink, err := store.Create(1, 2, 1, raft.Configuration{}, 1, nil)
			if err == nil {
				_, err = io.WriteString(sink, "begun")
			}
			if err == nil {
				err = c.end(f, sink)
			}
			if err != nil {
				t.Fatal(err)
			}
			left, err := filepath.Glob(f.Path(snapshotsDir + "/*"))
			if err != nil || len(left) != 1 || filepath.Base(left[0]) != good {
				t.Errorf("left are %v (%v), want the finished one", left, err)
			}
		})
	}
}
