// Package outputhealth records whether an optional output of a node works, so that a failure becomes an alarm
// (design/overload.md#optional-outputs).
//
// This package is a shell.
package outputhealth

import (
	"errors"
	"sync"
	"time"
)

// hungAfter is the duration after which a write counts as failed.
const hungAfter = time.Minute

var errHung = errors.New("a write has been hanging for more than a minute")

// Health holds the result of the last write. Writes must not overlap. The zero value is a working output.
type Health struct {
	mu    sync.Mutex
	begun time.Time // zero between two writes
	err   error
}

// Begin notes that a write begins.
func (h *Health) Begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.begun = time.Now()
}

// End notes the result of a write. It reports whether the output has begun to fail with this write.
func (h *Health) End(err error) (first bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first = err != nil && h.err == nil
	h.begun, h.err = time.Time{}, err
	return first
}

// Err returns the reason why the output does not work, or nil. It never waits for a write.
func (h *Health) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.begun.IsZero() && time.Since(h.begun) > hungAfter {
		return errHung
	}
	return h.err
}
