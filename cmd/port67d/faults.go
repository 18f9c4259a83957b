//go:build faults

package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"port67/cluster"
	"port67/cluster/clustertime"
)

// faults describes the faults to inject, as read from the file "faults" next to the data folder. Durations
// are in nanoseconds. The file may change while the node runs, but the fields after SyncFails apply only at
// startup.
type faults struct {
	// Wall, Raw and Boot are added to the clocks. All clocks run too fast by PerMillion parts per million.
	Wall, Raw, Boot time.Duration
	PerMillion      time.Duration
	// SyncDelay is added to each write to the log. SyncFails makes the writes fail.
	SyncDelay time.Duration
	SyncFails bool
	// Level is the feature level that this node claims to read, as a later release would.
	Level uint32
	// SnapshotEntries is the number of log entries after which a snapshot is taken.
	SnapshotEntries uint64
}

// breakable returns o with a clock and a disk that inject the faults in the file.
func breakable(o cluster.Options) cluster.Options {
	file := &faultFile{path: filepath.Join(filepath.Dir(o.Dir), "faults")}
	o.Clock = skewedClock{file, cluster.MachineClock{}}
	o.DiskFault = file.write
	begin := file.read()
	o.Node.Level = begin.Level
	o.LogLimits.Entries = begin.SnapshotEntries
	return o
}

type faultFile struct {
	path string
	last atomic.Pointer[faults]
}

// read returns the current contents of the file, or the last contents if no file descriptor is left. It panics
// on an incomplete file, which is a bug in the test.
func (f *faultFile) read() (now faults) {
	b, err := os.ReadFile(f.path)
	if errors.Is(err, syscall.EMFILE) {
		return *f.last.Load()
	}
	defer f.last.Store(&now)
	if errors.Is(err, fs.ErrNotExist) {
		return now
	}
	if err == nil {
		err = json.Unmarshal(b, &now)
	}
	if err != nil {
		panic(err)
	}
	return now
}

// write is a disk.Fault.
func (f *faultFile) write() error {
	now := f.read()
	if now.SyncFails {
		return errors.New("write failure injected by the faults file")
	}
	time.Sleep(now.SyncDelay)
	return nil
}

// skewedClock is a clock with injected offsets and drift.
type skewedClock struct {
	file *faultFile
	clustertime.Clock
}

// Now implements clustertime.Clock.
func (c skewedClock) Now() clustertime.Reading {
	wrong, r := c.file.read(), c.Clock.Now()
	for _, hand := range []struct {
		at   *time.Duration
		step time.Duration
	}{{&r.Raw, wrong.Raw}, {&r.Boot, wrong.Boot}, {&r.Wall, wrong.Wall}} {
		*hand.at += hand.step + *hand.at/1_000_000*wrong.PerMillion
	}
	return r
}
