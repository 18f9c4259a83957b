package dhcp

import "port67/storage"

// Handover is the number of buckets whose clients a busy leader leaves to its followers: buckets 0 to
// Handover-1. The leader sets it, and sends it to the followers with its notices about answered clients.
type Handover uint8

// Has reports whether the leader has handed the bucket over.
func (h Handover) Has(bucket uint8) bool { return bucket < uint8(h) }

// CanHandOver reports whether a leader has followers that can take clients from it.
func CanHandOver(view storage.View) bool {
	serving, _ := view.Serving()
	return len(serving) > 1
}

// Responder returns the node that answers a client of the bucket if the client has chosen no server. This is
// the result of First, unless the leader has handed the bucket over to a follower that receives messages
// from p. leads reports whether the result is the leader in its role as leader.
func Responder(view storage.View, leader storage.NodeID, h Handover, bucket uint8, p Path, peers Peers,
) (id storage.NodeID, leads bool) {
	id, leads = First(view, leader, bucket, p, peers)
	if !leads || !h.Has(bucket) || !CanHandOver(view) {
		return id, leads
	}
	serving, _ := view.Serving()
	// The followers are all serving nodes but the leader, so the last node takes the leader's place.
	follower := serving[int(bucket)%(len(serving)-1)]
	if follower == leader {
		follower = serving[len(serving)-1]
	}
	if peers.Silent(p, follower) {
		return leader, true
	}
	return follower, false
}

// Turn is the input, in addition to the state, from which a node derives which node answers first.
type Turn struct {
	Node     storage.NodeID // this node
	Leader   storage.NodeID // empty if unknown
	Handover Handover
	Peers    Peers
}
