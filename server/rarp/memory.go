package rarp

import (
	"port67/internal/fifomap"
	"port67/server/dhcp/outcome"
)

// Millis is a time in milliseconds since an arbitrary epoch. It may go backwards when a clock is set.
type Millis int64

const (
	// retryWindow is the time for which an unanswered request is remembered. Another request within it counts
	// as a retry (RP-010).
	retryWindow Millis = 3000
	// trust is the time for which a node that has answered a device is presumed alive, whatever the device
	// sends. Otherwise a storm of requests would make one node after another answer.
	trust Millis = 1000
	// overtake is the maximum time by which another node's report of its answer can precede the request
	// itself.
	overtake Millis = 100
	// RepliesMax is the maximum number of replies per second to one device (RP-011).
	RepliesMax = 4
)

// Memory tracks the devices that send RARP requests: when each was last seen (RP-012), its requests that no
// other node has answered, and the number of this node's replies. Only devices with a reservation are stored,
// and the oldest are evicted when it is full. An eviction can cause a duplicate or late reply.
type Memory struct {
	devices *fifomap.Map[uint64, *device]
}

// device holds the recent history of one device.
type device struct {
	heard    Millis // time of the last request
	known    bool   // heard is set
	pending  int    // requests since answered, each within retryWindow of the previous one
	answered Millis // when another node last reported that it had answered
	trusted  bool   // answered is set
	second   Millis // start of the second in which replies are counted
	replies  int
}

// RequestVerdict is the verdict of a Memory on one request.
type RequestVerdict struct {
	// Why is LeftToOthers (RP-010), TooMany (RP-011), or 0 if this node answers.
	Why outcome.Outcome
	// Before is the time since the device's previous request. It is valid if Known is set.
	Before Millis
	Known  bool
}

// NewMemory returns a Memory for up to limit devices.
func NewMemory(limit int) *Memory { return &Memory{fifomap.NewMap[uint64, *device](limit)} }

// Hear records a device's request at now, and decides whether it is this node's turn, given that ahead nodes
// precede it. The first node answers at once. The second answers the second request if the first node is not
// known to have answered, and so on. A node that has taken over keeps answering until the other node reports
// an answer.
func (m *Memory) Hear(id uint64, ahead int, now Millis) RequestVerdict {
	d := m.device(id)
	h := RequestVerdict{Before: now - d.heard, Known: d.known}
	if !within(d.heard, now, retryWindow) {
		d.pending = 0
	}
	earlier := d.pending
	d.heard, d.known = now, true
	switch {
	case ahead == 0:
		d.pending = 0 // If another node becomes the owner, it has missed no request.
	case !d.trusted || !within(d.answered, now, overtake):
		d.pending++
	}
	trusted := d.trusted && within(d.answered, now, trust)
	if ahead > 0 && (earlier < ahead || trusted) {
		h.Why = outcome.LeftToOthers
		return h
	}
	if !within(d.second, now, 1000) {
		d.second, d.replies = now, 0
	}
	if d.replies >= RepliesMax {
		h.Why = outcome.TooMany
		return h
	}
	d.replies++
	return h
}

// AnsweredElsewhere records another node's report, received at now, that it has answered a device.
func (m *Memory) AnsweredElsewhere(id uint64, now Millis) {
	d := m.device(id)
	d.pending, d.answered, d.trusted = 0, now, true
}

// Len returns the number of stored devices.
func (m *Memory) Len() int { return m.devices.Len() }

// device returns the entry of a device, and creates it if necessary.
func (m *Memory) device(id uint64) *device {
	d, ok := m.devices.Get(id)
	if !ok {
		d = &device{}
		m.devices.Put(id, d)
	}
	return d
}

// within reports whether now is less than span after then. It is false if then lies in the future, which
// happens after the clock was set back.
func within(then, now, span Millis) bool { return then <= now && now-then < span }
