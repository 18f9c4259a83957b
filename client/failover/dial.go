package failover

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// This file connects to the first of several nodes that answers.

// dialTime is the time that one address has to accept the connection, and then to send its first byte. After
// that, the next address is tried. An open connection is closed if the peer does not answer TCP keepalives
// for four times as long.
const dialTime = 3 * time.Second

// DialFirst implements client.DialFirst.
func DialFirst(ctx context.Context, servers []string) (net.Conn, error) {
	return dialFirst(ctx, servers, dialTime)
}

func dialFirst(ctx context.Context, servers []string, patience time.Duration) (net.Conn, error) {
	conn, rest, err := dialAny(ctx, servers)
	if err != nil || len(rest) == 0 {
		return conn, err
	}
	// The connection outlives ctx, as with net.Dialer.
	open, cancel := context.WithCancel(context.WithoutCancel(ctx))
	return &movingConn{
		conn: conn, rest: rest, patience: patience, cancel: cancel,
		dial: func(servers []string) (net.Conn, []string, error) { return dialAny(open, servers) },
	}, nil
}

// dialAny connects to the first address that accepts the connection, and returns the addresses after it.
func dialAny(ctx context.Context, servers []string) (conn net.Conn, rest []string, err error) {
	var errs []error
	for i, s := range servers {
		d := net.Dialer{
			Timeout:         dialTime,
			KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: dialTime, Interval: dialTime, Count: 3},
		}
		if conn, err = d.DialContext(ctx, "tcp", s); err == nil {
			return conn, servers[i+1:], nil
		}
		errs = append(errs, err)
	}
	return nil, nil, errors.Join(errs...)
}

// movingConn is a connection that moves to the next server if the current server sends nothing.
type movingConn struct {
	patience time.Duration
	dial     func([]string) (net.Conn, []string, error)
	cancel   context.CancelFunc // ends dial

	mu              sync.Mutex
	conn            net.Conn
	rest            []string // servers to move to; empty once a server has answered
	written         []byte   // kept while rest is not empty
	readBy, writeBy time.Time
	closed          bool
}

func (c *movingConn) current() net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.conn
}

// Write implements net.Conn.
func (c *movingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	conn, movable := c.conn, len(c.rest) > 0
	if movable {
		c.written = append(c.written, b...)
	}
	c.mu.Unlock()
	n, err := conn.Write(b)
	if movable && err != nil { // The next Read fails too, and moves the connection.
		return len(b), nil
	}
	return n, err
}

// Read implements net.Conn.
func (c *movingConn) Read(b []byte) (int, error) {
	for {
		c.mu.Lock()
		conn, rest, by := c.conn, c.rest, time.Now().Add(c.patience)
		callersFirst := !c.readBy.IsZero() && c.readBy.Before(by)
		c.mu.Unlock()
		if len(rest) == 0 || len(b) == 0 {
			return conn.Read(b)
		}
		if !callersFirst {
			_ = conn.SetReadDeadline(by) // If the connection is closed, Read fails.
		}
		n, err := conn.Read(b)
		if n > 0 || callersFirst {
			c.move(nil, nil)
			return n, err
		}
		// If no other server accepts the connection, the current server may only be slow.
		next, rest, _ := c.dial(rest)
		c.move(next, rest)
	}
}

// move replaces the current connection with next, or keeps it permanently if next is nil.
func (c *movingConn) move(next net.Conn, rest []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next != nil {
		_ = c.conn.Close()
		c.conn = next
		if c.closed {
			_ = next.Close()
		}
		_ = next.SetWriteDeadline(c.writeBy)
		_, _ = next.Write(c.written) // After an error, Read fails.
	}
	_ = c.conn.SetReadDeadline(c.readBy)
	if c.rest = rest; len(rest) == 0 {
		c.written = nil
	}
}

// Close implements net.Conn.
func (c *movingConn) Close() error {
	c.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed, c.rest = true, nil
	return c.conn.Close()
}

// LocalAddr implements net.Conn.
func (c *movingConn) LocalAddr() net.Addr { return c.current().LocalAddr() }

// RemoteAddr implements net.Conn.
func (c *movingConn) RemoteAddr() net.Addr { return c.current().RemoteAddr() }

// SetDeadline implements net.Conn.
func (c *movingConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *movingConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readBy = t
	return c.conn.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *movingConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeBy = t
	return c.conn.SetWriteDeadline(t)
}
