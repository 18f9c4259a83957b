package arbitration

import "time"

const (
	// slowPartnerAfter is the time without a quorum after which a slow partner can count as absent.
	slowPartnerAfter = 3 * time.Second
	// fastFor is the time for which all syncs of this node must have been fast. The partner reports the median
	// of its last syncs, so it notices later than this node that a shared storage array has recovered.
	fastFor = 10 * time.Second
)

// Disks are what a node of a pair knows about both disks, right after a sync of its own.
type Disks struct {
	NoQuorumFor time.Duration
	PartnerSlow bool
	// FastFor is the time since a sync of this node was slow. It is 0 while a slow sync is running.
	FastFor time.Duration
}

// PartnerAbsent reports whether a partner that answers counts as absent, because its disk prevents a quorum.
// That is a guess, but it only lets a take-over begin, whose safety does not depend on the partner's absence.
func (d Disks) PartnerAbsent() bool {
	return d.PartnerSlow && d.NoQuorumFor >= slowPartnerAfter && d.FastFor >= fastFor
}
