package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"port67/storage"
)

// This file has the vocabulary of stories. Saved stories depend on it, so a word keeps its meaning. No action
// leads to an exception of safety.md.

// cast names the clients of a story. A pc and the printer use DHCPv4, and the printer has a reservation. A
// host and a router get an IPv6 address, and a router also gets a prefix.
var cast = []string{"pc1", "pc2", "printer", "router1", "router2", "pc3", "pc4", "router3", "host1"}

// earlyClients is the number of clients, from the first on, that start at once in a drawn story.
const earlyClients = 5

// cutOffWithClients cuts a node off, and lets the companions reach only that node.
const cutOffWithClients = "is cut off with pc1 and router1"

var companions = []string{"pc1", "router1"}

// action is the meaning of a step. It has exactly one of the functions.
type action struct {
	client  func(*plainClient)
	node    func(*node, time.Duration)
	cluster func(*cluster, time.Duration)
	longest time.Duration // of a drawn step
}

var actions = map[string]action{
	"boots":               {client: (*plainClient).boot},
	"starts afresh":       {client: func(p *plainClient) { p.restart(selecting) }},
	"rebinds":             {client: (*plainClient).rebind},
	"releases":            {client: (*plainClient).leave},
	"repeats its request": {client: (*plainClient).requestAgain},
	// A silent client still uses its addresses until their leases end.
	"falls silent": {client: func(p *plainClient) { p.become(off) }},

	"crashes":           {node: (*node).crashFor, longest: 30 * time.Second},
	"is paused":         {node: (*node).pauseFor, longest: 40 * time.Second},
	"sleeps":            {node: (*node).sleepFor, longest: 5 * time.Minute},
	"stands still":      {node: (*node).standFor, longest: pauseAllowance},
	"is cut off":        {node: (*node).cutOffFor, longest: 5 * time.Minute},
	cutOffWithClients:   {node: (*node).strandFor, longest: time.Minute},
	"reaches no node":   {node: (*node).muteFor, longest: time.Minute},
	"hears no client":   {node: (*node).deafenFor, longest: 5 * time.Minute},
	"is an hour ahead":  {node: wrongBy(time.Hour), longest: 5 * time.Minute},
	"is an hour behind": {node: wrongBy(-time.Hour), longest: 5 * time.Minute},
	"takes a snapshot":  {node: func(n *node, _ time.Duration) { n.snapshot() }},
	"has a slow disk": {longest: 20 * time.Second, node: func(n *node, d time.Duration) {
		setFor(n.c.w, d, &n.disk, time.Second, 0)
	}},
	"has a full disk": {longest: time.Minute, node: func(n *node, d time.Duration) {
		setFor(n.c.w, d, &n.space, full, roomy)
	}},

	"loses messages": {longest: 30 * time.Second, cluster: func(c *cluster, d time.Duration) {
		setFor(c.w, d, &c.net.lost, 400, 0)
	}},
	"delays messages": {longest: time.Minute, cluster: func(c *cluster, d time.Duration) {
		setFor(c.w, d, &c.net.slowIn, 5, 0)
	}},
	"repeats messages": {longest: time.Minute, cluster: func(c *cluster, d time.Duration) {
		setFor(c.w, d, &c.net.doubled, 200, 0)
	}},
	"applies late": {longest: time.Minute, cluster: func(c *cluster, d time.Duration) {
		setFor(c.w, d, &c.slowLog, true, false)
	}},
	"doubts its commits": {longest: time.Minute, cluster: func(c *cluster, d time.Duration) {
		setFor(c.w, d, &c.doubtful, true, false)
	}},
	"triples its leases": {longest: time.Minute, cluster: func(c *cluster, d time.Duration) {
		c.multiplyLeases(3)
		c.w.after(d, func() { c.multiplyLeases(1) })
	}},
}

// actionCalled returns the meaning of a step's words, and whether they have one.
func actionCalled(words string) (action, bool) {
	if a, known := cutActions[words]; known {
		return a, true
	}
	a, known := actions[words]
	return a, known
}

// subjects returns the names of those that can take an action.
func (s *story) subjects(a action) []string {
	switch {
	case a.client != nil:
		return slices.AppendSeq(slices.Clone(cast), maps.Keys(residents))
	case a.cluster != nil:
		return []string{"cluster"}
	}
	names := []string{"leader", "follower", "all"}
	for i := range s.nodes {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

// take carries out a step.
func (p *plainWorld) take(s step) {
	p.c.w.note("STEP  %s %s", s.who, s.does)
	switch a, _ := actionCalled(s.does); {
	case a.client != nil:
		a.client(p.client(s.who))
	case a.cluster != nil:
		p.c.faults.counts["cluster "+s.does]++
		a.cluster(p.c, s.lasts)
	default:
		for _, n := range p.c.nodesCalled(s.who) {
			p.c.faults.counts["node "+s.does]++
			a.node(n, s.lasts)
		}
	}
}

// nodesCalled returns the nodes that a subject means now. It omits machines that are off or suspended.
func (c *cluster) nodesCalled(who string) (out []*node) {
	for _, n := range c.nodes {
		switch {
		case !n.up || n.clocks.still:
		case who == "all", who == n.name, who == "leader" && n.leading:
			out = append(out, n)
		case who == "follower" && !n.leading:
			return []*node{n}
		}
	}
	return out
}

// setFor gives a variable one value now, and another value after d.
func setFor[T any](w *world, d time.Duration, variable *T, now, afterwards T) {
	*variable = now
	w.after(d, func() { *variable = afterwards })
}

// wrongBy returns the action that steps a wall clock, and later steps it back.
func wrongBy(offset time.Duration) func(*node, time.Duration) {
	return func(n *node, d time.Duration) {
		n.clocks.step(offset)
		n.c.w.after(d, func() { n.clocks.step(-offset) })
	}
}

// blockFor drops the messages from one endpoint to another.
func (n *net4) blockFor(from, to int, d time.Duration) {
	n.sever(from, to, true)
	line := [2]int{from, to}
	n.blocks[line]++
	n.w.after(d, func() {
		n.blocks[line]--
		if n.blocks[line] == 0 {
			delete(n.cut, line)
		}
	})
}

func (n *node) deafenFor(d time.Duration) { n.c.net.blockFor(outside, n.index, d) }

func (n *node) muteFor(d time.Duration) {
	for i := range n.c.nodes {
		n.c.net.blockFor(n.index, i, d)
	}
}

func (n *node) cutOffFor(d time.Duration) {
	n.muteFor(d)
	for i := range n.c.nodes {
		n.c.net.blockFor(i, n.index, d)
	}
}

func (n *node) strandFor(d time.Duration) {
	n.cutOffFor(d)
	for _, who := range companions {
		setFor(n.c.w, d, &n.c.plain.clients[slices.Index(cast, who)].only, n, nil)
	}
}

// multiplyLeases sets the lease time to a multiple of the first one, if there is a leader.
func (c *cluster) multiplyLeases(factor int) {
	c.operate(func(v storage.View) storage.Command {
		if v.Config() == nil {
			return nil
		}
		return storage.SetConfig{Expected: v.Revision(), Config: c.plain.config(factor), Author: "sim"}
	})
}
