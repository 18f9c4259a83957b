package policy

import (
	"cmp"
	"fmt"

	"port67/storage"
	"port67/storage/lease"
)

// JoinRefusal returns why a node must not join a cluster with these members and this feature level,
// regardless of its token, or "" if it may.
func JoinRefusal(node storage.Node, members []storage.Node, voters map[storage.NodeID]bool, level uint32,
) string {
	for _, m := range members {
		switch {
		case m.Removed:
		case m.ID == node.ID && voters[m.ID]:
			return fmt.Sprintf("node %s: already a member", node.ID)
		case m.ID == node.ID: // A retry after a change of leader. The token is bound to this node.
		case m.Name == node.Name:
			return fmt.Sprintf("node name %s: already used by a member; give the new node another name, or remove "+
				"the old node",
				node.Name)
		case m.PeerAddr == node.PeerAddr:
			return fmt.Sprintf("peer address %s: already used by member %s; give the new node another address, or "+
				"remove the old node", node.PeerAddr, m.Name)
		}
	}
	if node.Level < level {
		return fmt.Sprintf("node %s supports only feature level %d, but the cluster is at %d; install a newer "+
			"release on it",
			node.Name, node.Level, level)
	}
	return ""
}

// ReplacementRefusal returns why the member old, which has lost data, must not be replaced by the new member
// next now, or "" if it may. clock and level come from the state. Apply repeats some of these checks, but by
// then old has already lost its vote.
func (c *Cluster) ReplacementRefusal(old, next storage.Node, clock lease.Instant, level uint32) string {
	for i := range c.Members {
		if c.Members[i].ID == next.ID {
			return fmt.Sprintf("node ID %s: already used by a member", next.ID)
		}
	}
	if why := c.RemovalRefusal(old.ID); why != "" {
		return why
	}
	if next.Level < level {
		return fmt.Sprintf("node %s supports only feature level %d, but the cluster is at %d",
			next.Name, next.Level, level)
	}
	for i := range c.Members {
		m := &c.Members[i]
		if m.ID != old.ID && !m.Voter && (m.HasLog || !m.Removed) {
			return fmt.Sprintf("node %s has no vote yet; nodes are replaced one at a time",
				cmp.Or(m.Name, string(m.ID)))
		}
		if m.Name == old.Name && m.Was != "" && clock < m.Replaced.Add(storage.ReplaceWait) {
			return fmt.Sprintf("node %s was replaced within the last hour; find out why it keeps losing data",
				old.Name)
		}
	}
	return ""
}
