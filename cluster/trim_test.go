package cluster

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/storage/disk"
)

// reconfigure applies a configuration that takes about size bytes of the log, count times.
func (m *member) reconfigure(count, size int) {
	m.t.Helper()
	for range count {
		if err := m.Barrier(patient(m.t)); err != nil {
			m.t.Fatal(err)
		}
		var revision uint64
		m.Read(func(v storage.View) { revision = v.Revision() })
		r := m.mustPropose(storage.SetConfig{
			Expected: revision, Config: sample().Config, Source: strings.Repeat("#", size), Author: "test",
		})
		if r.Refusal != storage.Granted {
			m.t.Fatalf("SetConfig: refused (%d) %s", r.Refusal, r.Detail)
		}
	}
}

func (m *member) logLen() uint64 {
	first, err := m.data.store.FirstIndex()
	if err != nil {
		m.t.Fatal(err)
	}
	return m.raft.LastIndex() - first + 1
}

// entriesOf counts the entries of at least size bytes. The number of all entries depends on the speed of the
// machine, because a leader adds small entries as time passes.
func (m *member) entriesOf(size int) (n int) {
	last := m.raft.LastIndex()
	for index := last + 1 - m.logLen(); index <= last; index++ {
		var l raft.Log
		if m.data.store.GetLog(index, &l) == nil && len(l.Data) >= size {
			n++
		}
	}
	return n
}

// TestTrim_LargeEntriesDoNotMakeTheLogEndless: the log is trimmed by size long before it has many entries,
// and keeps more entries again when they are small.
func TestTrim_LargeEntriesDoNotMakeTheLogEndless(t *testing.T) {
	t.Parallel()
	limits := LogLimits{Octets: 200 << 10, KeepOctets: 100 << 10, KeepLeast: 5}
	first := foundWith(t, Options{LogLimits: limits})
	second := first.grow("n2")
	for _, m := range []*member{first, second} {
		m.reconfigure(15, 20<<10)
	}
	for _, m := range []*member{first, second} {
		eventually(t, m.info.Name+" has cut its log", func() bool {
			return m.data.snapshots.NewestIndex() > 0 && m.entriesOf(20<<10) < 20
		})
		// The library counts back from the end of the log, so entries that arrive during the snapshot count, too.
		if n := m.logLen(); n < limits.KeepLeast {
			t.Errorf("%s keeps %d entries, want %d at least", m.info.Name, n, limits.KeepLeast)
		}
	}
	for _, m := range []*member{first, second} {
		before := m.replica.position().index
		m.restart()
		eventually(t, "the state is back", func() bool { return m.replica.position().index >= before })
	}
	third := first.grow("n3")
	eventually(t, "digests agree", func() bool {
		d := first.Status().Digest
		return d == second.Status().Digest && d == third.Status().Digest
	})
}

func TestTrailing_SmallEntriesAreKeptByNumber(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		limits LogLimits
		want   uint64
	}{
		{"all of it is less than may be kept", LogLimits{KeepOctets: 1 << 30}, trailingLogs},
		{"more than may be kept, but for the least", LogLimits{KeepOctets: 1, KeepLeast: 7}, 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := foundWith(t, Options{LogLimits: c.limits})
			for i := range 20 {
				m.mustPropose(bind(i))
			}
			if keeps := m.data.snapshotter.trailing(); keeps != c.want {
				t.Errorf("%d entries are kept, want %d", keeps, c.want)
			}
		})
	}
}

// TestTrim_NoSnapshotThatDoesNotFit_G4: writing such a snapshot would leave no space for the log.
func TestTrim_NoSnapshotThatDoesNotFit_G4(t *testing.T) {
	t.Parallel()
	var room atomic.Uint64
	room.Store(1 << 30)
	m := foundWith(t, Options{Space: func() (disk.Space, error) {
		return disk.Space{Free: room.Load(), Total: 2 << 30}, nil
	}})
	if _, fits := m.data.snapshotter.roomForSnapshot(); !fits {
		t.Error("the first snapshot is not tried")
	}
	if err := m.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	list, err := m.data.snapshots.List()
	if err != nil {
		t.Fatal(err)
	}
	need := uint64(list[0].Size)*5/4 + configFloor
	for free, want := range map[uint64]bool{need: true, need - 1: false} {
		room.Store(free)
		eventually(t, fmt.Sprintf("%d octets free, %d needed: fits = %t", free, need, want), func() bool {
			_, fits := m.data.snapshotter.roomForSnapshot()
			return fits == want
		})
	}
}

// The space that new leases must leave free grows with the snapshots.
func TestSpace_FollowsTheSnapshots_G4(t *testing.T) {
	t.Parallel()
	const log = 208 << 20
	var room atomic.Uint64
	room.Store(log + 1<<20)
	m := foundWith(t, Options{Space: func() (disk.Space, error) {
		return disk.Space{Free: room.Load(), Total: 100 << 30}, nil
	}})
	m.mustPropose(bind(1))
	if err := m.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	list, err := m.data.snapshots.List()
	if err != nil {
		t.Fatal(err)
	}
	needed := log + 4*uint64(list[0].Size)
	room.Store(needed - 1)
	eventually(t, "new leases are refused", func() bool { return m.Status().DisksFull })
	room.Store(needed)
	eventually(t, "new leases are accepted", func() bool { return !m.Status().DisksFull })
}

func TestPropose_ATextThatIsTooLongIsNotWrittenDown(t *testing.T) {
	t.Parallel()
	m := found(t)
	before := m.replica.position().index
	tooLong := strings.Repeat("#", storage.SourceLenMax+1)
	r := m.mustPropose(storage.SetConfig{Expected: 1, Config: sample().Config, Source: tooLong})
	if r.Refusal != storage.InvalidConfig || !strings.Contains(r.Detail, "24 MiB") {
		t.Errorf("refused (%d) %q, want the limit", r.Refusal, r.Detail)
	}
	for index := before + 1; index <= m.raft.LastIndex(); index++ {
		var entry raft.Log
		if err := m.data.store.GetLog(index, &entry); err != nil || len(entry.Data) > 1<<20 {
			t.Errorf("entry %d has %d octets (%v)", index, len(entry.Data), err)
		}
	}
}
