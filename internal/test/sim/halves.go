package sim

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"port67/cluster/policy"
	"port67/internal/feature"
	"port67/internal/storage/survival"
	"port67/storage"
	"port67/storage/membership"
)

// This file is a model of cluster/internal/takeover. As in the product, package survival decides, and the
// survivors count one absent voter as present until it has lost its vote. outages.go has the operator who
// runs the command, and forks.go the judge's part.

const armedFor = 8 * time.Second

// standIn is a node's part in a take-over. It does not survive a restart.
type standIn struct {
	absent int
	conf   conf // the take-over ends with any change of the members
	until  time.Duration
}

// takeOver is the claim that the survivors keep on their disks, until the absent nodes have their votes
// again.
type takeOver struct {
	absent        uint32
	term, logTerm uint64               // the highest that a survivor had before
	positions     []policy.LogPosition // of the survivors, by index; nil after a clean stop
	careful       bool                 // it begins a recovery
	began         time.Duration
	earlier       *takeOver // the claim that this one has replaced
	facts
}

// names reports whether node n is absent according to the claim, which may be nil.
func (t *takeOver) names(n *node) bool { return t != nil && t.absent>>n.index&1 == 1 }

// standsFor reports whether the node counts the voter i as present now.
func (n *node) standsFor(i int) bool {
	s := &n.standIn
	return s.absent == i && n.c.w.now < s.until && s.conf == n.conf()
}

// meets reports whether a message from another node is accepted. A node that a claim names as absent judges
// the claim first, and exchanges nothing with a survivor while the take-over runs.
func (n *node) meets(from *node) bool {
	if !n.claim.names(from) && !from.claim.names(n) {
		n.named[from.index] = nil
		return true
	}
	for _, p := range [][2]*node{{n, from}, {from, n}} {
		if !p[0].up || p[0].stopped > n.c.w.now || p[0].claim.names(p[1]) && p[0].standsFor(p[0].standIn.absent) {
			return false
		}
	}
	n.sees(from)
	from.sees(n)
	return n.up && from.up && !n.c.judge.void
}

// shown returns the claim that the node shows to the others, or nil.
func (n *node) shown() *takeOver {
	if t := n.claim; t != nil && (t.positions != nil || t.absent&n.conf().voters == 0) {
		return t
	}
	return nil
}

// sees judges the claim of another node. A node that knows more than the survivors stops permanently.
func (n *node) sees(other *node) {
	t := other.shown()
	if n.named[other.index] = nil; !t.names(n) || !other.up || !n.up {
		return
	}
	n.named[other.index] = t
	mine, theirs := n.half(other), other.half(n)
	lost := false
	for open := t; open.names(n) && !slices.Contains(n.agreed, open); open = open.earlier {
		for i, p := range open.positions {
			lost = lost || p != policy.LogPosition{} && n.positions[i].Ahead(p)
		}
	}
	switch mine.Meet(theirs, mine.Unseen && t.positions != nil, lost) {
	case survival.Outdone:
		n.note("stops, because %s has taken over without its entries", other.id)
		n.c.judge.gaveWay(n, t, mine.Conflict(theirs))
		n.retire()
		n.c.remove(n)
		n.c.join()
		n.c.attend()
	case survival.Split:
		n.c.judge.bothStop(n.shown(), t)
	case survival.Accept:
		n.agreed = append(slices.Clip(n.agreed), t)
	case survival.Continue:
	}
}

// half describes the node for its meeting with a node of the other half.
func (n *node) half(other *node) survival.Half {
	h := survival.Half{Unseen: !slices.Contains(n.agreed, other.shown()), Served: int64(n.lastSync) + 1}
	if t := n.shown(); t.names(other) {
		h.Claims, h.Term, h.LogTerm, h.Careful, h.Began = true, t.term, t.logTerm, t.careful, int64(t.began)+1
	}
	return h
}

// claimed reports whether the last known claim of some member names this node.
func (n *node) claimed() bool {
	return slices.ContainsFunc(n.named[:], func(t *takeOver) bool { return t != nil })
}

// takeOver runs the command on the nodes in here. They believe that all other nodes are absent.
func (c *cluster) takeOver(here uint32, closePools bool) {
	var agreed standIn
	var survivors []*node
	t := &takeOver{positions: make([]policy.LogPosition, len(c.nodes)), careful: closePools, began: c.w.now}
	for i, n := range c.nodes {
		if here>>i&1 == 0 {
			continue
		}
		s, ok := n.planTakeOver(here)
		if !ok || len(survivors) > 0 && s != agreed || n.standsFor(n.standIn.absent) {
			return // A node refuses, or the previous command still runs on it.
		}
		if old := n.shown(); old != nil && old.absent != (s.conf.voters|s.conf.others)&^here &&
			old.absent&^s.conf.voters == 0 {
			return // It does not know how a take-over with other nodes has ended.
		}
		agreed, survivors, t.absent = s, append(survivors, n), (s.conf.voters|s.conf.others)&^here
		_, logTerm := n.last()
		t.positions[i] = n.position()
		if old := n.claim; old != nil && old.absent == t.absent && old.positions != nil {
			logTerm, t.earlier = old.logTerm, cmp.Or(t.earlier, old)
		} else if old := n.shown(); old != nil && old.absent != t.absent {
			t.earlier = cmp.Or(t.earlier, old)
		}
		_, followed := n.clusterClock.LeaderBound()
		doubt := survival.Doubt(n.name, followed, n.server.ServedElsewhere() || n.claimed())
		t.term, t.logTerm, t.careful = max(t.term, n.term), max(t.logTerm, logTerm), t.careful || doubt != ""
	}
	if len(survivors) == 0 || t.careful && storage.ViewOf(c.judge.truth).Level() < feature.Rivals {
		return
	}
	c.judge.tookOver(t, survivors, closePools)
	for _, n := range survivors {
		n.note("stands in for %s; closes the pools: %v", c.nodes[agreed.absent].id, t.careful)
		if n.claim, n.standIn, n.votes = t, agreed, 0; n.fence.shut {
			n.openFence()
		}
		n.completeTakeOver()
	}
}

// planTakeOver returns the node's part in a take-over by the nodes in here, or false if the node refuses.
func (n *node) planTakeOver(here uint32) (standIn, bool) {
	conf := n.conf()
	if !n.up || n.leading || n.InTouch() || n.stopped > n.c.w.now || conf.since > max(n.commit, n.settled) {
		return standIn{}, false
	}
	var members []membership.Member
	for i, other := range n.c.nodes {
		if conf.has(i) {
			members = append(members, membership.Member{
				Node: storage.Node{ID: other.id, Name: other.name}, Voter: conf.votes(i), Alive: here>>i&1 == 1,
			})
		}
	}
	plan, refusal := survival.SiteOf(members).TakeOver()
	return standIn{n.c.indexOf(plan.StandIn), conf, n.c.w.now + armedFor}, refusal == ""
}

// completeTakeOver takes the vote from the absent voter as soon as the node leads.
func (n *node) completeTakeOver() {
	if i := n.standIn.absent; n.standsFor(i) {
		n.changeMembers(n.conf().with(i, false))
		n.later(n.c.w.between(0, time.Second), n.completeTakeOver)
	}
}

// firstCommand returns the command that a new leader commits before any other.
func (n *node) firstCommand() storage.Command {
	v, doubted := storage.ViewOf(n.state), uint64(0)
	for _, t := range append(n.named[:], n.claim) {
		if t != nil && t.careful && t.term < n.term {
			doubted = max(doubted, t.term)
		}
	}
	if begin, due := v.AfterTakeOver(doubted, n.Now().Unix()); due {
		return begin
	}
	return v.FirstCommand(n.c.started.now(n.c.w))
}

// reviewClaim ends the node's claim when the absent nodes have accepted it and vote again, or are removed.
func (n *node) reviewClaim() {
	t, conf := n.claim, n.conf()
	awaited := func(o *node) bool {
		return conf.has(o.index) && (!conf.votes(o.index) || t.positions != nil && !slices.Contains(o.agreed, t))
	}
	if t != nil && n.InTouch() && conf.since <= n.commit && !n.standsFor(n.standIn.absent) &&
		!slices.ContainsFunc(n.c.among(t.absent), awaited) {
		n.claim = nil
	}
}

// claimsOthers reports whether the node has a claim against a member other than except.
func (n *node) claimsOthers(except *node) bool {
	t, conf := n.shown(), n.conf()
	return t != nil && t.absent&(conf.voters|conf.others)&^(1<<except.index) != 0
}

// stopCleanly stops a node. One of exactly two voters first lets the leader take its vote.
func (c *cluster) stopCleanly() {
	n := c.anyNode()
	if n.isActiveLeader() {
		n.transfer(n.verdicts.judge.Successors(n.facts()))
	}
	n.later(c.w.between(0, time.Second), func() {
		if life := n.life; n.leader != nobody && !n.leading {
			to := c.nodes[n.leader]
			n.send(to, func() {
				conf := to.conf()
				if n.up && n.life == life && to.ready && conf.since <= to.commit && conf.votes(n.index) &&
					bits.OnesCount32(conf.voters) == 2 && !to.claimsOthers(n) {
					_, logTerm := to.last()
					to.claim = &takeOver{absent: 1 << n.index, term: to.term, logTerm: logTerm, began: c.w.now}
					to.claim.served = true
					c.judge.without |= 1 << n.index
					to.changeMembers(conf.with(n.index, false))
				}
			})
		}
		n.later(c.w.between(0, time.Second), func() { n.crashFor(c.w.between(0, 30*time.Second)) })
	})
}
