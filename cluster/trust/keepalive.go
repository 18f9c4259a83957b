package trust

import (
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
)

const (
	// ackTimeout is the maximum wait for a TCP acknowledgement before the connection is closed. The kernel
	// alone would retransmit for a quarter of an hour, and nodes would stay apart after a partition has
	// healed.
	ackTimeout = 3 * time.Second
	// ackCheckEvery is the interval between two checks of a connection.
	ackCheckEvery = ackTimeout / 6
)

// closeUnresponsive watches a connection, and closes it when the peer has not acknowledged for ackTimeout.
// TCP_USER_TIMEOUT would also close it when the peer acknowledges but does not read, as a node does while it
// installs a snapshot on a slow disk.
func closeUnresponsive(c net.Conn) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	// On an idle connection the kernel sends keep-alive probes. The first one without an answer starts the
	// timeout.
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: true, Idle: ackTimeout, Interval: time.Second, Count: int(ackTimeout / time.Second),
	})
	s := ackWatch{}
	var look func()
	look = func() {
		info := tcpInfo(tcp)
		if info == nil {
			return
		}
		if s.overdueFor(info, time.Now()) >= ackTimeout {
			_ = tcp.SetLinger(0) // Unacknowledged data is not sent again.
			_ = tcp.Close()
			return
		}
		time.AfterFunc(wallclock.Until(ackCheckEvery), look)
	}
	time.AfterFunc(wallclock.Until(ackCheckEvery), look)
}

// tcpInfo returns the kernel's state of c, or nil if c is closed or not a TCP connection.
func tcpInfo(c net.Conn) (info *unix.TCPInfo) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	closed := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if closed != nil || err != nil {
		return nil
	}
	return info
}

// closeWatch is a connection that records whether its peer owed an acknowledgement when it was closed.
type closeWatch struct {
	net.Conn
	unacknowledged atomic.Bool
	release        func() bool // see NodeIdentity.watch
}

// Close is part of net.Conn.
func (c *closeWatch) Close() error {
	c.release()
	if info := tcpInfo(c.Conn); info != nil {
		c.unacknowledged.Store(info.Unacked > 0)
	}
	return c.Conn.Close()
}

// HandshakeError is the error of a handshake on an established connection.
type HandshakeError struct {
	error
	// Unacknowledged is true if the peer's kernel did not receive the handshake, which is the first large
	// packet of a connection.
	Unacknowledged bool
}

// Unwrap returns the cause.
func (e HandshakeError) Unwrap() error { return e.error }

// ackWatch measures for how long the peer of a connection has owed an acknowledgement.
type ackWatch struct {
	since time.Time // time of the first check with a missing acknowledgement; zero: none
}

// overdueFor takes the kernel's state of a connection at now, and returns for how long the peer has owed an
// acknowledgement.
func (s *ackWatch) overdueFor(info *unix.TCPInfo, now time.Time) time.Duration {
	if info.Unacked == 0 && info.Probes == 0 {
		s.since = time.Time{}
		return 0
	}
	heard := now.Add(-time.Duration(info.Last_ack_recv) * time.Millisecond)
	if s.since.IsZero() || heard.After(s.since) {
		s.since = now
	}
	return now.Sub(s.since)
}
