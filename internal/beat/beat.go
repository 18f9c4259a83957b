// Package beat aligns periodic work. Waking an idle process costs more than most of its periodic tasks, so
// tasks whose intervals are multiples of each other should run at the same moments.
//
// This package is a shell.
package beat

import "time"

// Until returns the time until the next multiple of interval on the wall clock. The result is positive and
// at most interval, so a step of the wall clock changes only the phase.
func Until(interval time.Duration) time.Duration {
	now := time.Now()
	return interval - now.Sub(now.Truncate(interval))
}

// After returns a channel that receives at the next multiple of interval.
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }
