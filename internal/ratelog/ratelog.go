// Package ratelog limits repeated warnings in the log to one per minute for each cause, and counts the
// suppressed warnings. This package is a spine.
package ratelog

import (
	"sync"
	"time"

	"port67/internal/fifomap"
)

const (
	// Every is the minimum interval between two warnings with the same cause.
	Every = time.Minute
	// PlacesMax is the maximum number of places for which the same problem is logged within Every. Without
	// this limit, forged relay agents could fill the log.
	PlacesMax = 8
	// troublesMax is the maximum number of remembered problems. The programs have fewer distinct messages.
	troublesMax = 256
)

// Cause is a problem, and the place where it was noticed.
type Cause struct{ Trouble, Place string }

// Limiter stores the time of the last warning for each cause, and the number of warnings suppressed since.
// The zero value is ready for use.
type Limiter struct {
	mu     sync.Mutex
	causes *fifomap.Map[Cause, counter]
	spent  *fifomap.Map[string, counter] // the warnings of this minute, by problem
}

type counter struct {
	last time.Time
	n    uint64
}

// over reports whether the interval since t has passed, or the clock was set back.
func (t counter) over(now time.Time) bool { return now.Sub(t.last) < 0 || now.Sub(t.last) >= Every }

// Due reports whether a warning for c is due, and assumes that the caller then logs it. leftOut is the number
// of warnings for c that were suppressed since the last logged warning.
func (l *Limiter) Due(c Cause, now time.Time) (leftOut uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.causes == nil {
		l.causes = fifomap.NewMap[Cause, counter](PlacesMax * troublesMax)
		l.spent = fifomap.NewMap[string, counter](troublesMax)
	}
	before, _ := l.causes.Get(c)
	spent, _ := l.spent.Get(c.Trouble)
	if spent.over(now) {
		spent = counter{last: now}
	}
	if !before.over(now) || spent.n == PlacesMax {
		before.n++
		l.causes.Put(c, before)
		return 0, false
	}
	spent.n++
	l.spent.Put(c.Trouble, spent)
	l.causes.Put(c, counter{last: now})
	return before.n, true
}
