package cluster

import (
	"os"
	"slices"
	"testing"

	"port67/storage"
	"port67/storage/history"
)

// A follower has a snapshot, and more entries in its log. All nodes die, and the follower restarts alone.
func TestSurvivor_ItsFolderHasTheSnapshotAndTheLog(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	survivor := others[0]
	for i := range 10 {
		survivor.mustPropose(bind(i))
		if i != 4 {
			continue
		}
		if err := survivor.Barrier(patient(t)); err != nil {
			t.Fatal(err)
		}
		if err := survivor.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	if err := survivor.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	for _, m := range []*member{survivor, others[1], leader} {
		_ = m.kill()
	}
	survivor.relisten()
	survivor.start()
	if s := survivor.Status(); s.Unapplied < 5 || s.FailureTolerance >= 0 || len(s.Members) != 3 {
		t.Errorf("%+v, want 5 or more entries that are not applied, no quorum, and 3 members", s)
	}
	_ = survivor.kill()

	// A node that was removed has its data, too.
	if err := os.WriteFile(survivor.dir+"/"+fileRemoved, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := ReadFolder(survivor.dir)
	if err != nil || r.Damage != nil {
		t.Fatal(err, r.Damage)
	}
	for i := range 10 {
		if l, _ := storage.ViewOf(r.State).Lease(bind(i).Addr); l.Client != bind(i).Client.Key {
			t.Errorf("lease %d is missing", i)
		}
	}
}

// Every node of a restored cluster begins with a snapshot, and its history must be readable from the start.
func TestSurvivor_EventsAfterARestore(t *testing.T) {
	t.Parallel()
	lost := found(t)
	_ = lost.kill()
	old, err := ReadFolder(lost.dir)
	if err != nil {
		t.Fatal(err)
	}
	first := newMember(t, "n1")
	first.options.HistoryMax = 1 << 24
	if _, err := Revive(first.dir, first.info, nil, old.State); err != nil {
		t.Fatal(err)
	}
	first.start()
	eventually(t, "leadership", func() bool { return first.leader.current().ready })
	first.mustPropose(renewal(1))
	for _, m := range []*member{first, first.grow("n2")} {
		next, err := m.Follow(history.Position{})
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "the renewal in the history of "+m.info.Name, func() bool {
			events, err := next()
			if err != nil {
				t.Fatalf("%s: %v", m.info.Name, err)
			}
			return slices.ContainsFunc(events, func(e history.Entry) bool { return e.Addr == renewal(1).Addr })
		})
	}
}
