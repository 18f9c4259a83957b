package exchange

import (
	"time"

	"port67/storage"
)

// A stall of the process causes a long queue and a handover, just as a storm does. The followers learn of the
// handover late, so two nodes can each leave a client to the other. Therefore a node checks who is first
// again before it drops a waiting message, and it drops nothing until it has left 1,024 messages to the
// overloaded node. A limit in seconds would suit fast sites better, but nodes in a storm then bind a seventh
// fewer clients.

const (
	// A node is overloaded for swampedFor after it has reported that its messages wait for swampedFrom.
	swampedFrom, swampedFor = 100 * time.Millisecond, 1500 * time.Millisecond
	// stormFrom is the number of messages that this node must have left to an overloaded node before that node
	// keeps its clients. A storm brings so many messages in a moment, and a stall usually does not.
	stormFrom = 1024
)

// overload describes a node that has reported a long queue.
type overload struct {
	reported int64 // its latest such report, in Unix nanoseconds
	left     int   // the messages that this node has left to it since it became overloaded, up to stormFrom
}

// Queued records for how long a node's messages wait in its queue.
func (n *Peers) Queued(id storage.NodeID, delay time.Duration) {
	if delay < swampedFrom {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	o := overload{reported: n.clock.Now().UnixNano()}
	if n.overloaded(id) {
		o.left = n.swamped[id].left
	}
	n.swamped[id] = o
}

// leaveTo counts a message that this node leaves to another node.
func (n *Peers) leaveTo(id storage.NodeID) {
	if o, was := n.swamped[id]; was && o.left < stormFrom {
		o.left++
		n.swamped[id] = o
	}
}

// overloaded reports whether a node answers clients, but has a long queue.
func (n *Peers) overloaded(id storage.NodeID) bool {
	o, was := n.swamped[id]
	return was && !n.gone[id] && time.Duration(n.clock.Now().UnixNano()-o.reported).Abs() < swampedFor
}

// keepsClients reports whether a node is in a storm, so that this node drops the messages of that node's
// clients. Otherwise all nodes would work on the same clients when none has time to spare.
//
// A dropped message gets no answer if the other node has left it to this node. That happens when a handover
// begins, so a node that has only stalled must not keep its clients.
func (n *Peers) keepsClients(id storage.NodeID) bool {
	return n.swamped[id].left >= stormFrom && n.overloaded(id)
}

// patience returns the extra time for which this node waits before it answers a client of another node.
func (n *Peers) patience(id storage.NodeID) time.Duration {
	if n.overloaded(id) {
		return lateMax
	}
	return n.late(id)
}
