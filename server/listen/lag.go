package listen

import "time"

const (
	// A reader is behind if a full batch has waited for behindFrom. That is more than the time for which a
	// limit of processor time usually stops a process.
	behindFrom = 200 * time.Millisecond
	// stormFor is the time for which a storm is assumed to go on after the reader has last fallen behind.
	stormFor = discoverMax + time.Second
	// backlogFrom is the time for which new clients must have queued without a break to show a storm.
	backlogFrom = time.Second
)

// lag tells a storm from a stall. After a stall, a reader is behind only with the messages that have arrived
// during the stall. In a storm, it is also behind with those that have arrived since, or the workers had a
// backlog before.
type lag struct {
	since   time.Time     // when the reader has fallen behind; zero: it is not behind
	storm   time.Time     // when a storm was last found
	backlog time.Duration // for how long new clients had queued at the last read in time
	idle    time.Time     // when no new client was last queued
}

// inStorm reports whether a storm keeps the reader behind. The reader has just read a batch, whose last
// message has arrived at heard; heard is zero if the batch had no valid message. queued is true if new
// clients were waiting for a worker before that batch.
func (l *lag) inStorm(full, queued bool, heard, now time.Time) bool {
	if !queued {
		l.idle = now
	}
	if !full || heard.IsZero() || now.Sub(heard) <= behindFrom {
		l.since = time.Time{}
		l.backlog = now.Sub(l.idle)
		return false
	}
	if l.since.IsZero() {
		l.since = now
	}
	if heard.Before(l.since) && l.backlog < backlogFrom && now.Sub(l.storm) >= stormFor {
		return false
	}
	l.storm = now
	return true
}
