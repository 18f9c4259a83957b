//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// damage flips one bit in the middle of the last log segment of a stopped node.
func (r *rig) damage(i int) {
	r.t.Helper()
	segments, err := filepath.Glob(filepath.Join(r.Node(i).Data(), "log", "*.wal"))
	if err != nil || len(segments) == 0 {
		r.t.Fatalf("segments of n%d: %v, %v", i, segments, err)
	}
	name := segments[len(segments)-1]
	b, err := os.ReadFile(name)
	r.must(err)
	b[len(strings.TrimRight(string(b), "\x00"))/2] ^= 8
	r.must(os.WriteFile(name, b, 0o600))
}

// TestChaos_G19_AFlippedBitInTheLog damages a node's log while clients arrive. The node rejoins as a new
// member without restarting its process, and then has every lease.
func TestChaos_G19_AFlippedBitInTheLog(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	crowd := r.load.Add(load.Group{Clients: 1000, Rate: 200})
	r.bound(crowd, 400)
	victim := r.follower()
	node := r.Node(victim)
	r.must(node.Kill())
	r.damage(victim)
	r.must(node.Start())
	r.must(Poll(t.Context(), "a new member", time.Minute, func(context.Context) error {
		if !strings.Contains(node.Log(), "rejoined as a new member") {
			return fmt.Errorf("n%d has not become one", victim)
		}
		return nil
	}))
	r.must(r.WaitVoters(t.Context(), victim, 3))
	r.must(r.WaitServing(t.Context(), victim))
	r.holding(crowd, 1000)
	r.allThere(victim, r.load.Checker().Held(r.load.Now()))
	r.steady(1)
}

// TestChaos_G19_AFlippedBitInTheOnlyLog damages the log of a single-node cluster. The node exits, because it
// might otherwise reassign addresses whose leases it has lost.
func TestChaos_G19_AFlippedBitInTheOnlyLog(t *testing.T) {
	r := newRig(t, Options{Nodes: 1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	r.bound(r.load.Add(load.Group{Clients: 100, Rate: 100}), 100)
	node := r.Node(1)
	r.must(node.Kill())
	r.damage(1)
	r.must(node.Start())
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var exit *exec.ExitError
	if err := node.Wait(ctx); !errors.As(err, &exit) {
		t.Errorf("it ended with %v, want an exit status that is not 0", err)
	}
	for _, want := range []string{".wal: damaged at byte ", "cannot be read", "backup.md"} {
		if !strings.Contains(node.Log(), want) {
			t.Errorf("its log lacks %q", want)
		}
	}
}
