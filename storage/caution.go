package storage

import (
	"encoding/binary"

	"port67/internal/feature"
	"port67/storage/access"
)

// caution holds the precautions against what the old cluster has done after the backup, apart from granting
// leases (level 11). Only a restore sets them, and DHCP does not depend on them. The slices are never changed
// in place. design/backups.md#numbers-credentials-and-labels has the reasons.
type caution struct {
	// floor is above every number that the old cluster has given out, and below every number that this cluster
	// gives out. It is 0 unless the cluster was restored.
	floor uint64
}

const (
	// numbersPerSecond is more than any counter of a cluster grows per second, on average over the cluster's
	// life. It is small enough that the numbers fit into the 53 bits that JavaScript computes exactly.
	numbersPerSecond = 10_000
	// numbersSkipped is the additional step of a restore whose clock is unknown or behind.
	numbersSkipped = 1_000_000_000
)

// floorAfter returns the floor for a restore at the wall time. It follows the clock, because the backup does
// not show whether it has been restored before.
func (s *State) floorAfter(wall int64) uint64 {
	used := max(s.recovery.caution.floor, s.index, s.revision, s.reservations.Last, s.reservations.Revision,
		s.trail.Last().Number)
	floor := uint64(max(wall, 0)) * numbersPerSecond
	if floor <= used {
		return used + numbersSkipped + floor
	}
	return floor
}

// beginCaution takes the precautions of a restore.
func (s *State) beginCaution(floor uint64, wall int64) {
	if s.before(feature.CautiousRestore) {
		return
	}
	s.recovery.caution = caution{floor: floor}
	s.reservations.SetCounters(floor, floor)
	s.access.SetVersions(floor)
	s.trail.AddRestore(floor+1, access.Record{
		Origin:   access.Origin{Author: "init", Role: access.Administrator, Subject: "cluster", Wall: wall},
		Outcome:  Granted.String(),
		Revision: s.revision,
		At:       s.clock,
	})
	s.accessDigest.changed()
	s.settled.changed()
}

// AdvanceIndex lets the new log begin above all indexes of the old cluster, because the positions of events
// are indexes. It is called after Prepare, before the state is in a log.
func (s *State) AdvanceIndex() {
	s.index = max(s.index, s.recovery.caution.floor)
	s.receivers.Restart(s.receiverStart())
	s.receiversDigest.changed()
}

// append appends c for snapshots and digests; nothing unless the cluster was restored.
func (c *caution) append(b []byte) []byte {
	if c.floor == 0 {
		return b
	}
	b = binary.AppendUvarint(b, c.floor)
	return b
}

func parseCaution(p *parser) (c caution) {
	c.floor = p.uvarint()
	return c
}
