// Package diskspace has the thresholds for the free space of a data folder (safety.md G4). Tight and Low
// are the thresholds of the warnings, Scarce stops optional files, and only Exhausted stops new leases.
//
// New leases stop only when the log and the snapshots would not fit into the free space once more. Renewals
// keep filling the log after that, and only a snapshot shortens it. A percentage alone would stop leases with
// gigabytes free.
//
// The log takes at most 208 MiB. The entry of a new lease has about 90 bytes for a relayed client with a
// name, and that of a renewal about 60. A snapshot has 81 bytes per lease. All snapshots together need 330
// bytes per lease, because three snapshots are kept while a fourth is written.
//
// This package is pure.
package diskspace

// Percentages alone would leave too little on a small disk and demand too much of a large disk. So less than
// Floor is always low, and plenty is always enough.
const (
	tightPercent = 15
	lowPercent   = 10
	Floor        = 8 << 20
	plenty       = 16 << 30
)

// segment is the size of the files in which the log grows and is deleted.
const segment = 16 << 20

// Tight reports whether a disk will soon be low or scarce. The sizes are bytes, and total is 0 if they are
// unknown. The limit in bytes matters on ZFS, where total shrinks together with the free space.
func Tight(free, total uint64) bool {
	return total > 0 && (below(free, total, tightPercent) || free < 4*Floor)
}

// Low reports whether a disk is nearly full.
func Low(free, total uint64) bool {
	return total > 0 && (below(free, total, lowPercent) || free < Floor)
}

// Scarce reports whether optional files other than the history must stop growing.
func Scarce(free, total, needed uint64) bool {
	return total > 0 && free < reserve(total, needed)+margin(total, needed)
}

// NearlyExhausted reports whether the history must stop growing. It stops last, because a paused lease log
// catches up from it.
func NearlyExhausted(free, total, needed uint64) bool {
	return total > 0 && free < reserve(total, needed)+min(margin(total, needed)/2, 2*segment)
}

// Exhausted reports whether a disk has too little free space for new leases.
func Exhausted(free, total, needed uint64) bool { return total > 0 && free < reserve(total, needed) }

// reserve returns the free space that new leases require. A small disk may never have the needed space, and
// still serves a small site.
func reserve(total, needed uint64) uint64 { return max(Floor, min(needed, total/100*lowPercent)) }

// margin returns the space that optional files leave above the reserve, because the log grows until the next
// snapshot. The margin ends below the threshold of Tight.
func margin(total, needed uint64) uint64 {
	return max(Floor/2, min(needed/2, total/100*(tightPercent-lowPercent-1)))
}

// Needed returns the free space in which a node could write its log and its snapshots once more. entries is
// the maximum size of the entries in the log, and snapshot is the size of the newest snapshot.
func Needed(entries, snapshot uint64) uint64 {
	const snapshots = 4 // three are kept while a fourth is written
	return entries + segment + snapshots*snapshot
}

func below(free, total, percent uint64) bool { return free < plenty && free < total/100*percent }
