package writer

import (
	"net/netip"
	"time"
)

const (
	// batchMost is the maximum number of names in one message.
	batchMost = 100
	// queueMost is the maximum number of queued addresses per zone. A scan finds the others later.
	queueMost = 10_000
	// retryFirst and retryLast bound the delay after a failure, which doubles with each failure.
	retryFirst = time.Second
	retryLast  = 5 * time.Minute
)

// queue is a FIFO of the addresses whose names are waiting to be written to one zone.
type queue struct {
	waiting []netip.Addr
	has     map[netip.Addr]bool
	missed  bool // addresses were dropped because the queue was full

	running  int // number of addresses in the running batch
	size     int // maximum size of the next batch
	server   int // index of the server that answered last
	failures int // consecutive failures
	again    time.Time
}

func newQueue() *queue { return &queue{has: make(map[netip.Addr]bool), size: batchMost} }

func (q *queue) add(a netip.Addr) {
	switch {
	case q.has[a]:
	case len(q.waiting) >= queueMost:
		q.missed = true
	default:
		q.has[a] = true
		q.waiting = append(q.waiting, a)
	}
}

// take removes and returns the addresses for the next batch. It skips addresses that are in another zone's
// batch.
func (q *queue) take(busy map[netip.Addr]bool) (out []netip.Addr) {
	var kept []netip.Addr
	for i, a := range q.waiting {
		if len(out) == q.size {
			kept = append(kept, q.waiting[i:]...)
			break
		}
		if busy[a] {
			kept = append(kept, a)
			continue
		}
		delete(q.has, a)
		out = append(out, a)
	}
	q.waiting = kept
	return out
}

// succeeded doubles the batch size, up to batchMost.
func (q *queue) succeeded() { q.failures, q.size = 0, min(2*q.size, batchMost) }

// failed schedules a retry with a single name, to test whether the zone works again.
func (q *queue) failed(now time.Time) {
	wait := retryLast
	if q.failures < 9 {
		wait = min(retryFirst<<q.failures, retryLast)
	}
	q.failures++
	q.size, q.again = 1, now.Add(wait)
}
