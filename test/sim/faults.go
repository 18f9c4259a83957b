package sim

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// faults injects faults into a world. The kinds and the rate depend on the seed.
type faults struct {
	c      *cluster
	kinds  []fault
	pace   time.Duration
	over   bool
	counts map[string]int
	// injected is the number of faults so far, and schedule lists them with their times.
	injected int
	schedule []string
}

// fault is one kind of fault.
type fault struct {
	name string
	do   func(c *cluster)
}

// kinds are all kinds of faults.
var kinds = []fault{
	{"crash", func(c *cluster) { c.anyNode().crashFor(c.w.between(0, 20*time.Second)) }},
	{"crash of all", func(c *cluster) {
		for _, n := range c.nodes {
			n.crashFor(c.w.between(0, 10*time.Second))
		}
	}},
	{"crash of the leader", func(c *cluster) {
		for _, n := range c.nodes {
			if n.up && n.leading {
				n.crashFor(c.w.between(0, 20*time.Second))
			}
		}
	}},
	{"stopped process", func(c *cluster) {
		c.anyNode().pauseFor(c.w.between(time.Millisecond, 40*time.Second))
	}},
	{"process stopped in an exchange", func(c *cluster) {
		c.anyNode().plannedPause = c.w.between(time.Millisecond, 40*time.Second)
	}},
	{"machine that stands still", func(c *cluster) {
		if n := c.anyNode(); n.up {
			n.standFor(c.w.between(0, c.stillMax-n.pausedFor))
		}
	}},
	{"machine that sleeps", func(c *cluster) {
		if n, d := c.anyNode(), c.w.between(time.Second, time.Minute); n.up {
			n.sleepFor(d)
		}
	}},
	{"wall clock steps", func(c *cluster) { c.anyNode().clocks.step(c.w.between(-time.Hour, time.Hour)) }},
	{"partition", func(c *cluster) { c.partition(false) }},
	{"one-way partition", func(c *cluster) { c.partition(true) }},
	{"node cut off from clients", func(c *cluster) {
		n := c.anyNode()
		c.net.sever(n.index, outside, c.w.oneIn(2))
		c.healLater()
	}},
	{"slow disk", func(c *cluster) {
		n, d := c.anyNode(), c.w.between(10*time.Millisecond, 3*time.Second)
		n.disk = d
		n.later(c.w.between(time.Second, 20*time.Second), func() { n.disk = 0 })
	}},
	{"snapshot", func(c *cluster) {
		if n := c.anyNode(); n.up {
			n.snapshot()
		}
	}},
	{"late applying", func(c *cluster) {
		c.slowLog = true
		c.w.after(c.w.between(time.Second, 30*time.Second), func() { c.slowLog = false })
	}},
	{"lossy network", func(c *cluster) {
		before := c.net.lost
		c.net.lost = 600
		c.w.after(c.w.between(time.Second, 20*time.Second), func() {
			if !c.faults.over {
				c.net.lost = min(before, 200)
			}
		})
	}},
	{"forged message", func(c *cluster) { c.devices[c.w.chance.IntN(len(c.devices))].forge() }},
	{"odd messages", func(c *cluster) { c.devices[c.w.chance.IntN(len(c.devices))].misbehave() }},
	{"new configuration", func(c *cluster) { c.reconfigure() }},
	{"node drained", func(c *cluster) { c.drain() }},
	{"node joins", func(c *cluster) { c.join() }},
	{"node removed", func(c *cluster) { c.remove(c.anyNode()) }},
	{"disk set back", func(c *cluster) { c.setBack() }},
	{"disk nearly full", func(c *cluster) { c.fill(low) }},
	{"disk full", func(c *cluster) { c.fill(full) }},
	{"doubtful commits", func(c *cluster) {
		c.doubtful = true
		c.w.after(c.w.between(time.Second, 30*time.Second), func() { c.doubtful = false })
	}},
	{"another release", func(c *cluster) { c.upgrade() }},
	{"feature level raised", func(c *cluster) { c.finalize() }},
	{"clock drifts otherwise", func(c *cluster) { c.anyNode().clocks.drift() }},
	{"wrong time at boot", func(c *cluster) {
		if n := c.anyNode(); n.up {
			if n.crashFor(c.w.between(0, 5*time.Second)); n.up {
				return
			}
			n.clocks.reboot()
			n.clocks.wall = c.w.between(0, 2*wallStart)
			c.w.after(c.w.between(0, time.Minute), func() { n.clocks.step(wallStart + c.w.now - n.clocks.Now().Wall) })
		}
	}},
	{"lease released by an operator", func(c *cluster) { c.releaseLease() }},
	{"lease deleted by force", func(c *cluster) { c.deleteSeveral() }},
	{"lease deleted by an operator", func(c *cluster) {
		c.operate(func(v storage.View) storage.Command {
			l := c.someLease(v)
			return storage.DeleteLease{Addr: l.Addr, Bits: l.Bits}
		})
	}},
	{"quarantines ended", func(c *cluster) { c.operate(c.quarantineOrEnd) }},
	{"lease taken in", func(c *cluster) { c.operate(c.foreignLease) }},
	{"power cut", func(c *cluster) { c.blackout() }},
	{"restored from a backup", func(c *cluster) { c.loseAll() }},
	{"reservation changed", func(c *cluster) { c.operate(c.changeReservation) }},
}

// newFaults draws the kinds of faults that occur, and schedules the first fault.
func newFaults(c *cluster) *faults {
	f := &faults{c: c, pace: c.w.between(2*time.Second, time.Minute), counts: map[string]int{}}
	f.pace = cmp.Or(c.o.faultPace, f.pace)
	for _, k := range kinds {
		if c.w.oneIn(2) {
			f.kinds = append(f.kinds, k)
		}
	}
	if c.o.Aim != "" {
		f.kinds = c.aimedFaults()
	}
	if c.o.Restores {
		f.kinds = append(f.kinds, slices.Repeat([]fault{{"restored from a backup", (*cluster).loseAll}},
			1+len(f.kinds)/2)...)
	}
	c.w.after(c.w.between(20*time.Second, 2*time.Minute), f.inject)
	return f
}

func (f *faults) inject() {
	if f.over || len(f.kinds) == 0 {
		return
	}
	if calm := f.c.net.calm - f.c.w.now; calm > 0 {
		f.c.w.after(calm, f.inject)
		return
	}
	k := f.kinds[f.c.w.chance.IntN(len(f.kinds))]
	f.injected++
	if !slices.Contains(f.c.o.Spared, f.injected) {
		f.counts[k.name]++
		f.schedule = append(f.schedule, fmt.Sprintf("%12.6f  %s", f.c.w.now.Seconds(), k.name))
		f.c.w.note("FAULT %s", k.name)
		f.c.w.withOwnChance(chanceOfFaults+uint64(f.injected), func() { k.do(f.c) })
	}
	f.c.w.after(f.c.w.between(0, 2*f.pace), f.inject)
}

// stop ends all faults, and repairs what they have broken.
func (f *faults) stop() {
	f.over = true
	c := f.c
	c.w.note("no more faults")
	c.net.heal()
	c.net.lost, c.net.slowIn = 0, 0
	for _, n := range c.nodes {
		n.stopped, n.plannedPause, n.disk, n.space = 0, 0, 0, roomy
		n.clocks.wake()
		if !n.up && n.member && (len(n.log) > 0 || n.known != (conf{})) {
			n.start()
		}
	}
}

// anyNode returns a random node that is or was a member, or any host while the whole cluster is lost.
func (c *cluster) anyNode() *node {
	for {
		if n := c.nodes[c.w.chance.IntN(len(c.nodes))]; n.member || c.allLost {
			return n
		}
	}
}

// setBack stops a node and restarts it with an older image of its disk. The cluster guarantees to detect this
// only if the other members have been up all the time (safety.md §6).
func (c *cluster) setBack() {
	n := c.anyNode()
	if !n.up {
		return
	}
	past, began := n.diskImage(), c.w.now
	c.w.after(c.w.between(2*time.Second, time.Minute), func() {
		conf := n.conf()
		needed := !conf.votes(n.index) || bits.OnesCount32(conf.voters) < 3 // The quorum needs this node.
		if !n.up || c.faults.over || n.leading || n.fence.shut || needed {
			return
		}
		before := policy.LogPosition{Term: past.term, Index: uint64(len(past.log)), Voted: past.votedIn}
		lost := false
		for i, other := range c.nodes {
			if i == n.index || !conf.has(i) {
				continue
			}
			if !other.up || other.born > began || other.stopped > c.w.now || other.fence.shut {
				return
			}
			lost = lost || other.positions[n.index].Ahead(before)
		}
		if !lost {
			return
		}
		n.note("is set back to index %d of %d", len(past.log), len(n.log))
		n.crash()
		n.stored, n.setBack = past, true
		c.net.calm = c.w.now + 5*time.Second
		c.w.after(time.Second, n.start)
	})
}

// fill makes a disk nearly full for a while.
func (c *cluster) fill(to space) {
	n := c.anyNode()
	n.space = to
	c.w.after(c.w.between(time.Second, time.Minute), func() { n.space = roomy })
}

// foreignLease returns a command that imports a lease of another server.
func (c *cluster) foreignLease(v storage.View) storage.Command {
	if len(c.machines) > 0 && v.Level() >= ipv6Level && c.w.oneIn(2) {
		return c.foreignLease6()
	}
	s, hw := c.sites[c.w.chance.IntN(len(c.sites))], hardware(c.o.Devices+c.w.chance.IntN(8))
	told := lease.Seconds(1 + c.w.chance.IntN(1000))
	return storage.TakeLease{
		Client: storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), RelayInfo: "\x01\x01x"},
		Addr:   s.nth(c.w.chance.IntN(c.o.Pool + 2)), Left: told, AckedTime: told + told/4, Age: told / 4,
		Declined: told > quarantineMax && c.w.oneIn(2),
	}
}

// changeReservation returns a command that creates, moves or deletes a device's reservation outside the
// configuration.
func (c *cluster) changeReservation(v storage.View) storage.Command {
	if v.Level() < 3 {
		return nil
	}
	s, d := c.sites[c.w.chance.IntN(len(c.sites))], c.devices[c.w.chance.IntN(len(c.devices))]
	change := storage.ReservationChange{Choose: c.w.oneIn(3), Record: reservation.Record{
		Number: uint64(c.w.chance.IntN(3)), Subnet: s.prefix, Hardware: [][]byte{d.hw},
	}}
	if old, there := v.Reservations().Get(change.Record.Number); there {
		change.Expected = old.Revision
	} else {
		change.Record.Number = 0
	}
	if change.Delete = change.Record.Number != 0 && c.w.oneIn(2); !change.Choose {
		change.Record.Address = s.nth(c.w.chance.IntN(c.o.Pool + 2))
		c.varyRecord(v, &change.Record, d)
	}
	return storage.ChangeReservations{Changes: []storage.ReservationChange{change}}
}

// blackout switches all nodes and devices off for a while. Then an operator advances cluster time, by at
// most the time that has passed, and before any device is on again (safety.md §2).
func (c *cluster) blackout() {
	lasts := c.w.between(10*time.Second, 5*time.Minute)
	c.net.calm = c.w.now + lasts + 20*time.Second
	for _, d := range c.devices {
		d.become(off)
	}
	for _, m := range c.machines {
		m.become(off)
	}
	for _, n := range c.nodes {
		if n.up {
			n.crash()
			c.w.after(lasts, func() {
				n.clocks.wake() // The blackout also ends a suspension.
				n.start()
			})
		}
	}
	by := lease.Seconds(scaled(lasts, -2*ppmMax) / time.Second)
	c.w.after(lasts+10*time.Second, func() {
		if !c.faults.over { // The end of the faults may have cut the blackout short.
			c.advanceTime(by)
		}
	})
	for _, d := range c.devices {
		d.later(lasts+c.w.between(20*time.Second, time.Minute), func() {
			d.restart([]phase{rebooting, selecting}[c.w.chance.IntN(2)])
		})
	}
	for _, m := range c.machines {
		m.later(lasts+c.w.between(20*time.Second, time.Minute), func() { m.restart(rebooting) })
	}
}

// pauseFor stops the node's process for d.
func (n *node) pauseFor(d time.Duration) { n.stopped = max(n.stopped, n.c.w.now+d) }

// standFor stops the machine and all its clocks for d, but for at most stillMax in one life.
func (n *node) standFor(d time.Duration) {
	d = min(d, n.c.stillMax-n.pausedFor)
	n.pausedFor += d
	n.pauseFor(d)
	n.clocks.stand(true)
	n.c.w.after(d, func() { n.clocks.stand(false) })
}

// sleepFor suspends the machine for d.
func (n *node) sleepFor(d time.Duration) {
	n.pauseFor(d)
	n.clocks.sleep()
	n.c.w.after(d, n.clocks.wake)
}

// crashFor crashes the node, and starts it again after d.
func (n *node) crashFor(d time.Duration) {
	if !n.up || n.clocks.still {
		return
	}
	n.crash()
	n.c.w.after(d, func() {
		if !n.up {
			if n.c.w.oneIn(4) {
				n.clocks.reboot()
			}
			n.start()
		}
	})
}

// partition cuts some of the nodes off from the others.
func (c *cluster) partition(oneWay bool) {
	var side []int
	for i := range c.nodes {
		if c.w.oneIn(2) {
			side = append(side, i)
		}
	}
	for i := range c.nodes {
		for _, j := range side {
			if !slices.Contains(side, i) && i != j {
				c.net.sever(i, j, oneWay)
			}
		}
	}
	c.healLater()
}

// healLater ends all partitions after a while.
func (c *cluster) healLater() { c.w.after(c.w.between(time.Second, 40*time.Second), c.net.heal) }

// reconfigure makes the leader commit a new configuration, either now or together with the next binding.
// Sometimes two administrators do so at once.
func (c *cluster) reconfigure() {
	if c.configWithBinding = c.w.oneIn(2); c.configWithBinding {
		return
	}
	for _, n := range c.nodes {
		if n.isActiveLeader() {
			n.command(c.revision(n))
			if c.w.oneIn(4) {
				n.command(c.revision(n))
			}
		}
	}
}

// revision returns a command with another configuration, based on the revision that the node knows.
func (c *cluster) revision(n *node) storage.Command {
	return storage.SetConfig{Expected: storage.ViewOf(n.state).Revision(), Config: c.config(), Author: "sim"}
}

// drain drains a random node, or ends its drain.
func (c *cluster) drain() {
	which := c.anyNode()
	for _, n := range c.nodes {
		if n.isActiveLeader() {
			n.enqueue(&proposal{command: storage.DrainNode{ID: which.id, Drained: c.w.oneIn(2)}})
		}
	}
}
