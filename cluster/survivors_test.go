package cluster

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/cluster/health"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// clusterOf makes a cluster of n nodes, in which each node has saved that its members are committed.
func clusterOf(t *testing.T, n int) []*member {
	t.Helper()
	all := []*member{found(t)}
	for len(all) < n {
		all = append(all, all[0].grow(fmt.Sprint("n", len(all)+1)))
	}
	whole(t, all)
	return all
}

// whole waits until all nodes are voters, have no claim, and have saved that.
func whole(t *testing.T, all []*member) {
	t.Helper()
	// A node that has just returned may still have the list from before it lost its vote.
	eventually(t, "all nodes see all voters", func() bool {
		last := all[0].raft.LastIndex()
		return !slices.ContainsFunc(all, func(m *member) bool {
			return m.raft.LastIndex() != last || len(m.members.Voters()) != len(all) || m.taker.Claim() != nil ||
				!m.taker.Saved()
		})
	})
}

// takesOver repeats the command until the absent nodes have been silent for long enough.
func (m *member) takesOver() (c redundancy.TakeOverResult) {
	m.t.Helper()
	var last string
	eventually(m.t, m.info.Name+" takes over", func() bool {
		var err error
		c, err = m.TakeOver(patient(m.t), redundancy.TakeOverRequest{})
		if refusal := fmt.Sprint(err); refusal != last {
			m.t.Log("take-over:", refusal)
			last = refusal
		}
		if err != nil && !strings.Contains(err.Error(), "majority") && !strings.Contains(err.Error(), "other nodes") {
			m.t.Fatal(err)
		}
		return err == nil
	})
	return c
}

// wantRecovery checks whether the pools are closed, and opens them.
func (m *member) wantRecovery(want bool) {
	m.t.Helper()
	if err := m.Barrier(patient(m.t)); err != nil {
		m.t.Fatal(err)
	}
	m.Read(func(v storage.View) {
		if got := v.Recovery() != 0; got != want {
			m.t.Errorf("%s: recovering is %v, want %v", m.info.Name, got, want)
		}
	})
	m.mustPropose(storage.EndRecovery{})
}

func (m *member) stopsBecause(why string) {
	m.t.Helper()
	eventually(m.t, m.info.Name+" stops because "+why, func() bool { return strings.Contains(m.trouble(), why) })
}

// rejoins waits until the node has given up its membership for another side, and starts the new member.
func (m *member) rejoins() {
	m.t.Helper()
	m.stopsBecause("continues without the data of this node")
	eventually(m.t, m.info.Name+" is replaced", func() bool { return len(m.done) > 0 })
	if err := m.kill(); !errors.Is(err, ErrReplaced) {
		m.t.Fatalf("got %v, want %v", err, ErrReplaced)
	}
	m.back()
}

// image copies the data folder of a node, and returns a function that sets the stopped node back to the copy.
func (m *member) image() (setBack func()) {
	m.t.Helper()
	_ = m.kill()
	image := m.t.TempDir()
	if err := os.CopyFS(image, os.DirFS(m.dir)); err != nil {
		m.t.Fatal(err)
	}
	m.back()
	return func() {
		if err := errors.Join(os.RemoveAll(m.dir), os.CopyFS(m.dir, os.DirFS(image))); err != nil {
			m.t.Fatal(err)
		}
	}
}

// awaitMarkOf waits until m knows that the other node has all commands so far.
func (m *member) awaitMarkOf(other *member) {
	m.t.Helper()
	if err := m.Barrier(patient(m.t)); err != nil {
		m.t.Fatal(err)
	}
	index := m.replica.position().index
	eventually(m.t, "a mark of "+other.info.Name, func() bool { return m.fence.marks.Get(other.id).Index >= index })
}

func (m *member) back() {
	m.t.Helper()
	m.relisten()
	m.start()
}

func (m *member) wantLeases(from, to int) {
	m.t.Helper()
	if err := m.Barrier(patient(m.t)); err != nil {
		m.t.Fatal(err)
	}
	m.Read(func(v storage.View) {
		for i := from; i < to; i++ {
			if l, _ := v.Lease(bind(i).Addr); l.Client != bind(i).Client.Key {
				m.t.Errorf("%s has lost the lease of client %d", m.info.Name, i)
			}
		}
	})
}

// Each half takes over in turn, once after a power cut. No lease is lost, and the absent nodes keep their IDs.
func TestTakeOver_P2(t *testing.T) {
	t.Parallel()
	for _, n := range []int{2, 4} {
		t.Run(fmt.Sprint(n, " nodes"), func(t *testing.T) {
			t.Parallel()
			all := clusterOf(t, n)
			for turn, sides := range [][2][]*member{{all[n/2:], all[:n/2]}, {all[:n/2], all[n/2:]}} {
				here, absent := sides[0], sides[1]
				absent[0].mustPropose(bind(2 * turn))
				for _, m := range absent {
					_ = m.kill()
				}
				for _, m := range here[:turn*len(here)] {
					_ = m.kill()
					m.back()
				}
				here[0].takesOver()
				here[0].wantRecovery(turn == 1)
				here[0].mustPropose(bind(2*turn + 1))
				for _, m := range absent {
					m.back()
				}
				whole(t, all)
				for _, m := range all {
					m.wantLeases(0, 2*turn+2)
				}
			}
		})
	}
}

func TestTakeOver_RefusedForAMajority(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 3)
	_, err := all[0].TakeOver(patient(t), redundancy.TakeOverRequest{})
	if !errors.Is(err, storage.ErrRefused) || !strings.Contains(err.Error(), "majority") {
		t.Errorf("got %v, want a refusal because of the majority", err)
	}
}

// A node from an old image takes over. The other node would have to drop leases, so it becomes a new member.
func TestTakeOver_P1_FromAnImage(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	setBack := all[0].image()
	all[1].mustPropose(bind(0))
	all[1].awaitMarkOf(all[0])
	_, _ = all[1].kill(), all[0].kill()
	setBack()
	all[0].back()
	if c := all[0].takesOver(); !strings.Contains(c.Doubt, "old image") {
		t.Errorf("the doubt is %q", c.Doubt)
	}
	all[1].back()
	all[1].rejoins()
	whole(t, all)
	all[0].wantRecovery(true)
	all[1].mustPropose(bind(1))
}

// The recovery of the second take-over covers the first, so the node that returns begins no other.
func TestTakeOver_P1_OneAfterTheOther(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	_ = all[1].kill()
	all[0].takesOver()
	all[0].mustPropose(bind(0))
	_ = all[0].kill()
	all[1].back()
	all[1].takesOver()
	all[1].wantRecovery(true)
	all[0].back()
	all[0].rejoins()
	whole(t, all)
	all[1].wantRecovery(false)
}

// One side continues, and covers the leases of the other, even if it has removed that side.
func TestTakeOver_BothSides(t *testing.T) {
	t.Parallel()
	for name, removes := range map[string]bool{"as members": false, "after a removal": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := clusterOf(t, 2)
			ids := []storage.NodeID{all[0].id, all[1].id}
			for i, m := range all { // Each serves before and after the take-over of the other.
				_, _ = all[0].kill(), all[1].kill()
				m.back()
				m.takesOver()
				m.wantRecovery(true)
				m.mustPropose(bind(i))
				if removes && i == 1 {
					eventually(t, "the removal", func() bool { return m.RemoveNode(patient(t), ids[0]) == nil })
				}
			}
			_ = all[1].kill()
			stopped := time.Now().Unix()
			all[0].back()
			all[0].mustPropose(bind(2))
			eventually(t, "a record of the quorum", func() bool { return all[0].former.Served() > stopped })
			all[1].back()
			eventually(t, "a side that gives way", func() bool { return len(all[0].done)+len(all[1].done) > 0 })
			winner := slices.IndexFunc(all, func(m *member) bool { return m.Serving() })
			if winner < 0 || removes && winner != 1 {
				t.Fatalf("got the winner %d, want one side, which is not the removed one", winner)
			}
			all[winner].wantLeases(winner, winner+1)
			all[winner].wantRecovery(true)
		})
	}
}

// A node that waits to rejoin has no vote that counts.
func TestTakeOver_BesideANodeThatHasLostData(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	setBack := all[1].image()
	all[0].mustPropose(bind(0))
	all[0].awaitMarkOf(all[1])
	_ = all[1].kill()
	setBack()
	all[1].back()
	all[1].stopsBecause("rolled back")
	eventually(t, "a lost quorum", func() bool { return all[0].Status().FailureTolerance < 0 })
	all[0].takesOver()
	all[0].wantRecovery(false)
	all[0].wantLeases(0, 1)
}

// Each of two voters stops cleanly in turn, and the other keeps its quorum.
func TestLeave_OneOfTwoGivesUpItsVote(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	for i, m := range all {
		eventually(t, "buckets", func() bool { return all[1-i].Shares() })
		if err := errors.Join(m.Leave(patient(t)), m.kill()); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		all[1-i].mustPropose(bind(i))
		m.back()
		whole(t, all)
		m.wantLeases(0, i+1)
	}
}

// The reports of a stopping node may be late. They must not pass for those of its successor.
func TestLeave_ALateReportBringsNoVoteBack(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	leaving, staying := all[0], all[1]
	eventually(t, "buckets", staying.Shares)
	if err := leaving.Leave(patient(t)); err != nil {
		t.Fatal(err)
	}
	report := health.Report{ID: leaving.id, Process: leaving.process, Applied: leaving.replica.position().index}
	staying.health.Report(report, time.Now().Add(2*staying.timing.ContactTimeout))
	pass(5 * staying.timing.PromoteAfter)
	if staying.members.Voters()[leaving.id] {
		t.Error("the node that is about to stop has got its vote back")
	}
}

// A leader sends no reports, so the other node may know only the process that ran before its last restart.
func TestLeave_TheFirstReportBringsNoVoteBack(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	leaving, staying := all[0], all[1]
	eventually(t, "buckets", staying.Shares)
	leaving.restarts.stopping.Store(true)
	if err := leaving.drainForStop(patient(t)); err != nil {
		t.Fatal(err)
	}
	report := health.Report{ID: leaving.id, Process: "earlier", Applied: leaving.replica.position().index}
	staying.health.Report(report, time.Now())
	if err := leaving.abstain(patient(t)); err != nil {
		t.Fatal(err)
	}
	pass(10 * staying.timing.PromoteAfter)
	if staying.members.Voters()[leaving.id] {
		t.Error("the node that is about to stop has got its vote back")
	}
}

// The second node stops before the first has waited for its vote.
func TestLeave_TwoRestartsInQuickSuccession(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	eventually(t, "buckets", func() bool { return all[0].Shares() })
	if err := errors.Join(all[1].Leave(patient(t)), all[1].kill()); err != nil {
		t.Fatal(err)
	}
	all[1].back()
	eventually(t, "n2 is back", func() bool { return all[1].InTouch() && all[0].mesh.Calls(all[1].id) })
	if err := errors.Join(all[0].Leave(patient(t)), all[0].kill()); err != nil {
		t.Fatal(err)
	}
	all[1].mustPropose(bind(0))
}

// After a clean stop of both, the node that stopped last is the only voter. So is an image from that time.
func TestLeave_P1_ImageOfTheOnlyVoter(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	eventually(t, "buckets", func() bool { return all[0].Shares() })
	if err := errors.Join(all[1].Leave(patient(t)), all[1].kill()); err != nil {
		t.Fatal(err)
	}
	setBack := all[0].image()
	all[1].back()
	whole(t, all)
	all[1].mustPropose(bind(0))
	all[1].awaitMarkOf(all[0])
	_, _ = all[1].kill(), all[0].kill()
	setBack()
	all[0].back()
	pass(10 * time.Second)
	if all[0].InTouch() {
		t.Fatal("the image serves without the other node")
	}
	all[0].takesOver()
	all[0].wantRecovery(true)
	all[1].back()
	all[1].rejoins()
}

// A node that was absent at a take-over may take over later, so the claim against it must not be replaced.
func TestLeave_P2_KeepsTheClaimAgainstAnAbsentNode(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	_ = all[1].kill()
	all[0].takesOver()
	third := all[0].grow("n3")
	eventually(t, "n3 votes", func() bool { return third.members.Voters()[third.id] && all[0].Shares() })
	if err := third.Leave(patient(t)); !errors.Is(err, storage.ErrRefused) || !all[0].taker.Without(all[1].id) {
		t.Errorf("got %v and the claim %v, want a refusal and a claim against n2", err, all[0].taker.Claim())
	}
}
