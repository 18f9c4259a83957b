package dhcp4

import (
	"port67/server/answering"
	"port67/storage"
	"port67/storage/lease"
)

// secsPatient is how long a client may have been trying before every node that hears it answers (HA-002).
const secsPatient = 3

// ahead returns the nodes that should answer before this one, first the first; none if it is this node's turn
// at once. Every node that hears the message comes to the same order (RFC 3074, HA-002).
//
// At once answers: who was sent a unicast by the client itself; whose server identifier the client chose; who
// leads; and everybody when the client was left without an answer before, or has been trying for some seconds
// longer than it has to (minSecs). If that is so because very many ask, everybody would only make it worse.
// Nodes that do not hear what comes this way are not waited for.
func (c *chooser) ahead(minSecs lease.Seconds) []storage.NodeID {
	if c.Private || c.self.Waited {
		return nil
	}
	first, ok := c.chosen()
	if !ok {
		first, _ = c.first()
	}
	if first == c.self.Node {
		return nil
	}
	long := lease.Seconds(c.query.secs()) >= secsPatient+minSecs
	if (long || c.self.Peers.Unanswered(c.self.Exchange)) && !c.self.Peers.Busy(first) {
		return nil
	}
	return answering.Ahead(c.view, c.self.Node, first, c.Key.Bucket(), c.Path, c.self.Peers)
}

// first returns who answers a client that has chosen nobody, and whether that is so because it leads. Where
// addresses are probed the owners of buckets answer: each node probes those of its own part ahead of need.
func (c *chooser) first() (id storage.NodeID, leads bool) {
	leader := c.self.Leader
	if c.probed() {
		leader = ""
	}
	return answering.Responder(c.view, leader, c.self.Handover, c.Key.Bucket(), c.Path, c.self.Peers)
}

// chosen returns the node whose own address the client named as its server, if that node still serves.
func (c *chooser) chosen() (storage.NodeID, bool) {
	sid, ok := c.query.addr(optServerID)
	if !ok || c.query.Type == Discover {
		return "", false
	}
	if _, moves := c.Config.ServiceAddress(sid); moves {
		return "", false
	}
	if local(c.ingress, sid) {
		return c.self.Node, true
	}
	id, ok := c.view.OwnerOfAddress(sid)
	if !ok || c.view.BucketsOf(id) == (lease.BucketSet{}) {
		return "", false
	}
	return id, true
}

// WaitsFor returns the other node that should answer a DISCOVER or REQUEST that came by p. It returns the
// empty ID if this node should answer, or if only Decide can tell. q needs only the header, the message
// type, and the identifiers of client and server.
func WaitsFor(view storage.View, q *Query, in *answering.Ingress, p answering.Path, t answering.Turn,
) storage.NodeID {
	key, identified := q.ClientKey()
	if q.Type != Discover && q.Type != Request || !identified || q.secs() >= secsPatient ||
		!q.Relayed() && addressed(in) || view.Config() == nil {
		return ""
	}
	c := chooser{
		view: view, self: &Self{Node: t.Node, Leader: t.Leader, Handover: t.Handover, Peers: t.Peers},
		Sender: Sender{Key: key, Path: p, Config: view.Config(), query: q, ingress: in},
	}
	first, ok := c.chosen()
	if !ok {
		first, _ = c.first()
	}
	if first == t.Node || q.Type == Request && c.otherServer() {
		return ""
	}
	return first
}
