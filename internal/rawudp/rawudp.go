// Package rawudp has the system calls that each datagram causes. They never block, so they are made without
// telling Go's scheduler. It would wake its monitor thread, which passes the processor to another thread if a
// call takes more than 20 µs.
//
// This package is a shell.
package rawudp

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// BatchMax is the maximum number of datagrams per read, and ControlMax the buffer size for the control
// messages of each datagram.
const (
	BatchMax   = 32
	ControlMax = 128
)

// socketName is a socket address of either family, as the kernel reads and writes it.
type socketName struct {
	family uint16
	port   [2]byte
	addr4  [4]byte // the flow label in IPv6
	addr6  [16]byte
	scope  uint32
}

// nameOf returns the name of an IPv4 or IPv6 destination.
func nameOf(to unix.Sockaddr) (name socketName) {
	switch to := to.(type) {
	case *unix.SockaddrInet4:
		name = socketName{family: unix.AF_INET, addr4: to.Addr}
		binary.BigEndian.PutUint16(name.port[:], uint16(to.Port))
	case *unix.SockaddrInet6:
		name = socketName{family: unix.AF_INET6, addr6: to.Addr, scope: to.ZoneId}
		binary.BigEndian.PutUint16(name.port[:], uint16(to.Port))
	}
	return name
}

// addrPort returns the address, without a zone, and the port.
func (n *socketName) addrPort() netip.AddrPort {
	port := binary.BigEndian.Uint16(n.port[:])
	if n.family == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4(n.addr4), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16(n.addr6), port)
}

// zone returns the index of the interface of a link-local IPv6 address, and otherwise 0.
func (n *socketName) zone() uint32 {
	if n.family == unix.AF_INET {
		return 0
	}
	return n.scope
}

// header returns the header of a message. part receives the description of payload.
func header(name *socketName, part *unix.Iovec, payload, control []byte) unix.Msghdr {
	part.Base = unsafe.SliceData(payload)
	part.SetLen(len(payload))
	h := unix.Msghdr{
		Name:    (*byte)(unsafe.Pointer(name)),
		Namelen: unix.SizeofSockaddrInet6,
		Iov:     part,
		Iovlen:  1,
		Control: unsafe.SliceData(control),
	}
	h.SetControllen(len(control))
	return h
}

// Send is sendmsg(2) on a non-blocking socket, for an IPv4 or IPv6 destination.
func Send(fd int, payload, control []byte, to unix.Sockaddr) error {
	name := nameOf(to)
	return send(fd, payload, control, &name)
}

func send(fd int, payload, control []byte, to *socketName) error {
	var part unix.Iovec
	h := header(to, &part, payload, control)
	_, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&h)), 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// Unsent returns the number of bytes in the send buffer of a socket. All IP sockets support the call.
func Unsent(fd int) int {
	var n int32
	_, _, _ = unix.RawSyscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCOUTQ, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// Datagram describes one datagram that a Receiver has read.
type Datagram struct {
	From      netip.AddrPort
	Zone      uint32 // the index of the interface if From is link-local, otherwise 0
	Size      int
	Truncated bool
	Control   []byte // valid until the next read
}

// Receiver reads datagrams from a non-blocking socket into up to BatchMax places.
type Receiver struct {
	Conn    syscall.RawConn
	places  int                // the number of places in use
	headers [BatchMax]struct { // struct mmsghdr
		unix.Msghdr
		size uint32
	}
	names    [BatchMax]socketName
	parts    [BatchMax]unix.Iovec
	controls [BatchMax][ControlMax]byte
}

// SetBuffer makes datagram i of the next read go into payload. A read uses all places up to the highest i.
func (r *Receiver) SetBuffer(i int, payload []byte) {
	r.places = max(r.places, i+1)
	r.headers[i].Msghdr = header(&r.names[i], &r.parts[i], payload, r.controls[i][:])
}

// Read waits for datagrams, and returns their number. A used place needs a new call of SetBuffer.
func (r *Receiver) Read() (int, error) {
	var n uintptr
	var errno syscall.Errno
	err := r.Conn.Read(func(fd uintptr) bool {
		n, _, errno = unix.RawSyscall6(unix.SYS_RECVMMSG, fd,
			uintptr(unsafe.Pointer(&r.headers)), uintptr(r.places), 0, 0, 0)
		return errno != unix.EAGAIN
	})
	if err != nil {
		return 0, err
	}
	if errno != 0 {
		return 0, os.NewSyscallError("recvmmsg", errno)
	}
	return int(n), nil
}

// Datagram describes datagram i of the last read.
func (r *Receiver) Datagram(i int) Datagram {
	h := &r.headers[i]
	return Datagram{
		From:      r.names[i].addrPort(),
		Zone:      r.names[i].zone(),
		Size:      int(h.size),
		Truncated: h.Flags&unix.MSG_TRUNC != 0,
		Control:   r.controls[i][:h.Controllen],
	}
}

// Reply sends payload to the sender of datagram i of the last read. It waits while the send buffer is full.
func (r *Receiver) Reply(i int, payload []byte) error {
	var sent error
	err := r.Conn.Write(func(fd uintptr) bool {
		sent = send(int(fd), payload, nil, &r.names[i])
		return !errors.Is(sent, unix.EAGAIN)
	})
	return cmp.Or(err, sent)
}
