package policy

import "port67/storage"

// FullPartner returns the other of two voters if that node must lose its vote, and otherwise "". Two voters
// need both disks for each new lease, so the leader serves more clients alone.
func (c *Cluster) FullPartner() storage.NodeID {
	for i := range c.Members {
		m := &c.Members[i]
		if m.Voter && !m.Self && m.Heard && c.inContact(m) && c.wouldStopPair(m, m.DiskLow, false) {
			return m.ID
		}
	}
	return ""
}

// hasUnfitDisk reports whether a member must wait for its vote, because its disk would stop a pair.
func (c *Cluster) hasUnfitDisk(m *Member) bool { return c.wouldStopPair(m, m.DiskLow, m.DiskSlow) }

// wouldStopPair reports whether m and the leader would be the only voters, and the leader would serve clients
// alone with a disk that lacks one of these faults of m.
func (c *Cluster) wouldStopPair(m *Member, full, slow bool) bool {
	better := false
	for i := range c.Members {
		switch other := &c.Members[i]; {
		case other.Self:
			serves := !other.Witness && c.Available(other) && !other.DiskLow && !other.DiskSlow
			better = serves && (slow || full && c.SparesFullDisk)
		case other.Voter && other.ID != m.ID:
			return false
		}
	}
	return better
}
