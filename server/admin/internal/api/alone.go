package api

import (
	"port67/internal/prose"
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
