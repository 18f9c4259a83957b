//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/ops/load"
)

// servedWithin is the longest time that a new client may wait while a majority is healthy (L1).
const servedWithin = 10 * time.Second

// newPartialRig returns three nodes behind four relay agents. Agent 0 sends to all nodes, and agent i to all
// but node i.
func newPartialRig(t *testing.T, o Options) *rig {
	t.Helper()
	return newRig(t, o, load.Options{NoUnicast: true, Relays: []load.Relay{
		via("10.70.0.1", 1, 2, 3), via("10.70.0.2", 2, 3), via("10.70.0.3", 1, 3), via("10.70.0.4", 1, 2),
	}})
}

// longestWait starts new clients for six seconds, through the agent for all nodes and through the agent that
// omits node sick. It returns the longest time until one of them had an address. Clients retransmit after 4 s
// and then after 8 s, so the cluster must be back within about 3 s.
func (r *rig) longestWait(what string, sick int) time.Duration {
	r.t.Helper()
	const clients = 24
	crowd := r.load.Add(load.Group{Clients: clients, Rate: 4, Via: []int{0, sick}, Plan: load.Plan{Silent: true}})
	r.bound(crowd, clients)
	longest := slices.Max(crowd.Report().DORA)
	if longest > servedWithin {
		r.t.Errorf("L1: %s: a new client waited for %v, want at most %v", what, longest, servedWithin)
	}
	return longest.Round(100 * time.Millisecond)
}

// diagnosis is the part of a node's status that describes partial failures.
type diagnosis struct {
	Term        json.Number
	Leader      string   `json:"leader_name"`
	Losses      int      `json:"failure_tolerance"`
	Rebuild     []string `json:"rebuild_commands"`
	Impairments []struct{ Text string }
}

func (r *rig) diagnosis(ctx context.Context, i int) (d diagnosis, err error) {
	out, _ := r.Ctl(ctx, i, "cluster", "status", "-o", "json") // The exit code describes the cluster.
	return d, json.Unmarshal([]byte(out), &d)
}

// blocked is one of the 64 ways to block the calls between three nodes. The nodes are numbered from the
// leader, which is 0.
type blocked uint8

func (b blocked) stops(from, to int) bool { return b>>(2*from+(to-from+2)%3)&1 == 1 }

// outsider returns a node without which the two others can call each other, or -1 if there is none.
func (b blocked) outsider() int {
	return slices.IndexFunc([]int{0, 1, 2}, func(x int) bool {
		return !b.stops((x+1)%3, (x+2)%3) && !b.stops((x+2)%3, (x+1)%3)
	})
}

// reaches reports whether a node has contact with another node in some direction.
func (b blocked) reaches(x int) bool {
	return slices.ContainsFunc([]int{(x + 1) % 3, (x + 2) % 3}, func(y int) bool {
		return !b.stops(x, y) || !b.stops(y, x)
	})
}

func (b blocked) String() string {
	var calls []string
	for i := range 9 {
		if from, to := i/3, i%3; from != to && b.stops(from, to) {
			calls = append(calls, fmt.Sprintf("%c→%c", "Lab"[from], "Lab"[to]))
		}
	}
	return "blocked: " + strings.Join(calls, " ")
}

// block plays one pattern and repairs it. With NewCalls, existing connections last until the leader restarts.
func (r *rig) block(b blocked, what Traffic) (wait time.Duration) {
	ctx, leader := r.t.Context(), r.leader()
	node := func(x int) int { return (leader-1+x)%3 + 1 }
	name := fmt.Sprintf("%v (L is n%d, only new connections: %v)", b, leader, what == NewCalls)
	for to := range 3 {
		var cuts []Cut
		for from := range 3 {
			if from != to && b.stops(from, to) {
				cuts = append(cuts, Cut{What: what, With: node(from), In: true})
			}
		}
		r.must(r.Cut(ctx, node(to), cuts...))
	}
	if what == NewCalls {
		r.must(r.Node(leader).Kill())
		r.must(r.Node(leader).Start())
	}
	if x := b.outsider(); x >= 0 {
		wait = r.longestWait(name, node(x))
	} else {
		r.pass(5 * time.Second)
	}
	r.t.Logf("%s: longest wait %v", name, wait)
	for x := range 3 {
		r.must(Poll(ctx, name+": the status advises no restore", 30*time.Second, func(ctx context.Context) error {
			d, err := r.diagnosis(ctx, node(x))
			if err == nil && b.reaches(x) && len(d.Rebuild) > 0 {
				err = fmt.Errorf("n%d reaches a majority, and advises %q", node(x), d.Rebuild)
			}
			return err
		}))
	}
	for i := range 3 {
		r.must(r.Heal(ctx, i+1))
	}
	r.steady(1)
	return wait
}

// TestPartial_L1_BlockedCalls blocks the calls between three nodes in every way, for all connections and for
// new ones. New clients are served if two nodes can call each other, and the cluster always recovers. The
// sample has three patterns that isolate the leader.
func TestPartial_L1_BlockedCalls(t *testing.T) {
	patterns, labs := rand.New(rand.NewPCG(6, 7)).Perm(64), 4
	if !full() {
		patterns = slices.DeleteFunc(patterns, func(b int) bool { return blocked(b).outsider() != 0 })[:3]
		labs = 1
	}
	for what, name := range map[Traffic]string{Calls: "all connections", NewCalls: "new connections"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var waits []time.Duration
			t.Cleanup(func() {
				if slices.Sort(waits); len(waits) > 0 {
					t.Logf("FIGURE blocked calls, %s, %d patterns: longest wait %v, median %v", name, len(waits),
						slices.Max(waits), waits[len(waits)/2])
				}
			})
			for part := range slices.Chunk(patterns, len(patterns)/labs) {
				t.Run("", func(t *testing.T) {
					t.Parallel()
					r := newPartialRig(t, Options{})
					for _, b := range part {
						if wait := r.block(blocked(b), what); blocked(b).outsider() >= 0 {
							mu.Lock()
							waits = append(waits, wait)
							mu.Unlock()
						}
					}
				})
			}
		})
	}
}
