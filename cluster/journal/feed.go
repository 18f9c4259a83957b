package journal

import (
	"net/netip"
	"sync"
	"sync/atomic"
)

// This file holds the recent lease changes on this node, for active leasequery.
//
// It keeps a ring of addresses, not of leases. A reader looks the leases up when it can send them, so that
// applying an entry never waits for a slow reader. A reader that falls behind by more than the ring holds
// gets an error.

// Feed is a ring of changes, numbered from 1. Its methods may be called from any number of goroutines, and
// none of them waits.
type Feed struct {
	followers atomic.Int32 // number of readers

	mu    sync.Mutex
	most  int           // length of ring
	ring  []netip.Addr  // nil while there are no readers
	first uint64        // the number of the oldest available change
	next  uint64        // the number of the next change
	grown chan struct{} // nil unless a reader is waiting for a change
}

// NewFeed returns a Feed that holds up to most changes while it has readers, and uses no memory otherwise.
func NewFeed(most int) *Feed { return &Feed{most: most, first: 1, next: 1} }

// Followed reports whether there are readers. Without them Note need not be called.
func (f *Feed) Followed() bool { return f.followers.Load() > 0 }

// Followers returns the number of readers.
func (f *Feed) Followers() int { return int(f.followers.Load()) }

// Follow adds a reader, and returns the number of the next change. Read the state after the call: it then
// has all earlier changes.
func (f *Feed) Follow() (next uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.followers.Add(1) == 1 {
		f.ring = make([]netip.Addr, f.most)
		f.first = f.next
	}
	return f.next
}

// Unfollow removes a reader that Follow has added.
func (f *Feed) Unfollow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.followers.Add(-1) == 0 {
		f.ring = nil
	}
}

// Note adds changes of these addresses.
func (f *Feed) Note(addrs []netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ring == nil || len(addrs) == 0 {
		return
	}
	for _, a := range addrs {
		f.ring[f.next%uint64(f.most)] = a
		f.next++
	}
	if f.next-f.first > uint64(f.most) {
		f.first = f.next - uint64(f.most)
	}
	f.wake()
}

// Break records that the whole state was replaced, so the individual changes are unknown.
func (f *Feed) Break() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	f.first = f.next
	f.wake()
}

// After appends to dst the addresses of up to most changes, starting at number next, and returns the number
// of the following change. It returns false if some of the changes are lost.
func (f *Feed) After(dst []netip.Addr, next uint64, most int) ([]netip.Addr, uint64, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next < f.first || f.ring == nil {
		return dst, next, false
	}
	for ; next < f.next && most > 0; most-- {
		dst = append(dst, f.ring[next%uint64(f.most)])
		next++
	}
	return dst, next, true
}

// Grown returns a channel that is closed when the change with number next exists.
func (f *Feed) Grown(next uint64) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next < f.next {
		return closed
	}
	if f.grown == nil {
		f.grown = make(chan struct{})
	}
	return f.grown
}

// closed is the result of Grown for changes that exist already.
var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (f *Feed) wake() {
	if f.grown != nil {
		close(f.grown)
		f.grown = nil
	}
}
