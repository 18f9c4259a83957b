package sim

import "time"

// outages are the faults that only aimed worlds have.
var outages = []fault{
	{"leader commits nothing", (*cluster).stickLeader},
	{"node is left alone", (*cluster).strand},
	{"promise moved", func(c *cluster) { c.operate(c.movePinned) }},
	{"lease copied", (*cluster).copyLease},
	{"clean stop", (*cluster).stopCleanly},
	{"long cut", (*cluster).cutForLong},
	{"false sign", (*cluster).misleadCutOffNode},
}

// cutOff cuts a node off from all others, until the network heals.
func (c *cluster) cutOff(n *node) {
	for i := range c.nodes {
		if i != n.index {
			c.net.sever(i, n.index, false)
		}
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

// stopCleanly stops a node. A leader first transfers its leadership.
func (c *cluster) stopCleanly() {
	n := c.anyNode()
	if n.isActiveLeader() {
		n.transfer(n.verdicts.judge.Successors(n.facts()))
	}
	n.later(c.w.between(0, 2*time.Second), func() { n.crashFor(c.w.between(0, 30*time.Second)) })
}
