// Package diskspace has the thresholds for the free space of a data folder (safety.md G4). The node that
// refuses leases and the alarm that warns of it use the same thresholds.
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

// Low reports whether a disk has too little free space for new leases.
func Low(free, total uint64) bool {
	return total > 0 && (below(free, total, lowPercent) || free < Floor)
}

func below(free, total, percent uint64) bool { return free < plenty && free < total/100*percent }
