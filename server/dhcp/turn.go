package dhcp

import (
	"net/netip"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Offers gives the deciding code access to the addresses that this node and the other nodes have on offer.
type Offers interface {
	// Of returns the offer to a client on a link. For another node's offer, only Addr is set.
	Of(k lease.Key, link string) (Offer, bool)
	// To returns the client to which this node has offered a, and the offer.
	To(a netip.Addr) (lease.Key, Offer, bool)
	// Held returns the addresses that any node has on offer.
	Held() *lease.Space
}

// Offer is an offered address, the identity of its client, and the configuration and classes under which it
// was offered (HA-014).
type Offer struct {
	Addr        netip.Addr
	Bits        uint8 // the length of an IPv6 prefix that starts at Addr; 0 for an address
	Transaction Transaction
	Relay       netip.Addr // 0.0.0.0 if the client was not relayed
	Config      *config.Compiled
	Classes     []string
}

// Peers gives the deciding code access to this node's observations of how the other nodes answer.
type Peers interface {
	// Unanswered reports whether the client of x has sent the same kind of message before and got no answer.
	Unanswered(x Exchange) bool
	// Silent reports whether node failed to answer messages on p in its turn, and so does not seem to receive
	// them.
	Silent(p Path, node storage.NodeID) bool
	// Busy reports whether node answers later than usual because of its load.
	Busy(node storage.NodeID) bool
	// Previous returns the latest message that the client of x has sent through the same relay agent. The
	// result is zero if the node knows none.
	Previous(x Exchange) Previous
	// ServedElsewhere reports whether this node has no quorum, and other nodes have recently granted a lease on
	// link. This is a guess (design/cut-off.md#dhcp).
	ServedElsewhere(link string) bool
}

// Previous describes the message of a client before its current message.
type Previous struct {
	Age               time.Duration
	SameKind, SameXID bool // as the current message
	Answered          bool
	Repeat            bool // it repeated an earlier message
	NextStep          bool // it followed a message of another kind, as a REQUEST follows a DISCOVER
}

// Path is the route by which a message reaches the nodes: the client's link and its relay agent.
type Path struct {
	Link  string
	Relay netip.Addr // 0.0.0.0 if not relayed
}

// Transaction holds the identity that a client claims and its transaction ID.
type Transaction struct {
	Key         lease.Key
	XID         uint32
	HType, HLen uint8
	CHAddr      [16]byte
}

// First returns the node that should answer a client on p that has not chosen a server yet: the leader, if
// this node knows one. Only the leader can commit a lease without forwarding the request
// (design/answering.md#leader-first). If the leader does not serve clients or does not receive messages on p,
// First returns the owner of the client's bucket, and leads is false.
func First(view storage.View, leader storage.NodeID, bucket uint8, p Path, peers Peers,
) (id storage.NodeID, leads bool) {
	serves := leader != "" && view.BucketsOf(leader) != (lease.BucketSet{})
	if serves && !peers.Silent(p, leader) {
		return leader, true
	}
	id, _ = view.BucketOwner(bucket)
	return id, false
}

// Ahead returns, in order, the nodes that should answer a message before self. It omits nodes that do not
// receive messages on p.
func Ahead(view storage.View, self, first storage.NodeID, bucket uint8, p Path, peers Peers,
) []storage.NodeID {
	order := Order(view, first, bucket)
	if i := slices.Index(order, self); i >= 0 {
		order = order[:i]
	}
	return slices.DeleteFunc(order, func(id storage.NodeID) bool { return peers.Silent(p, id) })
}

// Order returns the nodes in the order in which they answer: first, then the other serving nodes by ID,
// wrapping around. A node serves if it owns buckets. Nodes without buckets (new, drained or lost) come last,
// so that they also have a turn. If first does not serve, or no node owns buckets yet, the bucket determines
// where the order starts.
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

// LateMin is the delay that is assumed for a message that has waited less than a second at a busy node.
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

// LastAcked returns when the holder of a was last answered, as far as this node knows. kept is true if this
// node holds a for the client. The node has then just granted a, which the state may not show yet.
func LastAcked(view storage.View, a netip.Addr, kept bool, now lease.Instant) lease.Instant {
	if kept {
		return now
	}
	l, _ := view.Lease(a)
	return l.Last
}

// Believed returns the arrival time to assume for a DECLINE. A DECLINE follows soon after the ACK, so a node
// that is at most LateMin late assumes that it refers to the latest known answer, which was sent at knew.
func Believed(heard, knew lease.Instant, late lease.Seconds) lease.Instant {
	if late <= LateMin {
		return max(heard, knew)
	}
	return heard
}

// Present returns an estimate of the current cluster time. If anchored is true, upper is an upper bound on
// it.
func Present(view storage.View, upper lease.Instant, anchored bool) lease.Instant {
	if anchored {
		return max(upper, view.Clock())
	}
	return view.Clock()
}
