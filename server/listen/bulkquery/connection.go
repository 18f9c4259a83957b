package bulkquery

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
)

// connection is the TCP connection of one requester. A reader goroutine receives the queries. A writer
// answers them in turn, one page each, and builds a page only after the previous page has been sent. One
// query may be an active leasequery, which ends when the requester closes its side.
type connection struct {
	l         *Listener
	raw       *net.TCPConn
	conn      net.Conn // raw, or TLS over raw; the reader sets it before it passes on the first query
	secure    bool
	requester netip.Addr
	local     netip.Addr
	queries   chan server.LeaseQuery4 // closed by the reader
	busy      atomic.Int32            // number of unfinished queries
	timedOut  bool                    // the kernel has timed out the connection; set before queries is closed
}

// run serves the connection until it ends, and closes it.
func (c *connection) run(ctx context.Context) {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	interrupt := context.AfterFunc(reading, func() {
		_ = c.raw.SetReadDeadline(time.Unix(1, 0)) // Wakes the reader.
		_ = c.raw.SetWriteDeadline(time.Now().Add(shutdownTimeout))
	})
	defer interrupt()
	c.bound()
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(c.queries)
		c.guard(func() { c.read(reading) })
	})
	c.guard(func() { c.write(ctx) })
	stop()
	for q := range c.queries {
		q.Close()
	}
	reader.Wait()
	_ = c.conn.Close()
}

// bound makes the kernel drop the connection if the requester acknowledges nothing for Options.Stall. An
// active query sends little data, so a dead host would otherwise keep its connection for 15 minutes.
func (c *connection) bound() {
	raw, err := c.raw.SyscallConn()
	if err != nil {
		return // The connection is closed, which the reader will notice.
	}
	most := int(c.l.opt.Stall / time.Millisecond)
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, most) // Best effort.
	})
}

// guard calls f. A panic closes only this connection (docs/safety.md §8).
func (c *connection) guard(f func()) {
	defer func() {
		if cause := recover(); cause != nil {
			c.l.opt.Log.Error("fault in port67d: panic while processing a bulk leasequery, whose "+
				"connection was closed",
				"panic", fmt.Sprint(cause), "from", c.requester, "stack", string(debug.Stack()),
				"remedy", "report the fault and include this log line")
			c.l.opt.Observer.Ended(dhcp4.BulkLeaseQuery.Kind(), outcome.Panicked, 0)
			_ = c.raw.SetDeadline(time.Unix(1, 0)) // Stops the other goroutine.
		}
	}()
	f()
}

// read receives queries until the requester closes the connection, sends something that is not a query, or
// stays idle for too long with no query in progress. It pauses while the maximum number of queries is in
// progress.
func (c *connection) read(ctx context.Context) {
	buf := make([]byte, 0, 2*wire4.FrameMax)
	for first := true; ; {
		message, rest, err := wire4.CutFrame(buf)
		if err != nil {
			c.l.opt.Observer.Ended(dhcp4.BulkLeaseQuery.Kind(), outcome.Malformed, 0)
			return
		}
		if message != nil && first {
			first = false
			if frame, ok := c.l.opt.Server.StartTLS4(c.requester, c.local, message); ok && c.l.opt.Identity != nil {
				if !c.startTLS(ctx, frame, len(rest)) {
					return
				}
				buf = buf[:0]
				continue
			}
		}
		if message != nil {
			q, err := c.l.opt.Server.OpenLeaseQuery4(c.requester, c.local, c.secure, message)
			if err != nil {
				return
			}
			c.busy.Add(1)
			select {
			case c.queries <- q:
			case <-ctx.Done():
				q.Close()
				return
			}
			buf = append(buf[:0], rest...)
			continue
		}
		n, err := c.receive(ctx, buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err != nil {
			c.timedOut = errors.Is(err, unix.ETIMEDOUT) || errors.Is(err, unix.EHOSTUNREACH)
			return
		}
	}
}

// startTLS sends the reply to a DHCPTLS message and runs the TLS handshake (RFC 7724). behind is the number
// of octets that followed the message. They were not protected by TLS, so the connection is closed if there
// are any.
func (c *connection) startTLS(ctx context.Context, frame []byte, behind int) bool {
	cert, authority, err := c.l.opt.Identity()
	if err != nil {
		c.l.opt.Log.Warn("leasequery over TLS refused, because this node has no certificate",
			"from", c.requester.String(), "error", err, "remedy", "run dhcpctl doctor")
	}
	if err != nil || behind > 0 {
		c.l.opt.Observer.Ended(dhcp4.TLS.Kind(), outcome.Malformed, 0)
		return false
	}
	ctx, stop := context.WithTimeout(ctx, handshakeTimeout)
	defer stop()
	_ = c.raw.SetDeadline(time.Now().Add(handshakeTimeout))
	secure := tls.Server(c.raw, &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{cert}, ClientCAs: authority,
		ClientAuth: tls.VerifyClientCertIfGiven, SessionTicketsDisabled: true,
	})
	if _, err = c.raw.Write(frame); err == nil {
		err = secure.HandshakeContext(ctx)
	}
	if err != nil {
		c.l.opt.Log.Info("TLS handshake failed on a leasequery connection", "from", c.requester, "error", err)
		return false
	}
	_ = c.raw.SetDeadline(time.Time{})
	c.conn, c.secure = secure, true
	return true
}

// receive reads from the connection. The idle timeout does not apply while queries are in progress.
func (c *connection) receive(ctx context.Context, into []byte) (int, error) {
	for {
		_ = c.raw.SetReadDeadline(time.Now().Add(c.l.opt.Idle))
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		n, err := c.conn.Read(into)
		if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() == nil && c.busy.Load() > 0 {
			continue
		}
		return n, err
	}
}

// writer holds the queries that a connection is answering.
type writer struct {
	running []server.LeaseQuery4
	active  *server.Active4 // an element of running, or nil
	over    bool            // no more queries will arrive
}

// write answers queries until there are no more or sending fails.
func (c *connection) write(ctx context.Context) {
	var w writer
	defer func() {
		for _, q := range w.running {
			q.Close()
		}
	}()
	var buf []byte
	for c.take(ctx, &w) {
		for i := 0; i < len(w.running); {
			q := w.running[i]
			if ctx.Err() != nil {
				q.Abort()
			}
			frames, more := q.Next(buf[:0])
			buf = frames
			if err := c.send(ctx, frames); err != nil {
				return
			}
			if more {
				i++
				continue
			}
			c.busy.Add(-1)
			w.running = append(w.running[:i], w.running[i+1:]...)
			if w.active != nil && q == w.active {
				return // The requester reconnects, to this node or another.
			}
		}
	}
}

// take adds newly received queries to w, up to QueriesMax. It blocks only if there is nothing to send, and
// returns false if no work is left.
func (c *connection) take(ctx context.Context, w *writer) bool {
	idle, wake, most := len(w.running) == 0, (<-chan struct{})(nil), time.Duration(0)
	if w.active != nil && len(w.running) == 1 {
		wake, most = w.active.Wait()
		idle = wake != nil
	}
	for len(w.running) < c.l.opt.QueriesMax && !w.over {
		q, ok, timely := c.next(ctx, idle, wake, most)
		if !timely {
			break
		}
		if !ok {
			w.over = true
			break
		}
		idle = false
		w.add(q)
	}
	if w.over && c.timedOut {
		return false
	}
	if w.over && w.active != nil && ctx.Err() == nil { // The requester has closed its side.
		w.active.Finish()
		w.running = slices.DeleteFunc(w.running, func(q server.LeaseQuery4) bool { return q == w.active })
		w.active = nil
		c.busy.Add(-1)
	}
	return len(w.running) > 0
}

// next returns a received query; ok is false if no more queries will arrive. If idle is set, next waits for a
// query until the active query has something to send. timely is false if no query is available.
func (c *connection) next(ctx context.Context, idle bool, wake <-chan struct{}, most time.Duration,
) (q server.LeaseQuery4, ok, timely bool) {
	if !idle {
		select {
		case q, ok = <-c.queries:
			return q, ok, true
		default:
			return nil, true, false
		}
	}
	var late <-chan time.Time
	if most > 0 {
		timer := time.NewTimer(most)
		defer timer.Stop()
		late = timer.C
	}
	select {
	case q, ok = <-c.queries:
		return q, ok, true
	case <-ctx.Done():
	case <-wake:
	case <-late:
	}
	return nil, true, false
}

// add appends a received query. A connection can have only one active query.
func (w *writer) add(q server.LeaseQuery4) {
	w.running = append(w.running, q)
	if a, ok := q.(*server.Active4); ok {
		if w.active != nil {
			a.Second()
			return
		}
		w.active = a
	}
}

// send writes b. It fails if the requester reads nothing for Options.Stall.
func (c *connection) send(ctx context.Context, b []byte) error {
	if len(b) == 0 {
		return nil
	}
	_ = c.raw.SetWriteDeadline(time.Now().Add(c.l.opt.Stall))
	if ctx.Err() != nil {
		_ = c.raw.SetWriteDeadline(time.Now().Add(shutdownTimeout))
	}
	_, err := c.conn.Write(b)
	return err
}
