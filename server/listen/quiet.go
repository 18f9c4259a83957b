package listen

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file keeps sockets out of Go's network poller while no goroutine waits for them. The poller wakes a
// thread for every datagram that a registered socket receives or sends, and such a wake-up costs more than
// reading the datagram.

// quietFile returns a file for the socket fd that the poller does not watch. The socket becomes non-blocking,
// and can be used only through the method Control of its syscall.RawConn.
func quietFile(fd int, name string) *os.File {
	// os.NewFile registers a descriptor only if it is non-blocking. These calls fail only if fd is invalid.
	_ = unix.SetNonblock(fd, false)
	f := os.NewFile(uintptr(fd), name)
	_ = unix.SetNonblock(fd, true)
	return f
}

// awaitRoom waits until the socket fd can send, or for the time most. It blocks a thread.
func awaitRoom(fd int, most time.Duration) {
	limit := unix.NsecToTimespec(int64(max(most, 0)))
	// After an error, the caller tries to send and waits again.
	_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, &limit, nil)
}

// waiter is an epoll instance that the poller watches. A goroutine that waits for its sockets blocks no
// thread. A blocked thread would keep its processor from other goroutines for up to 10 ms.
type waiter struct {
	*os.File
	raw syscall.RawConn
}

func newWaiter() (waiter, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return waiter{}, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(fd, true) // The descriptor is valid.
	w := waiter{File: os.NewFile(uintptr(fd), "epoll")}
	w.raw, _ = w.SyscallConn() // It fails only for a nil file.
	return w, nil
}

// watch is epoll_ctl(2).
func (w waiter) watch(operation, socket int, events uint32) error {
	return quietControl(w.raw, func(epoll int) error {
		err := unix.EpollCtl(epoll, operation, socket, &unix.EpollEvent{Events: events})
		return os.NewSyscallError("epoll_ctl", err)
	})
}

// wait calls done at once and after each arrival, until done returns true. It fails at the deadline.
func (w waiter) wait(deadline time.Time, done func(uintptr) bool) error {
	if err := w.SetReadDeadline(deadline); err != nil {
		return err
	}
	return w.raw.Read(done)
}

// quietConn is a UDP socket whose reader can sleep without being woken by datagrams. The poller watches only
// an epoll instance, which watches the socket.
type quietConn struct {
	// UDPConn is closed. The packages of golang.org/x/net require its methods, but for socket options
	// they call only SyscallConn and LocalAddr.
	*net.UDPConn
	socket *os.File
	epoll  waiter
	raw    rawConn
}

// takeFromPoller moves the socket of conn into a quietConn. It closes conn, even if it fails.
func takeFromPoller(conn *net.UDPConn) (*quietConn, error) {
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	var socket int
	if err = quietControl(raw, func(fd int) (err error) {
		socket, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		return os.NewSyscallError("fcntl", err)
	}); err != nil {
		return nil, err
	}
	c := &quietConn{UDPConn: conn, socket: quietFile(socket, "udp")}
	if c.epoll, err = newWaiter(); err != nil {
		return nil, errors.Join(err, c.socket.Close())
	}
	c.raw.socket, _ = c.socket.SyscallConn() // It fails only for a nil file.
	c.raw.epoll = c.epoll.raw
	if err := c.watch(unix.EPOLL_CTL_ADD, unix.EPOLLIN); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Sleep pauses the calling reader for d. Datagrams that arrive meanwhile wake no thread.
func (c *quietConn) Sleep(d time.Duration) { c.unwatched(func() { time.Sleep(d) }) }

func (c *quietConn) unwatched(f func()) {
	_ = c.watch(unix.EPOLL_CTL_MOD, 0) // A change fails only after Close, which the next read reports.
	f()
	_ = c.watch(unix.EPOLL_CTL_MOD, unix.EPOLLIN)
}

func (c *quietConn) watch(operation int, events uint32) error {
	return quietControl(c.raw.socket, func(socket int) error { return c.epoll.watch(operation, socket, events) })
}

// SyscallConn returns the access to the socket. Its method Write is not supported: use quietControl and
// awaitRoom.
func (c *quietConn) SyscallConn() (syscall.RawConn, error) { return &c.raw, nil }

// SetReadDeadline sets the time at which reads fail.
func (c *quietConn) SetReadDeadline(t time.Time) error { return c.epoll.SetReadDeadline(t) }

// Close closes the socket. A waiting read then fails with net.ErrClosed.
func (c *quietConn) Close() error { return errors.Join(c.epoll.Close(), c.socket.Close()) }

// rawConn implements syscall.RawConn for a quietConn.
type rawConn struct{ socket, epoll syscall.RawConn }

func (r *rawConn) Control(f func(fd uintptr)) error { return closed(r.socket.Control(f)) }

func (r *rawConn) Write(func(fd uintptr) bool) error { return errors.ErrUnsupported }

func (r *rawConn) Read(f func(fd uintptr) bool) (err error) {
	waited := r.epoll.Read(func(uintptr) (done bool) {
		err = r.socket.Control(func(fd uintptr) { done = f(fd) })
		return done || err != nil
	})
	return closed(errors.Join(waited, err))
}

// closed translates the unexported error of a closed file into that of a closed connection.
func closed(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return errors.Join(net.ErrClosed, err)
}

// quietControl calls f with the descriptor of c, and returns its error.
func quietControl(c syscall.RawConn, f func(fd int) error) (err error) {
	if refused := c.Control(func(fd uintptr) { err = f(int(fd)) }); refused != nil {
		return refused
	}
	return err
}
