package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"port67/storage"
	"port67/test/clients"
	"port67/test/oracle"
)

// plainCutAim is the aim of plain worlds whose only fault is a cut that outlasts a booking.
const plainCutAim = "plain-long-cuts"

// residents are the clients that oracle.Cut judges. A gateway is a router, and the others use DHCPv4. They
// must neither release their addresses nor fall silent.
var residents = map[string]clients.Pacing{
	"mac1": clients.Halving, "mac2": clients.Halving, "sensor1": clients.Minutes, "sensor2": clients.Minutes,
	"laptop1": 0, "gateway1": clients.Doubling,
}

const (
	losesPeers    = "loses its peers"
	losesMajority = "loses its majority"
	getsVisitors  = "gets visitors"
	getsFalseSign = "gets a false sign"
)

// cutActions extend the vocabulary of steps.go. While a node has lost its peers, the story must have no other
// faults than these.
var cutActions = map[string]action{
	losesPeers:    {node: func(n *node, d time.Duration) { n.c.plain.takePeers(n, d) }},
	losesMajority: {cluster: func(c *cluster, d time.Duration) { c.plain.takeMajority(d) }},
	getsVisitors:  {cluster: func(c *cluster, _ time.Duration) { c.plain.welcomeVisitors() }},
	getsFalseSign: {cluster: func(c *cluster, _ time.Duration) { c.plain.misleadCutOffNode() }},
}

// drawCutStory returns the story of a seed.
func drawCutStory(seed uint64) *story {
	w := newWorld(seed)
	s := &story{
		nodes:     pick(w, 2, 3, 3, 3, 3, 3, 3, 5),
		addresses: pick(w, 24, 50, 200), // The fuller a pool is, the shorter are its bookings.
		lease:     pick(w, 300, 300, 480, 600, 960, 1200),
		relays:    pick(w, 0, 1),
		chance:    seed,
	}
	add := func(at time.Duration, who, does string, lasts time.Duration) {
		s.steps = append(s.steps, step{at.Round(time.Second), who, does, lasts.Round(time.Second)})
	}
	lease := time.Duration(s.lease) * time.Second
	begin := 20*time.Second + w.between(lease/2, lease*3/2)
	end := begin + 2*lease + 5*time.Minute
	add(begin, pick(w, "leader", "leader", "leader", "follower"), losesPeers, end-begin)
	for _, who := range slices.Sorted(maps.Keys(residents)) {
		add(w.between(10*time.Second, begin-10*time.Second), who, "boots", 0)
		if w.oneIn(3) {
			add(w.between(begin, end), who, "boots", 0)
		}
	}
	collapse := pick(w, begin, w.between(begin, begin+lease), end, end)
	if collapse < end {
		add(collapse, "cluster", losesMajority, end-collapse)
	}
	for at := begin + w.between(10*time.Second, lease/4); at < end; at += w.between(lease/2, lease) {
		if at < collapse && s.nodes > 2 {
			add(at, "cluster", getsVisitors, 0)
		} else if w.oneIn(2) {
			add(at, "cluster", getsFalseSign, 0)
		}
	}
	s.sort()
	return s
}

// comparesCut reports whether oracle.Cut judges the world now. p may be nil.
func (p *plainWorld) comparesCut() bool { return p != nil && p.cutOff != nil }

func (p *plainWorld) takePeers(n *node, d time.Duration) {
	w := p.c.w
	n.cutOffFor(d)
	p.cutOff = n
	p.cut.Begin(w.now)
	if p.story.nodes < 3 {
		p.cut.LoseMajority(w.now)
	}
	w.after(d, func() {
		p.cutOff = nil
		p.cut.End(w.now)
	})
}

// takeMajority crashes all nodes but the one that is cut off. They must stay down for as long as the cut
// lasts.
func (p *plainWorld) takeMajority(d time.Duration) {
	if p.cutOff != nil {
		p.cutOff.crashOthersFor(d)
		p.cut.LoseMajority(p.c.w.now)
	}
}

// addVisitors creates a new client for each protocol on the link of the residents.
func (p *plainWorld) addVisitors() (pc, router *plainClient) {
	at, number := p.c.sites[p.story.relays], len(p.clients)
	return p.addClient(fmt.Sprint("pc", number), at), p.addClient(fmt.Sprint("router", number), at)
}

// welcomeVisitors lets new clients boot, and soon fall silent. There are two of each protocol, because a node
// may overlook one. No message overtakes another meanwhile, because a node draws no conclusion from a request
// that arrives before its DISCOVER.
func (p *plainWorld) welcomeVisitors() {
	const stay = 2 * time.Second
	var visitors []*plainClient
	for range 2 {
		pc, router := p.addVisitors()
		visitors = append(visitors, pc, router)
	}
	setFor(p.c.w, stay, &p.c.net.slow, 0, plainDelay)
	for _, v := range visitors {
		v.restart(selecting)
	}
	heard := p.cutOff != nil && !p.cutOff.InTouch()
	p.c.w.after(stay, func() {
		if heard && !slices.ContainsFunc(visitors, func(v *plainClient) bool { return v.phase != bound }) {
			p.cut.Visited(p.c.w.now)
		}
		for _, v := range visitors {
			v.become(off)
		}
	})
}

func (p *plainWorld) misleadCutOffNode() {
	if p.cutOff != nil {
		pc, router := p.addVisitors()
		pc.mislead(p.cutOff)
		router.mislead(p.cutOff)
	}
}

// boot restarts a client. A DHCPv6 client keeps its leases even if it gets no answer.
func (p *plainClient) boot() {
	for _, h := range p.running() {
		if h.unit.Addr().Is4() {
			p.c.plain.cut.Boots(p.c.w.now, h.unit)
		}
	}
	p.restart(rebooting)
}

// timed4 tells oracle.Cut how a resident times the lease that it has just got.
func (p *plainWorld) timed4(d *device) {
	l := oracle.Lease{Address: d.lease().unit, Until: d.until, Rebinds: d.t2, GivesUp: d.until}
	if d.pacing != 0 {
		s := d.schedule()
		l.GivesUp = p.c.w.now + scaled(s.GivesUp, -d.ppm)
		l.Rebinds = 0
		if first := s.FirstRebind(); first > 0 {
			l.Rebinds = p.c.w.now + scaled(first, -d.ppm)
		}
	}
	p.timed(d.id, l)
}

func (p *plainWorld) timed6(m *machine, h heldLease) {
	p.timed(m.id, oracle.Lease{Address: h.unit, Until: h.until, Rebinds: m.t2, GivesUp: h.until})
}

func (p *plainWorld) timed(id int, l oracle.Lease) {
	l.Client = p.clients[id].name
	if _, judged := residents[l.Client]; judged {
		p.cut.Granted(p.c.w.now, l)
	}
}

// asks tells oracle.Cut what the node without a quorum could give a client. The first attempt of a boot is
// owed nothing.
func (p *plainWorld) asks(a *actor, n *node) {
	if n != p.cutOff || a.phase != renewing && a.phase != rebinding && (a.phase != rebooting || a.tries < 2) {
		return
	}
	client := p.clients[slices.IndexFunc(p.clients, func(c *plainClient) bool { return c.actor == a })]
	upper, _ := n.Upper()
	for _, h := range client.leases() {
		l, known := storage.ViewOf(n.state).Lease(h.unit.Addr())
		if known && (a.phase != rebooting || l.Addr.Is4()) {
			rest := min(int(upper.Until(l.Booked)), p.story.lease)
			p.cut.Asked(p.c.w.now, h.unit, time.Duration(rest)*time.Second)
		}
	}
}
