package wallclock

import (
	"context"
	"time"
)

// This file aligns periodic work. Waking an idle process costs more than most of its periodic tasks, so
// tasks whose intervals are multiples of each other should run at the same moments.

// Until returns the time until the next multiple of interval on the wall clock. The result is positive and
// at most interval, so a step of the wall clock changes only the phase.
func Until(interval time.Duration) time.Duration {
	now := time.Now()
	return interval - now.Sub(now.Truncate(interval))
}

// After returns a channel that receives at the next multiple of interval.
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }

// Wait waits until the next multiple of interval. It returns false if ctx is done first.
func Wait(ctx context.Context, interval time.Duration) bool { return Sleep(ctx, Until(interval)) }

// Sleep waits for d. It returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
