package policy

import (
	"fmt"
	"reflect"
	"testing"

	"port67/storage"
	"port67/storage/lease"
)

func TestTickDue(t *testing.T) {
	for _, c := range []struct {
		name             string
		clock, now, next lease.Instant
		any              bool
		idle             int64
		want             bool
	}{
		{"nothing is due", 10, 20, 0, false, 0, false},
		{"something is due", 10, 20, 20, true, 0, true},
		{"later", 10, 20, 21, true, 0, false},
		{"the clock is there already", 20, 20, 20, true, 0, false},
		{"nothing was committed for a minute", 10, 20, 0, false, 60_001, true},
	} {
		if got := TickDue(c.clock, c.now, c.next, c.any, c.idle); got != c.want {
			t.Errorf("%s: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestCheckpointDue_G14(t *testing.T) {
	for _, c := range []struct {
		entries uint64
		since   int64
		want    bool
	}{{0, 1 << 40, false}, {1, 29_999, false}, {1, 30_000, true}, {4095, 0, false}, {4096, 0, true}} {
		if got := CheckpointDue(c.entries, c.since, 30_000); got != c.want {
			t.Errorf("%d entries, %d ms: %t, want %t", c.entries, c.since, got, c.want)
		}
	}
}

func TestSnapshotDue(t *testing.T) {
	limits := SnapshotLimits{Entries: 10, Octets: 1000}
	for _, c := range []struct {
		entries, octets uint64
		want            bool
	}{{9, 999, false}, {10, 0, true}, {0, 1000, true}} {
		if got := SnapshotDue(100+c.entries, 100, c.octets, 0, 1, limits); got != c.want {
			t.Errorf("%d entries, %d octets: %t, want %t", c.entries, c.octets, got, c.want)
		}
	}
}

// Three nodes whose newest snapshots have the same index take their next snapshots at different indexes.
func TestSnapshotDue_InTurn(t *testing.T) {
	newest, taken := [3]uint64{1000, 1000, 1000}, [3][]uint64{}
	for applied := uint64(1000); applied < 4000; applied++ {
		for place := range newest {
			if SnapshotDue(applied, newest[place], 0, place, 3, SnapshotLimits{Entries: 900, Octets: 1}) {
				newest[place] = applied
				taken[place] = append(taken[place], applied)
			}
		}
	}
	want := [3][]uint64{{1800, 2700, 3600}, {1500, 2400, 3300}, {1450, 2100, 3000, 3900}}
	if !reflect.DeepEqual(taken, want) {
		t.Errorf("snapshots at %v, want %v", taken, want)
	}
}

// In this test n3 has no vote. Each case is observed once per second, and changes at the fifth observation.
func TestPromotions_G10(t *testing.T) {
	learner := func(c *Cluster) { c.Members[2].Voter = false }
	for _, c := range []struct {
		name   string
		change func(m *Member)
		want   string // the seconds at which n3 should get a vote
	}{
		{"it keeps up", func(*Member) {}, "[10 11 12]"},
		{"it was behind", func(m *Member) { m.Applied -= CaughtUp + 1 }, "[]"},
		{"it was a little behind", func(m *Member) { m.Applied -= CaughtUp }, "[10 11 12]"},
		{"it was silent", func(m *Member) { m.Silent = 1001 }, "[]"},
		{"it could not be called", func(m *Member) { m.Deaf = true }, "[]"},
		{"it was in trouble", func(m *Member) { m.Trouble = "ill" }, "[]"},
		{"it is removed", func(m *Member) { m.Removed = true }, "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var p Promotions
			at := []int64{}
			for second := range int64(13) {
				now := leads(learner)
				if second == 5 {
					c.change(&now.Members[2])
				}
				for _, id := range p.Observe(now, 1000, second*1000) {
					if id != "n3" {
						t.Errorf("%s is to get a vote", id)
					}
					at = append(at, second)
				}
			}
			if got := fmt.Sprint(at); got != c.want {
				t.Errorf("gets a vote at %s, want %s", got, c.want)
			}
		})
	}
}

func TestLagDetector_G2(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(m *Member, second int64)
		want   uint64 // entries that it is behind at the end
	}{
		{"keeps up", func(*Member, int64) {}, 0},
		{"far behind", func(m *Member, _ int64) { m.Applied = 100 }, 9900},
		{"far behind, and caught up once", func(m *Member, second int64) {
			if m.Applied = 100; second == 5 {
				m.Applied = 10_000
			}
		}, 0},
		{"dead", func(m *Member, _ int64) { m.Applied, m.Silent = 100, 5000 }, 0},
		{"without a vote", func(m *Member, _ int64) { m.Applied, m.Voter = 100, false }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			var l LagDetector
			var behind map[storage.NodeID]uint64
			for second := range int64(12) {
				now := leads(func(c *Cluster) { c.Members[1].Applied, c.Members[2].Applied = 10_000, 10_000 })
				c.change(&now.Members[2], second)
				behind = l.Observe(now, 10_000, second*1000)
			}
			if got := behind["n3"]; got != c.want || len(behind) > 1 {
				t.Errorf("behind: %v, want n3 by %d", behind, c.want)
			}
		})
	}
}

func TestCompare_G14(t *testing.T) {
	voters := map[storage.NodeID]bool{"n1": true, "n2": true, "n3": true}
	for _, c := range []struct {
		name         string
		self, leader storage.NodeID
		digests      string // of n1, n2, n3 and n4, which has no vote; a space: no answer
		wrong        bool
	}{
		{"all agree", "n1", "n1", "aaa", false},
		{"another differs", "n1", "n1", "aab", false},
		{"this node differs", "n1", "n2", "baa", true},
		{"the leader differs", "n1", "n1", "baa", true},
		{"two answers, and the other leads", "n1", "n2", "ab", true},
		{"two answers, and this node leads", "n1", "n1", "ab", false},
		{"a node without a vote does not count", "n1", "n1", "a  b", false},
		{"three states, and another leads", "n1", "n3", "abc", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			digests := map[storage.NodeID][32]byte{}
			for i, d := range []byte(c.digests) {
				if d != ' ' {
					digests[storage.NodeID(fmt.Sprintf("n%d", i+1))] = [32]byte{d}
				}
			}
			if got := Compare(c.self, c.leader, digests, voters); got.Wrong != c.wrong {
				t.Errorf("%+v, want wrong: %t", got, c.wrong)
			}
		})
	}
}
