package lab

import (
	"context"
	"fmt"
	"time"
)

// The pause between two looks of Poll is three times as long as the last look took, within these limits. A
// look may start a process, and on a busy machine such looks would otherwise slow down the nodes that they
// wait for.
const (
	pollMin = 100 * time.Millisecond
	pollMax = time.Second
)

// Poll calls look until it returns nil, and gives up when within has passed or ctx ends. The error it then
// returns says what was waited for and what look said last.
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
		if last == nil || ctx.Err() == nil { // Otherwise the error only says that the look was cut short.
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: not within %v: %w", what, within, last)
		case <-time.After(min(max(3*time.Since(began), pollMin), pollMax)):
		}
	}
}
