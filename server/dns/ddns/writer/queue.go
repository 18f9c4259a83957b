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
	doubtful bool // the last failure may have been caused by its names instead of the zone
	arrived  bool // an address was added that the last batch did not contain
}

func newQueue() *queue { return &queue{has: make(map[netip.Addr]bool), size: batchMost} }

func (q *queue) add(a netip.Addr) {
	switch {
	case q.has[a]:
	case len(q.waiting) >= queueMost:
		q.missed = true
	default:
		q.has[a], q.arrived = true, true
		q.waiting = append(q.waiting, a)
	}
}

// inDoubt reports whether so few names have failed that the zone may work for other names.
func (q *queue) inDoubt() bool { return q.doubtful && len(q.waiting) <= doubtMost }

// due reports whether the next batch may start. While the queue is in doubt, a new name does not wait for the
// retry.
func (q *queue) due(now time.Time) bool {
	return q.running == 0 && len(q.waiting) > 0 && (!now.Before(q.again) || q.arrived && q.inDoubt())
}

// take removes and returns the addresses for the next batch. It skips addresses that are in another zone's
// batch.
func (q *queue) take(busy map[netip.Addr]bool) (out []netip.Addr) {
	if q.inDoubt() {
		q.size = doubtMost // One written name shows that the others fail for their own reasons.
	}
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
	q.waiting, q.arrived = kept, len(kept) > 0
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
