package demo

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// This file carries the TCP connections between the nodes of port67d dev, so that the line between two
// nodes can be cut without privileges. Each direction of a line is a port on loopback that forwards to a
// node's peer port.

// patience is the time for which connections and attempts to connect wait on a cut line. A node closes a real
// connection after the same time without a TCP acknowledgement, but loopback acknowledges everything.
const patience = 3 * time.Second

// Line connects two nodes, which are its ends 0 and 1. It is safe for concurrent use.
type Line struct {
	ports [2]net.Listener // ports[i] forwards to the end i

	mu      sync.Mutex
	mended  chan struct{} // closed when the line is mended; nil while it is whole
	stopped [2]bool
	conns   map[*connection]bool
}

// connection is a forwarded connection. It ends when over is called.
type connection struct{ over context.CancelFunc }

// OpenLine returns a whole line between the peer ports a and b. It works until ctx ends.
func OpenLine(ctx context.Context, a, b string) (*Line, error) {
	l := &Line{conns: map[*connection]bool{}}
	for end, to := range []string{a, b} {
		port, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		l.ports[end] = port
		context.AfterFunc(ctx, func() { _ = port.Close() })
		go func() {
			for ctx.Err() == nil {
				if caller, err := port.Accept(); err == nil {
					go l.forward(ctx, caller, to)
				} else {
					time.Sleep(50 * time.Millisecond) // File descriptors may be exhausted temporarily.
				}
			}
		}()
	}
	return l, nil
}

// To returns the address at which the other end reaches an end. Like a real attempt to connect, it hangs if
// the line is cut, and is refused if a node is stopped.
func (l *Line) To(ctx context.Context, end int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if !l.whole(ctx) {
		return "", os.ErrDeadlineExceeded
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped != [2]bool{} {
		return "", syscall.ECONNREFUSED
	}
	return l.ports[end].Addr().String(), nil
}

// IsCut reports whether the line is cut.
func (l *Line) IsCut() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mended != nil
}

// SetCut cuts or mends the line. Nothing passes a cut line in either direction, not even the end of a
// connection. Connections survive a short cut without a loss, as TCP does.
func (l *Line) SetCut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case cut && l.mended == nil:
		mended := make(chan struct{})
		l.mended = mended
		time.AfterFunc(patience, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.mended == mended {
				l.closeAll()
			}
		})
	case !cut && l.mended != nil:
		close(l.mended)
		l.mended = nil
	}
}

// SetStopped records whether the node at an end is stopped. A stop closes all connections at once, as the
// kernel does when a process is killed.
func (l *Line) SetStopped(end int, stopped bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped[end] = stopped; stopped && l.mended == nil {
		l.closeAll()
	}
}

// closeAll ends all connections. l.mu is held.
func (l *Line) closeAll() {
	for c := range l.conns {
		c.over()
	}
}

// whole waits until the line is not cut, and returns false if ctx ends first.
func (l *Line) whole(ctx context.Context) bool {
	l.mu.Lock()
	mended := l.mended
	l.mu.Unlock()
	if mended != nil {
		select {
		case <-mended:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// forward connects a caller with the peer port to, until either side closes or the line ends the connection.
func (l *Line) forward(ctx context.Context, caller net.Conn, to string) {
	defer caller.Close()
	ctx, over := context.WithCancel(ctx)
	defer over()
	c := &connection{over}
	l.mu.Lock()
	if l.conns[c] = true; l.stopped != [2]bool{} {
		over()
	}
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.conns, c)
	}()
	called, err := new(net.Dialer).DialContext(ctx, "tcp", to)
	if err != nil {
		return
	}
	defer called.Close()
	pass := func(from, to net.Conn) {
		defer over()
		for b := make([]byte, 32<<10); ; {
			n, err := from.Read(b)
			if !l.whole(ctx) || err != nil {
				return
			}
			if _, err := to.Write(b[:n]); err != nil {
				return
			}
		}
	}
	go pass(caller, called)
	go pass(called, caller)
	<-ctx.Done()
}
