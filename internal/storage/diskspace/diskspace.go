// Package diskspace has the thresholds for the free space of a data folder (safety.md G4). Tight and Low
// are the thresholds of the warnings, Scarce stops optional files, and only Exhausted stops new leases.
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

// Tight reports whether a disk will soon be low. The sizes are bytes, and total is 0 if they are unknown.
func Tight(free, total uint64) bool { return below(free, total, tightPercent) }

// Low reports whether a disk is nearly full.
func Low(free, total uint64) bool {
	return total > 0 && (below(free, total, lowPercent) || free < Floor)
}

// Scarce reports whether optional files must stop growing. A small disk is exhausted as soon as it is low, so
// they stop earlier there.
func Scarce(free, total uint64) bool {
	const little = 2 << 30 // Needed for about six million leases
	return Low(free, total) || Tight(free, total) && free < little
}

// Exhausted reports whether a disk has too little free space for new leases: it is low, and has less than the
// node needs. A small disk may never have that much, and still serves a small site.
func Exhausted(free, total, needed uint64) bool { return Low(free, total) && free < needed }

// Needed returns the free space in which a node could write its log and its snapshots once more. entries is
// the maximum size of the entries in the log, and snapshot is the size of the newest snapshot.
func Needed(entries, snapshot uint64) uint64 {
	const (
		segment   = 16 << 20 // the log is deleted in files of this size
		snapshots = 4        // three are kept while a fourth is written
	)
	return entries + segment + snapshots*snapshot
}

func below(free, total, percent uint64) bool { return free < plenty && free < total/100*percent }
