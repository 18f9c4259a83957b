//go:build lab

package lab

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// In TestRouters_P1_NodesFail, routers keep arriving and each request an address and a prefix while nodes
// fail. New routers wait at most for an election. Renewing routers keep their leases, even if two of three
// nodes are dead.
//
//lab:alone
//lab:quick
func TestRouters_P1_NodesFail(t *testing.T) {
	r := newBareRig(t, Options{IPv6: true, LogLevel: "debug", Config: strings.Replace(clients6Config, "20s", "1h", 1)})
	crowd := newCrowd6(t, r.Lab)
	ctx, cancel := context.WithCancel(context.Background())
	silent := make(chan struct{})
	go func() { crowd.run(ctx, 20); close(silent) }()
	t.Cleanup(func() { cancel(); <-silent })
	crowd.awaitBound(t, 40)

	struck := 0
	for _, blow := range []struct {
		name      string
		hit, mend func() error
	}{
		{"the leader killed",
			func() error { struck = r.leader(); return r.Node(struck).Kill() },
			func() error { return r.Node(struck).Start() }},
		{"a node stopped",
			func() error { struck = r.follower(); return r.Node(struck).Stop() },
			func() error { return r.Node(struck).Cont() }},
		{"the leader cut off from the others",
			func() error { struck = r.leader(); return r.Partition(t.Context(), struck, Peers) },
			func() error { return r.Heal(t.Context(), struck) }},
	} {
		at := time.Since(crowd.start)
		r.must(blow.hit())
		crowd.awaitBound(t, 80)
		crowd.awaitRenewed(t, at, 1)
		crowd.pause(t, blow.name, at, pauseMax)
		r.must(blow.mend())
		for i := 1; i <= 3; i++ {
			r.must(r.WaitVoters(t.Context(), i, 3))
		}
	}

	at := time.Since(crowd.start)
	for _, n := range r.Nodes() {
		r.must(n.Kill())
	}
	for _, n := range r.Nodes() {
		r.must(n.Start())
	}
	crowd.awaitBound(t, 40)
	crowd.awaitRenewed(t, at, 1)
	for i := 1; i <= 3; i++ {
		r.must(r.WaitVoters(t.Context(), i, 3))
	}

	leader, follower := r.leader(), r.follower()
	at = time.Since(crowd.start)
	r.must(r.Node(leader).Kill())
	r.must(r.Node(follower).Kill())
	earlier := crowd.started()
	if one := crowd.awaitRenewed(t, at, 2); one >= 0 {
		r.saidOf(one)
	}
	if n := crowd.boundFrom(earlier); n > 0 { // Replies to earlier routers may already have been in flight.
		t.Errorf("P10: %d new routers were bound without a quorum", n)
	}
	cancel()
	<-silent
	for _, f := range crowd.first() {
		t.Error(f)
	}
	t.Logf("%d routers, %d faults", crowd.bound(), len(crowd.faults))
}

// saidOf prints the nodes' log lines about one router of a crowd6.
func (r *rig) saidOf(router int) {
	r.t.Helper()
	duid := fmt.Sprintf("000300010267%08x", router)
	for _, n := range r.Nodes() {
		for line := range strings.Lines(n.Log()) {
			if strings.Contains(line, duid) {
				r.t.Logf("%s: %s", n.Name, line)
			}
		}
	}
}

// pause prints the longest pause between two new bindings since the time from, and fails the test if the
// pause exceeds the limit most.
func (c *crowd6) pause(t *testing.T, what string, from, most time.Duration) {
	t.Helper()
	c.mu.Lock()
	p := pauseIn(c.bindings, from, time.Since(c.start))
	c.mu.Unlock()
	t.Logf("FIGURE DHCPv6, %s: longest pause between two new bindings %v", what, p.Round(time.Millisecond))
	if p > most {
		t.Errorf("%s: no new binding for %v, want at most %v", what, p, most)
	}
}
