package reservations

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"port67/internal/memlimit"
)

// The memory for tables (see the package comment).
const (
	// largeTable is the size in bytes from which a node holds only one table at a time.
	largeTable = 256 << 10
	// rowPeak is the number of bytes that a row needs at the peak, in addition to two copies of its text.
	rowPeak = 700
	// rowCost is the number of bytes that a row counts in addition to its values.
	rowCost = 150
	// memoryShare divides the node's memory to get the budget for the rows of a table. A node holds them several
	// times: in the plan, in the old and the new records, in the log, and in the response.
	memoryShare = 16
	// listingShare divides the node's memory to get the maximum size of the rows in a response.
	listingShare = 64
	// fileShare divides the node's memory to get the maximum size of a source's answer.
	fileShare = 16
)

// turn admits one holder at a time. Its zero value is ready.
type turn struct {
	once sync.Once
	held chan struct{}
}

// take waits for the turn. The caller must call release unless there is an error.
func (t *turn) take(ctx context.Context) (release func(), err error) {
	t.once.Do(func() { t.held = make(chan struct{}, 1) })
	select {
	case t.held <- struct{}{}:
		return func() { <-t.held }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// room is the permission of one call to hold a table.
type room struct {
	s       *Service
	release func() // nil while the table is small
}

// widen waits until the call may hold a table of that size.
func (r *room) widen(ctx context.Context, size int) (err error) {
	if size >= largeTable && r.release == nil {
		r.release, err = r.s.large.take(ctx)
	}
	return err
}

// parsing reserves the memory for the rows of a large table, and makes the collector run more often, until
// leave. It is not called for a known table, because a collection costs more than comparing the digest.
func (r *room) parsing(ctx context.Context, table []byte) error {
	endTurn := r.release
	if endTurn == nil {
		return nil
	}
	ctx, release := memlimit.Step(ctx)
	r.release = func() {
		release()
		endTurn()
	}
	need := int64(2*len(table)) + int64(bytes.Count(table, []byte("\n")))*rowPeak
	most := memlimit.Own() / 4 // Beyond that, budget.spend ends the reading.
	if err := memlimit.Reserve(ctx, "the table", min(need, most)); err != nil {
		return err
	}
	memlimit.Economize(ctx)
	return nil
}

// leave ends the permission.
func (r *room) leave() {
	if r.release != nil {
		r.release()
	}
}

// budget counts the bytes of a table's rows against a share of the node's memory.
type budget struct{ memory, spent int64 }

func newBudget() budget { return budget{memory: memlimit.Own()} }

// spend counts a row with that many bytes, and returns an error if the budget is exceeded.
func (b *budget) spend(size int) error {
	if b.spent += int64(size + rowCost); b.spent <= b.memory/memoryShare {
		return nil
	}
	return fmt.Errorf("the reservations are too large for a node with %d MiB of memory: give the nodes more, "+
		"or leave out columns with ignore=HEADING", b.memory>>20)
}
