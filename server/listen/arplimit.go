package listen

import (
	"slices"
	"sync"
	"time"
)

const (
	// briefARPMax is the maximum number of ARP requests that brief pings send in any second, and
	// briefPacketsMax includes the replies that the pings cause. Switches that inspect ARP commonly shut a port
	// above 15 packets per second.
	briefARPMax     = 12
	briefPacketsMax = 14
	// kernelARPs is the number of requests that Linux sends for a silent address, one per second
	// (mcast_solicit).
	kernelARPs = 3
	// recheckAfter is the time after which a Linux host that has answered a ping asks for this node's address
	// (delay_first_probe_time).
	recheckAfter = 5 * time.Second
)

// arpLimit enforces the limits for all interfaces together, because a node cannot tell which of them share a
// switch port. The cards of a virtual machine often do. A token bucket would allow its burst on top of its
// rate.
type arpLimit struct {
	mu       sync.Mutex
	requests []time.Time // of the last second
	replies  []time.Time // at which the kernel is expected to send one
}

// send calls transmit if the limits allow that many further requests, and reports whether they do.
func (l *arpLimit) send(requests int, transmit func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	isOld := func(at time.Time) bool { return now.Sub(at) > time.Second }
	l.requests = slices.DeleteFunc(l.requests, isOld)
	l.replies = slices.DeleteFunc(l.replies, isOld)
	near := 0 // the replies that can share a second with this request
	for _, at := range l.replies {
		if at.Sub(now) <= time.Second {
			near++
		}
	}
	if len(l.requests)+requests > min(briefARPMax, briefPacketsMax-near) {
		return false
	}
	transmit()
	for range requests { // The request has left by now, however long this goroutine was delayed.
		l.requests = append(l.requests, time.Now())
	}
	return true
}

// expectReply records that a host on a link has answered a brief ping.
func (l *arpLimit) expectReply() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replies = append(l.replies, time.Now().Add(recheckAfter))
}
