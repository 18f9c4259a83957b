package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"port67/internal/wallclock"

	"github.com/hashicorp/raft"
)

// reload changes the settings of the running library. With wake, a follower checks its timeout at once, and a
// candidate restarts its timer if that has changed. The library does so only when the heartbeat timeout is
// reduced, so reload raises it first.
func (r *raftNode) reload(wake bool, change func(*raft.ReloadableConfig)) (err error) {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	settings := r.ReloadableConfig()
	if change(&settings); wake {
		longer := settings
		longer.HeartbeatTimeout++
		longer.ElectionTimeout = max(longer.ElectionTimeout, longer.HeartbeatTimeout)
		err = r.ReloadConfig(longer)
	}
	return errors.Join(err, r.ReloadConfig(settings))
}

// checkLeader makes a follower begin an election now if its leader has been silent for long enough.
func (r *raftNode) checkLeader() {
	_ = r.reload(true, func(*raft.ReloadableConfig) {}) // The settings were valid before.
}

// stretch sets timeouts that allow for measured delays (G23). It ignores small changes, because each change
// restarts the timer of a candidate.
func (r *raftNode) stretch(heartbeat, election time.Duration) {
	near := func(a, b time.Duration) bool { return (a - b).Abs() < b/4 }
	if r.held.Load() {
		return
	}
	election = max(heartbeat, election)
	if c := r.ReloadableConfig(); !near(c.HeartbeatTimeout, heartbeat) || !near(c.ElectionTimeout, election) {
		// The settings are valid, because neither timeout is below the lease.
		_ = r.reload(true, func(c *raft.ReloadableConfig) {
			c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election
		})
	}
}

// stretch implements mesh.Options.Stretch. A node that takes over asks its partner for no vote, so it does
// not wait for the partner's disk.
func (n *Node) stretch(silence, ballot time.Duration) {
	if partner, isPair := n.tickets.partner(); isPair && !n.taker.Admits(partner) {
		ballot = min(ballot, n.mesh.Slack(n.id))
	}
	n.raft.stretch(n.timing.silence()+silence, ballot)
}

// hold keeps this node from beginning an election before its fence opens. The transport cannot do that for
// the only voter, and each new term would hide a loss of data from the members that remember an older one.
func (r *raftNode) hold(c *raft.Config) {
	const endless = 10 * 365 * 24 * time.Hour
	c.HeartbeatTimeout, c.ElectionTimeout = endless, endless
	r.held.Store(true)
}

// watchLeader is the goroutine that ends a hold when the fence opens, and then watches the leader.
func (n *Node) watchLeader(ctx context.Context) error {
	r := n.raft
	if r.held.Load() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-n.fence.Opened():
		}
		r.held.Store(false)
		r.stretch(n.timing.silence(), n.timing.silence())
	}
	return r.watchLeader(ctx, n.timing.silence())
}

// watchLeader begins an election as soon as the leader has been silent for the timeout.
// The library looks so rarely that it takes up to three times as long (G24). A timeout that is longer than
// usual can become shorter at any moment, so watchLeader never sleeps for more than the usual timeout.
func (r *raftNode) watchLeader(ctx context.Context, usual time.Duration) error {
	for {
		timeout, last := r.ReloadableConfig().HeartbeatTimeout, r.LastContact()
		wait := timeout - time.Since(last)
		if wait <= 0 {
			if r.State() == raft.Follower && !last.IsZero() {
				r.checkLeader()
			}
			wait = timeout
		}
		if !wallclock.Sleep(ctx, min(wait, usual)+rand.N(usual/5)) { // The random part makes rivals rare.
			return ctx.Err()
		}
	}
}
