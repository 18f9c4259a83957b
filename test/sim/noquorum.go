package sim

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/force"
	"port67/storage/lease"
	"port67/storage/noquorum"
	"port67/storage/reservation"
)

// This file plays reservations that are served without a quorum (design/alone.md): a model of
// cluster/noquorum.go, the operator's changes, and the outages that are worst for them.

const noQuorumAfter = 2 * time.Second

// servedWithoutQuorum is counted in Verdict.Faults for each such lease that a client gets after a restart of
// the node.
const servedAlone = "served alone after a restart"

// inventory is the source that changes the records in half of these worlds.
const inventory = "inventory"

// noQuorumCopy is what a node serves alone, for as long as it applies nothing.
type noQuorumCopy struct {
	copy    *noquorum.Copy
	built   bool
	applied int
	since   time.Duration
	ending  bool // the node is asking the members to confirm
}

// NoQuorumCopy implements the port of server.Options as cluster does.
func (n *node) NoQuorumCopy() *noquorum.Copy {
	if n.InTouch() || n.noQuorum.applied != n.applied {
		return nil
	}
	if t := n.c.w.running; t != nil && n.noQuorum.copy != nil {
		t.exchange.noQuorum = n.noQuorum.copy
	}
	return n.noQuorum.copy
}

// GrantedWithoutQuorum implements the port of server.Options.
func (n *node) GrantedWithoutQuorum(lease.Lease) {
	if n.lastSync < n.born {
		n.c.faults.counts[servedAlone]++
	}
}

// keepNoQuorumCopy runs one round of the goroutine of that name in package cluster.
func (n *node) keepNoQuorumCopy() {
	n.later(reportEvery, n.keepNoQuorumCopy)
	l, life := &n.noQuorum, n.life
	if n.ready && !l.ending && storage.ViewOf(n.state).Waits().Open() > 0 {
		l.ending = true
		n.tasks = append(n.tasks, n.c.w.begin(&exchange{}, func(do func()) { n.whenAwake(life, do) }, func() {
			_ = force.EndWaits(context.Background(), &operator{node: n})
			l.ending = false
		}))
	}
	if n.InTouch() || l.applied != n.applied {
		*l = noQuorumCopy{applied: n.applied, since: n.c.w.now, ending: l.ending}
	}
	if l.built || n.c.w.now-l.since < noQuorumAfter {
		return
	}
	log := func(yield func(uint64, storage.Entry) bool) {
		for i := n.applied; i < len(n.log); i++ {
			if n.log[i].data != nil && !yield(uint64(i+1), decoded(n.log[i])) {
				return
			}
		}
	}
	committed, used := noquorum.Survey(log)
	l.built = true
	if used || noquorum.Used(storage.ViewOf(n.state)) {
		state, err := storage.Restore(bytes.NewReader(n.c.snapshotOf(n.state)))
		if err != nil {
			n.c.judge.broken("P14: %s cannot copy its state: %v", n.id, err)
			return
		}
		l.copy = noquorum.Build(state, n.id, committed, log)
		n.note("serves %d reservations alone; its log is committed up to %d of %d", l.copy.Len(),
			max(committed, uint64(n.applied)), len(n.log))
	}
}

// pinAddresses turns without-quorum on in most IPv4 subnets.
func (c *cluster) pinAddresses(out *config.Config) {
	if c.oneLink { // Short leases let an address change hands several times.
		told := lease.Seconds(10 + c.w.chance.IntN(20))
		out.Lease = config.LeaseTimes{Default: &told, Min: &told, Max: &told}
		out.Subnets[0].Lease, out.Booking.FactorPercent = config.LeaseTimes{}, 100
		out.Subnets[0].Reservations = []config.Reservation{
			{Address: c.sites[0].nth(0), Hardware: [][]byte{hardware(c.w.chance.IntN(c.o.Devices))}},
		}
		if c.separates {
			out.Subnets[0].Reservations, out.Identity = c.dealCards(), config.Identity{}
		}
		if c.promises && told%2 == 0 {
			out.Sources = []config.Source{{Name: inventory}}
		}
	}
	for i := range out.Subnets {
		if s := &out.Subnets[i]; c.promises && s.Prefix.Addr().Is4() && !c.w.oneIn(5) {
			s.WithoutQuorum.Reservations, s.WithoutQuorum.Lease = true, lease.Seconds(15<<c.w.chance.IntN(2))
		}
	}
}

// movePinned returns a command that changes one thing about the reservations of the first link: it turns the
// setting on or off, changes its lease, or gives one of two addresses to another device or to none.
func (c *cluster) movePinned(v storage.View) storage.Command {
	if v.Config() == nil {
		return nil
	}
	a, d := c.sites[0].nth(c.w.chance.IntN(4)/3), c.devices[c.w.chance.IntN(len(c.devices))]
	next := *v.Config().Config
	next.Subnets = slices.Clone(next.Subnets)
	s := &next.Subnets[0]
	switch n := c.w.chance.IntN(8); {
	case n == 0 || !s.WithoutQuorum.Reservations && n < 4:
		return c.switchPinned(v)
	case n == 1:
		s.WithoutQuorum.Lease = lease.Seconds(15 << c.w.chance.IntN(2))
	case c.separates:
		return c.separate(v)
	case n < 5:
		s.Reservations = []config.Reservation{{Address: a, Hardware: [][]byte{d.hw}}}
	case n == 5 && s.Reservations != nil:
		s.Reservations = nil
	default:
		return c.moveRecord(v, a, d)
	}
	return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
}

// moveRecord returns a command that gives the record of a to d, or deletes it. If d has the other record, the
// two devices swap their addresses.
func (c *cluster) moveRecord(v storage.View, a netip.Addr, d *device) storage.Command {
	r, had := v.Reservations().At(a)
	former := r.Hardware
	r.Subnet, r.Address, r.Hardware = c.sites[0].prefix, a, [][]byte{d.hw}
	changes := []storage.ReservationChange{{Record: r, Delete: had && c.w.oneIn(4)}}
	for _, other := range v.Reservations().Having(reservation.HardwareIdentity(d.hw)) {
		if other.Number != r.Number {
			other.Hardware = former
			changes = append(changes, storage.ReservationChange{Record: other, Delete: !had})
		}
	}
	for i := range changes {
		if changes[i].Record.Source = ""; v.Config().Source(inventory) != nil {
			changes[i].Record.Source = inventory
		}
	}
	return storage.ChangeReservations{Changes: changes}
}

// strand leaves a node alone for long, just before or just after a reservation changes. The node may be the
// leader, whose change is then never committed, and may restart. More changes follow on the other side, which
// may then fall apart, too.
func (c *cluster) strand() {
	n, lasts := c.anyNode(), c.w.between(80*time.Second, 2*time.Minute)
	if i := slices.IndexFunc(c.nodes, (*node).isActiveLeader); i < 0 || len(c.net.cut) > 0 {
		return
	} else if c.w.oneIn(2) {
		n = c.nodes[i]
	}
	cut := func() {
		c.cutOff(n)
		if !c.w.oneIn(3) {
			c.step(0, 5*time.Second, func() { n.crashFor(c.w.between(0, 5*time.Second)) })
		}
		c.stranded, c.withIt = n, uint32(1+c.w.chance.IntN(1<<min(len(c.devices), 16)-2))
		c.step(lasts, lasts, c.net.heal)
	}
	c.changeAround(n, cut)
}

// changeAround changes reservations before, during or after the call of cut, which leaves n alone.
func (c *cluster) changeAround(n *node, cut func()) {
	change, toggle := func() { c.operate(c.movePinned) }, func() { c.operate(c.switchPinned) }
	at := func(seconds time.Duration, do func()) { c.step(seconds*time.Second, seconds*time.Second, do) }
	switch c.w.chance.IntN(8) {
	case 0:
		cut()
		change()
	case 1:
		change()
		c.step(0, 2*leaderEvery, cut)
	case 2:
		cut()
		at(4, toggle)
	case 3: // A second node is left alone, with the reservations after a change.
		cut()
		at(4, change)
		at(60, func() { c.cutOff(c.nodes[(n.index+1)%c.o.Nodes]) })
		return
	case 4: // A reservation changes while the setting is off, so only a booking keeps its address.
		toggle()
		at(1, change)
		at(2, toggle)
		at(4, cut)
		return
	case 5:
		cut()
	default:
		c.thereAndBack(cut)
	}
	for range 1 + c.w.chance.IntN(2) {
		c.step(5*time.Second, 20*time.Second, change)
	}
}

// switchPinned returns a command that turns without-quorum on or off on the first link.
func (c *cluster) switchPinned(v storage.View) storage.Command {
	if v.Config() == nil {
		return nil
	}
	next := *v.Config().Config
	next.Subnets = slices.Clone(next.Subnets)
	s := &next.Subnets[0].WithoutQuorum
	s.Reservations, s.Lease = !s.Reservations, 15
	return storage.SetConfig{Expected: v.Revision(), Config: &next, Author: "sim"}
}

// thereAndBack removes the reservations of the first link from the configuration, and calls cut as soon as
// every member has confirmed that. The leader may then propose the former configuration.
func (c *cluster) thereAndBack(cut func()) {
	before := c.judge.view().Config()
	set := func(conf *config.Config) {
		c.operate(func(v storage.View) storage.Command {
			return storage.SetConfig{Expected: v.Revision(), Config: conf, Author: "sim"}
		})
	}
	if before == nil {
		return
	}
	next := *before.Config
	next.Subnets = slices.Clone(next.Subnets)
	next.Subnets[0].Reservations = nil
	set(&next)
	var await func(tries int)
	await = func(tries int) {
		if v := c.judge.view(); tries > 0 && (v.Config() == before || v.Waits().Open() > 0) {
			c.step(5*time.Millisecond, 5*time.Millisecond, func() { await(tries - 1) })
		} else if cut(); !c.w.oneIn(3) {
			set(before.Config)
		}
	}
	await(400)
}

// hurry makes the devices without an address begin again every few seconds, instead of backing off.
func (c *cluster) hurry() {
	for _, d := range c.devices {
		if d.phase == selecting && c.w.now-d.began > 7*time.Second {
			d.restart(selecting)
		}
	}
	c.step(time.Second, 3*time.Second, c.hurry)
}

// outOfReach reports whether a DHCPv4 message comes from a device on the other side of a partition by strand.
func (c *cluster) outOfReach(n *node, payload []byte) bool {
	const lastOfCard = 33 // the offset of the last octet of an Ethernet address
	if len(c.net.cut) == 0 {
		c.stranded = nil
	}
	if c.stranded == nil || len(payload) <= lastOfCard || payload[0] != 1 {
		return false
	}
	id := payload[lastOfCard] % 32
	if c.separates && bytes.Contains(payload, guestIdentifier()) {
		id = guestID
	}
	return (c.withIt>>id&1 == 1) != (n == c.stranded)
}

// isPinned reports whether a configuration that node n has stored lets it give a to d without the log. The
// claims of the clients show whether that was safe (P1).
func (j *judge) isPinned(n *node, a netip.Addr, d *device) bool {
	x := j.c.w.running.exchange
	if x.noQuorum == nil || x.said != nil || !x.noQuorum.Serves(a) {
		return false
	}
	sub, _ := x.noQuorum.View().Config().SubnetOf(a)
	r, _ := sub.ReservationAt(a)
	if !sub.WithoutQuorum.Reservations || len(r.CircuitID)+len(r.Class) > 0 {
		j.broken("P10: %s gives %v to d%d without a quorum, and no device is promised it", n.id, a, d.id)
	}
	return slices.ContainsFunc(r.Hardware, func(b []byte) bool { return string(b) == d.shown() }) ||
		len(r.ClientID)+len(r.DUID) > 0
}
