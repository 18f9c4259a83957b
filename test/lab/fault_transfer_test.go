//go:build lab

package lab

import (
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// TestTransfer_G15_ToAStoppedNode tries twice to transfer leadership to a paused node, and then also cuts the
// leader off from the third node. After the network has recovered, clients are served again.
//
//lab:alone
func TestTransfer_G15_ToAStoppedNode(t *testing.T) {
	r := newRig(t, Options{}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	r.holding(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)

	leader, stopped := r.leader(), r.follower()
	r.must(r.Node(stopped).Stop())
	for i := range 2 {
		begin := time.Now()
		_, err := r.Ctl(t.Context(), leader, "cluster", "transfer", r.Node(stopped).Name)
		if err == nil || !strings.Contains(err.Error(), r.Node(stopped).Name+" is not responding") {
			t.Errorf("a node that stands still is to lead: %v; want to hear that it is not responding", err)
		}
		t.Logf("refused after %v", time.Since(begin).Round(time.Millisecond))
		if i == 0 { // Commit more entries, so that the paused node falls behind.
			r.holding(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)
		}
	}
	r.must(r.Partition(t.Context(), leader, Peers))
	r.pass(2 * time.Second)
	r.must(r.Heal(t.Context(), leader))
	r.must(r.Node(stopped).Cont())
	at := r.load.Now()
	fresh := r.load.Add(load.Group{Clients: 200, Rate: 50})
	r.holding(fresh, 200)
	r.pause("a leader that was cut off after transfers to a stopped node", at, quorumBack, fresh)
	r.steady(1)

	// Now that all nodes respond, the same transfer succeeds.
	if out, err := r.Ctl(t.Context(), leader, "cluster", "transfer", r.Node(stopped).Name); err != nil {
		t.Errorf("a node that is well: %s, %v", out, err)
	}
	r.holding(r.load.Add(load.Group{Clients: 100, Rate: 50}), 100)
}
