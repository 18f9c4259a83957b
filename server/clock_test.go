package server

import (
	"context"
	"time"
)

// stubClock is a clock that the test controls. Wait advances the time, unless meanwhile does something first.
type stubClock struct {
	now       time.Time
	meanwhile func(d time.Duration)
}

func (c *stubClock) Now() time.Time { return c.now }

func (c *stubClock) WithTimeout(ctx context.Context, _ time.Duration) (context.Context, context.CancelFunc) {
	return context.WithCancel(ctx)
}

func (c *stubClock) Wait(_ context.Context, d time.Duration, done <-chan struct{}) {
	if c.meanwhile != nil {
		c.meanwhile(d)
	}
	select {
	case <-done:
	default:
		c.now = c.now.Add(d)
	}
}
