package delivery

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/fifomap"
	"port67/server/dhcp"
)

const (
	// bucketsPerSecond is the number of buckets that the leader hands over for each second of a pause. So a
	// follower answers about every two minutes, however many clients there are. bucketsMax leaves the leader two
	// thirds of the clients on a path where they are rare.
	bucketsPerSecond, bucketsMax = 2, 85
	pathsMax                     = 32_768
)

// Path is a relay agent or an interface.
type Path struct {
	Relay   netip.Addr // unspecified for the clients on an interface
	IfIndex int        // 0 for a relay agent
}

// Pauses measures on each path how long no client has looked for an address. All nodes that receive a message
// measure the same pause before it, so they agree without a call on whether a follower answers
// (design/results.md#turns-for-followers). The zero value is ready, and safe for concurrent use.
type Pauses struct {
	mu     sync.Mutex
	last   *fifomap.Map[Path, int64] // in nanoseconds, like the other times here
	turns  [16]turn
	next   int
	newest atomic.Int64 // of turns
}

// turn is the Handover for the message that arrived at a time.
type turn struct {
	heard    int64
	handover dhcp.Handover
}

// Note records a message that looks for an address.
func (p *Pauses) Note(path Path, heard time.Time) {
	at := heard.UnixNano()
	p.mu.Lock()
	if p.last == nil {
		p.last = fifomap.NewMap[Path, int64](pathsMax)
	}
	before, known := p.last.Get(path)
	p.last.Put(path, at)
	p.mu.Unlock()
	if seconds := (at - before) / int64(time.Second); known && seconds > 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.turns[p.next%len(p.turns)] = turn{at, dhcp.Handover(min(seconds*bucketsPerSecond, bucketsMax))}
		p.next++
		p.newest.Store(at)
	}
}

// Handover returns the buckets that followers answer for the message that arrived at heard: those of its
// turn, or those that a busy leader hands over anyway, whichever are more.
func (p *Pauses) Handover(heard time.Time, busy dhcp.Handover) dhcp.Handover {
	at := heard.UnixNano()
	if at > p.newest.Load() {
		return busy
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.turns {
		if t.heard == at {
			return max(t.handover, busy)
		}
	}
	return busy
}

// Reset forgets all paths. Nodes do that when they connect, because one of them may have missed messages.
func (p *Pauses) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = nil
}
