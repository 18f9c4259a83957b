package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage"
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
	for _, m := range all {
		eventually(t, m.info.Name+" sees all voters", func() bool {
			return len(m.members.Voters()) == len(all) && m.taker.Claim() == nil && m.taker.Saved()
		})
	}
}

// takesOver repeats the command until the absent nodes have been silent for long enough.
func (m *member) takesOver() {
	m.t.Helper()
	var last string
	eventually(m.t, m.info.Name+" takes over", func() bool {
		_, _, err := m.TakeOver(patient(m.t), true, false)
		if refusal := fmt.Sprint(err); refusal != last {
			m.t.Log("take-over:", refusal)
			last = refusal
		}
		if err != nil && !strings.Contains(err.Error(), "majority") && !strings.Contains(err.Error(), "other nodes") {
			m.t.Fatal(err)
		}
		return err == nil
	})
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

func TestTakeOver_RefusedForAMinorityAndAMajority(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 3)
	refusedBecause := func(why string) {
		eventually(t, "a refusal because "+why, func() bool {
			_, _, err := all[0].TakeOver(patient(t), false, false)
			if !errors.Is(err, storage.ErrRefused) {
				t.Fatalf("got %v, want a refusal", err)
			}
			return strings.Contains(err.Error(), why)
		})
	}
	refusedBecause("3 of 3 voters answer")
	_, _ = all[1].kill(), all[2].kill()
	refusedBecause("only 1 of 3 voters answers, and n2 and n3 may have acknowledged leases")
}

// Neither log overwrites the other, and both nodes stop serving.
func TestTakeOver_BothSides(t *testing.T) {
	t.Parallel()
	all := clusterOf(t, 2)
	_ = all[1].kill()
	all[0].takesOver()
	all[0].mustPropose(bind(0))
	_ = all[0].kill()
	all[1].back()
	if _, _, err := all[1].TakeOver(patient(t), false, false); !strings.Contains(fmt.Sprint(err), "n1 may have taken over") {
		t.Fatalf("after a restart: got %v, want a refusal", err)
	}
	all[1].takesOver()
	all[1].mustPropose(bind(1))
	all[0].back()
	pass(3 * time.Second) // Without the claims, the higher term would have won by now.
	for i, m := range all {
		eventually(t, m.info.Name+" stops serving", func() bool { return strings.HasPrefix(m.trouble(), "both sides") })
		if !slices.ContainsFunc(m.Status().Members, func(s MemberStatus) bool { return s.Split }) {
			t.Errorf("%s: no member of the status is marked as split", m.info.Name)
		}
		m.Read(func(v storage.View) {
			if _, has := v.Lease(bind(1 - i).Addr); has {
				t.Errorf("n%d has applied the log of the other side", i+1)
			}
		})
	}
	_, _ = all[0].kill(), all[1].kill()
	if all[0].back(); all[0].Serving() {
		t.Error("n1 serves again after a restart")
	}
}
