package stories

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"port67/internal/wallclock"
)

const (
	ackTimeout = 3 * time.Second        // after which a node closes a connection to an unreachable peer
	retransmit = 200 * time.Millisecond // interval between two attempts to reach such a peer
)

// network is TCP in memory. Its mutex also guards all ports and connections.
type network struct {
	mu    sync.Mutex
	delay time.Duration    // in each direction
	ports map[string]*port // the latest one at each address
	sides map[string]int   // addresses reach each other if they are on the same side
	cuts  int
	// rejected holds the pairs of addresses between which a firewall answers each packet with a reset.
	rejected map[[2]string]bool
	// blocked holds the callers and the called addresses between which a firewall drops all packets.
	blocked map[[2]string]bool
	conns   map[*conn]bool // the ends that are not closed
}

// cut puts addresses on a side of their own.
func (n *network) cut(addrs ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts++
	for _, a := range addrs {
		n.sides[a] = n.cuts
	}
}

func (n *network) mend() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.sides)
	clear(n.rejected)
	clear(n.blocked)
}

// block drops the packets of the connections that one address makes to another, until mend.
func (n *network) block(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[[2]string{from, to}] = true
}

// reject ends the connections between two addresses, and refuses new ones until mend.
func (n *network) reject(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rejected[[2]string{a, b}] = true
	n.rejected[[2]string{b, a}] = true
	for c := range n.conns {
		if n.rejected[[2]string{c.addr, c.peer.addr}] {
			c.end(syscall.ECONNRESET)
		}
	}
}

// port is a TCP port of one process, and the source of its calls.
type port struct {
	n        *network
	addr     string
	off      bool // the machine has lost its power
	refuses  bool // the process has ended, or a firewall makes it look so
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (n *network) listen(addr string) *port {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports[addr] = &port{n: n, addr: addr, accepted: make(chan net.Conn), closed: make(chan struct{})}
	return n.ports[addr]
}

func (p *port) switchOff() {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	p.off = true
}

// refuse closes all connections of the port and refuses new ones in both directions, or allows them again.
func (p *port) refuse(on bool) {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	p.refuses = on
	for c := range p.n.conns {
		if on && c.port == p {
			c.close()
		}
	}
}

func (p *port) reaches(to *port) bool {
	return to != nil && !p.off && !to.off && p.n.sides[p.addr] == p.n.sides[to.addr]
}

func (p *port) Addr() net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(p.addr)) }

func (p *port) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *port) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// dial connects to the port at addr. It sends a SYN every second.
func (p *port) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for wait := 2 * p.n.delay; wallclock.Sleep(ctx, wait); wait = time.Second {
		p.n.mu.Lock()
		to := p.n.ports[addr]
		reached := p.reaches(to) && !p.n.blocked[[2]string{p.addr, addr}]
		refused := p.refuses || reached && (to.refuses || p.n.rejected[[2]string{p.addr, addr}])
		p.n.mu.Unlock()
		if refused {
			return nil, syscall.ECONNREFUSED
		}
		if !reached {
			continue
		}
		near, far := p.connect(to)
		select {
		case to.accepted <- far:
			return near, nil
		case <-to.closed:
			return nil, syscall.ECONNREFUSED
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

// connect returns both ends of a new connection.
func (p *port) connect(to *port) (near, far *conn) {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	near = newConn(p)
	far = newConn(to)
	near.peer, far.peer = far, near
	near.route = [2]string{p.addr, to.addr}
	far.route = near.route
	p.n.conns[near] = true
	p.n.conns[far] = true
	return near, far
}

// conn is one end of a connection.
type conn struct {
	*port
	peer     *conn
	route    [2]string // the caller and the called address
	unsent   [][]byte  // an empty segment is a FIN
	received bytes.Buffer
	ended    error // what Read returns after the received data
	deadline time.Time
	expiry   *time.Timer
	changed  *sync.Cond
}

func newConn(p *port) *conn {
	c := &conn{port: p, changed: sync.NewCond(&p.n.mu)}
	c.expiry = c.after(0, c.changed.Broadcast)
	c.after(ackTimeout, func() { c.keepAlive(false) })
	return c
}

func (c *conn) reaches(to *port) bool { return c.port.reaches(to) && !c.n.blocked[c.route] }

// after calls f later, with the mutex held.
func (c *conn) after(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		c.n.mu.Lock()
		defer c.n.mu.Unlock()
		f()
	})
}

// keepAlive ends an idle connection whose peer has given up, or stays unreachable.
func (c *conn) keepAlive(missed bool) {
	misses := !c.reaches(c.peer.port) || c.peer.ended != nil
	if missed && misses {
		c.end(syscall.ETIMEDOUT)
	}
	if c.ended == nil {
		c.after(ackTimeout, func() { c.keepAlive(misses) })
	}
}

func (c *conn) end(why error) {
	if c.ended == nil {
		c.ended = why
	}
	c.changed.Broadcast()
}

func (c *conn) send(segment []byte) {
	c.unsent = append(c.unsent, segment)
	sent := time.Now()
	c.after(c.n.delay, func() { c.deliver(sent) })
}

// deliver passes the oldest segment to the peer, as soon as the peer is reachable.
func (c *conn) deliver(sent time.Time) {
	switch reached := c.reaches(c.peer.port); {
	case len(c.unsent) == 0:
	case reached && len(c.unsent[0]) == 0:
		c.peer.end(io.EOF)
	case reached && c.peer.ended == nil:
		c.peer.received.Write(c.unsent[0])
		c.peer.changed.Broadcast()
		c.unsent = c.unsent[1:]
	case c.reaches(c.n.ports[c.peer.addr]): // The peer no longer knows the connection.
		c.after(c.n.delay, func() { c.end(syscall.ECONNRESET) })
	case time.Since(sent) >= ackTimeout:
		c.unsent = nil
		c.end(syscall.ETIMEDOUT)
	default:
		c.after(retransmit, func() { c.deliver(sent) })
	}
}

func (c *conn) Read(b []byte) (int, error) {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	for {
		switch {
		case !c.deadline.IsZero() && !time.Now().Before(c.deadline):
			return 0, os.ErrDeadlineExceeded
		case c.received.Len() > 0:
			return c.received.Read(b)
		case c.ended != nil:
			return 0, c.ended
		}
		c.changed.Wait()
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	if c.ended != nil {
		return 0, syscall.EPIPE
	}
	c.send(bytes.Clone(b))
	return len(b), nil
}

func (c *conn) Close() error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	if c.ended == nil {
		c.send(nil)
	}
	c.received.Reset()
	c.end(net.ErrClosed)
	delete(c.n.conns, c)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.deadline = t
	if !t.IsZero() {
		c.expiry.Reset(time.Until(t))
	}
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.Addr() }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.Addr() }
