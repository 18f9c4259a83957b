package exchange

import (
	"sync"
	"time"
)

// Backlog estimates how long this node's oldest proposal has been waiting for the log. It assumes that
// proposals end in the order in which they began. The zero Backlog is ready to use.
type Backlog struct {
	mu      sync.Mutex
	waiting int
	since   time.Time // no waiting proposal began earlier
}

// Enter records a proposal that begins at now.
func (b *Backlog) Enter(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting++; b.waiting == 1 {
		b.since = now
	}
}

// Leave records the end of the proposal that began at began.
func (b *Backlog) Leave(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting--
	b.since = began
}

// Age returns the estimate, or 0 if no proposal waits.
func (b *Backlog) Age(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == 0 {
		return 0
	}
	return now.Sub(b.since)
}
