package sim

import (
	"math/bits"
	"slices"
	"time"

	"port67/cluster/policy"
	"port67/storage"
)

// This file has the outages that call for a take-over, and the operator who attends to them. The operator
// sees only what dhcpctl cluster status shows on one side, and cannot tell a dead machine from one that is
// cut off.

// outages are the faults that only aimed worlds have.
var outages = []fault{
	{"half is lost", (*cluster).loseHalf},
	{"both halves are lost in turn", (*cluster).loseInTurn},
	{"half returns from old images", (*cluster).loseDisks},
	{"node cannot be called", (*cluster).closePort},
	{"leader commits nothing", (*cluster).stickLeader},
	{"node is left alone", (*cluster).strand},
	{"promise moved", func(c *cluster) { c.operate(c.movePromise) }},
	{"lease copied", (*cluster).copyLease},
	{"clean stop", (*cluster).stopCleanly},
}

// halves divides the members into half of the voters and the rest.
func (c *cluster) halves() (here, there uint32) {
	conf := c.anyNode().conf()
	for _, i := range c.w.chance.Perm(len(c.nodes)) {
		if conf.votes(i) && bits.OnesCount32(here) < max(1, bits.OnesCount32(conf.voters)/2) {
			here |= 1 << i
		}
	}
	return here, (conf.voters | conf.others) &^ here
}

// among returns the nodes of a set.
func (c *cluster) among(set uint32) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return set>>n.index&1 == 0 })
}

// divide cuts the nodes in here off from all others.
func (c *cluster) divide(here uint32) {
	for _, n := range c.among(here) {
		for _, other := range c.among(^here) {
			c.net.sever(n.index, other.index, false)
		}
	}
}

// switchOffFor crashes the nodes of a set, and starts them again after d.
func (c *cluster) switchOffFor(set uint32, d time.Duration) {
	for _, n := range c.among(set) {
		n.crashFor(d)
	}
}

// step calls do after a delay between low and high, unless the faults have ended.
func (c *cluster) step(low, high time.Duration, do func()) {
	c.w.after(c.w.between(low, high), func() {
		if !c.faults.over {
			do()
		}
	})
}

// loseHalf takes some nodes away, often exactly half of the voters, and the operator takes over on the
// others. The absent nodes are off or only cut off, and come back at any moment, even during the command.
func (c *cluster) loseHalf() {
	here, there := c.halves()
	if c.divide(here); c.w.oneIn(2) {
		c.step(0, 5*time.Second, func() { c.switchOffFor(there, c.w.between(0, time.Minute)) })
	}
	c.healLater()
	c.step(0, 10*time.Second, func() { c.takeOver(here, c.w.oneIn(8)) })
}

// loseInTurn lets one half take over, serve and fail. Then an operator takes over on the other half, which
// was cut off or down meanwhile. That operator may admit not to know what the first half has done.
func (c *cluster) loseInTurn() {
	if c.w.oneIn(2) { // The leader's last entry is never committed.
		c.beforeBinding = c.divideInTurn
		return
	}
	c.divideInTurn()
	c.operate([]func(storage.View) storage.Command{c.changeReservation, func(v storage.View) storage.Command {
		return storage.SetConfig{Expected: v.Revision(), Config: c.config(), Author: "sim"}
	}}[c.w.chance.IntN(2)])
}

// divideInTurn begins the outage of loseInTurn.
func (c *cluster) divideInTurn() {
	first, second := c.halves()
	serves := c.w.between(10*time.Second, time.Minute)
	if c.divide(first); c.w.oneIn(3) {
		c.switchOffFor(second, c.w.between(0, serves))
	}
	c.step(2*time.Second, 6*time.Second, func() { c.takeOver(first, false) })
	c.step(serves, serves, func() {
		c.switchOffFor(first, c.w.between(30*time.Second, 90*time.Second))
		c.net.heal()
		c.step(3*time.Second, 20*time.Second, func() { c.takeOver(second, c.w.oneIn(2)) })
	})
}

// loseDisks takes images of the disks of one half. Later that half fails, and returns from the images while
// the other half is down, paused or cut off. The operator does not know that the images are old.
func (c *cluster) loseDisks() {
	here, there := c.halves()
	images := map[*node]stored{}
	for _, n := range c.among(here) {
		images[n] = n.diskImage()
	}
	c.step(5*time.Second, time.Minute, func() {
		for _, n := range c.among(here) {
			if !n.up || !c.mayReturn(n, images[n], there) {
				return
			}
		}
		switch c.divide(here); c.w.chance.IntN(4) {
		case 0, 1:
			c.switchOffFor(there, c.w.between(10*time.Second, 90*time.Second))
		case 2:
			for _, n := range c.among(there) {
				n.stopped = c.w.now + time.Minute
			}
		}
		for _, n := range c.among(here) {
			n.crashFor(c.w.between(0, 10*time.Second))
			n.stored, n.setBack = images[n], true
		}
		c.step(10*time.Second, 20*time.Second, func() {
			c.takeOver(here, false)
			c.healLater()
		})
	})
}

// mayReturn reports whether safety.md §6 covers a node that returns from an image. The image needs the other
// half for a quorum, lists the present members, and each node in there has a mark that is ahead of it.
func (c *cluster) mayReturn(n *node, image stored, there uint32) bool {
	if len(image.log) == 0 {
		return false
	}
	was, is := image.log[len(image.log)-1].conf, c.judge.log[len(c.judge.log)-1].conf
	at := policy.LogPosition{Term: image.term, Index: uint64(len(image.log)), Voted: image.votedIn}
	return was.voters|was.others == is.voters|is.others && was.others == 0 &&
		2*bits.OnesCount32(was.voters&there) == bits.OnesCount32(was.voters) &&
		!slices.ContainsFunc(c.among(there), func(o *node) bool {
			return o.retired || o.setBack || !o.savedPositions[n.index].Ahead(at)
		})
}

// closePort lets a firewall refuse Raft's calls to a node, which can still call the others. The node is down
// at first, so the operator takes over if the cluster needs its vote.
func (c *cluster) closePort() {
	n := c.anyNode()
	n.closedAt, n.closedUntil = c.w.now, c.w.now+c.w.between(20*time.Second, time.Minute)
	n.crashFor(c.w.between(5*time.Second, 10*time.Second))
	c.step(3*time.Second, 5*time.Second, func() { c.takeOver(c.reached(c.anyNode()), false) })
}

// reached returns the nodes that the status of n shows as responding.
func (c *cluster) reached(n *node) (here uint32) {
	for i, other := range c.nodes {
		if other.up && n.conf().has(i) && !c.net.cut[[2]int{n.index, i}] && !c.net.cut[[2]int{i, n.index}] {
			here |= 1 << i
		}
	}
	return here
}

// attend lets the operator look at some node now and then after a node has stopped permanently, and take over
// if it has no leader.
func (c *cluster) attend() {
	if c.attended || c.o.Aim == "" {
		return
	}
	c.attended = true
	var look func()
	look = func() {
		if n := c.anyNode(); n.up && !n.InTouch() {
			c.takeOver(c.reached(n), !c.w.oneIn(4))
		}
		voters := c.judge.log[len(c.judge.log)-1].conf.voters
		left := slices.DeleteFunc(c.among(voters), func(n *node) bool { return n.retired })
		spare := 2*len(left) - bits.OnesCount32(voters)
		if c.faults.over && (spare < 0 || spare == 0 && unsureOfVoters(left)) {
			c.judge.abandon(tooFew)
		}
		c.w.after(c.w.between(2*time.Second, 6*time.Second), look)
	}
	c.w.after(contactTimeout, look)
}

// unsureOfVoters reports whether the last half of the voters cannot know that it overlaps every majority, so
// that it must restore the cluster (design/rooms.md#take-over).
func unsureOfVoters(left []*node) bool {
	return slices.ContainsFunc(left, func(n *node) bool {
		conf := n.conf()
		learnerIsAbsent := slices.ContainsFunc(n.c.among(conf.others), func(o *node) bool { return !o.up })
		return learnerIsAbsent || conf.since > max(n.commit, n.settled) || slices.ContainsFunc(left, n.claim.names)
	})
}
