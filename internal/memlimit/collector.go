package memlimit

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"port67/internal/wallclock"
)

// runtimeOwn is the memory for stacks and for the collector's own data, in bytes.
const runtimeOwn = 32 << 20

// Own returns the memory that this process may use, in bytes. The limits can change while it runs.
func Own() int64 { return Of(os.DirFS("/")) }

// live returns the bytes that were in use at the last garbage collection.
func live() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// Watch keeps the garbage collector informed of the process's memory until ctx ends.
func Watch(ctx context.Context) {
	for {
		memory := usable()
		for range 10 {
			limitHeap(memory)
			if !wallclock.Wait(ctx, time.Second) {
				return
			}
		}
	}
}

// limitHeap makes the collector keep the process below three quarters of memory. It always leaves some room
// for garbage, because the collector would otherwise run without pause. GOMEMLIMIT takes precedence.
func limitHeap(memory int64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(memory/4*3, live()/8*9+runtimeOwn))
	}
}
