package lab

import (
	"context"
	"fmt"
	"time"
)

// Poll pauses between two checks for three times the duration of the last check, within these limits. A check
// may start a process, and on a busy machine frequent checks would slow down the nodes that the test waits
// for.
const (
	pollMin = 100 * time.Millisecond
	pollMax = time.Second
)

// Poll calls look until it returns nil. It gives up after the duration within, or when ctx is done. The
// returned error then contains the description what and the last error from look.
func Poll(ctx context.Context, what string, within time.Duration, look func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var last error
	for {
		began := time.Now()
		err := look(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // Keep the previous error if the timeout interrupted this check.
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: not within %v: %w", what, within, last)
		case <-time.After(min(max(3*time.Since(began), pollMin), pollMax)):
		}
	}
}
