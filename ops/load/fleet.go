package load

import (
	"container/heap"
	"fmt"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// outgoing is an outgoing message, which the owner of the sockets sends.
type outgoing struct {
	payload []byte
	relay   int        // the index of the forwarding relay agent; -1 for a direct client
	hw      [6]byte    // the client's hardware address
	from    netip.Addr // the source of a unicast; invalid for a broadcast or a relayed message
	to      netip.Addr // the destination of a unicast; invalid for a broadcast or a relayed message
}

// fleet manages many clients, without a clock or sockets. The same times and replies give the same messages.
type fleet struct {
	relays  []Relay
	unicast bool
	quick   *fastCodec
	agenda  timerQueue
	byXID   map[uint32]*client
	byHW    map[[6]byte]*client
	random  uint64
	out     []outgoing
	checker *Checker
	groups  []*group
	strange int
	// unsent counts the messages that the kernel refused, and unsentWhy is the last error.
	unsent    int
	unsentWhy string
	from      netip.Addr // the sender of the current datagram
	reply     reply      // the current datagram
}

// group is a set of clients that were added together.
type group struct {
	clients []*client
	tally   tally
	longest time.Duration // of the waits for an address that have ended since Load.ForgetWaits
}

func newFleet(o Options) *fleet {
	return &fleet{
		quick: newFastCodec(), relays: o.Relays, unicast: !o.NoUnicast, random: o.Seed, checker: o.Checker,
		byXID: map[uint32]*client{}, byHW: map[[6]byte]*client{},
	}
}

// add creates more clients, the first of which starts at now. Their hardware addresses are numbered from
// first.
func (f *fleet) add(now time.Duration, g Group, first int) *group {
	made := &group{tally: newTally()}
	f.groups = append(f.groups, made)
	for i := range g.Clients {
		n := first + i
		c := &client{
			id: n, relay: -1, plan: g.Plan, group: made, first: now,
			hw: [6]byte{0x02, 0x67, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)},
		}
		if g.Rate > 0 {
			c.first += time.Duration(i) * time.Second / time.Duration(g.Rate)
		}
		c.due = c.first
		switch {
		case len(g.Via) > 0:
			c.relay = g.Via[i%len(g.Via)]
		case len(f.relays) > 0 && !g.Direct:
			c.relay = i % len(f.relays)
		}
		made.clients = append(made.clients, c)
		if len(g.Habits) > 0 {
			c.plan.Habits = g.Habits[i%len(g.Habits)]
		}
		c.identify(first)
		f.byHW[c.hw] = c
		heap.Push(&f.agenda, c)
	}
	return made
}

// renew makes the bound clients of g renew their leases, one after the other, starting at now.
func (f *fleet) renew(now time.Duration, g *group, rate int) {
	n := 0
	for _, c := range g.clients {
		if c.holds(now) {
			c.due = now + time.Duration(n)*time.Second/time.Duration(rate)
			f.agenda.fix(c)
			n++
		}
	}
}

// restart is like renew, but the clients lose power and send a DISCOVER.
func (f *fleet) restart(now time.Duration, g *group, rate int) {
	for _, c := range g.clients {
		c.restarts = c.holds(now)
	}
	f.renew(now, g, rate)
}

// next returns the time at which step next has work to do.
func (f *fleet) next() time.Duration {
	if len(f.agenda) == 0 {
		return never
	}
	return f.agenda[0].due
}

// step wakes every client that is due, and returns their messages.
func (f *fleet) step(now time.Duration) []outgoing {
	for len(f.agenda) > 0 && f.agenda[0].due <= now {
		c := f.agenda[0]
		c.wake(now, f)
		heap.Fix(&f.agenda, 0)
	}
	return f.drain()
}

// heard handles a datagram from a server, and returns the messages that respond to it.
func (f *fleet) heard(now time.Duration, from netip.Addr, payload []byte) []outgoing {
	r, ok := f.quick.decode(payload)
	if !ok {
		f.strange++
		return nil
	}
	if to, known := f.byHW[r.hw]; known && r.kind == dhcpv4.MessageTypeOffer {
		f.checker.offered(r.yiaddr, offer{to.name, r.server, now}) // The server holds the offer for a while, even if it is not accepted.
	}
	c, ok := f.byXID[r.xid]
	if ok && c.hw == r.hw {
		c.group.tally.heard(r, from)
	}
	if !ok || c.hw != r.hw || r.kind == dhcpv4.MessageTypeAck && !c.waits() {
		f.late(now, r)
		return nil
	}
	f.from, f.reply = from, r
	c.hear(now, r, f)
	f.agenda.fix(c)
	return f.drain()
}

// late handles a reply to a finished exchange. A real client might have accepted the reply, so its lease is
// recorded from the time of the REQUEST, unless there has been another exchange since.
func (f *fleet) late(now time.Duration, r reply) {
	c, ok := f.byHW[r.hw]
	if !ok {
		f.strange++
		return
	}
	c.group.tally.late++
	sent := c.sent
	if r.xid == c.lastXID {
		sent = c.lastSent
	} else if r.xid != c.xid {
		return
	}
	until := sent + time.Duration(r.lease)*time.Second
	if r.kind == dhcpv4.MessageTypeAck && r.hasLease && c.addr == r.yiaddr && c.state != gone && until > now {
		f.checker.Hold(Claim{Addr: r.yiaddr, Client: c.name, From: now, Until: until, Server: r.server})
	}
}

func (f *fleet) drain() []outgoing {
	out := f.out
	f.out = nil
	return out
}

// send is part of world.
func (f *fleet) send(c *client, r request, unicast bool) {
	r.identifier, r.hostname = c.shown(r.kind), c.plan.Hostname
	r.vendor, r.params = c.plan.Vendor, []byte(c.plan.Asks)
	c.group.tally.sent(r)
	p := outgoing{relay: c.relay, hw: c.hw}
	if unicast && f.unicast && c.server.IsValid() {
		p.from, p.to = c.addr, c.server
		p.payload = f.quick.encode(&r, netip.Addr{}, "")
	} else if c.relay >= 0 {
		p.payload = f.quick.encode(&r, f.relays[c.relay].GIAddr, fmt.Sprintf("port-%d", c.id))
	} else {
		p.payload = f.quick.encode(&r, netip.Addr{}, "")
	}
	f.out = append(f.out, p)
}

// nextXID is part of world. A transaction identifier is used once.
func (f *fleet) nextXID(c *client) uint32 {
	delete(f.byXID, c.xid)
	c.lastXID, c.lastSent = c.xid, c.sent
	for {
		xid := uint32(f.draw())
		if _, taken := f.byXID[xid]; !taken && xid != 0 {
			f.byXID[xid] = c
			return xid
		}
	}
}

// jitter is part of world.
func (f *fleet) jitter() time.Duration {
	return time.Duration(f.draw()%uint64(2*time.Second)) - time.Second
}

// held is part of world.
func (f *fleet) held(c *client, now time.Duration, r reply) {
	f.checker.Hold(Claim{Addr: c.addr, Client: c.name, From: now, Until: c.until, Server: r.server})
	c.group.tally.held(c, now, f.from)
	if c.wants {
		c.wants, c.group.longest = false, max(c.group.longest, now-c.wanted)
	}
}

// dropped is part of world.
func (f *fleet) dropped(c *client, now time.Duration, why loss) {
	c.group.tally.lost[why]++
	switch {
	case why == lossNAK && c.state == requesting:
		f.checker.refused(c.addr, c.name, f.from, now, f.reply.why)
	case why == lossNAK && now < c.until:
		f.checker.Deny(Denial{
			At: now, Addr: c.addr, Client: c.name, Server: f.from, Until: c.until,
			ID: f.reply.server, Why: f.reply.why, XID: c.xid, Asked: c.asked(),
		})
	}
	if c.addr.IsValid() && why != lossGaveUp {
		f.checker.Give(c.addr, c.name, now)
	}
}

// offered is part of world.
func (f *fleet) offered(c *client, now time.Duration, r reply) {
	for _, d := range c.declined {
		if d.addr == r.yiaddr {
			f.checker.Complain(Complaint{
				At: now, Addr: r.yiaddr, Client: c.name, Server: f.from, Declined: d.at,
				What: fmt.Sprintf("take it, which it had declined at %v", d.at),
			})
		}
	}
}

// answered is part of world.
func (f *fleet) answered(c *client, now time.Duration) { c.group.tally.answered(c, now) }

// draw is SplitMix64.
func (f *fleet) draw() uint64 {
	f.random += 0x9e3779b97f4a7c15
	z := f.random
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// holding counts the clients that hold a lease at now.
func (g *group) holding(now time.Duration) int {
	n := 0
	for _, c := range g.clients {
		if c.holds(now) {
			n++
		}
	}
	return n
}

func (c *client) holds(now time.Duration) bool {
	return (c.state == bound || c.state == renewing || c.state == rebinding) && now < c.until
}

// timerQueue is a heap of the clients, ordered by their next wake.
type timerQueue []*client

func (a timerQueue) Len() int           { return len(a) }
func (a timerQueue) Less(i, j int) bool { return a[i].due < a[j].due }
func (a timerQueue) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].place, a[j].place = i, j
}

// Push is part of heap.Interface.
func (a *timerQueue) Push(x any) {
	c := x.(*client)
	c.place = len(*a)
	*a = append(*a, c)
}

// Pop is part of heap.Interface. No client ever leaves the timer queue: an idle client has an unreachable due
// time.
func (a *timerQueue) Pop() any {
	old := *a
	last := old[len(old)-1]
	*a = old[:len(old)-1]
	return last
}

func (a *timerQueue) fix(c *client) { heap.Fix(a, c.place) }
