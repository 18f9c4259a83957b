package node

import (
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// NoQuorumCopy returns the reservations that the node serves now without a quorum, or nil.
func (n *Node) NoQuorumCopy() *noquorum.Copy { return n.cluster.NoQuorumCopy() }

// GrantedWithoutQuorum writes a lease that is in no Raft log to the lease log.
func (n *Node) GrantedWithoutQuorum(l lease.Lease) {
	if n.leaseLog != nil {
		n.leaseLog.NoteWithoutQuorum(l)
	}
}

// readServed calls f with the state from which clients are served. A node that has restarted without a quorum
// has applied an old state or none.
func (n *Node) readServed(f func(storage.View)) {
	if c := n.NoQuorumCopy(); c != nil {
		f(c.View())
		return
	}
	n.cluster.Read(f)
}
