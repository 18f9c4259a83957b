package cluster

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/lease"
)

// TestRevive_GoesOnFromABackup: a single-node cluster that is restored from another cluster's state has that
// state, passes it to joining nodes, and keeps it after a restart.
func TestRevive_GoesOnFromABackup(t *testing.T) {
	t.Parallel()
	lost := found(t)
	lost.mustPropose(bind(1))
	var b bytes.Buffer
	if _, err := lost.Freeze(func(storage.View) {}).WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	lost.mustPropose(bind(2))
	if err := lost.kill(); err != nil {
		t.Fatal(err)
	}
	old, err := storage.Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t, "n1")
	first := sample()
	first.Source = "subnets: [] # newer"
	if _, err := Revive(m.dir, m.info, first, old); err != nil {
		t.Fatal(err)
	}
	m.start()
	eventually(t, "leadership", func() bool { return m.leader.current().ready })
	if r := m.mustPropose(bind(3)); r.Refusal != storage.HolderWaits {
		t.Errorf("a new client: %v", r.Refusal)
	}
	unknown := bind(2)
	unknown.Mode = storage.Renewing
	if r := m.mustPropose(unknown); r.Refusal != storage.Granted {
		t.Errorf("a client that was bound after the backup: %v %s", r.Refusal, r.Detail)
	}
	second := m.grow("n2")
	const lostNumbers = 1_000_000 // more than the lost cluster has used
	for _, n := range []*member{m, second} {
		eventually(t, "the renewal", func() (yes bool) {
			n.Read(func(v storage.View) { yes = len(v.Held(unknown.Client.Key)) == 1 })
			return yes
		})
		n.Read(func(v storage.View) {
			if l, ok := v.Lease(bind(1).Addr); !ok || l.StatusAt(v.Clock()) != lease.Bound || l.Restored != lease.Certain {
				t.Errorf("%s: the lease of the backup is %+v", n.info.Name, l)
			}
			if len(v.History()) != 2 || v.Revision() < lostNumbers || v.Index() < lostNumbers {
				t.Errorf("%s: revision %d at index %d, want new numbers", n.info.Name, v.Revision(), v.Index())
			}
			if v.Recovery() == 0 || v.ClusterID() == lost.cluster {
				t.Errorf("%s: cluster %s, recovery until %d", n.info.Name, v.ClusterID(), v.Recovery())
			}
		})
	}
}

// TestEntries_MakeTheSameState: the entries that a node exports bring an older state up to the node's own
// state.
func TestEntries_MakeTheSameState(t *testing.T) {
	t.Parallel()
	m := found(t)
	m.mustPropose(bind(1))
	var b bytes.Buffer
	if _, err := m.Freeze(func(storage.View) {}).WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	s, err := storage.Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	m.mustPropose(bind(2))
	var last uint64
	var want [32]byte
	m.Read(func(v storage.View) { last, want = v.Index(), v.Digest() })
	err = m.Entries(storage.ViewOf(s).Index(), last, func(index uint64, entry []byte) error {
		e, err := logcodec.Decode(entry)
		s.Apply(index, e)
		return err
	})
	if err != nil || s.Digest() != want {
		t.Errorf("another state than at entry %d, %v", last, err)
	}
	// The leader appends entries of its own at any time, so the index after last may exist.
	if err := m.Entries(last+1000, last+1001, nil); err == nil {
		t.Error("entries that are not there are no error")
	}
}

// stateOf returns a copy of the state of m.
func stateOf(t *testing.T, m *member) *storage.State {
	t.Helper()
	var b bytes.Buffer
	if _, err := m.Freeze(func(storage.View) {}).WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	s, err := storage.Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestRevive_P1_RefusesBesideTheOldCluster: a restore is refused while an old member answers, and so is each
// start during the recovery.
func TestRevive_P1_RefusesBesideTheOldCluster(t *testing.T) {
	t.Parallel()
	old, m := found(t), newMember(t, "new")
	early, backup := stateOf(t, old), stateOf(t, old)
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, ErrPredecessor) || !strings.Contains(err.Error(), old.info.PeerListen) {
			t.Fatalf("%s: %v, want a refusal that names %s", what, err, old.info.PeerListen)
		}
		t.Log(err)
	}
	stop := func(m *member) {
		t.Helper()
		if err := m.kill(); err != nil {
			t.Fatal(err)
		}
	}
	again := func(m *member) {
		t.Helper()
		m.relisten()
		m.start()
		eventually(t, "leadership", func() bool { return m.leader.current().ready })
	}
	open := func() error {
		_, err := Open(Options{Dir: m.dir, Node: m.info, AllowSlowDisk: true, Listen: m.peerPort, Timing: quick()})
		return err
	}
	_, err := Revive(m.dir, m.info, nil, early)
	refused("init", err)
	stop(old)
	if _, err := Revive(m.dir, m.info, nil, backup); err != nil {
		t.Fatal(err)
	}
	again(old)
	refused("first start", open())
	stop(old)
	again(m)
	stop(m)
	again(old)
	m.relisten()
	refused("second start", open())
	stop(old)
	again(m)
	m.mustPropose(storage.EndRecovery{})
	eventually(t, "a record of the end", func() bool { return m.data.folder.Has(fileRecovered) })
	stop(m)
	again(old)
	again(m)
}

// A node that was off during a restore stops when it meets the new cluster, even after the recovery.
func TestRevive_P1_StopsANodeThatWasOff(t *testing.T) {
	t.Parallel()
	old, m := found(t), newMember(t, "new")
	backup := stateOf(t, old)
	eventually(t, "a record of the quorum", func() bool { return old.former.Served() != 0 })
	_ = old.kill()
	pass(3 * time.Second)
	if _, err := Revive(m.dir, m.info, nil, backup); err != nil {
		t.Fatal(err)
	}
	m.start()
	m.mustPropose(storage.EndRecovery{})
	m.mustPropose(bind(0))
	pass(2 * time.Second)
	old.back()
	old.stopsBecause("replaced by a restored one")
	eventually(t, "no alarm", func() bool { return m.Status().Predecessor == "" })
	eventually(t, "DNS updates", m.LeadsUnrivalled)
	_, _ = old.kill(), m.kill()
	if old.back(); old.Serving() {
		t.Error("the old node serves again after a restart")
	}
}

// A cluster that has served during a restore keeps serving, and both clusters report the other.
func TestRevive_P1_NeverStopsAWorkingCluster(t *testing.T) {
	t.Parallel()
	old, m := found(t), newMember(t, "new")
	_ = old.kill()
	backup, err := ReadFolder(old.dir)
	if err == nil {
		_, err = Revive(m.dir, m.info, nil, backup.State)
	}
	if err != nil {
		t.Fatal(err)
	}
	hidden := newMember(t, "hidden") // The old node serves at an address that the new cluster does not know.
	old.listen = hidden.listen
	old.start()
	pass(4 * time.Second)
	m.start()
	m.mustPropose(renewal(1))
	pass(2 * time.Second)
	_ = old.kill()
	old.back()
	eventually(t, "both reports", func() bool {
		return strings.Contains(m.Status().Predecessor, old.info.PeerListen) && old.Status().Successor != ""
	})
	old.mustPropose(bind(0))
	eventually(t, "the end of DNS updates", func() bool { return !m.LeadsUnrivalled() })
	m.mustPropose(storage.ForgetOldMembers{})
	eventually(t, "the end of the search", func() bool { return m.Status().Predecessor == "" })
}

// TestSeekOld_OnlyTheOldClusterCounts: the addresses of the old members may be closed, silent, or in use by
// another cluster.
func TestSeekOld_OnlyTheOldClusterCounts(t *testing.T) {
	t.Parallel()
	lost, other, silent := found(t), found(t), newMember(t, "silent")
	v := storage.ViewOf(stateOf(t, lost))
	ca, _ := v.CA()
	if err := lost.kill(); err != nil {
		t.Fatal(err)
	}
	var old []storage.OldMember
	for _, m := range []*member{lost, other, silent} {
		old = append(old, storage.OldMember{ClusterID: v.ClusterID(), CACert: string(ca), PeerAddr: m.info.PeerListen})
	}
	if err := seekOld(t.Context(), old); err != nil {
		t.Error(err)
	}
}
