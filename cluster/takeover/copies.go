package takeover

import (
	"cmp"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// copyHeardFor is the time for which a copy counts as running after its last call.
const copyHeardFor = 10 * time.Second

// dismissal is the last claim that a copy of a member has shown (see the package comment).
type dismissal struct {
	claim uint64
	name  string
	host  string // from which it has called; empty if it has answered at the member's address
	heard time.Time
}

// Dismisses reports whether a take-over status comes from a copy of member id, and so says nothing about that
// member. This node's own take-over status then tells the copy to stop. host is the caller's address.
func (t *Taker) Dismisses(id storage.NodeID, host string, theirs *peerv1.Standing) bool {
	if t.judge(id, theirs) != redundancy.Dismiss {
		return false
	}
	t.dismiss(id, host, theirs)
	return true
}

func (t *Taker) dismiss(id storage.NodeID, host string, theirs *peerv1.Standing) {
	t.dismissed.Store(&dismissal{theirs.GetClaim().GetId(), t.nameOf(id), host, time.Now()})
}

// isDismissed reports whether c is the claim of a copy.
func (t *Taker) isDismissed(c *peerv1.TakeOverClaim) bool {
	d := t.dismissed.Load()
	return d != nil && d.claim == c.GetId()
}

// Copy describes a running copy of a member, or returns "".
func (t *Taker) Copy() string {
	d := t.dismissed.Load()
	if d == nil || time.Since(d.heard) > copyHeardFor {
		return ""
	}
	return "a machine at " + cmp.Or(d.host, "the address of "+d.name) + " has taken over with outdated " +
		"data of node " + d.name + ", although this cluster was serving: keep this cluster"
}

// Unused reports whether this node has begun a recovery by a take-over, and has served no client since.
func (t *Taker) Unused() bool {
	mine, _ := t.halves("", t.TakeOverStatus(), nil)
	return mine.Unused()
}

// yield stops this node permanently, because the cluster that it was copied from serves the clients.
func (t *Taker) yield(to storage.NodeID) {
	t.stop(func(r *peerv1.TakeOverRecord) { r.OutdoneBy, r.Copy = t.nameOf(to), true })
}

func (t *Taker) nameOf(id storage.NodeID) string {
	n, _ := t.o.Member(id)
	return cmp.Or(n.Name, string(id))
}
