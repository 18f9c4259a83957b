package trust

import (
	"net"
	"net/netip"
	"sync"
)

const (
	// handshakesMax bounds the connections in a TLS handshake. unknownMax is the part of it for source addresses
	// that belong to no member, so that a flood from there cannot keep members out.
	handshakesMax = 128
	unknownMax    = handshakesMax / 2
	// perSourceMax bounds the handshakes from one source address. A member may have as many as it can have
	// connections (perMemberMax), because it opens all of them at once after a restart.
	perSourceMax = 8
	perMemberMax = perPeerMax
	// calledFromMax bounds how many source addresses of members are remembered.
	calledFromMax = 256
)

// handshakeLimiter limits the connections in a TLS handshake by their source address.
type handshakeLimiter struct {
	mu sync.Mutex
	// bySource counts the handshakes from each source, total those of all. A source without any has no entry.
	bySource map[netip.Addr]int
	total    int
	// unknownBySource and unknownTotal count the handshakes whose source belonged to no member when they
	// began. They never exceed bySource and total.
	unknownBySource map[netip.Addr]int
	unknownTotal    int
	// memberAddrs are the configured addresses of members, calledFrom those from which a member has connected.
	memberAddrs map[netip.Addr]bool
	calledFrom  map[netip.Addr]bool
}

func newHandshakeLimiter() *handshakeLimiter {
	return &handshakeLimiter{
		bySource: map[netip.Addr]int{}, unknownBySource: map[netip.Addr]int{},
		memberAddrs: map[netip.Addr]bool{}, calledFrom: map[netip.Addr]bool{},
	}
}

// sourceOf returns the source address by which connections are counted.
func sourceOf(c net.Conn) netip.Addr {
	a, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Addr{}
	}
	return source(a.Addr())
}

// source returns an IPv4 address unchanged, and the /64 prefix of an IPv6 address, because a host can use all
// addresses of its prefix.
func source(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if a.Is4() || a.IsLinkLocalUnicast() {
		return a
	}
	p, err := a.Prefix(64)
	if err != nil {
		return netip.Addr{}
	}
	return p.Addr()
}

// acquire reports whether one more handshake from the source is allowed. If so, release must be called when
// the handshake has succeeded or failed.
func (d *handshakeLimiter) acquire(from netip.Addr) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	member := d.memberAddrs[from] || d.calledFrom[from]
	limit := perSourceMax
	if member {
		limit = perMemberMax
	}
	if d.bySource[from] >= limit || d.total >= handshakesMax || (!member && d.unknownTotal >= unknownMax) {
		return false
	}
	d.bySource[from]++
	d.total++
	if !member {
		d.unknownBySource[from]++
		d.unknownTotal++
	}
	return true
}

// release ends a handshake that acquire has counted. If the source has become a member's meanwhile, the
// handshakes that began as unknown are released first.
func (d *handshakeLimiter) release(from netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.total--
	if d.bySource[from]--; d.bySource[from] == 0 {
		delete(d.bySource, from)
	}
	if d.unknownBySource[from] > 0 {
		d.unknownTotal--
		if d.unknownBySource[from]--; d.unknownBySource[from] == 0 {
			delete(d.unknownBySource, from)
		}
	}
}

// setMemberAddrs replaces the configured addresses of members.
func (d *handshakeLimiter) setMemberAddrs(sources []netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.memberAddrs)
	for _, s := range sources {
		d.memberAddrs[s] = true
	}
}

// noteMember notes that a member has connected from a source.
func (d *handshakeLimiter) noteMember(from netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.calledFrom) >= calledFromMax && !d.calledFrom[from] {
		clear(d.calledFrom) // Current members are added again when they connect.
	}
	d.calledFrom[from] = true
}
