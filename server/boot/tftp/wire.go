package tftp

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// slack is the time by which a timeout may be late, so that a timer need not be set for each block.
const slack = 50 * time.Millisecond

// wire carries the packets of one transfer. A packet that cannot be sent counts as lost.
type wire interface {
	send(packet []byte)
	// exchange sends a packet unless it is nil, and returns the start of the next packet that arrives. The error
	// is os.ErrDeadlineExceeded at the deadline.
	exchange(packet []byte, deadline time.Time) ([]byte, error)
}

// ownPort is the wire of a transfer that has a socket. It makes two system calls for a block, and bypasses
// the scheduler for them, because they never wait.
type ownPort struct {
	conn     *net.UDPConn
	raw      syscall.RawConn
	deadline time.Time
	ready    func(fd uintptr) bool // the method step, which is allocated once

	out   []byte
	in    [header]byte
	n     int
	errno syscall.Errno
}

func newOwnPort(c *net.UDPConn) *ownPort {
	p := &ownPort{conn: c}
	p.raw, _ = c.SyscallConn() // It never fails.
	p.ready = p.step
	return p
}

func (p *ownPort) send(packet []byte) { _, _ = p.conn.Write(packet) }

func (p *ownPort) exchange(packet []byte, deadline time.Time) ([]byte, error) {
	if p.deadline.Before(deadline) {
		p.deadline = deadline.Add(slack)
		_ = p.conn.SetReadDeadline(p.deadline) // After an error, Read fails too.
	}
	p.out = packet
	// A packet may have been waiting since before the last step.
	if err := p.raw.Read(p.ready); err != nil && (!errors.Is(err, os.ErrDeadlineExceeded) || !p.retry()) {
		return nil, err
	}
	return arrived(p.in[:], p.n, p.errno)
}

// retry is step outside of a read.
func (p *ownPort) retry() (done bool) {
	_ = p.raw.Control(func(fd uintptr) { done = p.step(fd) }) // After an error, done is false.
	return done
}

// step sends the packet, or else reads. After it has sent, it reads nothing until another packet arrives.
func (p *ownPort) step(fd uintptr) (done bool) {
	call, b := uintptr(unix.SYS_RECVFROM), p.in[:]
	if p.out != nil {
		call, b, p.out = unix.SYS_SENDTO, p.out, nil
	}
	n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), 0, 0, 0)
	p.n, p.errno = int(n), errno
	return errno != unix.EAGAIN && (errno != 0 || call == unix.SYS_RECVFROM)
}

// arrived returns the result of reading n bytes into b. Only a closed port is an error.
func arrived(b []byte, n int, errno syscall.Errno) ([]byte, error) {
	if errno == unix.ECONNREFUSED {
		return nil, errno
	} else if errno != 0 {
		return nil, nil
	}
	return b[:n], nil
}

// ownThread is the wire of a transfer that waits in the kernel, which wakes it sooner than the scheduler.
type ownThread struct {
	fd  int
	ctx context.Context
	in  [header]byte
}

// newOwnThread returns a wire with a blocking copy of c, which is closed. After an error, c is unchanged.
func newOwnThread(ctx context.Context, c *net.UDPConn) (p *ownThread, err error) {
	p = &ownThread{ctx: ctx}
	raw, _ := c.SyscallConn() // It never fails.
	closed := raw.Control(func(fd uintptr) { p.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err = errors.Join(closed, err); err != nil {
		return nil, err
	}
	wait := unix.NsecToTimeval(int64(slack))
	_ = c.Close() // The calls below cannot fail for a socket.
	_ = unix.SetsockoptTimeval(p.fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait)
	_ = unix.SetNonblock(p.fd, false)
	return p, nil
}

func (p *ownThread) send(packet []byte) { _ = unix.Send(p.fd, packet, 0) }

func (p *ownThread) exchange(packet []byte, deadline time.Time) ([]byte, error) {
	if packet != nil {
		p.send(packet)
	}
	if p.ctx.Err() != nil || packet == nil && time.Now().After(deadline) {
		return nil, cmp.Or(p.ctx.Err(), os.ErrDeadlineExceeded)
	}
	n, err := unix.Read(p.fd, p.in[:])
	errno, _ := errors.AsType[syscall.Errno](err)
	return arrived(p.in[:], n, errno)
}

// sharedPort is the wire of a transfer that uses the server's socket.
type sharedPort struct {
	*Transfer
	ctx context.Context
}

func (p sharedPort) send(packet []byte) { p.reply(packet) }

func (p sharedPort) exchange(packet []byte, deadline time.Time) ([]byte, error) {
	if packet != nil {
		p.send(packet)
	}
	select {
	case b, open := <-p.inbox:
		if !open {
			return []byte{0, opError}, nil
		}
		return b, nil
	case <-time.After(time.Until(deadline)):
		return nil, os.ErrDeadlineExceeded
	case <-p.ctx.Done():
		return nil, p.ctx.Err()
	}
}
