// Package tokenbucket limits a rate, with the time as an argument.
//
// This package is a spine.
package tokenbucket

import "time"

// Bucket allows Burst events at once, and PerSecond events per second from then on. It is not safe for
// concurrent use.
type Bucket struct {
	PerSecond, Burst int
	full             time.Time // when the bucket is full again
}

// Take reports whether one more event is allowed at now, and counts it if so.
func (b *Bucket) Take(now time.Time) bool {
	step := time.Second / time.Duration(b.PerSecond)
	limit := now.Add(step * time.Duration(b.Burst))
	if b.full.Before(now) || b.full.After(limit) { // The second case follows a clock that was set back.
		b.full = now
	}
	if b.full.Add(step).After(limit) {
		return false
	}
	b.full = b.full.Add(step)
	return true
}
