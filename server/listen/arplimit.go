package listen

import (
	"sync"
	"time"
)

// briefARPMax is the maximum number of ARP requests that brief pings send in any second. Switches that
// inspect ARP commonly shut a port above 15 packets per second, and the kernel sends some too.
const briefARPMax = 12

// kernelARPs is the number of requests that Linux sends for a silent address, one per second (mcast_solicit).
const kernelARPs = 3

// arpLimit enforces briefARPMax for all interfaces together, because a node cannot tell which of them share a
// switch port. The cards of a virtual machine often do. A token bucket would allow its burst on top of its
// rate.
type arpLimit struct {
	mu     sync.Mutex
	sent   [briefARPMax]time.Time // a ring
	oldest int
}

// send calls transmit if the limit allows that many further requests, and reports whether it does.
func (l *arpLimit) send(requests int, transmit func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.sent[(l.oldest+requests-1)%briefARPMax]) <= time.Second {
		return false
	}
	transmit()
	for range requests {
		l.sent[l.oldest] = time.Now() // The request has left by now, however long this goroutine was delayed.
		l.oldest = (l.oldest + 1) % briefARPMax
	}
	return true
}
