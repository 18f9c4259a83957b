package health

import (
	"sync"
	"time"
)

// A Window covers the last windowLength, and moves in steps of windowStep.
const windowLength, windowStep = 10 * time.Minute, 10 * time.Second

// Window derives the increase in the last ten minutes from a counter that starts at 0. The zero Window is
// ready to use.
type Window struct {
	mu      sync.Mutex
	base    uint64   // the counter before the window
	samples []sample // within the window, oldest first
}

type sample struct {
	at    time.Time
	total uint64
}

// Increase records the value of the counter at now, and returns its increase within the window.
func (w *Window) Increase(total uint64, now time.Time) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.samples) > 0 && now.Sub(w.samples[0].at) >= windowLength {
		w.base, w.samples = w.samples[0].total, w.samples[1:]
	}
	if n := len(w.samples); n == 0 || now.Sub(w.samples[n-1].at) >= windowStep {
		w.samples = append(w.samples, sample{now, total})
	}
	return total - min(total, w.base)
}
