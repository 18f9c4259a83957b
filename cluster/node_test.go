package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"port67/storage"
)

func TestNode_FoundsAloneAndProposes(t *testing.T) {
	t.Parallel()
	m := found(t)
	if r := m.mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
	eventually(t, "anchor", func() bool { _, ok := m.Upper(); return ok })
	if !m.InTouch() {
		t.Error("a leader is not in touch with itself")
	}
	m.reporter.offerIndex.Store(m.replica.position().index + 1_000_000)
	if m.InTouch() {
		t.Error("in touch with a state that is a million entries old")
	}
	m.reporter.offerIndex.Store(0)
	if err := m.Barrier(patient(t)); err != nil {
		t.Error(err)
	}
}

func TestNode_ThreeAgreeAndSurviveTheLeader(t *testing.T) {
	t.Parallel()
	members := three(t)
	for i, m := range members {
		if r := m.mustPropose(bind(i)); r.Refusal != storage.Granted {
			t.Errorf("Bind on %s: refused (%d) %s", m.info.Name, r.Refusal, r.Detail)
		}
	}
	leader, others := leaderOf(t, members)
	if err := leader.kill(); err != nil {
		t.Fatal(err)
	}
	for i, m := range others {
		if r := m.mustPropose(bind(10 + i)); r.Refusal != storage.Granted {
			t.Errorf("Bind on %s: refused (%d) %s", m.info.Name, r.Refusal, r.Detail)
		}
	}
	leader.relisten()
	leader.start()
	eventually(t, "caught up", func() bool {
		return leader.replica.position().index >= others[0].replica.position().index
	})
	var digests [][32]byte
	eventually(t, "digests agree", func() bool {
		digests = nil
		for _, m := range members {
			digests = append(digests, m.Status().Digest)
		}
		return digests[0] == digests[1] && digests[1] == digests[2]
	})
}

func TestNode_EveryAckedLeaseSurvivesAllNodesAtOnce_P2(t *testing.T) {
	t.Parallel()
	members := three(t)
	for i := range 30 {
		if r := members[i%3].mustPropose(bind(i)); r.Refusal != storage.Granted {
			t.Fatalf("Bind: refused (%d) %s", r.Refusal, r.Detail)
		}
	}
	for _, m := range members {
		_ = m.kill()
	}
	for _, m := range members {
		m.relisten()
	}
	for _, m := range members {
		m.start()
	}
	for _, m := range members {
		if err := m.Barrier(patient(t)); err != nil {
			t.Fatal(err)
		}
		for i := range 30 {
			c := bind(i)
			m.Read(func(v storage.View) {
				if l, ok := v.Lease(c.Addr); !ok || l.Client != c.Client.Key {
					t.Errorf("%s: lease of %s is gone", m.info.Name, c.Addr)
				}
			})
		}
	}
}

func TestPropose_BatchesWhatQueues(t *testing.T) {
	t.Parallel()
	members := three(t)
	_, followers := leaderOf(t, members)
	for _, m := range []*member{members[0], followers[0]} {
		before := m.raft.LastIndex()
		const count = 400
		var wg sync.WaitGroup
		for i := range count {
			wg.Add(1)
			go func() {
				defer wg.Done()
				if r := m.mustPropose(bind(i)); r.Refusal != storage.Granted {
					t.Errorf("Bind %d: refused (%d) %s", i, r.Refusal, r.Detail)
				}
			}()
		}
		wg.Wait()
		if entries := m.raft.LastIndex() - before; entries > count/2 {
			t.Errorf("%d proposals took %d entries; nothing was batched", count, entries)
		}
	}
}

func TestProposeAll_SharesEntriesAndKeepsTheOrderOfResults(t *testing.T) {
	t.Parallel()
	leader, followers := leaderOf(t, three(t))
	var commands []storage.Command
	for i := range 400 {
		commands = append(commands, bind(i))
	}
	commands = append(commands, nil) // No feature level has this command.
	for _, m := range []*member{leader, followers[0]} {
		before := leader.raft.LastIndex()
		results, err := m.ProposeAll(t.Context(), commands)
		if err != nil || results[400].Refusal != storage.WrongLevel {
			t.Fatalf("%v, and the last command is %v, want wrong_level", err, results[400].Refusal)
		}
		for i, r := range results[:400] {
			if want := commands[i].(storage.Bind).Addr; r.Lease.Addr != want {
				t.Fatalf("result %d is %v for %v, want %v", i, r.Refusal, r.Lease.Addr, want)
			}
		}
		if entries := leader.raft.LastIndex() - before; entries > 200 {
			t.Errorf("400 commands took %d entries, want at most 200", entries)
		}
	}
}

func TestPropose_OneAddressOneClient_P1(t *testing.T) {
	t.Parallel()
	members := three(t)
	granted := make(chan int, 30)
	var wg sync.WaitGroup
	for i := range 30 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			c := bind(i)
			c.Addr = bind(7).Addr
			if r := members[i%3].mustPropose(c); r.Refusal == storage.Granted {
				granted <- i
			}
		}()
	}
	wg.Wait()
	if n := len(granted); n != 1 {
		t.Errorf("%d clients got one address", n)
	}
}

func TestPropose_NoQuorumNoCommit_P10(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	for _, m := range others {
		_ = m.kill()
	}
	eventually(t, "stepping down", func() bool { return !leader.leader.current().ready })
	before := leader.raft.LastIndex()
	// A deadline that passes just while the proposer looks for a leader gives ErrUnknown.
	err := storage.ErrUnknown
	for attempt := 0; attempt < 3 && errors.Is(err, storage.ErrUnknown); attempt++ {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err = leader.Propose(ctx, bind(1))
		cancel()
	}
	if !errors.Is(err, storage.ErrNoLeader) {
		t.Errorf("Propose: got %v, want ErrNoLeader", err)
	}
	if after := leader.raft.LastIndex(); after != before {
		t.Errorf("the log has grown from index %d to %d without a quorum", before, after)
	}
	if s := leader.Status(); s.FailureTolerance != -1 {
		eventually(t, "quorum gone in Status", func() bool { return leader.Status().FailureTolerance == -1 })
	}
	others[0].relisten()
	others[0].start()
	if r := leader.mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind after one is back: refused (%d) %s", r.Refusal, r.Detail)
	}
}

func TestPropose_OverloadedIsToldAtOnce(t *testing.T) {
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	for _, m := range others {
		_ = m.kill()
	}
	eventually(t, "stepping down", func() bool { return !leader.leader.current().ready })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i := range queueMax + 2*batchMax {
		if _, err := leader.proposer.enqueue(ctx, bind(i), false); err != nil {
			if !errors.Is(err, storage.ErrOverloaded) {
				t.Errorf("enqueue: %v", err)
			}
			return
		}
	}
	t.Error("the queue has no end")
}

func TestBarrier_ReadsWhatOthersWrote(t *testing.T) {
	t.Parallel()
	members := three(t)
	for i := range 20 {
		c := bind(i)
		members[i%3].mustPropose(c)
		reader := members[(i+1)%3]
		if err := reader.Barrier(patient(t)); err != nil {
			t.Fatal(err)
		}
		reader.Read(func(v storage.View) {
			if _, ok := v.Lease(c.Addr); !ok {
				t.Errorf("%s read past a lease that %s had committed", reader.info.Name, members[i%3].info.Name)
			}
		})
	}
}

func TestExtend_RaisesABookingWithoutBeingWaitedFor(t *testing.T) {
	t.Parallel()
	members := three(t)
	_, others := leaderOf(t, members)
	c := bind(1)
	first := others[0].mustPropose(c).Lease
	if r := members[0].mustPropose(storage.AdvanceTime{By: 600, Author: "test"}); r.Refusal != storage.Granted {
		t.Fatalf("AdvanceTime: refused (%d) %s", r.Refusal, r.Detail)
	}
	others[0].Extend(storage.Extend{Addr: c.Addr, Key: c.Client.Key})
	eventually(t, "booking raised", func() (raised bool) {
		members[0].Read(func(v storage.View) {
			l, _ := v.Lease(c.Addr)
			raised = l.Booked > first.Booked
		})
		return raised
	})
}

func TestExtend_AClaimOutlastsTheLossOfTheQuorum(t *testing.T) {
	t.Parallel()
	members := clusterOf(t, 2)
	c := bind(1)
	start := members[0].mustPropose(c).Lease.Start
	members[0].mustPropose(storage.AdvanceTime{By: 600, Author: "test"})
	if err := members[1].kill(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "leader lost", func() bool { return members[0].Leader() == "" })
	members[0].Extend(storage.Extend{Addr: c.Addr, Key: c.Client.Key, Booted: start + 300})
	members[0].Extend(storage.Extend{Addr: c.Addr, Key: c.Client.Key})
	eventually(t, "claim kept", func() bool {
		kept := members[0].proposer.flush(t.Context())
		for _, c := range kept {
			members[0].Extend(c)
		}
		return len(kept) == 1
	})
	members[1].relisten()
	members[1].start()
	eventually(t, "name claimed", func() (claimed bool) {
		members[0].Read(func(v storage.View) {
			l, _ := v.Lease(c.Addr)
			claimed = l.Claimed == start+300
		})
		return claimed
	})
}

func TestTell_ReachesTheOthers(t *testing.T) {
	t.Parallel()
	members := three(t)
	h := AnswerNotice{Client: 1 << 60, XID: 0xdeadbeef, Type: 3, GIAddr: [4]byte{10, 67, 0, 1}}
	eventually(t, "told", func() bool {
		members[1].Tell(h) // The stream may not be open yet, and notices can be lost.
		a, b := members[0].heard.all(), members[2].heard.all()
		return len(a) > 0 && len(b) > 0 && a[0] == h && b[0] == h
	})
	if own := members[1].heard.all(); len(own) != 0 {
		t.Errorf("a node told itself: %v", own)
	}
}

// The sender must notice a restart although it has nothing to tell, or its next notices would be lost, and the
// restarted node would answer those clients again.
func TestTell_ReconnectsWhileIdle(t *testing.T) {
	t.Parallel()
	members := three(t)
	h := AnswerNotice{Client: 1, XID: 2, Type: 1, Offered: [4]byte{10, 67, 1, 9}, Earlier: true}
	sender, receiver := members[1], members[2]
	sender.options.OnOffer = func() []AnswerNotice { return []AnswerNotice{h} }
	for _, restarted := range []*member{sender, receiver} {
		if err := restarted.kill(); err != nil {
			t.Fatal(err)
		}
		before := len(receiver.heard.all())
		restarted.relisten()
		restarted.start()
		eventually(t, "told", func() bool { return len(receiver.heard.all()) > before })
	}
}

// A node that was down first learns the open offers of the other nodes (design/answering.md#offers).
func TestTell_BeginsWithWhatIsOnOffer(t *testing.T) {
	t.Parallel()
	members := three(t)
	h := AnswerNotice{Client: 1, XID: 2, Type: 1, Offered: [4]byte{10, 67, 1, 9}, Earlier: true}
	m := members[1]
	if err := m.kill(); err != nil {
		t.Fatal(err)
	}
	m.options.OnOffer = func() []AnswerNotice { return []AnswerNotice{h} }
	m.relisten()
	m.start()
	eventually(t, "told", func() bool {
		return slices.Contains(members[0].heard.all(), h) && slices.Contains(members[2].heard.all(), h)
	})
}

func TestTime_UpperBoundsTheClockOfTheLog(t *testing.T) {
	t.Parallel()
	members := three(t)
	for _, m := range members {
		eventually(t, "anchor", func() bool { _, ok := m.Upper(); return ok })
	}
	for i := range 20 {
		for _, m := range members {
			m.mustPropose(bind(i))
			var clock int64
			m.Read(func(v storage.View) { clock = int64(v.Clock()) })
			if upper, ok := m.Upper(); ok && int64(upper) < clock {
				t.Fatalf("%s: upper bound %d, but the log is at %d", m.info.Name, upper, clock)
			}
		}
	}
}

func TestBuckets_AreSharedAndFollowTheLiving(t *testing.T) {
	t.Parallel()
	members := three(t)
	share := func(m *member, id storage.NodeID) int {
		for _, s := range m.Status().Members {
			if s.Node.ID == id {
				return s.Buckets
			}
		}
		return 0
	}
	for _, m := range members {
		eventually(t, m.info.Name+" has its share", func() bool { return share(members[0], m.id) >= 85 })
	}
	leader, others := leaderOf(t, members)
	_ = others[0].kill()
	eventually(t, "buckets of a dead node moved", func() bool { return share(leader, others[0].id) == 0 })
	others[0].relisten()
	others[0].start()
	eventually(t, "buckets of a returned node", func() bool { return share(leader, others[0].id) >= 85 })
}

func TestPropose_WhatCannotBeWrittenHurtsNobodyElse(t *testing.T) {
	good := &proposal{command: bind(1), done: make(chan proposalResult, 1)}
	bad := &proposal{command: nil, done: make(chan proposalResult, 1)}
	good.take()
	bad.take()
	again := encodable([]*proposal{bad, good})
	if len(again) != 1 || again[0] != good || !good.take() {
		t.Errorf("to try again: %v, want the good one, waiting", again)
	}
	if len(bad.done) != 1 || (<-bad.done).err == nil {
		t.Error("a command that cannot be written did not end with an error")
	}
}

// A single-node cluster does not wait for heartbeats, neither when it is created nor when it restarts.
func TestNode_AloneItElectsItselfAtOnce(t *testing.T) {
	t.Parallel()
	timing := quick()
	timing.ElectionTimeout = 2 * patience // A node that waits for this timeout fails the test.
	m := foundWith(t, Options{Timing: timing})
	_ = m.kill()
	m.relisten()
	m.start()
	eventually(t, "leads again", func() bool { return m.leader.current().ready })
}
