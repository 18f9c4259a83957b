package wallclock

import (
	"context"
	"time"
)

// System is the machine's own clock. It implements server.Clock.
type System struct{}

// Now returns the wall-clock time, which is comparable with the kernel's receive timestamps.
func (System) Now() time.Time { return time.Now() }

// WithTimeout returns a copy of ctx that times out after d.
func (System) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

// Wait returns after d, or earlier when done is closed or ctx ends.
func (System) Wait(ctx context.Context, d time.Duration, done <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-done:
	case <-ctx.Done():
	}
}
