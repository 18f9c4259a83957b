package memlimit

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
)

// Go cannot recover from a failed allocation. So a request estimates its need from sizes and counts, and
// reserves it first, from one budget. A request that does not fit is refused instead of queued, because a
// waiting request also holds memory.

const (
	// small is the number of bytes that a request may use without a check, so that a node that is short of
	// memory can still be managed.
	small = 4 << 20
	// thriftyGarbage is the percentage by which the heap may grow between two collections after Economize.
	thriftyGarbage = 20
)

// Budget is the memory that all running requests share: the memory of the process, without the data in use
// and a margin. The zero Budget is ready, and safe for concurrent use.
type Budget struct {
	// Memory replaces the limits of the process, if it is set.
	Memory func() int64

	mu       sync.Mutex
	reserved int64
	base     int64 // the bytes in use without the running requests
	thrifty  int   // the number of claims that have called Economize
	usual    int   // the collector's percentage before that
}

// claim is the part of a Budget that one request holds. The lock of the Budget guards it.
type claim struct {
	budget *Budget
	parent *claim // of the same request; may be nil
	// wanted is the sum of the request's needs. reserved is the same, or 0 while that sum is small.
	wanted, reserved int64
	thrifty, ended   bool
}

type claimKey struct{}

// Open returns a context in which a request can call Reserve. release returns the memory to b.
func (b *Budget) Open(ctx context.Context) (_ context.Context, release func()) {
	c := &claim{budget: b}
	c.parent, _ = ctx.Value(claimKey{}).(*claim)
	return context.WithValue(ctx, claimKey{}, c), sync.OnceFunc(c.release)
}

// Step is Open for a step of the request of ctx, whose memory is free again before the request ends.
func Step(ctx context.Context) (_ context.Context, release func()) {
	if c, ok := ctx.Value(claimKey{}).(*claim); ok {
		return c.budget.Open(ctx)
	}
	return ctx, func() {}
}

func (c *claim) release() {
	b := c.budget
	b.mu.Lock()
	b.reserved -= c.reserved
	c.ended = true
	b.mu.Unlock()
	if !c.thrifty {
		return
	}
	runtime.GC() // Otherwise the request's data would count as live, and the heap could grow to twice its size.
	b.mu.Lock()
	defer b.mu.Unlock()
	b.thrifty--
	if b.thrifty == 0 {
		debug.SetGCPercent(b.usual)
	}
}

// Economize makes the collector run more often until the request of ctx ends, unless the request is small.
func Economize(ctx context.Context) {
	c, ok := ctx.Value(claimKey{}).(*claim)
	if !ok {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.thrifty || c.ended || c.reserved == 0 {
		return
	}
	c.thrifty = true
	b.thrifty++
	if b.thrifty == 1 {
		b.usual = debug.SetGCPercent(thriftyGarbage)
	}
}

// Reserve adds bytes to the memory of the request of ctx, or returns a *ShortageError that names what. It
// never waits for other requests. A context that is not from Open has no limit.
func Reserve(ctx context.Context, what string, bytes int64) error {
	c, ok := ctx.Value(claimKey{}).(*claim)
	if !ok {
		return nil
	}
	short := c.grow(bytes)
	if short != nil && short.need+short.others < short.memory {
		runtime.GC() // The last collection may have counted data that is garbage by now.
		short = c.grow(bytes)
	}
	if short == nil {
		return nil
	}
	short.what = what
	return short
}

func (c *claim) grow(bytes int64) *ShortageError {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	wanted := c.wanted + bytes
	if wanted <= small || c.ended {
		c.wanted = wanted
		return nil
	}
	memory, inUse := b.memory(), live()
	if b.reserved == 0 || inUse < b.base {
		b.base = inUse
	}
	others := b.reserved - c.reserved
	free := memory/8*7 - max(inUse, b.base+b.reserved) + c.reserved
	if wanted > free {
		for own := c.parent; own != nil && !own.ended; own = own.parent {
			others -= own.reserved
		}
		return &ShortageError{need: wanted, free: max(0, free), others: others, memory: memory}
	}
	c.wanted, c.reserved, b.reserved = wanted, wanted, others+wanted
	return nil
}

func (b *Budget) memory() int64 {
	if b.Memory != nil {
		return b.Memory()
	}
	memory := usable()
	limitHeap(memory)
	return memory
}

// ShortageError says that a request does not fit into the node's memory.
type ShortageError struct {
	what                       string
	need, free, others, memory int64
}

// Error returns the cause and the remedy.
func (e *ShortageError) Error() string {
	remedy := "give the node more memory"
	if e.need <= e.free+e.others {
		remedy = "try again when no other large request is running, or " + remedy
	}
	return fmt.Sprintf("%s needs about %d MiB of memory, but this node has only %d MiB available: %s",
		e.what, e.need>>20+1, e.free>>20, remedy)
}
