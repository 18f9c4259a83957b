package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/fence"
	"port67/cluster/transport"
	"port67/storage"
)

// restart stops a node and starts it again.
func (m *member) restart() {
	m.t.Helper()
	_ = m.kill()
	m.relisten()
	m.start()
}

func TestFence_NobodyVotesBeforeHeHasAsked_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	victim, absent := others[0], others[1]
	_ = absent.kill()
	slow := quick()
	slow.StartupTimeout = time.Hour // No node counts as dead.
	victim.options.Timing = slow
	victim.restart()
	if victim.fence.IsOpen() || victim.InTouch() {
		t.Error("takes part though a member has not answered")
	}
	if _, ok := victim.Upper(); ok {
		t.Error("would answer clients")
	}
	addr := raft.ServerAddress(string(victim.id) + "@" + victim.info.PeerListen)
	asked := &raft.RequestVoteRequest{Term: 1000}
	if err := leader.raft.transport.RequestVote(raft.ServerID(victim.id), addr, asked, &raft.RequestVoteResponse{}); err == nil {
		t.Error("voted without having asked")
	}
	err := victim.raft.transport.RequestPreVote("", "", &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
	if !errors.Is(err, transport.ErrFenced) {
		t.Errorf("wants votes without having asked: %v", err)
	}
	if term := victim.raft.CurrentTerm(); term >= 1000 {
		t.Errorf("term %d: heard of an election", term)
	}
	absent.relisten()
	absent.start()
	eventually(t, "all have answered", victim.fence.IsOpen)
	if r := victim.mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
}

func TestFence_WhoLostNothingVotesThoughAMemberIsDead_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	_, others := leaderOf(t, members)
	_ = others[1].kill()
	others[0].restart()
	if r := others[0].mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind with two of three: refused (%d) %s", r.Refusal, r.Detail)
	}
}

// Most of the voters that the returning node knows have been removed.
func TestFence_WhoWasAwayWhileMembersLeftComesBack_P15(t *testing.T) {
	t.Parallel()
	first := found(t)
	away, leaves, stays := first.grow("n2"), first.grow("n3"), first.grow("n4")
	_ = away.kill()
	remove := func(m *member) {
		t.Helper()
		stays.mustRemove(m.id)
		<-m.done
		m.stop = nil
	}
	remove(leaves)
	stays.grow("n5")
	remove(first)
	away.relisten()
	away.start()
	eventually(t, "takes part again", away.fence.IsOpen)
	eventually(t, "knows who votes", func() bool { return !away.members.Voters()[first.id] })
}

// setBack copies m's data folder while m is stopped, lets m run for a while, and puts the copy back. From
// then on m waits for all members. On a busy machine a live member may need longer than Recall to answer, and
// m's loss would then go unnoticed (safety.md §6).
func (m *member) setBack(meanwhile func()) {
	m.t.Helper()
	_ = m.kill()
	waits := quick()
	waits.StartupTimeout = patience
	m.options.Timing = waits
	early := filepath.Join(m.t.TempDir(), "early")
	if err := os.CopyFS(early, os.DirFS(m.dir)); err != nil {
		m.t.Fatal(err)
	}
	m.relisten()
	m.start()
	meanwhile()
	_ = m.kill()
	if err := errors.Join(os.RemoveAll(m.dir), os.Rename(early, m.dir)); err != nil {
		m.t.Fatal(err)
	}
	m.relisten()
}

// isRemembered waits until m has all entries, and another member has received its acknowledgement. If m is
// killed while an acknowledgement is in flight, no node relied on it, so losing that entry is not a loss.
func (m *member) isRemembered(members []*member) {
	m.t.Helper()
	if err := m.Barrier(patient(m.t)); err != nil {
		m.t.Fatal(err)
	}
	eventually(m.t, "remembered", func() bool {
		return slices.ContainsFunc(members, func(other *member) bool {
			return other != m && other.fence.marks.Get(m.id).Index >= m.raft.LastIndex()
		})
	})
}

// becomesAnother waits until a node has given up its membership, restarts it, and waits until it votes again,
// with a new ID and the state of the other nodes.
func (m *member) becomesAnother(right *member) {
	m.t.Helper()
	was := m.id
	err := onceHeard(m.t, func(ctx context.Context) (err error) { // The loop plays the service manager.
		select {
		case err = <-m.done:
		case <-ctx.Done():
			m.t.Fatalf("%s goes on as what it was", m.info.Name)
		}
		m.stop = nil
		m.relisten()
		m.start()
		return err
	})
	if !errors.Is(err, ErrReplaced) {
		m.t.Fatalf("Run = %v, want ErrReplaced", err)
	}
	if m.id == was {
		m.t.Fatalf("still %s", was)
	}
	eventually(m.t, "votes as another", func() bool {
		voters := right.members.Voters()
		return voters[m.id] && !voters[was] && m.members.Voters()[m.id]
	})
	eventually(m.t, "digests agree", func() bool { return m.Status().Digest == right.Status().Digest })
	right.Read(func(v storage.View) {
		old, _ := v.Node(was)
		if now, ok := v.Node(m.id); !ok || !old.Removed || now.Name != old.Name || now.PeerAddr != old.PeerAddr {
			m.t.Errorf("replaced %+v by %+v", old, now)
		}
	})
	if !m.data.folder.Has("set-aside-" + string(was)) {
		m.t.Error("what it was is not set aside")
	}
	if r := m.mustPropose(bind(77)); r.Refusal != storage.Granted {
		m.t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
}

func TestRollback_IsRecognisedAndJoinsAnew_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	victim := others[0]
	victim.setBack(func() {
		for i := range 10 {
			victim.mustPropose(bind(i))
		}
		victim.isRemembered(members)
	})
	victim.start()
	if victim.fence.IsOpen() {
		t.Error("takes part with a disk that went back in time")
	}
	victim.becomesAnother(leader)
}

func TestRollback_IsRecognisedByWhatWasWrittenDown_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	victim := others[0]
	victim.setBack(func() {
		for i := range 10 {
			victim.mustPropose(bind(i))
		}
		if err := victim.Barrier(patient(t)); err != nil {
			t.Fatal(err)
		}
		eventually(t, "written down", func() bool {
			b, err := os.ReadFile(leader.data.folder.Path(fileMarks))
			if err != nil {
				return false
			}
			kept, err := fence.NewHighWaterMarks(b)
			return err == nil && kept.Get(victim.id).Index >= victim.raft.LastIndex()
		})
	})
	_ = leader.kill()
	_ = others[1].kill()
	victim.start()
	eventually(t, "asked in vain", func() bool { return victim.raft.State() == raft.Candidate })
	if victim.fence.IsOpen() {
		t.Error("votes though nobody has answered")
	}
	for _, m := range []*member{leader, others[1]} {
		m.relisten()
		m.start()
	}
	victim.becomesAnother(leader)
}

func TestRollback_EndsWithAClearTextWhereItIsNotTakenBack_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	victim := others[0]
	victim.setBack(func() {
		victim.mustPropose(bind(1))
		victim.isRemembered(members)
	})
	// Another node is waiting for its vote, and never gets it.
	if err := leader.raft.AddNonvoter("nobody", "nobody@127.0.0.1:1", 0, enqueueMax).Error(); err != nil {
		t.Fatal(err)
	}
	victim.start()
	var err error
	select {
	case err = <-victim.done:
	case <-patient(t).Done():
		t.Fatalf("goes on: %s", victim.trouble())
	}
	victim.stop = nil
	for _, want := range []string{"rolled back to an earlier state", "nodes are replaced one at a time", "dhcpctl cluster remove"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run = %v, want %q", err, want)
		}
	}
	if !leader.members.Voters()[victim.id] {
		t.Error("refused, and its vote is gone nevertheless")
	}
}

func TestRollback_ToWhenItWasAloneIsNoticedWhenAnotherCalls_P15(t *testing.T) {
	t.Parallel()
	first := found(t)
	var second *member
	first.setBack(func() {
		eventually(t, "leadership", func() bool { return first.leader.current().ready })
		second = first.grow("n2")
	})
	first.start()
	select {
	case <-first.Stopped():
	case <-patient(t).Done():
		t.Fatal("a cluster of its own, and serving")
	}
	if why := first.trouble(); !strings.Contains(why, string(second.id)) || !strings.Contains(why, "rolled back to an earlier state") {
		t.Errorf("stopped because of %q", why)
	}
	if !second.Serving() {
		t.Error("the one who lost nothing stopped, too")
	}
}

// This is the procedure of docs/safety.md §6 for more rolled-back nodes than the cluster can spare.
func TestRollback_AnOperatorAcceptsTheLoss_P15(t *testing.T) {
	t.Parallel()
	members := three(t)
	_, others := leaderOf(t, members)
	victim := others[0]
	victim.setBack(func() {
		victim.mustPropose(bind(1))
		victim.isRemembered(members)
	})
	for _, m := range members {
		if m != victim {
			_ = m.kill()
			m.relisten()
		}
		for _, name := range []string{fileMarks, fileSuccessor} {
			if err := os.RemoveAll(filepath.Join(m.dir, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	was := victim.id
	for _, m := range members {
		m.start()
	}
	if r := victim.mustPropose(bind(2)); r.Refusal != storage.Granted {
		t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
	if !victim.Serving() || victim.id != was {
		t.Errorf("fenced in spite of the operator: %s", victim.trouble())
	}
}
