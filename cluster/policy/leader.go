package policy

// Leadership is a node's observation of its own leadership at one moment.
type Leadership struct {
	At int64 // milliseconds, by a monotonic clock
	// Followed is true if the node is the leader, and a majority has just answered as its followers.
	Followed bool
	// Wanted is true if a proposal is waiting to be committed.
	Wanted bool
	// Progress changes whenever an entry is applied here or acknowledged by another node. So a follower that has
	// to catch up before anything can be committed counts as progress.
	Progress uint64
}

// StallDetector recognises a leader that commits nothing although a majority follows it (safety.md G16),
// whatever the cause is. A lost quorum, a slow disk, a busy machine and a stopped process are not such a
// stall.
type StallDetector struct {
	begun    int64  // start of the current stall, or the latest observation if there is none
	last     int64  // when Observe was called last; never before begun
	seen     bool   // Observe was called
	progress uint64 // at the latest observation
}

// gapMax is the maximum time between two observations, in milliseconds. A longer gap means that the process
// was paused, so a new measurement begins.
const gapMax = 1500

// Observe records an observation, and returns how long the leader has been stalled, in milliseconds.
func (s *StallDetector) Observe(l Leadership) (lasts int64) {
	moved := !s.seen || l.At-s.last > gapMax || l.Progress != s.progress || !l.Followed || !l.Wanted
	if moved {
		s.begun = l.At
	}
	s.last, s.progress, s.seen = l.At, l.Progress, true
	return l.At - s.begun
}

// StallIsFinal reports whether a stall of lasts milliseconds will not end by itself, so that the process
// should restart. A process that has never committed anything gets ten times as long, because the cause is
// then older than the process, and a restart is unlikely to help.
func StallIsFinal(lasts, election int64, committed bool) bool {
	if !committed {
		election *= 10
	}
	return lasts >= 20*election
}
