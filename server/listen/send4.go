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
)

// limitedBroadcast is every host on the link (RFC 919 §7).
func limitedBroadcast() netip.Addr { return netip.AddrFrom4([4]byte{255, 255, 255, 255}) }

// roomWait is how long a reply waits for room in the socket's buffer, behind those that wait already. An
// interface that does not send for so long is stuck, and the client will have asked again.
const roomWait = 100 * time.Millisecond

var (
	// errNoLink means that the interface by which a reply must leave is gone.
	errNoLink = errors.New("interface is gone")
	// errNoRoom means that replies are not sent as fast as they come, or not at all.
	errNoRoom = fmt.Errorf("the send buffer has been full for %v: an interface is not sending", roomWait)
)

// outlet is a socket that many goroutines send by. None of them waits longer than roomWait, and who finds
// room does not wait behind who found none. That is why the first attempt is made by Control: Write would
// queue it behind a waiting one, for which a deadline does not help.
type outlet struct {
	conn     syscall.RawConn
	deadline func(time.Time) error // sets that of Write
	turn     chan struct{}         // holds one: who waits for room at the socket
}

// newOutlet makes an outlet of a socket that does not block.
func newOutlet(s interface {
	syscall.Conn
	SetWriteDeadline(time.Time) error
}) (*outlet, error) {
	conn, err := s.SyscallConn()
	if err != nil {
		return nil, err
	}
	return &outlet{conn: conn, deadline: s.SetWriteDeadline, turn: make(chan struct{}, 1)}, nil
}

// send calls try, which sends by fd, until it returns something else than EAGAIN. It returns errNoRoom after
// roomWait, ctx.Err() if ctx ends before try could be called again, or what try returned.
func (o *outlet) send(ctx context.Context, try func(fd int) error) error {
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
	if err := o.deadline(until); err != nil {
		return err
	}
	err := o.conn.Write(func(fd uintptr) bool {
		sent = try(int(fd))
		return !errors.Is(sent, unix.EAGAIN)
	})
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errNoRoom
	case err != nil:
		return err
	}
	return sent
}

// Send4 sends payload to its destination. It waits at most for room in the socket's buffer, and not for long.
//
// A reply to a client that has no address yet leaves as a frame by the interface on which the client was
// heard, never by the routing table (V4-030). Where no frame can be sent (no CAP_NET_RAW, not Ethernet) or
// the reply is larger than the interface takes in one piece, it is broadcast through the UDP socket instead,
// which RFC 2131 §4.1 allows, and the kernel fragments it.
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
	// Every host on the link, and never the broadcast address of a subnet: a client that has no address yet
	// would not take that for its own (V4-023).
	everyone := limitedBroadcast()
	out, ok := t.byIndex[to.IfIndex]
	if !ok {
		return trouble(fmt.Sprintf("reply on interface %d", to.IfIndex), errNoLink)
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

// sendUDP sends by the routing table. The checksum is ours: the kernel leaves it to the interface, and
// between machines on one host nobody makes it then (design/sockets.md#udp-checksums). Where the kernel
// chooses the source, which the checksum covers, there is none. Without the right to raw sockets the reply
// leaves by the socket on which requests come in, without a checksum, too.
func (l *Listener) sendUDP(ctx context.Context, t *table, payload []byte, to answering.Dest) error {
	at := netip.AddrPortFrom(to.Addr, to.Port)
	if !to.Addr.Is4() {
		return trouble("reply to "+at.String(), unix.EAFNOSUPPORT)
	}
	info, dst := unix.Inet4Pktinfo{Ifindex: int32(to.IfIndex)}, unix.SockaddrInet4{Addr: to.Addr.As4()}
	if !t.local[to.Source] {
		to.Source = netip.IPv4Unspecified()
	}
	info.Spec_dst = to.Source.As4()
	control, out := unix.PktInfo4(&info), l.connOut
	if l.summed == nil {
		dst.Port = int(to.Port)
	} else {
		buf := l.frames.Get().(*[]byte)
		defer l.frames.Put(buf)
		*buf = appendIPv4((*buf)[:0], to.Source, to.Addr, 0, udpLen+len(payload))
		*buf = appendUDP(*buf, netip.AddrPortFrom(to.Source, l.opt.Port), at, payload)
		if to.Source.IsUnspecified() {
			(*buf)[ipLen+6], (*buf)[ipLen+7] = 0, 0 // none (RFC 768)
		}
		out, payload = l.summedOut, *buf
	}
	err := out.send(ctx, func(fd int) error { return unix.Sendmsg(fd, payload, control, &dst, 0) })
	if l.summed != nil && errors.Is(err, unix.EMSGSIZE) {
		err = sendFragments(payload[ipLen:], control, &dst)
	}
	if err != nil {
		return trouble("reply to "+at.String(), err)
	}
	return nil
}

// openSummed opens the socket for datagrams whose headers we make. The kernel finds the way, and fills in the
// source and the identification. It is fast because exchanges can send by it at the same time: where the
// kernel makes the IP header, one waits for the other, and a reply costs twice as much under load.
func openSummed() (*os.File, *outlet, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if err != nil {
		return nil, nil, trouble("raw socket", err)
	}
	f := os.NewFile(uintptr(fd), "raw")
	err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1)
	o, refused := newOutlet(f)
	if err = errors.Join(err, refused); err != nil {
		_ = f.Close()
		return nil, nil, trouble("raw socket", err)
	}
	return f, o, nil
}

// sendFragments sends a UDP datagram that is larger than the interface takes in one piece, as seldom happens:
// by a socket that has the kernel make the IP header, and fragments.
func sendFragments(datagram, control []byte, to *unix.SockaddrInet4) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_UDP)
	if err != nil {
		return trouble("raw socket", err)
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1); err != nil {
		return trouble("raw socket", err)
	}
	return unix.Sendmsg(fd, datagram, control, to, 0)
}

// sendFrame sends payload as a frame by out.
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
		return trouble(fmt.Sprintf("reply to %v on %s", to.Addr, out.name), err)
	}
	return nil
}

// source returns the IP source of a frame: what the reply names as its server identifier, or else an address
// of the interface, or of the machine, or none.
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

// networkOrder returns v with its octets in the order of the network on any machine.
func networkOrder(v uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, v))
}
