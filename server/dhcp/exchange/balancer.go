package exchange

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// BalanceInterval is the default time over which a node averages the queueing delay of messages.
	BalanceInterval = 200 * time.Millisecond
	// BalanceMessages is the default number of messages in an interval below which a node is not busy. With
	// fewer messages, a delay comes from a pause of the process and not from load.
	BalanceMessages = 20

	// A node is busy at a mean queueing delay of busyDelay or more, and has spare capacity below calmDelay.
	busyDelay, calmDelay = 12 * time.Millisecond, 8 * time.Millisecond
	// calmIntervals is the number of intervals in a row without a busy node after which a handover ends.
	calmIntervals = 25
	// reportIntervals is the number of intervals for which the Load of another node is valid.
	reportIntervals = 5
)

// Load is a node's report about its own queue.
type Load struct {
	Delay    time.Duration // mean queueing delay in the last interval
	Handover dhcp.Handover // 0 unless the node leads
}

// Balancer measures how long messages wait at this node, and derives the leader's Handover from the delays
// of all nodes. Nodes that disagree about the Handover for a moment answer a client twice or late. Both
// are safe, because only the log assigns addresses.
type Balancer struct {
	self     storage.NodeID
	interval time.Duration
	minimum  int // messages in an interval
	serving  atomic.Int32

	mu       sync.Mutex
	start    time.Time // of the current interval
	messages int
	delays   time.Duration // their sum
	calm     int           // intervals in a row
	own      Load
	others   map[storage.NodeID]loadReport
}

// loadReport is the Load of another node, and when it arrived.
type loadReport struct {
	Load
	at time.Time
}

// NewBalancer returns a Balancer that averages over interval, and ignores intervals with fewer than minimum
// messages.
func NewBalancer(self storage.NodeID, interval time.Duration, minimum int) *Balancer {
	return &Balancer{self: self, interval: interval, minimum: minimum, others: map[storage.NodeID]loadReport{}}
}

// Observe records a message that arrived at heard and is read at now. It reports whether this node leads and
// has just become busy.
func (b *Balancer) Observe(leader storage.NodeID, heard, now time.Time) (becameBusy bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.start) >= b.interval || !b.recent(b.start, now) {
		before := b.own.Handover
		b.endInterval(leader == b.self, now)
		becameBusy = before == 0 && b.own.Handover > 0
	}
	b.messages++
	b.delays += max(0, now.Sub(heard))
	return becameBusy
}

func (b *Balancer) endInterval(leads bool, now time.Time) {
	var next Load
	if b.messages >= b.minimum && b.recent(b.start, now) {
		next.Delay = b.delays / time.Duration(b.messages)
		if leads {
			next.Handover = b.nextHandover(next.Delay, b.followersDelay(now))
		}
	}
	b.own, b.start, b.messages, b.delays = next, now, 0, 0
}

// nextHandover returns a fixed share or none, because a client whose node is in dispute gets no answer from
// overloaded nodes. The leader keeps three quarters of an even share, since it also commits every lease.
func (b *Balancer) nextHandover(own, followers time.Duration) dhcp.Handover {
	if b.calm++; max(own, followers) >= calmDelay {
		b.calm = 0
	}
	if own < busyDelay && (b.own.Handover == 0 || b.calm >= calmIntervals) {
		return 0
	}
	serving := cmp.Or(int(b.serving.Load()), 3)
	return dhcp.Handover(lease.Buckets - max(1, lease.Buckets*3/4/serving))
}

// SetServing sets the number of nodes that serve clients; 0 means three.
func (b *Balancer) SetServing(nodes int) { b.serving.Store(int32(nodes)) }

// followersDelay returns the longest delay that another node has reported recently.
func (b *Balancer) followersDelay(now time.Time) (longest time.Duration) {
	for id, r := range b.others { //lint:sorted the maximum is the same in any order
		if b.recent(r.at, now) {
			longest = max(longest, r.Delay)
		} else {
			delete(b.others, id)
		}
	}
	return longest
}

// recent reports whether a measurement from the time at is still valid. at can be later than now, because a
// busy node may stop a goroutine for a while after it has read the clock.
func (b *Balancer) recent(at, now time.Time) bool {
	return now.Sub(at).Abs() < reportIntervals*b.interval
}

// Queues reports whether messages have lately waited for the processor of any node during a Handover. Without
// a Handover, the leader keeps up with all clients, and a slow follower must not delay them.
func (b *Balancer) Queues(leader storage.NodeID, now time.Time) bool {
	if b.Handover(leader, now) == 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.recent(b.start, now) && max(b.own.Delay, b.followersDelay(now)) >= busyDelay
}

// Load returns this node's report for the other nodes.
func (b *Balancer) Load() Load {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own
}

// Reported records the Load of another node.
func (b *Balancer) Reported(from storage.NodeID, l Load, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.others[from] = loadReport{l, now}
}

// Handover returns the leader's Handover, or 0 if this node has no recent one.
func (b *Balancer) Handover(leader storage.NodeID, now time.Time) dhcp.Handover {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.others[leader]
	if leader == b.self {
		r = loadReport{b.own, b.start}
	}
	if !b.recent(r.at, now) {
		return 0
	}
	return r.Handover
}
