package alarms

import (
	"sync"
	"time"
)

// lateMax is the delay of a timer from which the process counts as paused.
const lateMax = 2 * time.Second

// pauseWatch notices that this process was paused, as for a snapshot of its virtual machine. All contacts and
// commits then look overdue for a moment, so an evaluation would blame the other nodes or the network.
type pauseWatch struct {
	mu      sync.Mutex
	due     time.Time // when the next call of settling is expected at the latest; zero: none
	resumed time.Time
}

// expect announces a call of settling after d. It returns d.
func (w *pauseWatch) expect(d time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = time.Now().Add(d)
	return d
}

// settling reports whether a pause has ended less than settleTime ago. looked is the time of the last
// evaluation. Only one pause counts between two evaluations, so a node that is always late still has alarms.
func (w *pauseWatch) settling(looked time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if late := time.Since(w.due); !w.due.IsZero() && late >= 0 {
		w.due = time.Time{}
		if late >= lateMax && looked.After(w.resumed) {
			w.resumed = time.Now()
		}
	}
	return time.Since(w.resumed) < settleTime
}
