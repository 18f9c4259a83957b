package listen

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/server/dhcp"
	"port67/server/listen/routes"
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
	conn    syscall.RawConn
	turn    chan struct{} // capacity 1; held by the sender that waits on the socket
	crowded atomic.Bool   // the last routed reply found at least crowdedFrom unsent bytes
	gauge   sendGauge
	udp     bool // the socket is a request socket, so the kernel builds the UDP header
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
	return quietControl(o.conn, func(fd int) error {
		for time.Now().Before(until) {
			awaitRoom(fd, time.Until(until))
			if err := try(fd); !errors.Is(err, unix.EAGAIN) {
				return err
			}
		}
		return errNoRoom
	})
}

// Send4 sends payload to its destination. It blocks only briefly, if the send buffer is full or the next
// hop is unresolved. An error is an *outcome.SendError.
//
// A reply to a client that has no address yet is sent as a frame on the interface on which the request
// arrived, never through the routing table (V4-030). If no frame can be sent (no CAP_NET_RAW, or not
// Ethernet) or the reply exceeds the MTU, it is broadcast through the UDP socket instead, as RFC 2131 §4.1
// allows, and the kernel fragments it. A routed reply with a hardware address is sent as a frame too, if
// possible.
func (l *Listener) Send4(ctx context.Context, payload []byte, to dhcp.Dest) error {
	shown := l.showSent(payload, &to)
	err := l.notSent(l.send4(ctx, payload, to))
	endSending(shown, err)
	if err != nil || !to.Holder.Addr.IsValid() {
		return err
	}
	return l.sendToHolder(ctx, payload, to)
}

// sendToHolder repeats a broadcast in a frame to its Holder. It sends nothing if no frame can be sent.
func (l *Listener) sendToHolder(ctx context.Context, payload []byte, to dhcp.Dest) error {
	out, ok := l.links.now().byIndex[to.IfIndex]
	if !ok || !l.canFrame(out, ipLen, payload) {
		return nil
	}
	return l.Send4(ctx, payload, dhcp.Dest{
		Kind:    dhcp.DestRaw,
		Addr:    to.Holder.Addr,
		Port:    to.Port,
		HW:      to.Holder.HW,
		Source:  to.Source,
		IfIndex: to.IfIndex,
	})
}

func (l *Listener) send4(ctx context.Context, payload []byte, to dhcp.Dest) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	t := l.links.now()
	out, ok := t.byIndex[to.IfIndex]
	if to.Kind == dhcp.DestRouted {
		if to.HW != [6]byte{} && ok && to.Addr.Is4() && l.canFrame(out, ipLen, payload) {
			return l.sendFrame(ctx, out, source(t, out, to.Source), payload, to)
		}
		return l.sendUDP(ctx, t, payload, to)
	}
	// Use the limited broadcast address, because a client without an address would not accept a subnet's
	// broadcast address (V4-023).
	everyone := limitedBroadcast()
	if !ok {
		return wrapError(fmt.Sprintf("reply on interface %d", to.IfIndex), errNoLink)
	}
	if to.Kind == dhcp.DestBroadcast {
		to.Addr, to.HW = everyone, [6]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	}
	if to.Addr.Is4() && l.canFrame(out, ipLen, payload) {
		return l.sendFrame(ctx, out, source(t, out, to.Source), payload, to)
	}
	to.Addr = everyone
	return l.sendUDP(ctx, t, payload, to)
}

// sendUDP sends through the routing table. It computes the checksum itself, because the kernel leaves that to
// the interface, and between virtual machines on one host no interface does it (see the package comment). The
// checksum covers the source address, so it is omitted if the kernel chooses the source. Without CAP_NET_RAW,
// or with policy rules for protocols or ports, the reply is sent on a request socket, also without a
// checksum.
func (l *Listener) sendUDP(ctx context.Context, t *table, payload []byte, to dhcp.Dest) error {
	at := netip.AddrPortFrom(to.Addr, to.Port)
	if !to.Addr.Is4() {
		return wrapError("reply to "+at.String(), unix.EAFNOSUPPORT)
	}
	if !t.local[to.Source] {
		to.Source = netip.IPv4Unspecified()
	}
	way := routes.Way{From: to.Source, To: to.Addr, Via: cmp.Or(to.IfIndex, t.vrfFor(&to))}
	dst, out := unix.SockaddrInet4{Addr: to.Addr.As4()}, l.connOut
	if l.rawIP != nil {
		out = l.rawIPOut
	}
	if t.portRules && to.Addr != limitedBroadcast() {
		udp, err := l.byPortRules(&way, to.Port)
		if err != nil {
			return wrapError("reply to "+at.String(), err)
		}
		out = cmp.Or(udp, out)
	}
	if out.udp {
		dst.Port = int(to.Port)
	} else {
		buf := l.frames.Get().(*[]byte)
		defer l.frames.Put(buf)
		*buf = appendIPv4((*buf)[:0], to.Source, to.Addr, protocolUDP, 0, udpLen+len(payload))
		*buf = appendUDP(*buf, netip.AddrPortFrom(to.Source, l.opt.Port), at, payload)
		if to.Source.IsUnspecified() {
			(*buf)[ipLen+6], (*buf)[ipLen+7] = 0, 0 // no checksum (RFC 768)
		}
		payload = *buf
	}
	err := l.sendRouted(ctx, out, way, payload, &dst)
	if !out.udp && errors.Is(err, unix.EMSGSIZE) {
		_ = quietControl(out.conn, func(fd int) error { // The error is queued, and would end each awaitRoom.
			_, _, err := unix.Recvfrom(fd, nil, unix.MSG_ERRQUEUE)
			return err
		})
		err = l.sendFragments(ctx, way, payload[ipLen:], &dst)
	}
	if err != nil {
		return wrapError("reply to "+at.String(), err)
	}
	return nil
}

// openRawIP opens the raw socket for datagrams whose headers we build. The kernel routes them and fills in
// the source and the identification. Exchanges can send on this socket concurrently. If the kernel built the
// IP header, senders would be serialized, and a reply would cost twice as much under load.
// For another protocol than IPPROTO_RAW, the kernel does build the IP header.
func openRawIP(protocol int) (*os.File, *sendSocket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, protocol)
	if err != nil {
		return nil, nil, wrapError("raw socket", err)
	}
	f := quietFile(fd, "raw")
	err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1)
	if protocol == unix.IPPROTO_RAW { // Other sockets would also receive the ICMP errors of the whole machine.
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_RECVERR, 1)) // Reports ENOBUFS.
	}
	o, refused := newSendSocket(f)
	if err = errors.Join(err, refused); err != nil {
		_ = f.Close()
		return nil, nil, wrapError("raw socket", err)
	}
	return f, o, nil
}

// sendFragments sends a UDP datagram that exceeds the MTU, which is rare. It uses a temporary socket on which
// the kernel builds the IP header and fragments the datagram.
func (l *Listener) sendFragments(ctx context.Context, way routes.Way, datagram []byte, to unix.Sockaddr,
) error {
	f, out, err := openRawIP(unix.IPPROTO_UDP)
	if err != nil {
		return err
	}
	defer f.Close()
	return l.sendRouted(ctx, out, way, datagram, to)
}

// canFrame reports whether payload can be sent as one frame on out, after an IP header of a length.
func (l *Listener) canFrame(out *link, header int, payload []byte) bool {
	return l.raw != nil && out.ethernet && header+udpLen+len(payload) <= out.mtu
}

// sendFrame sends payload as a frame on the interface out.
func (l *Listener) sendFrame(ctx context.Context, out *link, from netip.Addr, payload []byte,
	to dhcp.Dest,
) error {
	f := frame{
		srcMAC: out.mac, dstMAC: to.HW,
		src:     netip.AddrPortFrom(from, l.portFor(from)),
		dst:     netip.AddrPortFrom(to.Addr, to.Port),
		payload: payload,
	}
	buf := l.frames.Get().(*[]byte)
	defer l.frames.Put(buf)
	*buf = f.appendTo((*buf)[:0])
	at := unix.SockaddrLinklayer{Protocol: networkOrder(f.etherType()), Ifindex: out.index, Halen: 6}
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
