package cluster

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"uuid"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/lease"
	"port67/test/bulk"
)

// strand puts a follower into a state that the library cannot repair (G5), and starts it. After the common
// prefix, its log holds uncommitted entries. That log ends beyond the snapshot that has replaced the missing
// entries on the other nodes.
func strand(t *testing.T, victim *member, others []*member) {
	t.Helper()
	leader, followers := leaderOf(t, others)
	_ = victim.kill()
	lengthen(t, victim.dir)
	// Change the leader, so that further entries have another term.
	leader.mustTransfer(followers[0].id)
	leader = followers[0] // The old leader may consider itself the leader for another moment.
	eventually(t, "the new leader", func() bool { return leader.leader.current().ready })
	for i := range 20 {
		leader.mustPropose(bind(100 + i))
	}
	for _, m := range others {
		eventually(t, "the last entry", func() bool { return m.replica.position().index >= leader.replica.position().index })
		settings := m.raft.ReloadableConfig()
		settings.TrailingLogs = 1
		if err := m.raft.ReloadConfig(settings); err != nil {
			t.Fatal(err)
		}
		if err := m.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	// Change the leader again, because this one would still send the entries that it had queued for the
	// victim (G17).
	leader.mustTransfer("")
	leaderOf(t, others)
	victim.relisten()
	victim.start()
}

// lengthen appends entries to the log in dir, as an isolated leader does.
func lengthen(t *testing.T, dir string) {
	t.Helper()
	f, err := disk.Open(dir, storage.Level)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	log, err := f.Log(nil, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	var last raft.Log
	index, err := log.LastIndex()
	if err == nil {
		err = log.GetLog(index, &last)
	}
	if err != nil {
		t.Fatal(err)
	}
	data, err := logcodec.Encode(storage.Entry{At: 1, Commands: []storage.Command{storage.Tick{}}})
	if err != nil {
		t.Fatal(err)
	}
	for range 300 {
		index++
		if err := log.StoreLog(&raft.Log{Index: index, Term: last.Term, Type: raft.LogCommand, Data: data}); err != nil {
			t.Fatal(err)
		}
	}
}

func troubleOf(m *member, id storage.NodeID) string {
	for _, s := range m.Status().Members {
		if s.Node.ID == id {
			return s.Trouble
		}
	}
	return ""
}

func TestG5_ANodeThatCannotTakeItsSnapshotBecomesAnother(t *testing.T) {
	bulk.Postpone(t)
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	victim, healthy := others[0], []*member{leader, others[1]}
	strand(t, victim, healthy)
	victim.becomesAnother(leader)

	// The second time within an hour, the node keeps its ID, serves no clients, and reports why.
	again := victim.id
	strand(t, victim, healthy)
	leader, _ = leaderOf(t, healthy)
	eventually(t, "the alarm", func() bool {
		return strings.Contains(troubleOf(leader, again), "does not match the snapshot")
	})
	eventually(t, "asked", func() bool { return victim.data.folder.Has(fileSuccessor) })
	if victim.Serving() || !leader.members.Voters()[again] {
		t.Error("it serves, or has lost its vote")
	}
	if err := victim.kill(); err != nil {
		t.Errorf("Run = %v, want it to go on until it is stopped", err)
	}

	// The operator follows the advice, whose commands TestEmergency_MemoryErrors types.
	if got, want := troubleOf(victim, again), victim.replaceRemedy(victim.dir); !strings.Contains(got, want) {
		t.Errorf("the node reports %q, want the remedy %q", got, want)
	}
	leader.mustRemove(again)
	joined := leader.grow(victim.info.Name)
	eventually(t, "the new member serves", joined.Serving)
	joined.replica.read(func(v storage.View) {
		for i := range 20 {
			if l, ok := v.Lease(bind(100 + i).Addr); !ok || l.Status != lease.Bound {
				t.Errorf("the new member lacks the lease of %v", bind(100+i).Addr)
			}
		}
	})
}

// TestG5_OnlyWhatWasRestoredAgainAndAgainCounts: the leader's report alone does not make a node give up its
// membership, because the leader counts the snapshots that it sent, not those that arrived.
func TestG5_OnlyWhatWasRestoredAgainAndAgainCounts(t *testing.T) {
	snapshot := func(index uint64) io.ReadCloser {
		s := storage.New()
		s.Apply(index, storage.Entry{At: 1, Commands: []storage.Command{
			storage.Found{ClusterID: "c", Node: storage.Node{ID: "n", Level: storage.Level}},
		}})
		var b bytes.Buffer
		if _, err := s.Freeze().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		return io.NopCloser(&b)
	}
	r := newReplica()
	r.onChange, r.onHalt = func() {}, func(error) {}
	for i, step := range []struct {
		restore uint64
		often   bool
	}{
		{10, false}, {10, false}, {20, false}, {20, false}, {20, true}, {20, true},
	} {
		if err := r.Restore(snapshot(step.restore)); err != nil {
			t.Fatal(err)
		}
		// The snapshot's own index may be beyond that of the state.
		if got := r.restoredOften(step.restore + 2); got != step.often {
			t.Errorf("after restore %d: %t, want %t", i+1, got, step.often)
		}
	}
	if r.restoredOften(19) {
		t.Error("taken for another snapshot")
	}
	tick, err := logcodec.Encode(storage.Entry{At: 2, Commands: []storage.Command{storage.Tick{}}})
	if err != nil {
		t.Fatal(err)
	}
	r.Apply(&raft.Log{Index: 21, Data: tick})
	if r.restoredOften(22) {
		t.Error("it got on, and counts as stranded")
	}
}

// TestReplace_WhatTheLeaderRefuses: a replacement must never do more harm than the fault that it repairs.
func TestReplace_WhatTheLeaderRefuses(t *testing.T) {
	t.Parallel()
	all := three(t)
	leader, others := leaderOf(t, all)
	csr, _, err := trust.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	request := func(id string) *peerv1.ReplaceRequest {
		next := others[0].describe()
		next.ID = storage.NodeID(id)
		return &peerv1.ReplaceRequest{Csr: csr, Node: members.ToProto(next)}
	}
	refused := func(old storage.NodeID, in *peerv1.ReplaceRequest, why string) {
		t.Helper()
		_, err := leader.memberChanges.replaceHere(patient(t), old, in)
		if !errors.Is(err, storage.ErrRefused) || !strings.Contains(err.Error(), why) {
			t.Errorf("got %v, want a refusal: %s", err, why)
		}
		if len(leader.members.Voters()) != 3 {
			t.Error("refused, and a vote is gone nevertheless")
		}
	}
	refused("nobody", request(uuid.NewV4().String()), "not a member")
	refused(others[0].id, request("n9"), "not a UUID")
	refused(others[0].id, request(string(others[1].id)), "already used by a member")
	refused(others[0].id, &peerv1.ReplaceRequest{Csr: []byte("x"), Node: request(uuid.NewV4().String()).Node}, "certificate request")
	old := request(uuid.NewV4().String())
	old.Node.Level = 0
	refused(others[0].id, old, "feature level 0")
	_ = others[1].kill()
	eventually(t, "silence noticed", func() bool {
		err := leader.memberChanges.checkRemoval(others[0].id)
		return err != nil
	})
	refused(others[0].id, request(uuid.NewV4().String()), "which is not a majority")
}

// TestReplace_ACloneDoesNotTakeThePlaceOfItsOriginal: otherwise an operator who clones a virtual machine to
// create another node would lose the original node.
func TestReplace_ACloneDoesNotTakeThePlaceOfItsOriginal(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	original := others[0]
	_ = original.kill()
	clone := newMember(t, "clone")
	if err := os.CopyFS(clone.dir, os.DirFS(original.dir)); err != nil {
		t.Fatal(err)
	}
	original.relisten()
	original.start()
	leader.mustPropose(bind(1))
	if err := original.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	clone.start()
	if err := <-clone.done; !errors.Is(err, errCopied) {
		t.Errorf("Run of the clone = %v, want %v", err, errCopied)
	}
	clone.stop = nil
	if !original.Serving() || !leader.members.Voters()[original.id] {
		t.Errorf("the original serves no more: %q", original.trouble())
	}
}

func TestReplace_AnAnswerThatWasLostIsAskedForAgain(t *testing.T) {
	t.Parallel()
	all := three(t)
	leader, others := leaderOf(t, all)
	victim := others[0]
	was := victim.id
	_ = victim.kill()
	id := uuid.NewV4().String()
	if err := os.WriteFile(victim.dir+"/"+fileSuccessor, []byte(id), 0o600); err != nil {
		t.Fatal(err)
	}
	csr, _, err := trust.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	next := victim.describe()
	next.ID = storage.NodeID(id)
	if err := replaceIn(t, all, was, &peerv1.ReplaceRequest{Csr: csr, Node: members.ToProto(next)}); err != nil {
		t.Fatal(err)
	}
	// The node returns with its old ID and learns that this membership has ended. It must not mistake that
	// for a removal by an operator.
	victim.relisten()
	victim.start()
	victim.becomesAnother(leader)
	if victim.id != next.ID {
		t.Errorf("it is %s, want %s", victim.id, next.ID)
	}
}

// The certificate of a replaced node may be on a discarded disk, so its right to repeat the request must end.
func TestReplace_TheFormerCertificateGetsNothingLater(t *testing.T) {
	t.Parallel()
	for name, later := range map[string]func(leader, victim *member, next storage.NodeID){
		"after an hour": func(leader, _ *member, _ storage.NodeID) {
			leader.mustPropose(storage.Tick{})
			if _, err := leader.proposer.propose(patient(t), storage.AdvanceTime{By: storage.ReplaceWait}); err != nil {
				t.Fatal(err)
			}
		},
		"when the successor votes": func(leader, victim *member, next storage.NodeID) {
			if err := os.WriteFile(victim.dir+"/"+fileSuccessor, []byte(next), 0o600); err != nil {
				t.Fatal(err)
			}
			victim.relisten()
			victim.start()
			victim.becomesAnother(leader)
			eventually(t, "a vote", func() bool { return leader.members.Voters()[next] })
		},
	} {
		all := three(t)
		leader, others := leaderOf(t, all)
		victim := others[0]
		was, next := victim.id, victim.describe()
		next.ID = storage.NodeID(uuid.NewV4().String())
		_ = victim.kill()
		csr, _, err := trust.NewRequest()
		if err != nil {
			t.Fatal(err)
		}
		request := &peerv1.ReplaceRequest{Csr: csr, Node: members.ToProto(next)}
		if err := replaceIn(t, all, was, request); err != nil {
			t.Fatal(err)
		}
		later(leader, victim, next.ID)
		if err := replaceIn(t, all, was, request); !errors.Is(err, ErrRemoved) {
			t.Errorf("%s: got %v, want %v", name, err, ErrRemoved)
		}
	}
}
