package listen

import (
	"encoding/binary"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file has the system calls that each datagram causes. They never block, so they are made without
// telling Go's scheduler. It would wake its monitor thread, which passes the processor to another thread if a
// call takes more than 20 µs.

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

// sendMessage is sendmsg(2) on a non-blocking socket, for an IPv4 or IPv6 destination.
func sendMessage(fd int, payload, control []byte, to unix.Sockaddr) error {
	name := nameOf(to)
	var part unix.Iovec
	h := header(&name, &part, payload, control)
	_, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&h)), 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// unsentOf returns the number of bytes in the send buffer of a socket. All IP sockets support the call.
func unsentOf(fd int) int {
	var n int32
	_, _, _ = unix.RawSyscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCOUTQ, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// received describes one datagram that a receiver has read.
type received struct {
	from      netip.AddrPort
	size      int
	truncated bool
	control   []byte // valid until the next read
}

// receiver reads up to batchMax datagrams per call from a non-blocking socket.
type receiver struct {
	conn    syscall.RawConn
	headers [batchMax]struct { // struct mmsghdr
		unix.Msghdr
		size uint32
	}
	names    [batchMax]socketName
	parts    [batchMax]unix.Iovec
	controls [batchMax][controlMax]byte
}

// prepare makes datagram i of the next read go into payload.
func (r *receiver) prepare(i int, payload []byte) {
	r.headers[i].Msghdr = header(&r.names[i], &r.parts[i], payload, r.controls[i][:])
}

// read waits for datagrams, and returns their number. Each place must have been prepared since it was used.
func (r *receiver) read() (int, error) {
	var n uintptr
	var errno syscall.Errno
	err := r.conn.Read(func(fd uintptr) bool {
		n, _, errno = unix.RawSyscall6(unix.SYS_RECVMMSG, fd,
			uintptr(unsafe.Pointer(&r.headers)), batchMax, 0, 0, 0)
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

// datagram describes datagram i of the last read.
func (r *receiver) datagram(i int) received {
	h := &r.headers[i]
	return received{
		from:      r.names[i].addrPort(),
		size:      int(h.size),
		truncated: h.Flags&unix.MSG_TRUNC != 0,
		control:   r.controls[i][:h.Controllen],
	}
}
