package api

import (
	"time"

	"port67/internal/prose"
	"port67/internal/storage/alone"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Awaited returns the names of the members that cannot confirm a change now.
func Awaited(st *ClusterStatus) (names []string) {
	for i := range st.Members {
		if m := &st.Members[i]; !m.Node.Removed && (!m.Alive || m.Halted || m.Lagging || m.Deaf && !m.Leader) {
			names = append(names, m.Node.Name)
		}
	}
	return names
}

// WaitWords describes when another device can get an address whose reservation was served without a quorum,
// with leases of up to span. It is a clause that can follow "only".
func (b Backend) WaitWords(span lease.Seconds) string {
	st, after := b.Cluster.Status(), config.FormatSeconds(span)+" and the grace period after "
	if away := Awaited(&st); len(away) > 0 {
		return after + "every node has applied the change. That waits for " + prose.List(away, "and") +
			": start the node, or switch it off and remove it"
	}
	return after + "every node has applied the change"
}

// Served returns b for a call that reads this node's own copy. If the node serves alone after a restart, the
// result reads the state from which it serves, because the state that it has applied is old or empty.
func (b Backend) Served() Backend {
	node, ok := b.Cluster.Cluster.(interface{ Alone() *alone.Copy })
	if !ok {
		return b
	}
	if c := node.Alone(); c != nil && b.Cluster.Status().Unapplied > 0 {
		b.Cluster.Cluster = fixedState{b.Cluster.Cluster, c.View()}
	}
	return b
}

// fixedState is a cluster whose state never changes.
type fixedState struct {
	Cluster
	view storage.View
}

// Read is part of Cluster.
func (c fixedState) Read(f func(storage.View)) { f(c.view) }

// Wall is part of Cluster. Cluster time has stood still since the last entry, as far as this node knows.
func (c fixedState) Wall(i lease.Instant) time.Time {
	if i == 0 || i == lease.Never {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(i-c.view.Clock()) * time.Second).Round(time.Second)
}
