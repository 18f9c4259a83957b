package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/transport"
	"port67/storage"
	"port67/test/bulk"
)

// TestContract_P2 shows that the Raft library, with this package's settings and guards, behaves as its model
// in test/sim/raftlog.go may. TestContract in that package checks the same items for the model.
func TestContract_P2(t *testing.T) {
	for _, item := range []struct {
		name string
		show func(t *testing.T, c *trio, leader *seat, others []*seat)
	}{
		{"not leader", notLeader},
		{"leader unknown", leaderUnknown},
		{"enqueue timed out", enqueueTimedOut},
		{"leadership lost while the entry later commits", lostAndCommitted},
		{"leadership lost and the entry never commits", lostForGood},
		{"committed but the answer lost", answerLost},
		{"the same command committed twice", committedTwice},
		{"two nodes that believe they lead", twoLeaders},
		{"follower arbitrarily behind", farBehind},
		{"fresh leader whose replica is behind until a barrier", freshLeader},
		{"snapshot at any index", snapshotAnywhere},
		{"restore from an old snapshot plus replay", restoreAndReplay},
		{"membership change between any two entries", membersBetween},
	} {
		t.Run(item.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, c *trio) {
				leader, others := c.lead()
				leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
				leader.must(storage.SetConfig{Config: sample().Config})
				c.alike()
				item.show(t, c, leader, others)
				c.heal()
				c.lead()
				c.alike()
			})
		})
	}
}

func notLeader(t *testing.T, _ *trio, _ *seat, others []*seat) {
	if err := others[0].apply(bind(1)); !errors.Is(err, raft.ErrNotLeader) {
		t.Errorf("a follower says %v", err)
	}
}

func leaderUnknown(t *testing.T, c *trio, leader *seat, others []*seat) {
	alone := others[0]
	c.sever(alone, leader, false)
	c.sever(alone, others[1], false)
	eventually(t, "no leader known", func() bool { _, id := alone.raft.LeaderWithID(); return id == "" })
	if err := alone.apply(bind(1)); !errors.Is(err, raft.ErrNotLeader) {
		t.Errorf("a node that knows no leader says %v", err)
	}
}

func enqueueTimedOut(t *testing.T, c *trio, leader *seat, _ []*seat) {
	leader.logs.close() // The library's loop hangs while it writes an entry that is not a command (G22).
	first := make(chan error, 1)
	go func() { first <- leader.raft.Barrier(enqueueMax).Error() }()
	eventually(t, "a write that hangs", func() bool { return leader.logs.waits() > 0 })
	_, err := leader.proposer.commitEntry(t.Context(), []storage.Command{bind(2)})
	if !errors.Is(err, storage.ErrNoLeader) {
		t.Errorf("behind a full queue: %v, want to hear that nothing happened", err)
	}
	leader.logs.open()
	<-first
	c.lead()
	c.alike()
	if leader.has(bind(2)) {
		t.Error("what was never taken in was committed")
	}
}

// lostAndCommitted: the entry reaches a follower, but the answer is lost.
func lostAndCommitted(t *testing.T, c *trio, leader *seat, others []*seat) {
	c.sever(leader, others[1], false)
	c.sever(others[0], leader, true)
	if _, err := leader.proposer.commitEntry(t.Context(), []storage.Command{bind(1)}); !errors.Is(err, storage.ErrUnknown) {
		t.Fatalf("leadership lost: %v, want ErrUnknown", err)
	}
	next, _ := c.lead(leader)
	if next != others[0] || !next.has(bind(1)) {
		t.Errorf("%s leads, and the entry is committed: %t; want it from %s", next.id, next.has(bind(1)), others[0].id)
	}
}

// lostForGood: the entry reaches no follower, and another entry replaces it.
func lostForGood(t *testing.T, c *trio, leader *seat, others []*seat) {
	c.sever(leader, others[0], false)
	c.sever(leader, others[1], false)
	if _, err := leader.proposer.commitEntry(t.Context(), []storage.Command{bind(1)}); !errors.Is(err, storage.ErrUnknown) {
		t.Fatalf("leadership lost: %v, want ErrUnknown", err)
	}
	next, _ := c.lead(leader)
	next.must(bind(2))
	c.heal()
	eventually(t, "the next leader's entry", func() bool { return leader.has(bind(2)) })
	if leader.has(bind(1)) {
		t.Error("an entry that got nowhere was committed")
	}
}

// answerLost: the other nodes have applied the entry, but its proposer has stopped waiting.
func answerLost(t *testing.T, _ *trio, leader *seat, others []*seat) {
	leader.fsm.close()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := leader.proposer.commitEntry(ctx, []storage.Command{bind(1)}); !errors.Is(err, storage.ErrUnknown) {
		t.Errorf("given up: %v, want ErrUnknown", err)
	}
	eventually(t, "committed", func() bool { return others[0].has(bind(1)) })
	leader.fsm.open()
}

func committedTwice(t *testing.T, c *trio, leader *seat, others []*seat) {
	answerLost(t, c, leader, others)
	again := leader.must(bind(1)) // Propose does the same when the result of a command is unknown (G8).
	if !leader.has(bind(1)) || again.Lease.Addr != bind(1).Addr {
		t.Errorf("the second time: %+v", again)
	}
	if n := leader.count(func(c storage.Command) bool { b, ok := c.(storage.Bind); return ok && b.Addr == bind(1).Addr }); n != 2 {
		t.Errorf("the command stands %d times in the log, want twice", n)
	}
}

// count returns the number of commands in the log that match such.
func (s *seat) count(such func(storage.Command) bool) (n int) {
	last, _ := s.logs.LastIndex()
	for i := uint64(1); i <= last; i++ {
		var l raft.Log
		if s.logs.GetLog(i, &l) != nil || l.Type != raft.LogCommand {
			continue
		}
		e, err := logcodec.Decode(l.Data)
		if err != nil {
			s.of.t.Fatal(err)
		}
		for _, c := range e.Commands {
			if such(c) {
				n++
			}
		}
	}
	return n
}

// twoLeaders: a leader whose disk hangs cannot even notice that it is deposed. It stays silent in the
// meantime (G3), because otherwise no node would depose it.
func twoLeaders(t *testing.T, c *trio, leader *seat, _ []*seat) {
	leader.logs.close()
	stale := make(chan error, 1)
	go func() { stale <- leader.raft.Barrier(enqueueMax).Error() }()
	next, _ := c.lead(leader)
	next.must(bind(2))
	if leader.raft.State() != raft.Leader || next.raft.CurrentTerm() <= leader.raft.CurrentTerm() {
		t.Errorf("the stale leader is %v of term %d, the other of term %d", leader.raft.State(), leader.raft.CurrentTerm(),
			next.raft.CurrentTerm())
	}
	leader.logs.open()
	if err := <-stale; err == nil {
		t.Error("a deposed leader committed an entry")
	}
}

func farBehind(t *testing.T, c *trio, leader *seat, others []*seat) {
	c.sever(leader, others[0], false)
	c.sever(others[1], others[0], false)
	before := others[0].replica.position().index
	for i := range 300 {
		leader.must(bind(i))
	}
	if now := others[0].replica.position().index; now != before {
		t.Errorf("a follower that is cut off went from entry %d to %d", before, now)
	}
	c.heal()
	eventually(t, "the last entry", func() bool { return others[0].has(bind(299)) })
}

func freshLeader(t *testing.T, c *trio, leader *seat, others []*seat) {
	for _, s := range others {
		s.fsm.close()
	}
	leader.must(bind(1))
	c.sever(leader, others[0], false)
	c.sever(leader, others[1], false)
	var next *seat
	eventually(t, "another leader", func() bool {
		i := slices.IndexFunc(others, func(s *seat) bool { return s.raft.State() == raft.Leader })
		if i >= 0 {
			next = others[i]
		}
		return i >= 0
	})
	if next.has(bind(1)) {
		t.Fatal("the replica is not behind")
	}
	for _, s := range others {
		s.fsm.open()
	}
	if eventually(t, "the beginning of a leadership", func() bool { return next.Node.startTerm(t.Context()) }); !next.has(bind(1)) {
		t.Error("a leadership has begun, and what was committed before is not applied")
	}
}

func snapshotAnywhere(t *testing.T, _ *trio, leader *seat, _ []*seat) {
	for i := range 20 {
		leader.must(bind(i))
		future := leader.raft.Snapshot()
		if err := future.Error(); err != nil {
			t.Fatal(err)
		}
		meta, from, err := future.Open()
		if err != nil || meta.Index != leader.raft.AppliedIndex() {
			t.Fatalf("snapshot of entry %d, want %d: %v", meta.Index, leader.raft.AppliedIndex(), err)
		}
		state, err := storage.Restore(from)
		if err != nil || storage.ViewOf(state).Digest() != leader.digest() {
			t.Errorf("the snapshot of entry %d is of another state: %v", meta.Index, err)
		}
	}
}

func restoreAndReplay(t *testing.T, c *trio, leader *seat, others []*seat) {
	leader.must(bind(1))
	c.alike()
	if err := others[0].raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	for i := range 50 {
		leader.must(bind(2 + i))
	}
	c.alike()
	id := string(others[0].id)
	others[0].end()
	others[0].begin(id)
	if !others[0].has(bind(1)) || others[0].has(bind(51)) {
		t.Error("it did not begin with its snapshot")
	}
	eventually(t, "replay", func() bool { return others[0].has(bind(51)) })
}

func membersBetween(t *testing.T, _ *trio, leader *seat, others []*seat) {
	id := raft.ServerID(others[0].id)
	addr := members.RaftAddr(others[0].id, string(id))
	for i, change := range []func() raft.IndexFuture{
		func() raft.IndexFuture { return leader.raft.RemoveServer(id, 0, 0) },
		func() raft.IndexFuture { return leader.raft.AddNonvoter(id, addr, 0, 0) },
		func() raft.IndexFuture { return leader.raft.AddVoter(id, addr, 0, 0) },
	} {
		leader.must(bind(2 * i))
		future := change()
		before := leader.replica.position().index
		leader.must(bind(2*i + 1))
		if err := future.Error(); err != nil || future.Index() != before+1 {
			t.Errorf("change %d is entry %d, the command before it %d: %v", i, future.Index(), before, err)
		}
	}
}

// TestAppendEntries_NoMoreThanArrivesInTime: the library tolerates calls with fewer entries than it asked
// for.
func TestAppendEntries_NoMoreThanArrivesInTime(t *testing.T) {
	bulk.Postpone(t)
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		c.alike()
		c.sever(leader, others[0], false)
		c.sever(others[1], others[0], false)
		entries := make([]*raft.Log, 7)
		for i := range entries {
			leader.must(storage.SetConfig{
				Expected: uint64(i), Config: sample().Config, Source: strings.Repeat("#", transport.CallOctets*2/5),
			})
			entries[i] = new(raft.Log)
			if err := leader.logs.GetLog(leader.raft.LastIndex(), entries[i]); err != nil {
				t.Fatal(err)
			}
		}
		if n := len(entries[0].Data) + len(entries[1].Data); n > transport.CallOctets || n+len(entries[2].Data) <= transport.CallOctets {
			t.Errorf("two entries have %d octets, want what fits into one call, and a third one not", n)
		}
		c.heal()
		c.alike()
	})
}

// If a leader applied the time limit of a small entry to a large one, it would resend the entry forever,
// commit nothing, and exit (G21, G16).
func TestAppendEntries_ALargeEntryHasTheTimeThatASlowLinkNeeds_G21(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, _ := c.lead()
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		c.alike()
		c.narrowTo(128 << 10) // At this rate the entry takes half a minute.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		committed := make(chan error, 1)
		go func() {
			leader.gauge.Sent(time.Now())
			committed <- leader.apply(storage.SetConfig{Config: sample().Config, Source: strings.Repeat("#", 4<<20)})
			cancel()
		}()
		if err := leader.resigner.watchCommits(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("%v, want that the entry is committed", err)
		}
		if err := <-committed; err != nil {
			t.Error(err)
		}
	})
}
