package cluster

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/membership/redundancy"
)

// renewal is a request that a recovering cluster grants.
func renewal(i int) storage.Bind {
	b := bind(i)
	b.Mode = storage.Renewing
	return b
}

// unplugged keeps a node that has not started from calling other nodes, until plug is called.
func (m *member) unplugged() (plug func()) {
	var plugged atomic.Bool
	m.options.Via = func(_ context.Context, addr string) (string, error) {
		if !plugged.Load() {
			return "", errors.New("no network")
		}
		return addr, nil
	}
	return func() { plugged.Store(true) }
}

func (m *member) recovering() (yes bool) {
	m.Read(func(v storage.View) { yes = v.Recovery() != 0 })
	return yes
}

// A restore starts while the cluster is down, and reaches nobody until the cluster is back.
func TestRevive_AnUnusedRestoreGivesWay(t *testing.T) {
	t.Parallel()
	old, spare := found(t), newMember(t, "spare")
	backup := stateOf(t, old)
	eventually(t, "a record of the quorum", func() bool { return old.former.Served() != 0 })
	_ = old.kill()
	pass(2 * time.Second)
	if _, err := Revive(spare.dir, spare.info, nil, backup); err != nil {
		t.Fatal(err)
	}
	plug := spare.unplugged()
	spare.start()
	spare.mustPropose(storage.EndRecovery{})
	pass(2 * time.Second)
	old.back()
	old.mustPropose(bind(0))
	plug()
	spare.stopsBecause("has served no client")
	eventually(t, "the alarm", func() bool { return old.Status().Successor != "" })
	old.mustPropose(bind(1))
	_, _ = old.kill(), spare.kill()
	spare.back()
	if spare.Serving() {
		t.Error("the restore serves again after a restart")
	}
}

// A take-over is practised on an image of one of two machines, and the image then gets a network.
func TestTakeOver_ACopyStopsNobody(t *testing.T) {
	t.Parallel()
	for name, used := range map[string]bool{"unused": false, "with a client": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all, spare := clusterOf(t, 2), newMember(t, "n1")
			eventually(t, "a record of the quorum", func() bool { return all[0].former.Served() != 0 })
			_ = all[0].kill()
			if err := os.CopyFS(spare.dir, os.DirFS(all[0].dir)); err != nil {
				t.Fatal(err)
			}
			all[0].back()
			all[1].mustPropose(bind(0))
			plug := spare.unplugged()
			spare.start()
			spare.takesOver()
			if used {
				spare.mustPropose(renewal(9))
			}
			pass(2 * time.Second)
			plug()
			spare.stopsBecause("a copy of a machine")
			eventually(t, "the alarm", func() bool { return strings.Contains(all[1].Status().Successor, "at 127.") })
			for i, m := range all {
				m.mustPropose(bind(i + 1))
				m.wantLeases(0, i+2)
			}
		})
	}
}

// Both machines lose power, and one takes over. Only the other one can end the doubt.
func TestTakeOver_TheRecoveryEndsWithTheDoubt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ returns, closePools bool }{
		"it returns": {returns: true}, "it is removed": {}, "the operator distrusts it": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := clusterOf(t, 2)
			_, _ = all[0].kill(), all[1].kill()
			all[0].back()
			eventually(t, "the take-over", func() bool {
				_, err := all[0].TakeOver(patient(t), redundancy.TakeOverRequest{ClosePools: c.closePools})
				return err == nil
			})
			eventually(t, "a recovery", all[0].recovering)
			if c.returns {
				all[1].back()
			} else {
				eventually(t, "the removal", func() bool { return all[0].RemoveNode(patient(t), all[1].id) == nil })
			}
			eventually(t, "the end of the claim", func() bool { return all[0].taker.Claim() == nil })
			all[0].wantRecovery(!c.returns || c.closePools)
		})
	}
}

// A removed node cannot verify the members after they have replaced their authority.
func TestAuthority_P1_ARemovedNodeKnowsThatItIsOutdated(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 3)
	removed := all[2]
	_ = removed.kill()
	eventually(t, "the removal", func() bool { return all[0].RemoveNode(patient(t), removed.id) == nil })
	if err := all[0].AddAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	if err := all[0].RetireAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	_ = all[1].kill() // The remaining member has no quorum either.
	removed.back()
	eventually(t, "the finding", removed.former.Outdated)
	if all[0].former.Outdated() {
		t.Error("a member takes itself for outdated")
	}
}

// An image that lacks leases of the backup must stop, even before the restored cluster has a client.
func TestRevive_P1_StopsAnImageFromBeforeTheBackup(t *testing.T) {
	t.Parallel()
	old, m := found(t), newMember(t, "new")
	eventually(t, "a record of the quorum", func() bool { return old.former.Served() != 0 })
	setBack := old.image()
	for i := range 100 {
		old.mustPropose(bind(i))
	}
	backup := stateOf(t, old)
	_ = old.kill()
	pass(3 * time.Second)
	if _, err := Revive(m.dir, m.info, nil, backup); err != nil {
		t.Fatal(err)
	}
	m.start()
	m.mustPropose(storage.Tick{})
	pass(2 * time.Second)
	setBack()
	old.back()
	old.stopsBecause("replaced by a restored one")
	m.mustPropose(renewal(0))
}

// The leader dies while it removes the other node, which is then the survivor.
func TestTakeOver_CancelsTheRemovalOfTheSurvivor(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	for _, m := range all {
		m.memberChanges.removing.Add(1) // Nobody completes the removal.
	}
	survivor := all[1]
	survivor.mustPropose(storage.DrainNode{ID: survivor.id, Drained: true, Cause: storage.DrainForRemoval})
	eventually(t, "the drain", func() bool { return survivor.drainCause(survivor.id) == storage.DrainForRemoval })
	_ = all[0].kill()
	survivor.takesOver()
	eventually(t, "the end of the removal", func() bool { return survivor.drainCause(survivor.id) != storage.DrainForRemoval })
}

// A returning node can get cluster time from the survivor before it sees the claim. That does not make it a
// node that has been serving, so it does not stop the survivor as a copy.
func TestTakeOver_AReturningNodeHasNotBeenServing(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	survivor, returning := all[0], all[1]
	eventually(t, "a record of the quorum", func() bool { return survivor.former.Served() != 0 })
	setBack := survivor.image()
	returning.mustPropose(bind(0))
	returning.awaitMarkOf(survivor)
	_, _ = returning.kill(), survivor.kill()
	setBack()
	survivor.back()
	survivor.takesOver()
	term := survivor.raft.CurrentTerm()
	_ = survivor.kill() // This fixes the order in which time and claim arrive.
	returning.back()
	returning.clusterClock.ObserveLeader(term, 1, returning.machineClock.Now())
	survivor.back()
	returning.stopsBecause("n1 continues without the data")
	if r := survivor.mustPropose(renewal(1)); r.Refusal != storage.Granted || !survivor.Serving() {
		t.Errorf("got the refusal %q and the trouble %q, want a survivor that renews", r.Detail, survivor.trouble())
	}
}
