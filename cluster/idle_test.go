package cluster

import (
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
	"port67/test/testenv"
)

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }

func TestG11_IdleLeaderSendsLittle(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, _ := c.lead()
		pass(time.Second)
		term, before := leader.raft.CurrentTerm(), leader.wire.appends.Load()
		pass(time.Minute)
		// Each of two followers gets a heartbeat every 130 ms, and a repeated call every 2 s.
		if got := leader.wire.appends.Load() - before; got > 2*(462+30) {
			t.Errorf("%d calls in a minute, want at most %d", got, 2*(462+30))
		}
		if leader.raft.State() != raft.Leader || leader.raft.CurrentTerm() != term {
			t.Error("the idle leader was deposed")
		}
	})
}

// The pause that the manual states, at each moment between two heartbeats.
func TestG24_LeaderSurvivesAPause(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		term := leader.raft.CurrentTerm()
		for i := range time.Duration(30) {
			pass(time.Second + i*7*time.Millisecond)
			c.mu.Lock()
			c.late[raft.ServerID(others[0].id)], c.late[raft.ServerID(others[1].id)] = 300*time.Millisecond, 300*time.Millisecond
			c.mu.Unlock()
			pass(150 * time.Millisecond)
			c.mu.Lock()
			clear(c.late)
			c.mu.Unlock()
		}
		if leader.raft.State() != raft.Leader || leader.raft.CurrentTerm() != term {
			t.Error("pauses of 300 ms deposed the leader")
		}
	})
}

func TestVerifier_ReportsShareARound(t *testing.T) {
	for patience, want := range map[time.Duration]int{0: 2, reportsApart: 1} {
		testenv.Bubble(t, func(t *testing.T) {
			rounds := 0
			v := newVerifier(func() error { rounds++; return nil })
			go func() { _ = v.run(t.Context()) }()
			var reports sync.WaitGroup
			for range 2 {
				reports.Go(func() { _ = v.verify(t.Context(), patience) })
				pass(time.Millisecond)
			}
			if reports.Wait(); rounds != want {
				t.Errorf("with a patience of %v, two reports cause %d rounds, want %d", patience, rounds, want)
			}
		})
	}
}

func TestG11_IdlenessDelaysNothing(t *testing.T) {
	const trip = 5 * time.Millisecond
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		c.delay(others[0], trip)
		c.delay(others[1], trip)
		for name, step := range map[string]struct {
			do   func() error
			most time.Duration
		}{
			"a commit": {func() error { return leader.apply(storage.Tick{}) }, trip},
			// In virtual time, the first heartbeat begins at the moment of the question, so it proves nothing.
			"a verification": {leader.reporter.leads, 2 * trip},
		} {
			for range 20 {
				pass(3*time.Second + 7*time.Millisecond) // The library's timers are in another phase each time.
				began := time.Now()
				if err := step.do(); err != nil || time.Since(began) > step.most {
					t.Errorf("%s takes %v (%v), want at most %v", name, time.Since(began), err, step.most)
				}
				pass(50 * time.Millisecond)
				if d := leader.digest(); others[0].digest() != d || others[1].digest() != d {
					t.Errorf("the followers are behind 50 ms after %s", name)
				}
			}
		}
	})
}

func TestG11_IdleLeaderThatIsCutOffStepsDown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		pass(5 * time.Second)
		c.sever(leader, others[0], false)
		c.sever(leader, others[1], false)
		if pass(2 * leader.timing.ElectionTimeout); leader.raft.State() == raft.Leader {
			t.Error("it still leads after two election timeouts")
		}
	})
}

func TestG11_RestartedFollowerOfAnIdleLeaderAppliesItsLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		leader, others := c.lead()
		pass(4*time.Second + 200*time.Millisecond)
		others[0].end()
		others[0].begin(string(others[0].id))
		if pass(500 * time.Millisecond); others[0].digest() != leader.digest() {
			t.Error("it has not learned the commit index within half a second")
		}
	})
}
