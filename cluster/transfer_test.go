package cluster

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/members"
	"port67/storage"
)

// The leader twice tries to transfer to a node that does not take over, while it loses its quorum. When the
// faults are over, the cluster commits again, whichever node leads.
func TestTransfer_ToNodesThatDoNotTakeOver_G15(t *testing.T) {
	silent := []string{"is not responding", "is not responding"}
	for _, item := range []struct {
		name string
		// befall injects a fault into the node that is to take over.
		befall func(t *testing.T, c *trio, leader, target *seat)
		says   []string // the errors of the first and the second transfer; none: the transfer may succeed
	}{
		{"well", func(*testing.T, *trio, *seat, *seat) {}, nil},
		{"cut off", func(_ *testing.T, c *trio, leader, target *seat) {
			c.sever(leader, target, false)
		}, silent},
		{"hangs", hangs, silent},
		{"slow", func(_ *testing.T, c *trio, _, target *seat) { c.delay(target, time.Second) }, silent},
		{"far behind, and catching up", func(t *testing.T, c *trio, leader, target *seat) {
			farBehind(t, c, leader, []*seat{target, c.third(leader, target)})
			c.delay(target, 100*time.Millisecond)
			for i := range 500 {
				leader.must(bind(1000 + i))
			}
		}, []string{"entries behind", "entries behind"}},
		{"dies when it is told", func(_ *testing.T, c *trio, leader, target *seat) {
			leader.wire.onTimeoutNow = func() { c.sever(leader, target, false) }
		}, []string{"did not take over", "is not responding"}},
		{"is a candidate", func(t *testing.T, c *trio, leader, target *seat) {
			c.sever(leader, target, false)
			eventually(t, "a candidate", func() bool { return target.raft.State() == raft.Candidate })
			c.heal()
		}, nil},
	} {
		t.Run(item.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, c *trio) {
				leader, others := c.lead()
				target := others[0]
				leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
				leader.must(storage.SetConfig{Config: sample().Config})
				c.alike()
				item.befall(t, c, leader, target)
				for i := range 2 {
					err := leader.resigner.transfer(target.id)
					if item.says == nil && err != nil && !errors.Is(err, errNotLeader) {
						t.Errorf("not handed over: %v", err)
					}
					if item.says != nil && (err == nil || !strings.Contains(err.Error(), item.says[i])) {
						t.Errorf("%v, want to hear that it %s", err, item.says[i])
					}
				}
				if item.says == nil {
					leader, others = target, []*seat{leader, c.third(leader, target)}
					eventually(t, "the chosen one leads", func() bool { return leader.raft.State() == raft.Leader })
				}
				c.sever(leader, others[0], false)
				c.sever(leader, others[1], false)
				eventually(t, "no leader", func() bool { return leader.raft.State() != raft.Leader })
				target.logs.open()
				c.heal()
				next, _ := c.lead()
				next.must(bind(7))
				c.alike()
			})
		})
	}
}

// A short stall during a requested transfer does not fail the request.
func TestTransfer_SurvivesAStall(t *testing.T) {
	for _, lost := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, c *trio) {
			leader, others := c.lead()
			leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
			c.alike()
			leader.wire.onTimeoutNow = sync.OnceFunc(func() {
				if lost {
					c.sever(leader, others[0], false)
					time.AfterFunc(time.Millisecond, c.heal)
					return
				}
				<-time.After(leader.resigner.timing.silence() + time.Millisecond)
			})
			if err := leader.resigner.insist(others[0].id); err != nil && !errors.Is(err, errNotLeader) {
				t.Errorf("the first call was lost: %t; not handed over: %v", lost, err)
			}
			eventually(t, "the chosen one leads", func() bool { return others[0].raft.State() == raft.Leader })
		})
	}
}

// hangs makes a node's disk hang, and gives it an entry to write.
func hangs(t *testing.T, _ *trio, leader, target *seat) {
	target.logs.close()
	leader.must(bind(1))
	eventually(t, "a write that hangs", func() bool { return target.logs.waits() > 0 })
}

// The library waits for the replication to the successor before it hands over, and accepts no entry meanwhile.
// So a call that is held back until the next entry would use up the time of the transfer.
func TestTransfer_WhileEntriesArrive(t *testing.T) {
	for round := range 20 {
		inVirtualTime(t, func(t *testing.T, c *trio) {
			leader, others := c.lead()
			leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
			c.alike()
			c.delay(others[0], 2*time.Millisecond)
			ctx, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			clients.Go(func() {
				for ; ctx.Err() == nil; <-time.After(time.Millisecond) {
					_ = leader.apply(bind(1)) // The transfer refuses some.
				}
			})
			<-time.After(time.Duration(50+round) * time.Millisecond)
			if err := leader.resigner.transfer(others[0].id); err != nil {
				t.Errorf("round %d: %v", round, err)
			}
		})
	}
}

// A node that was down for a minute gets entries as soon as it is back, not after the library's backoff of
// ten seconds. Until then the cluster may have no majority.
func TestReturn_IsFedAtOnce_G17(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		leader.must(storage.SetConfig{Config: sample().Config})
		for i := range 5 { // The library's next attempt may be near by chance.
			c.sever(others[0], leader, false)
			c.sever(others[0], others[1], false)
			<-time.After(time.Minute + time.Duration(i)*time.Second)
			leader.must(bind(i))
			c.heal()
			back := time.Now()
			eventually(t, "the last entry", func() bool { return others[0].has(bind(i)) })
			if took := time.Since(back); took > time.Second {
				t.Errorf("fed %v after it was back, want it within a second", took)
			}
		}
	})
}

// stuck makes the library itself hand over to a hung node twice while the leader loses its quorum, until the
// library is stuck. The old leader then leads again, but refuses all proposals.
func stuck(t *testing.T, c *trio) (leader *seat, others []*seat) {
	t.Helper()
	for range 50 {
		leader, others = c.lead()
		target := others[0]
		target.logs.close()
		if err := leader.apply(storage.Tick{}); err != nil {
			continue // Deposed, on a busy machine.
		}
		_ = leader.handOver(target)
		eventually(t, "another transfer", func() bool {
			return !errors.Is(leader.handOver(target), raft.ErrLeadershipTransferInProgress)
		})
		c.sever(leader, others[1], false)
		eventually(t, "no leader", func() bool { return leader.raft.State() != raft.Leader })
		target.logs.open() // The answer arrives when nothing is waiting to continue the transfer.
		c.heal()
		eventually(t, "the same leader", func() bool {
			for _, s := range others {
				_ = s.handOver(leader)
			}
			return leader.raft.State() == raft.Leader
		})
		if errors.Is(leader.apply(storage.Tick{}), raft.ErrLeadershipTransferInProgress) {
			return leader, others
		}
	}
	t.Fatal("the library survives it: this guard has no case any more")
	return nil, nil
}

// handOver makes the library transfer leadership, without any guard.
func (s *seat) handOver(to *seat) error {
	id := raft.ServerID(to.id)
	return s.raft.LeadershipTransferToServer(id, members.RaftAddr(storage.NodeID(id), string(id))).Error()
}

func TestStandstill_ALeaderThatCommitsNothingEnds_G16(t *testing.T) {
	withTrio(t, func(t *testing.T, c *trio) {
		leader, others := stuck(t, c)
		leader.gauge.Led(0, false)
		leader.timing.ElectionTimeout /= 2 // This also shortens the test.
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		for _, s := range others {
			go func() {
				if err := s.resigner.watchCommits(ctx); errors.Is(err, errStalled) {
					t.Errorf("%s ends, which does not lead: %v", s.id, err)
				}
			}()
		}
		if err := leader.resigner.watchCommits(ctx); !errors.Is(err, errStalled) {
			t.Fatalf("%v, want to hear that it commits nothing", err)
		}
		leader.end()
		next, _ := c.lead(leader)
		if err := next.apply(storage.Tick{}); err != nil {
			t.Errorf("the next leader: %v", err)
		}
	})
}

// A snapshot that a node installs slowly is sent only once. After three attempts the node would count as
// stuck.
func TestG5_ASlowRestoreIsWaitedFor(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		slow := others[0]
		leader.must(storage.Found{ClusterID: "c", Node: storage.Node{ID: leader.id, Level: storage.Level}})
		leader.must(storage.SetConfig{Config: sample().Config})
		c.alike()
		farBehind(t, c, leader, others)
		c.sever(leader, slow, false)
		c.sever(others[1], slow, false)
		leader.must(bind(300))
		settings := leader.raft.ReloadableConfig()
		settings.TrailingLogs = 0
		if err := errors.Join(leader.raft.ReloadConfig(settings), leader.raft.Snapshot().Error()); err != nil {
			t.Fatal(err)
		}
		slow.fsm.close()
		before := leader.wire.installs.Load()
		c.heal()
		eventually(t, "a snapshot on its way", func() bool { return slow.fsm.waits() > 8*time.Second })
		slow.fsm.open()
		eventually(t, "the last entry", func() bool { return slow.has(bind(300)) })
		if n := leader.wire.installs.Load() - before; n != 1 {
			t.Errorf("the snapshot was sent %d times, want once", n)
		}
	})
}

// A leader whose proposer waits for a lock answers all calls, and does not know that anything is waiting.
func TestStandstill_L1_ALeaderThatIsTooStuckToNoticeIsReplaced(t *testing.T) {
	t.Parallel()
	leader, others := leaderOf(t, three(t))
	leader.data.space.mu.Lock()
	defer leader.data.space.mu.Unlock()
	others[0].mustPropose(bind(1))
	if got := others[0].Leader(); got == leader.id {
		t.Errorf("the stuck node %s still leads", got)
	}
}

// After a power cut, the resolvers may be waiting for an address.
func TestDialer_L1_TheAddressOfANameIsStored(t *testing.T) {
	t.Parallel()
	first, second := found(t), newMember(t, "n2")
	second.info.PeerAdvertise = strings.Replace(second.info.PeerListen, "127.0.0.1", "localhost", 1)
	token, err := first.CreateToken(patient(t), time.Hour)
	if err == nil {
		err = Join(patient(t), second.dir, second.info, first.info.PeerListen, token)
	}
	if err != nil {
		t.Fatal(err)
	}
	second.start()
	eventually(t, "the stored address", func() bool {
		content, _ := first.data.folder.ReadFile(fileAddresses)
		return string(content) == `{"localhost":"127.0.0.1"}`
	})
}
