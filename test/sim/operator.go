package sim

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/force"
	"port67/storage/lease"
	"port67/test/clients"
)

// This file has the operator's commands that end a booking early. The operator keeps the conditions that the
// manual states, and the network does not help: nodes are cut off, apply late, or restart at the worst time.

// operator implements force.Cluster for a command that runs on a node, as server/admin does.
type operator struct {
	*node
	// deleting is called just before a deletion is proposed. It may be nil.
	deleting func(storage.DeleteLease)
}

// runCommand runs f on a random node that is up, after a Barrier. f ends silently if that node crashes.
func (c *cluster) runCommand(f func(context.Context, *operator)) {
	n := c.anyNode()
	if !n.up || n.fence.shut || n.stopped > c.w.now {
		return
	}
	life := n.life
	n.tasks = append(n.tasks, c.w.begin(&exchange{}, func(do func()) { n.whenAwake(life, do) }, func() {
		if ctx, o := context.Background(), (&operator{node: n}); o.Barrier(ctx) == nil {
			f(ctx, o)
		}
	}))
}

// poll suspends the command until done returns true, for at most limit.
func (o *operator) poll(limit time.Duration, done func() bool) bool {
	for end, pause := o.c.w.now+limit, 2*time.Millisecond; !done(); pause = min(2*pause, 100*time.Millisecond) {
		if o.c.w.now >= end {
			return false
		}
		o.c.w.sleep(pause)
	}
	return true
}

// Barrier implements force.Cluster.
func (o *operator) Barrier(context.Context) error {
	committed := len(o.c.judge.log)
	if !o.poll(2*time.Second, func() bool { return o.applied >= committed }) {
		return storage.ErrNoLeader
	}
	return nil
}

// Propose implements force.Cluster. The command reaches the leader at most once, because it is not
// idempotent. Nothing is deleted while a removed node is still switched on.
func (o *operator) Propose(_ context.Context, c storage.Command) (storage.Result, error) {
	if o.leader == nobody || o.c.removedNodeRuns() {
		return storage.Result{}, storage.ErrNoLeader
	}
	if c, ok := c.(storage.DeleteLease); ok && o.deleting != nil {
		o.deleting(c)
	}
	if o.leader == nobody { // The leader was lost while deleting slept.
		return storage.Result{}, storage.ErrNoLeader
	}
	leader, p, arrived, answered := o.c.nodes[o.leader], &proposal{command: c}, false, false
	p.then = func() { leader.send(o.node, func() { answered = true }) }
	o.send(leader, func() {
		if !arrived && leader.ready {
			leader.enqueue(p)
		}
		arrived = true
	})
	if !o.poll(3*time.Second, func() bool { return answered }) {
		return storage.Result{}, storage.ErrUnknown
	}
	return p.result, p.err
}

// removedNodeRuns reports whether a node that is no longer a member is still switched on.
func (c *cluster) removedNodeRuns() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool {
		record, _ := storage.ViewOf(c.judge.truth).Node(n.id)
		return n.up && record.Removed
	})
}

// Silent implements force.Cluster.
func (o *operator) Silent() (names []string) {
	for _, m := range storage.ViewOf(o.state).Nodes() {
		if !m.Removed && m.ID != o.id && o.c.w.moment().Sub(o.health.Peer(m.ID).LastContact) >= contactTimeout {
			names = append(names, m.Name)
		}
	}
	return names
}

// Confirmed implements force.Cluster.
func (o *operator) Confirmed(context.Context) []storage.NodeID {
	index, confirmed := o.applied, []storage.NodeID{o.id}
	o.poll(time.Second, func() bool {
		all := true
		for _, m := range storage.ViewOf(o.state).Nodes() {
			if to := o.c.nodes[o.c.indexOf(m.ID)]; !m.Removed && !slices.Contains(confirmed, m.ID) {
				all = false
				o.send(to, func() {
					if to.applied >= index {
						to.send(o.node, func() { confirmed = append(confirmed, to.id) })
					}
				})
			}
		}
		return all
	})
	return slices.Clone(confirmed)
}

// isolate cuts a node off from the other nodes. Clients still reach it.
func (c *cluster) isolate(n *node) {
	c.cutOff(n)
	c.healLater()
}

// amidTrouble calls command while a node is in trouble, which may begin just before or during the command.
// The command calls ended when it has returned.
func (c *cluster) amidTrouble(command func(ended func())) {
	n, wait, ended := c.anyNode(), time.Duration(0), func() {}
	if n.leading {
		n = c.anyNode() // Most commands fail if the leader is in trouble.
	}
	applyLate := func() {
		c.slowLog = true
		c.w.after(10*time.Second, func() { c.slowLog = false })
	}
	switch c.w.chance.IntN(8) {
	case 0:
		c.isolate(n)
		wait = c.w.between(0, 2*contactTimeout)
	case 1, 2, 6:
		c.w.after(c.w.between(0, 4*c.net.slow), func() { c.isolate(n) })
	case 3:
		applyLate()
	case 4, 5: // The node returns to a state from before the command.
		if n.up {
			n.snapshot()
		}
		ended = func() {
			applyLate()
			c.w.after(0, func() { n.crashFor(0) })
		}
	}
	c.w.after(wait, func() { command(ended) })
}

// switchOff switches the client of a random lease off, so that nobody uses the address. boot switches the
// client on again; without a call, it stays off until every doubtful command has ended. boot is nil if there
// is no such lease.
func (c *cluster) switchOff() (l lease.Lease, boot func(after time.Duration)) {
	var all []lease.Lease
	for l := range storage.ViewOf(c.judge.truth).Leases(netip.Addr{}) {
		if l.Status != lease.Offered && l.Booked > storage.ViewOf(c.judge.truth).Clock() {
			all = append(all, l)
		}
	}
	if len(all) == 0 {
		return l, nil
	}
	repeatable := slices.DeleteFunc(slices.Clone(all), func(l lease.Lease) bool {
		return l.Addr.Is6() || l.Status != lease.Bound || l.Firmware || l.BOOTP
	})
	switch l = all[c.w.chance.IntN(len(all))]; {
	case c.w.oneIn(4):
		l = all[len(all)-1] // Delegated prefixes come last, and are rare.
	case len(repeatable) > 0 && !c.w.oneIn(4):
		l = repeatable[c.w.chance.IntN(len(repeatable))]
	}
	a, restart := c.switchOffDevice(&l)
	if l.Addr.Is6() {
		a, restart = c.switchOffMachine(&l)
	}
	if a == nil {
		return l, nil
	}
	c.w.note("the client of %v is switched off", l.Addr)
	a.become(off)
	turn := a.turn
	if c.judge.stopped == nil {
		c.judge.stopped = map[*actor]int{}
	}
	c.judge.stopped[a] = turn
	boot = func(after time.Duration) {
		if a.turn == turn {
			a.later(after, restart)
		}
	}
	boot(4 * time.Minute)
	return l, boot
}

// mayStop reports whether the operator may decide when a client boots. Another command or a swap of devices
// may have to keep the client off.
func (c *cluster) mayStop(a *actor) bool {
	return a.phase != off || !c.swaps && c.judge.stopped[a] != a.turn
}

// switchOffDevice ends the claim of the only device that may use l. It returns nil if there is none.
func (c *cluster) switchOffDevice(l *lease.Lease) (*actor, func()) {
	d, ok := c.byHW[l.CHAddr]
	other := func(k claim) bool { return k.d != d && k.until > c.w.now }
	if !ok || d.cloned || !c.mayStop(&d.actor) || slices.ContainsFunc(c.judge.claims[l.Addr], other) {
		return nil, nil
	}
	delete(c.judge.claims, l.Addr)
	return &d.actor, func() {
		if d.addr == l.Addr && !d.bootp && !c.w.oneIn(4) {
			d.restart(rebooting)
		} else {
			d.restart(selecting)
		}
	}
}

// switchOffMachine is switchOffDevice for DHCPv6. The machine forgets its leases.
func (c *cluster) switchOffMachine(l *lease.Lease) (*actor, func()) {
	for _, m := range c.machines {
		other := func(k claim6) bool { return k.ia.m != m && k.unit.Overlaps(unitOf(l)) }
		if !c.mayStop(&m.actor) || !slices.ContainsFunc(m.ias, func(a *ia) bool { return a.key() == l.Client }) ||
			slices.ContainsFunc(c.judge.claims6, other) {
			continue
		}
		for _, a := range m.ias {
			a.forget()
		}
		return &m.actor, func() { m.restart(selecting) }
	}
	return nil, nil
}

// deleteSeveral deletes several leases by force, one after the other, unless a blackout or a restore begins.
func (c *cluster) deleteSeveral() {
	calm := c.net.calm
	for i := range time.Duration(12) {
		c.w.after(i*8*time.Second, func() {
			if c.net.calm == calm && !c.faults.over {
				c.deleteByForce()
			}
		})
	}
}

// deleteByForce deletes the lease of a client that is off. The client boots as soon as the command has
// returned or, if the log can refuse the deletion of a lease that is bound again, at the last step.
func (c *cluster) deleteByForce() {
	l, boot := c.switchOff()
	if boot == nil {
		return
	}
	c.amidTrouble(func(ended func()) {
		c.runCommand(func(ctx context.Context, o *operator) {
			o.deleting = func(cmd storage.DeleteLease) {
				if cmd.Seen.Status == lease.Released && cmd.Seen.Start < cmd.Seen.Last && c.w.oneIn(3) {
					boot(0)
					c.w.sleep(c.w.between(0, time.Second))
				}
			}
			cmd := storage.DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true, Client: l.Client}
			if _, err := force.Delete(ctx, o, cmd); !errors.Is(err, storage.ErrUnknown) {
				ended()
				boot(c.w.between(0, 2*time.Second))
			}
		})
	})
}

// releaseLease releases any lease. With early reuse, the operator first switches the client off.
func (c *cluster) releaseLease() {
	if !c.trusting {
		c.operate(func(v storage.View) storage.Command {
			l := c.someLease(v)
			return storage.ReleaseLease{Addr: l.Addr, Bits: l.Bits}
		})
		return
	}
	l, boot := c.switchOff()
	if boot == nil {
		return
	}
	c.amidTrouble(func(ended func()) {
		c.runCommand(func(ctx context.Context, o *operator) {
			_, err := o.Propose(ctx, storage.ReleaseLease{Addr: l.Addr, Bits: l.Bits, Client: l.Client})
			if !errors.Is(err, storage.ErrUnknown) {
				ended()
				boot(c.w.between(0, 2*time.Second))
			}
		})
	})
}

// advanceTime advances cluster time after a blackout. A follower may be cut off during the command or just
// after it. The operator switches off the nodes that the command names as not having confirmed the advance.
func (c *cluster) advanceTime(by lease.Seconds) {
	n := c.anyNode()
	if up := c.runningVoters(); up >= 3 && !n.leading && c.w.oneIn(2) {
		calm := c.net.calm
		c.w.after(c.w.between(0, 30*time.Millisecond), func() {
			if c.net.calm == calm && !c.faults.over {
				c.net.calm = c.w.now
				c.isolate(n)
			}
		})
	}
	c.runCommand(func(ctx context.Context, o *operator) {
		var missing *force.MissingError
		_, err := force.Advance(ctx, o, storage.AdvanceTime{By: by})
		for _, other := range c.nodes {
			named := errors.As(err, &missing) && missing.Done != nil && slices.Contains(missing.Names, other.name)
			if named || errors.Is(err, storage.ErrUnknown) {
				c.w.after(0, func() { other.crashFor(time.Second) })
			}
		}
	})
}

// runningVoters returns the number of voters, or 0 if one of them is down.
func (c *cluster) runningVoters() (count int) {
	for i, n := range c.nodes {
		if c.judge.log[len(c.judge.log)-1].conf.votes(i) {
			if count++; !n.up {
				return 0
			}
		}
	}
	return count
}

// noteAdvance tells the node's clock of an entry that has advanced cluster time, as package cluster does.
func (n *node) noteAdvance(e storage.Entry) {
	if force.Advances(e) {
		n.clusterClock.ObserveJump(storage.ViewOf(n.state).Clock())
	}
}

// breaches is the judge's record of the bookings that operators have broken.
type breaches struct {
	deleted    map[netip.Addr]time.Duration // when the lease of an address was last deleted by force
	stopped    map[*actor]int               // the turn in which the operator last switched a client off
	advancedTo lease.Instant                // the clock after the last advance
}

// forces reports whether c is a forced deletion.
func forces(c storage.Command) bool {
	deletion, ok := storage.Bare(c).(storage.DeleteLease)
	return ok && deletion.Force
}

// noteBreach records a granted command that ends a booking or a quarantine.
// P3 and P6 end for a lease that is deleted by force, but P1 and P2 still hold for every client that is
// switched on.
func (j *judge) noteBreach(c storage.Command, r *storage.Result) {
	if _, ok := c.(storage.AdvanceTime); ok {
		j.advancedTo = storage.ViewOf(j.truth).Clock()
	}
	if c, ok := c.(storage.ClearDeclined); ok && c.Addr.IsValid() {
		j.book[c.Addr], _ = j.view().Lease(c.Addr)
	}
	if !forces(c) {
		return
	}
	if j.deleted == nil {
		j.deleted = map[netip.Addr]time.Duration{}
	}
	a := r.Lease.Addr
	j.deleted[a], j.lent[a] = j.c.w.now, j.c.w.now
	delete(j.book, a)
	delete(j.firm, a)
	j.promises6 = slices.DeleteFunc(j.promises6, func(p booking6) bool { return p.unit.Addr() == a })
}

// overtaken reports whether a reply grants an address that was deleted by force, in an exchange that the
// client has left. Such a reply answers a message from before the client was switched off.
func (j *judge) overtaken(a netip.Addr, left bool) bool {
	_, deleted := j.deleted[a]
	return deleted && left
}

// overtaken6 is overtaken for an IA.
func (j *judge) overtaken6(t *clients.IA, left bool) bool {
	return slices.ContainsFunc(t.Granted(), func(p netip.Prefix) bool { return j.overtaken(p.Addr(), left) })
}

// boundedAfterAdvance checks that a node that has applied an advance does not answer by the old time (P2).
func (j *judge) boundedAfterAdvance(n *node) {
	applied := j.advancedTo != 0 && storage.ViewOf(n.state).Clock() >= j.advancedTo
	if !applied || n.pausedFor > 0 || j.c.faults.over {
		return
	}
	if upper, ok := n.Upper(); ok && upper < j.clusterTime().Floor() {
		j.broken("P2: after an advance, %s takes it that it is %d at most, and it is %d", n.id, upper,
			j.clusterTime().Floor())
	}
}
