package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// replaceLeader cuts the leader off, and returns how long the others need to elect one of them and how many
// terms they use. Each call between them takes the time delay.
func replaceLeader(t *testing.T, c *trio, delay time.Duration) (took time.Duration, terms uint64) {
	t.Helper()
	leader, others := c.lead()
	pass(time.Second)
	for _, s := range others {
		go func() { _ = s.raft.watchLeader(t.Context(), s.timing.silence()) }()
		c.delay(s, delay)
		c.sever(leader, s, false)
	}
	began, term := time.Now(), leader.raft.CurrentTerm()
	for others[0].raft.State() != raft.Leader && others[1].raft.State() != raft.Leader {
		pass(10 * time.Millisecond)
	}
	return time.Since(began), others[0].raft.CurrentTerm() - term
}

func TestG24_DeadLeaderIsReplacedSoon(t *testing.T) {
	var all []time.Duration
	for range 15 {
		inVirtualTime(t, func(t *testing.T, c *trio) {
			t.Helper()
			took, _ := replaceLeader(t, c, 0)
			all = append(all, took)
		})
	}
	if slices.Sort(all); all[len(all)/2] > 650*time.Millisecond {
		t.Errorf("elections after %v, want a median of at most 650 ms", all)
	}
}

func TestG25_TwoCandidatesDoNotSplitTheVote(t *testing.T) {
	for _, delay := range []time.Duration{time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond} {
		for range 20 {
			inVirtualTime(t, func(t *testing.T, c *trio) {
				t.Helper()
				if took, terms := replaceLeader(t, c, delay); terms != 1 || took > time.Second {
					t.Errorf("calls take %v: a leader after %v and %d terms, want one term and at most 1s", delay, took, terms)
				}
			})
		}
	}
}

// A rival that asks for pre-votes, but never stands, must not prevent an election.
func TestG25_RivalThatCannotWinOnlyDelays(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *trio) {
		t.Helper()
		leader, others := c.lead()
		for _, s := range others {
			s.raft.candidates.note("n0", leader.raft.CurrentTerm()+1) // It comes before all.
		}
		if took, _ := replaceLeader(t, c, 0); took < 500*time.Millisecond || took > 1200*time.Millisecond {
			t.Errorf("a leader after %v, want 0.5s to 1.2s", took)
		}
	})
}

// The leader falls silent at each moment between two looks of the follower.
func TestG24_FollowerNoticesEverySilenceInTime(t *testing.T) {
	for lives := time.Second; lives < 2*time.Second; lives += 20 * time.Millisecond {
		inVirtualTime(t, func(t *testing.T, c *trio) {
			t.Helper()
			leader, others := c.lead()
			watcher := others[0].raft
			go func() { _ = watcher.watchLeader(t.Context(), leader.timing.silence()) }()
			for began := time.Now(); time.Since(began) < lives; pass(10 * time.Millisecond) {
				if err := leader.raft.Barrier(0).Error(); err != nil {
					t.Fatal(err)
				}
			}
			c.sever(leader, others[0], false)
			pass(leader.timing.silence() * 5 / 4)
			if watcher.State() != raft.Candidate {
				t.Errorf("cut off after %v: still a follower after %v of silence", lives, time.Since(watcher.LastContact()))
			}
		})
	}
}
