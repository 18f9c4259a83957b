package listen

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/server/answering"
	"port67/server/listen/quiet"
)

// limitedBroadcast returns the address of all hosts on the link (RFC 919 §7).
func limitedBroadcast() netip.Addr { return netip.AddrFrom4([4]byte{255, 255, 255, 255}) }

// roomWait is the maximum time that a reply waits for space in the send buffer, including the wait behind
// other replies. An interface that sends nothing for that long is stuck, and the client will retransmit.
const roomWait = 100 * time.Millisecond

var (
	// errNoLink means that the outgoing interface of a reply has disappeared.
	errNoLink = errors.New("interface is gone")
	// errNoRoom means that replies are produced faster than the interface sends them, or that it sends
	// nothing.
	errNoRoom = fmt.Errorf("the send buffer has been full for %v: an interface is not sending", roomWait)
)

// sendSocket is a socket on which many goroutines send. No sender waits longer than roomWait, and a sender
// that finds buffer space does not wait behind one that found none.
type sendSocket struct {
	conn syscall.RawConn
	turn chan struct{} // capacity 1; held by the sender that waits on the socket
}

// newSendSocket wraps a non-blocking socket in a sendSocket.
func newSendSocket(s syscall.Conn) (*sendSocket, error) {
	conn, err := s.SyscallConn()
	if err != nil {
		return nil, err
	}
	return &sendSocket{conn: conn, turn: make(chan struct{}, 1)}, nil
}

// send calls try, which sends on fd, until it returns something other than EAGAIN, and returns that result.
// It returns errNoRoom after roomWait, or ctx.Err() if ctx ends before the next attempt.
func (o *sendSocket) send(ctx context.Context, try func(fd int) error) error {
	var sent error
	if err := o.conn.Control(func(fd uintptr) { sent = try(int(fd)) }); err != nil {
		return err
	}
	if !errors.Is(sent, unix.EAGAIN) {
		return sent
	}
	until := time.Now().Add(roomWait)
	tired := time.NewTimer(roomWait)
	defer tired.Stop()
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-tired.C:
		return errNoRoom
	case <-ctx.Done():
		return ctx.Err()
	}
	return quiet.Control(o.conn, func(fd int) error {
		for time.Now().Before(until) {
			quiet.AwaitRoom(fd, time.Until(until))
			if err := try(fd); !errors.Is(err, unix.EAGAIN) {
				return err
			}
		}
		return errNoRoom
	})
}

// Send4 sends payload to its destination. It blocks only briefly, if the send buffer is full.
//
// A reply to a client that has no address yet is sent as a frame on the interface on which the request
// arrived, never through the routing table (V4-030). If no frame can be sent (no CAP_NET_RAW, or not
// Ethernet) or the reply exceeds the MTU, it is broadcast through the UDP socket instead, as RFC 2131 §4.1
// allows, and the kernel fragments it.
func (l *Listener) Send4(ctx context.Context, payload []byte, to answering.Dest) error {
	shown := l.showSent(payload, &to)
	err := l.send4(ctx, payload, to)
	endSending(shown, err)
	return err
}

func (l *Listener) send4(ctx context.Context, payload []byte, to answering.Dest) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	t := l.links.now()
	if to.Kind == answering.DestRouted {
		return l.sendUDP(ctx, t, payload, to)
	}
	// Use the limited broadcast address, because a client without an address would not accept a subnet's
	// broadcast address (V4-023).
	everyone := limitedBroadcast()
	out, ok := t.byIndex[to.IfIndex]
	if !ok {
		return wrapError(fmt.Sprintf("reply on interface %d", to.IfIndex), errNoLink)
	}
	if to.Kind == answering.DestBroadcast {
		to.Addr, to.HW = everyone, [6]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	}
	if l.raw != nil && out.ethernet && to.Addr.Is4() && ipLen+udpLen+len(payload) <= out.mtu {
		return l.sendFrame(ctx, t, out, payload, to)
	}
	to.Addr = everyone
	return l.sendUDP(ctx, t, payload, to)
}

// sendUDP sends through the routing table. It computes the checksum itself, because the kernel leaves that to
// the interface, and between virtual machines on one host no interface does it
// (design/sockets.md#udp-checksums). The checksum covers the source address, so it is omitted if the kernel
// chooses the source. Without CAP_NET_RAW the reply is sent on the request socket, also without a checksum.
func (l *Listener) sendUDP(ctx context.Context, t *table, payload []byte, to answering.Dest) error {
	at := netip.AddrPortFrom(to.Addr, to.Port)
	if !to.Addr.Is4() {
		return wrapError("reply to "+at.String(), unix.EAFNOSUPPORT)
	}
	info, dst := unix.Inet4Pktinfo{Ifindex: int32(to.IfIndex)}, unix.SockaddrInet4{Addr: to.Addr.As4()}
	if !t.local[to.Source] {
		to.Source = netip.IPv4Unspecified()
	}
	info.Spec_dst = to.Source.As4()
	control, out := unix.PktInfo4(&info), l.connOut
	if l.rawIP == nil {
		dst.Port = int(to.Port)
	} else {
		buf := l.frames.Get().(*[]byte)
		defer l.frames.Put(buf)
		*buf = appendIPv4((*buf)[:0], to.Source, to.Addr, 0, udpLen+len(payload))
		*buf = appendUDP(*buf, netip.AddrPortFrom(to.Source, l.opt.Port), at, payload)
		if to.Source.IsUnspecified() {
			(*buf)[ipLen+6], (*buf)[ipLen+7] = 0, 0 // no checksum (RFC 768)
		}
		out, payload = l.rawIPOut, *buf
	}
	err := out.send(ctx, func(fd int) error { return unix.Sendmsg(fd, payload, control, &dst, 0) })
	if l.rawIP != nil && errors.Is(err, unix.EMSGSIZE) {
		err = sendFragments(payload[ipLen:], control, &dst)
	}
	if err != nil {
		return wrapError("reply to "+at.String(), err)
	}
	return nil
}

// openRawIP opens the raw socket for datagrams whose headers we build. The kernel routes them and fills in
// the source and the identification. Exchanges can send on this socket concurrently. If the kernel built the
// IP header, senders would be serialized, and a reply would cost twice as much under load.
func openRawIP() (*os.File, *sendSocket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if err != nil {
		return nil, nil, wrapError("raw socket", err)
	}
	f := quiet.File(fd, "raw")
	err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1)
	o, refused := newSendSocket(f)
	if err = errors.Join(err, refused); err != nil {
		_ = f.Close()
		return nil, nil, wrapError("raw socket", err)
	}
	return f, o, nil
}

// sendFragments sends a UDP datagram that exceeds the MTU, which is rare. It uses a temporary socket on which
// the kernel builds the IP header and fragments the datagram.
func sendFragments(datagram, control []byte, to *unix.SockaddrInet4) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_UDP)
	if err != nil {
		return wrapError("raw socket", err)
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1); err != nil {
		return wrapError("raw socket", err)
	}
	return unix.Sendmsg(fd, datagram, control, to, 0)
}

// sendFrame sends payload as a frame on the interface out.
func (l *Listener) sendFrame(ctx context.Context, t *table, out *link, payload []byte, to answering.Dest,
) error {
	f := frame{
		srcMAC: out.mac, dstMAC: to.HW,
		src:     netip.AddrPortFrom(source(t, out, to.Source), l.opt.Port),
		dst:     netip.AddrPortFrom(to.Addr, to.Port),
		payload: payload,
	}
	buf := l.frames.Get().(*[]byte)
	defer l.frames.Put(buf)
	*buf = f.appendTo((*buf)[:0])
	at := unix.SockaddrLinklayer{Protocol: networkOrder(etherTypeIPv4), Ifindex: out.index, Halen: 6}
	copy(at.Addr[:], to.HW[:])

	if err := l.rawOut.send(ctx, func(fd int) error { return unix.Sendto(fd, *buf, 0, &at) }); err != nil {
		return wrapError(fmt.Sprintf("reply to %v on %s", to.Addr, out.name), err)
	}
	return nil
}

// source returns the IP source address of a frame. In order of preference, that is the reply's server
// identifier, an address of the interface, another address of the machine, or 0.0.0.0.
func source(t *table, out *link, wished netip.Addr) netip.Addr {
	if wished.Is4() && !wished.IsUnspecified() {
		return wished
	}
	if out.local.IsValid() {
		return out.local
	}
	if addrs := t.servedAddresses(); len(addrs) > 0 {
		return addrs[0]
	}
	return netip.IPv4Unspecified()
}

// networkOrder converts v from host to network byte order.
func networkOrder(v uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, v))
}
