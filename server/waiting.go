package server

import (
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"port67/internal/recent"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// waitingMax is the maximum number of clients that a node counts as waiting for an address.
	waitingMax = 16 << 10
	// waitingAtOnce is the number of clients that are looked up per lock of the state.
	waitingAtOnce = 256
	// servedSlack is the time in seconds by which a lease may precede a failed attempt, and still end the wait.
	// Another node may have served the client while the attempt waited for a leader.
	servedSlack = 30
)

// waitingClient identifies a client and its wish. A router may get an address, but no prefix.
type waitingClient struct {
	key      lease.Key
	prefixes bool
}

// waitingSince holds the last attempt of a client. The zero value belongs to a client that has been served.
type waitingSince struct {
	cause UnservedCause
	time  time.Time
	upper lease.Instant
}

// waitingTable holds the clients that this node has recently left without an address.
type waitingTable struct {
	mu      sync.Mutex
	clients *recent.Map[waitingClient, waitingSince]
}

// failsInCluster reports whether o leaves a client without an address because of the cluster's condition,
// regardless of the client's link.
func failsInCluster(o outcome.Outcome) bool {
	switch o {
	case outcome.OutOfTouch, outcome.NoQuorum, outcome.Uncertain, outcome.Overloaded, outcome.TooOld,
		outcome.NewIdentity:
		return true
	}
	return false
}

// waits reports whether a client that has been trying for some seconds is without an address after the
// outcome o, although its link has no cause for that.
func waits(o outcome.Outcome, seconds uint16) bool {
	return failsInCluster(o) || o == outcome.Offered && seconds >= retryingSecs
}

// noteWaiting records that a client has just got no address.
func (s *diagnosis) noteWaiting(key lease.Key, cause UnservedCause) {
	since := waitingSince{cause: cause, time: s.clock.Now()}
	since.upper, _ = s.time.Upper()
	t := &s.waiting
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clients == nil {
		t.clients = recent.NewMap[waitingClient, waitingSince](waitingMax)
	}
	client := waitingClient{key, cause.Prefixes}
	if old, _ := t.clients.Get(client); failsInCluster(cause.Outcome) && old.cause.Outcome != 0 {
		since.cause = old.cause // A full pool is still full when the quorum is back.
	}
	t.clients.Put(client, since)
}

// endWaiting records that a client has got a lease which the state does not show.
func (s *diagnosis) endWaiting(key lease.Key) {
	t, client := &s.waiting, waitingClient{key: key}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clients != nil {
		t.clients.Put(client, waitingSince{})
	}
}

// stillWaiting calls f for each recorded client that has got no lease since its attempt. It asks the state,
// because another node may have served the client.
func (s *diagnosis) stillWaiting(f func(lease.Key, UnservedCause)) {
	type entry struct {
		waitingClient
		waitingSince
	}
	var list, served []entry
	t, now := &s.waiting, s.clock.Now()
	t.mu.Lock()
	if t.clients != nil {
		for client, since := range t.clients.All() {
			if now.Sub(since.time) < unservedMemory {
				list = append(list, entry{client, since})
			}
		}
	}
	t.mu.Unlock()
	for chunk := range slices.Chunk(list, waitingAtOnce) {
		s.reader.Read(func(v storage.View) {
			for _, e := range chunk {
				if a := (Attempt{key: e.key, upper: e.upper - servedSlack}); a.servedSince(v, e.prefixes) {
					served = append(served, e)
				} else {
					f(e.key, e.cause)
				}
			}
		})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range served { // A client that releases its lease does not wait again.
		if since, _ := t.clients.Get(e.waitingClient); since == e.waitingSince {
			t.clients.Put(e.waitingClient, waitingSince{})
		}
	}
}

// WaitingClients returns a hash for each client that got no address from this node in the last ten minutes,
// and no lease from any node since. The hashes are the same on all nodes, so a client that asks several
// nodes can be counted once.
func (s *Server) WaitingClients() (hashes []uint32) {
	s.stillWaiting(func(key lease.Key, cause UnservedCause) {
		if !cause.Prefixes && cause.Outcome != outcome.OtherServer {
			hashes = append(hashes, crc32.ChecksumIEEE([]byte(key)))
		}
	})
	return hashes
}
