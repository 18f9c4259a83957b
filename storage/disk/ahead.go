package disk

import (
	"math"
	"sync"

	"github.com/hashicorp/raft"
)

// aheadMax is the maximum number of bytes by which a leader's log may be ahead of its disk. These entries are
// in the cache, which is many times larger.
const aheadMax = 1 << 20

// asyncWriter stores the newest entries of a leader's log in the background. The Raft library stores an entry
// before it sends it to the other nodes, so a client would wait for two syncs in a row. With a background
// write, the entry is stored while it is being sent (safety.md G22).
type asyncWriter struct {
	store func([]*raft.Log) error

	mu      sync.Mutex
	changed *sync.Cond
	waiting []*raft.Log // queued after the entries that are being stored
	octets  int         // size of waiting
	storing bool
	first   uint64 // the first entry that is not stored yet; 0 if all are stored
	last    uint64 // the newest entry that was ever added
	err     error  // the write error that stopped all storing
}

func newAsyncWriter(store func([]*raft.Log) error) *asyncWriter {
	a := &asyncWriter{store: store}
	a.changed = sync.NewCond(&a.mu)
	return a
}

// add queues entries to be stored in the background, in the order of the calls. It returns false if the queue
// is full, or if an earlier write has failed.
func (a *asyncWriter) add(entries []*raft.Log) bool {
	octets := 0
	for _, e := range entries {
		octets += len(e.Data)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil || a.octets+octets > aheadMax {
		return false
	}
	a.waiting = append(a.waiting, entries...)
	a.octets += octets
	a.last = entries[len(entries)-1].Index
	if !a.storing {
		a.storing, a.first = true, entries[0].Index
		go a.run()
	}
	return true
}

// run stores the waiting entries in batches until the queue is empty.
func (a *asyncWriter) run() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.waiting) > 0 && a.err == nil {
		batch := a.waiting
		a.waiting, a.octets = nil, 0
		a.mu.Unlock()
		err := a.store(batch)
		a.mu.Lock()
		if a.err = err; err == nil {
			a.first = batch[len(batch)-1].Index + 1
		}
		a.changed.Broadcast()
	}
	a.storing = false
	if a.err == nil {
		a.first = 0
	}
}

// wait blocks until all entries up to index are stored, or returns the error that prevents it.
func (a *asyncWriter) wait(index uint64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.first > 0 && a.first <= index && a.err == nil {
		a.changed.Wait()
	}
	if a.first > 0 && a.first <= index {
		return a.err
	}
	return nil
}

// settle blocks until all entries that were added before the call are stored.
func (a *asyncWriter) settle() error {
	a.mu.Lock()
	last := a.last
	a.mu.Unlock()
	return a.wait(last)
}

// stored returns the index up to which all entries are stored, or the maximum index if no write is pending.
func (a *asyncWriter) stored() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.first == 0 {
		return math.MaxUint64
	}
	return a.first - 1
}
