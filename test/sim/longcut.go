package sim

import (
	"slices"
	"time"

	"port67/test/clients"
)

// This file plays cuts that outlast a booking, and the messages from which a node without a quorum wrongly
// concludes that others serve. plaincut.go has the same for plain worlds (see test/oracle/cut.go).

// paceClients gives most clients a pacing. The first device and the first machine only give false signs.
func (c *cluster) paceClients() {
	c.devices[0].quirks = quirks{}
	c.devices[0].absent = true
	if len(c.machines) > 0 {
		c.machines[0].absent = true
	}
	for _, d := range c.devices {
		d.pacing = pick(c.w, 0, clients.Halving, clients.Minutes)
	}
	for _, m := range c.machines {
		m.pacing = pick(c.w, 0, clients.Doubling, clients.Doubling)
	}
}

// cutForLong takes the peers of a node away for minutes. They may crash meanwhile.
func (c *cluster) cutForLong() {
	if len(c.net.cut) > 0 {
		return
	}
	n, lasts := c.anyNode(), c.w.between(5*time.Minute, 11*time.Minute)
	c.cutOff(n)
	c.step(lasts, lasts, c.net.heal)
	if c.w.oneIn(2) {
		at := c.w.between(0, lasts/2)
		c.step(at, at, func() { n.crashOthersFor(lasts - at) })
	}
}

func (n *node) crashOthersFor(d time.Duration) {
	for _, other := range n.c.nodes {
		if other != n {
			other.crashFor(d)
		}
	}
}

// misleadCutOffNode gives a node without a quorum a false sign for one link.
func (c *cluster) misleadCutOffNode() {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.up && !n.InTouch() })
	if i < 0 {
		return
	}
	c.devices[0].site = pick(c.w, c.sites...)
	c.devices[0].mislead(c.nodes[i])
	if len(c.machines) > 0 {
		c.machines[0].site = pick(c.w, c.sites...)
		c.machines[0].mislead(c.nodes[i])
	}
}

// mislead lets a device ask only n, accept an offer that no node has made, and fall silent. For n, that looks
// as if another node had served the device.
func (d *device) mislead(n *node) {
	send := func(p phase) {
		d.become(p)
		d.began = d.c.w.now
		d.transmit()
		d.become(off)
	}
	d.only = n
	d.addr = d.site.nth(0)
	d.server = d.c.nodes[(n.index+1)%d.c.o.Nodes].addr
	d.invented = append(d.invented, d.addr)
	d.newXID()
	send(selecting)
	d.later(time.Second, func() { send(requesting) })
}

// mislead is the same for DHCPv6. It needs another machine that knows the DUID of the cluster.
func (m *machine) mislead(n *node) {
	i := slices.IndexFunc(m.c.machines, func(other *machine) bool { return other.server != nil })
	if i < 0 {
		return
	}
	send := func(p phase) {
		m.begin(p)
		m.become(off)
	}
	m.only = n
	m.server = m.c.machines[i].server
	send(selecting)
	m.later(time.Second, func() { send(requesting) })
}

func (j *judge) asks(*actor, *node) {}
