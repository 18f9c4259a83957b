package ports

import (
	"net"
	"net/netip"
	"sync"
)

// Bound limits the open connections of some listeners together, because anybody can connect, and the process
// also needs file descriptors for other work. Excess connections are closed immediately.
type Bound struct {
	Most, PerSource int
	// Source returns the source against which a connection counts.
	Source func(net.Conn) netip.Addr
	// Excess is called for each connection that is closed. It may be nil.
	Excess func()

	mu   sync.Mutex
	all  int
	held map[netip.Addr]int
}

// Limit returns l with the limits of b.
func (b *Bound) Limit(l net.Listener) net.Listener { return limited{l, b} }

type limited struct {
	net.Listener
	bound *Bound
}

// Accept implements net.Listener.
func (l limited) Accept() (net.Conn, error) {
	for b := l.bound; ; {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := b.Source(c)
		if b.enter(from) {
			return &heldConn{c, sync.OnceFunc(func() { b.leave(from) })}, nil
		}
		if _ = c.Close(); b.Excess != nil {
			b.Excess()
		}
	}
}

func (b *Bound) enter(from netip.Addr) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all >= b.Most || b.held[from] >= b.PerSource {
		return false
	}
	if b.held == nil {
		b.held = map[netip.Addr]int{}
	}
	b.all++
	b.held[from]++
	return true
}

func (b *Bound) leave(from netip.Addr) {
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
