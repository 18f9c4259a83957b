package dhcp4

import (
	"port67/server/dhcp"
	"port67/server/dhcp/turn"
	"port67/storage"
	"port67/storage/lease"
)

// facts returns what package turn needs to know about the message.
func (c *chooser) facts(t dhcp.Turn) turn.Facts {
	named, _ := c.namedNode(t.Node)
	return turn.Facts{
		Turn: t, View: c.view, Path: c.Path, Bucket: c.Key.Bucket(), Named: named, Private: c.Private,
		Probed: c.probed(), Trying: lease.Seconds(c.query.secs()), Renews: c.renewedTime(),
	}
}

// renewedTime returns the lease time of the lease that the message renews, or 0.
func (c *chooser) renewedTime() lease.Seconds {
	if c.query.Type != Request || !unicast(c.query.CIAddr) {
		return 0
	}
	if l, ok := c.leaseAt(c.query.CIAddr); ok {
		return l.AckedTime
	}
	return 0
}

// ownFacts is like facts, and adds what only a full decision knows.
func (c *chooser) ownFacts() turn.Facts {
	s := c.self
	f := c.facts(dhcp.Turn{Node: s.Node, Leader: s.Leader, Handover: s.Handover, Peers: s.Peers})
	f.Exchange, f.Waited, f.NoBootFiles = s.Exchange, s.Waited, s.CannotBoot && c.query.Firmware()
	return f
}

// waits reports whether other nodes should answer before this one. Each path that leads to an answer
// calls it.
func (c *chooser) waits() bool {
	f := c.ownFacts()
	c.verdict = turn.Of(&f)
	return c.verdict.Waits()
}

// setTurn completes d with this node's turn. Only now is it known whether the answer needs the log.
func (c *chooser) setTurn(d *Decision) {
	unlogged := d.Proposal.Command == nil || d.Proposal.Fallback
	if !c.self.InTouch && unlogged && d.Silence == 0 && !c.verdict.Waits() {
		f := c.ownFacts()
		f.Waited, f.NoQuorum = true, true
		if v := turn.Of(&f); v.Why == turn.NoQuorum {
			c.verdict = v
		}
	}
	d.Turn, d.Ahead, d.Last = c.verdict, c.verdict.Ahead, c.verdict.Why == turn.NoQuorum
}

// namedNode returns the node whose own address the client named as its server. self is this node.
func (c *chooser) namedNode(self storage.NodeID) (storage.NodeID, bool) {
	sid, ok := c.query.ServerID()
	if !ok || c.query.Type == Discover {
		return "", false
	}
	if c.Config.IsSharedIdentifier(sid) {
		return "", false
	}
	if local(c.ingress, sid) {
		return self, true
	}
	return c.view.OwnerOfAddress(sid)
}

// premature reports whether a node without a quorum leaves a DISCOVER unanswered. Some clients collect offers
// for seconds, so even a late offer could displace that of a node with a quorum.
func (c *chooser) premature(minSecs lease.Seconds) bool {
	f := c.ownFacts()
	f.NoQuorum = true
	patient := f.Trying >= turn.Patience+minSecs
	return f.Yields() && !patient && !f.Peers.Unanswered(f.Exchange)
}

// WaitsFor returns the other node that should answer a DISCOVER or REQUEST that came by p. It returns the
// empty ID if this node should answer, or if only Decide can tell. q needs only the header, the message
// type, and the identifiers of client and server.
func WaitsFor(view storage.View, q *Query, in *dhcp.Ingress, p dhcp.Path, t dhcp.Turn,
) storage.NodeID {
	key, identified := q.ClientKey()
	if q.Type != Discover && q.Type != Request || !identified || private(q, in) || view.Config() == nil {
		return ""
	}
	c := chooser{view: view, Sender: Sender{Key: key, Path: p, Config: view.Config(), query: q, ingress: in}}
	f := c.facts(t)
	if first := turn.Awaited(&f); first != "" && (q.Type != Request || !c.otherServer()) {
		return first
	}
	return ""
}
