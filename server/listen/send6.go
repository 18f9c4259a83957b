package listen

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"

	"golang.org/x/sys/unix"

	"port67/server/answering"
	"port67/server/listen/quiet"
)

// ip6Len is the length of the IPv6 header.
const ip6Len = 40

// errNo6 means that there is no socket for IPv6.
var errNo6 = errors.New("port67d is not listening on IPv6")

// sendSocket6 sends replies over IPv6. It uses the request socket if one socket serves all interfaces. A
// socket that is bound to an interface cannot send on another, which the route to a relay agent may require.
// In that case sendSocket6 uses a raw socket, and the caller builds the UDP header.
type sendSocket6 struct {
	*sendSocket
	raw bool
}

// openRaw6 opens the send-only socket for datagrams whose UDP header we build. The kernel adds the checksum.
func (l *Listener) openRaw6() error {
	const kind = unix.SOCK_RAW | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	fd, err := unix.Socket(unix.AF_INET6, kind, unix.IPPROTO_UDP)
	if err != nil {
		return wrapError("raw IPv6 socket", err)
	}
	f := quiet.File(fd, "raw6")
	nothing := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	filter := unix.SockFprog{Len: 1, Filter: &nothing}
	out, err := newSendSocket(f)
	err = errors.Join(err, unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &filter),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_CHECKSUM, 6)) // offset in the header
	if err != nil {
		_ = f.Close()
		return wrapError("raw IPv6 socket", err)
	}
	l.raw6 = f
	l.out6.Store(&sendSocket6{sendSocket: out, raw: true})
	return nil
}

// Send6 sends payload to its destination as one datagram, which the kernel fragments if necessary. A
// link-local destination is reached on the interface in to, and any other through the routing table. Send6
// blocks only briefly, if the send buffer is full.
func (l *Listener) Send6(ctx context.Context, payload []byte, to answering.Dest) error {
	shown := l.showSent(payload, &to)
	err := l.send6(ctx, payload, to)
	endSending(shown, err)
	return err
}

func (l *Listener) send6(ctx context.Context, payload []byte, to answering.Dest) error {
	at, out := netip.AddrPortFrom(to.Addr, to.Port), l.out6.Load()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !to.Addr.Is6():
		return wrapError("reply to "+at.String(), unix.EAFNOSUPPORT)
	case out == nil:
		return wrapError("reply to "+at.String(), errNo6)
	}
	var info unix.Inet6Pktinfo
	dst := unix.SockaddrInet6{Addr: to.Addr.As16(), Port: int(to.Port)}
	if to.Addr.IsLinkLocalUnicast() {
		dst.ZoneId = uint32(to.IfIndex) // The kernel uses the interface's link-local address as the source.
	} else if to.Source.Is6() && l.links.now().local[to.Source] {
		info.Addr = to.Source.As16()
	}
	if out.raw {
		buf := l.frames.Get().(*[]byte)
		defer l.frames.Put(buf)
		*buf = binary.BigEndian.AppendUint16((*buf)[:0], serverPort6)
		*buf = binary.BigEndian.AppendUint16(*buf, to.Port)
		*buf = binary.BigEndian.AppendUint16(*buf, uint16(udpLen+len(payload)))
		*buf = append(append(*buf, 0, 0), payload...)
		payload, dst.Port = *buf, 0
	}
	control := unix.PktInfo6(&info)
	err := out.send(ctx, func(fd int) error { return unix.Sendmsg(fd, payload, control, &dst, 0) })
	if err != nil {
		return wrapError("reply to "+at.String(), err)
	}
	return nil
}
