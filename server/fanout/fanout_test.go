package fanout

import (
	"context"
	"slices"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/membership"
	"port67/test/testenv"
)

// A node that hangs delays the results by the timeout, and costs the other nodes no time.
func TestAsk(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		began := time.Now()
		delays := []time.Duration{time.Hour, 2 * time.Second, time.Second}
		got := Ask(t.Context(), delays, timeout, func(ctx context.Context, delay time.Duration) string {
			select {
			case <-time.After(delay):
				return delay.String()
			case <-ctx.Done():
				return "no reply"
			}
		})
		want := []string{"no reply", "2s", "1s"}
		if took := time.Since(began); !slices.Equal(got, want) || took != timeout {
			t.Errorf("got %q after %v, want %q after %v", got, took, want, timeout)
		}
	})
}

func TestPeers(t *testing.T) {
	got := Peers(&membership.Status{Self: "self", Members: []membership.Member{
		{Node: storage.Node{ID: "self"}, Alive: true},
		{Node: storage.Node{ID: "peer"}, Alive: true},
		{Node: storage.Node{ID: "down"}},
		{Node: storage.Node{ID: "removed", Removed: true}, Alive: true},
		{Node: storage.Node{ID: "witness", Witness: true}, Alive: true},
	}})
	if want := []storage.NodeID{"peer", "witness"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
