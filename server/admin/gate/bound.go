package gate

import (
	"net"
	"net/netip"
	"sync"
)

const (
	// heldMax is the maximum number of open connections of a Bound listener, and perSourceMax is the maximum
	// per source. A browser opens one or two connections, and many browsers may share one address.
	heldMax      = 512
	perSourceMax = 128
)

// Bound limits the number of open connections of l, because anybody can connect, and the process also needs
// file descriptors for other work. Excess connections are closed immediately.
func Bound(l net.Listener) net.Listener { return &bound{Listener: l, held: map[netip.Addr]int{}} }

type bound struct {
	net.Listener

	mu   sync.Mutex
	all  int
	held map[netip.Addr]int
}

// Accept implements net.Listener.
func (b *bound) Accept() (net.Conn, error) {
	for {
		c, err := b.Listener.Accept()
		if err != nil {
			return nil, err
		}
		var from netip.Addr
		if a, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil {
			from = network(a.Addr())
		}
		if b.enter(from) {
			return &heldConn{c, sync.OnceFunc(func() { b.leave(from) })}, nil
		}
		_ = c.Close()
	}
}

func (b *bound) enter(from netip.Addr) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all >= heldMax || b.held[from] >= perSourceMax {
		return false
	}
	b.all++
	b.held[from]++
	return true
}

func (b *bound) leave(from netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all--
	if b.held[from]--; b.held[from] == 0 {
		delete(b.held, from)
	}
}

// heldConn is a connection that counts against the limits until it is closed.
type heldConn struct {
	net.Conn
	leave func()
}

// Close implements net.Conn.
func (c *heldConn) Close() error {
	c.leave()
	return c.Conn.Close()
}
