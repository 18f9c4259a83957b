package answering

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Offers is what this node has on offer, and what others have said that they have. It is lent to those who
// decide about a message.
type Offers interface {
	// Of returns what is on offer to a client on a link. Of what another node has offered only Addr is known.
	Of(k lease.Key, link string) (Offer, bool)
	// To returns the client that this node has offered a to, and what it was offered.
	To(a netip.Addr) (lease.Key, Offer, bool)
	// Held returns what is on offer to anybody, by any node.
	Held() *lease.Space
}

// Offer is an address on offer, how its client showed itself, and the configuration and classes that it was
// offered under (HA-014).
type Offer struct {
	Addr        netip.Addr
	Bits        uint8 // the length of the prefix that begins there, if it is one of IPv6; 0 for an address
	Transaction Transaction
	Relay       netip.Addr // 0.0.0.0 if the client was not relayed
	Config      *config.Compiled
	Classes     []string
}

// Peers is what this node has noticed about how the other nodes answer. It is lent to those who decide about
// a message.
type Peers interface {
	// Unanswered says that the client of x has sent the like before and nobody answered.
	Unanswered(x Exchange) bool
	// Silent says that a node did not answer what came by p when it was its turn: it does not seem to hear
	// it.
	Silent(p Path, node storage.NodeID) bool
	// Busy says that a node answers clients, but later than usual, because so many ask it.
	Busy(node storage.NodeID) bool
}

// Path is the way by which a message reaches the nodes: the client's link, and the relay agent in front of
// it.
type Path struct {
	Link  string
	Relay netip.Addr // 0.0.0.0 if not relayed
}

// Transaction is who a client says that it is, and the number of its transaction.
type Transaction struct {
	Key         lease.Key
	XID         uint32
	HType, HLen uint8
	CHAddr      [16]byte
}

// leaderFirst is the feature level from which on the leader answers clients of all buckets. Nodes of earlier
// releases wait for the owner of the bucket instead, so that clients would wait for one of both.
const leaderFirst = 3

// First returns who answers a client of the bucket that has chosen nobody and comes by p: the leader, as far
// as this node knows it. It alone has nobody else to ask before it can have a lease committed
// (design/answering.md#leader-first). If it does not serve, or does not hear what comes by p, the owner of
// the bucket answers, and leads is false.
func First(view storage.View, leader storage.NodeID, bucket uint8, p Path, peers Peers,
) (id storage.NodeID, leads bool) {
	serves := leader != "" && view.BucketsOf(leader) != (lease.BucketSet{})
	if serves && view.Level() >= leaderFirst && !peers.Silent(p, leader) {
		return leader, true
	}
	id, _ = view.BucketOwner(bucket)
	return id, false
}

// Ahead returns the nodes that should answer a message before self does, first the first. Nodes that do not
// hear what comes by p are not waited for.
func Ahead(view storage.View, self, first storage.NodeID, bucket uint8, p Path, peers Peers,
) []storage.NodeID {
	order := Order(view, first, bucket)
	if i := slices.Index(order, self); i >= 0 {
		order = order[:i]
	}
	return slices.DeleteFunc(order, func(id storage.NodeID) bool { return peers.Silent(p, id) })
}

// Order returns the nodes that serve, in the order in which they answer: first, then the others by ID, round
// and round. A node serves if it owns buckets. Nodes that own none (new, drained or lost ones) come last, so
// that they too know when it is their turn. If first does not serve, or nobody owns anything yet, the bucket
// decides where the order begins.
func Order(view storage.View, first storage.NodeID, bucket uint8) []storage.NodeID {
	serving, idle := view.Serving()
	if len(serving) == 0 {
		serving, idle = idle, nil
	}
	if len(serving) == 0 {
		return nil
	}
	start := slices.Index(serving, first)
	if start < 0 {
		start = int(bucket) % len(serving)
	}
	order := make([]storage.NodeID, 0, len(serving)+len(idle))
	order = append(append(order, serving[start:]...), serving[:start]...)
	return append(order, idle...)
}

// LateMin is how late a message counts that has waited for less than a second at a busy node.
const LateMin lease.Seconds = 3

// Arrival returns about when a RELEASE or DECLINE arrived, in cluster time. now is the result of Present,
// late is how long the message has waited, and inTouch reports whether this node is in touch with a leader.
//
// Cluster time can stand still during an election, so now is too late on a node that may have missed one.
// Such a node counts back from the clock of its state, which is never ahead. Otherwise an old message could
// seem newer than the binding that its client has got from the next leader (safety.md P8).
func Arrival(view storage.View, now lease.Instant, late lease.Seconds, inTouch bool) lease.Instant {
	if late > 0 || !inTouch {
		now = view.Clock()
	}
	return now - lease.Instant(late)
}

// LastTold returns when the client of a was last told something, as far as this node knows by now. If it
// keeps a for the client, it has just given it, and that may not be in the state yet.
func LastTold(view storage.View, a netip.Addr, kept bool, now lease.Instant) lease.Instant {
	if kept {
		return now
	}
	l, _ := view.Lease(a)
	return l.Last
}

// Believed returns when a DECLINE counts as heard. It comes soon after the ACK, so a busy node believes that
// it is about what its client was told last, as far as the node knows.
func Believed(heard, knew lease.Instant, late lease.Seconds) lease.Instant {
	if late <= LateMin {
		return max(heard, knew)
	}
	return heard
}

// Present returns about the present cluster time, of which upper is a bound if anchored.
func Present(view storage.View, upper lease.Instant, anchored bool) lease.Instant {
	if anchored {
		return max(upper, view.Clock())
	}
	return view.Clock()
}
