package cluster

import (
	"context"
	"math"
	"time"

	"port67/cluster/policy"
	"port67/cluster/policy/arbitration"
	"port67/internal/feature"
	"port67/storage"
)

// This file lets a pair continue if one of its disks is slow or full (design/rooms.md#a-slow-or-full-disk).

// releaseMax is far more than the time from a report of a full disk to the loss of the vote.
const releaseMax = 30 * time.Second

// slowSync returns the duration of a sync above which a pair can lose its quorum. A vote needs two syncs in
// one write, and a node is silent while a write takes longer than DiskSlow.
func (t Timing) slowSync() time.Duration { return t.DiskSlow / 2 }

// fastSync returns the duration up to which a sync is clearly not that of a slow disk.
func (t Timing) fastSync() time.Duration { return t.slowSync() / 2 }

// noteSync records the duration of a sync.
func (d *dataFolder) noteSync(took time.Duration) {
	if took > d.timing.fastSync() {
		d.slowAt.Store(new(time.Now()))
	}
}

// fastFor measures one sync, and returns the time since a sync was not fast. A node without a quorum
// writes nothing, so it would otherwise not notice that its disk is as slow as that of its partner.
func (d *dataFolder) fastFor() time.Duration {
	d.store.Measure(d.folder)
	if d.store.Stuck() > d.timing.fastSync() {
		return 0
	}
	if at := d.slowAt.Load(); at != nil {
		return time.Since(*at)
	}
	return math.MaxInt64
}

// hasSlowDisk reports whether a member, or this node, syncs so slowly that a pair cannot work with it.
func (n *Node) hasSlowDisk(id storage.NodeID) bool { return n.mesh.Sync(id) > n.timing.slowSync() }

// isTooSlow reports whether the other of two voters counts as absent because of its disk.
func (n *Node) isTooSlow(id storage.NodeID) bool {
	partner, isPair := n.tickets.partner()
	if !isPair || id != partner || !n.hasSlowDisk(id) {
		return false
	}
	disks := arbitration.Disks{PartnerSlow: true, FastFor: n.data.fastFor()}
	disks.NoQuorumFor = n.tickets.noQuorumFor()
	return disks.PartnerAbsent()
}

// judgeDisks completes the leader's view with the facts about disks, and takes the vote from a partner whose
// disk is full.
func (n *Node) judgeDisks(ctx context.Context, c *policy.Cluster) {
	// A leader that stops needs its partner's vote, so that the partner can continue with renewals.
	c.SparesFullDisk = n.replica.level() >= feature.HardyPairs && !n.restarts.stopping.Load()
	for i := range c.Members {
		c.Members[i].DiskSlow = n.hasSlowDisk(c.Members[i].ID)
	}
	id := c.FullPartner()
	if id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	if err := n.tickets.release(ctx, id); err != nil {
		n.perMinute.Warn("the other node keeps its vote, although its disk is nearly full", "error", err,
			"remedy", "free some space on that node")
		return
	}
	n.logger.Warn("the disk of the other node is nearly full, so this node is the only voter",
		"peer", n.members.Name(id), "remedy", "free some space on that node; it then gets its vote again")
}

// release takes the vote from a partner whose disk is full. The partner's next write may end its process, and
// an uncommitted withdrawal would then prevent the take-over. So this node first tries to win the ticket.
func (t *tickets) release(ctx context.Context, id storage.NodeID) error {
	change := func() error { return t.n.taker.Release(ctx, id) }
	t.issuing.Lock()
	if !t.winsAtOnce(ctx) {
		t.issuing.Unlock()
		return t.without(ctx, change)
	}
	defer t.issuing.Unlock()
	if err := change(); err != nil {
		return err
	}
	_ = t.withdraw(ctx, false) // Otherwise the ticket stays, which the partner cannot win.
	return nil
}

// winsAtOnce bids for the current ticket, and reports whether this node has won it within a second.
func (t *tickets) winsAtOnce(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderCallMax)
	defer cancel()
	ticket := t.n.ticket()
	return t.arbiter != nil && ticket != "" && t.inLog().Has(ticket) && t.bid(ctx, ticket) == arbitration.Won
}

// orLostVote adds a sign that the partner has served alone: this node had a full disk when it last had a
// leader. The leader commits the loss of a vote alone, so this node may not have learned of it.
func (n *Node) orLostVote(servedElsewhere func() bool) func() bool {
	return func() bool {
		if servedElsewhere != nil && servedElsewhere() {
			return true
		}
		return len(n.members.Voters()) == 2 && n.data.space.wasLowAfter(n.raft.LastContact().Add(-releaseMax))
	}
}
