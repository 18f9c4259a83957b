package listen

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"net/netip"

	"golang.org/x/sys/unix"

	"port67/server/dhcp"
	"port67/server/listen/routes"
)

// ip6Len is the length of the IPv6 header.
const ip6Len = 40

// errNo6 means that there is no socket for IPv6.
var errNo6 = errors.New("port67d is not listening on IPv6")

// openRaw6 opens the send-only socket for datagrams whose UDP header we build. The kernel adds the checksum.
// It is needed because a socket that is bound to an interface cannot send on another.
func (l *Listener) openRaw6() error {
	const kind = unix.SOCK_RAW | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	fd, err := unix.Socket(unix.AF_INET6, kind, unix.IPPROTO_UDP)
	if err != nil {
		return wrapError("raw IPv6 socket", err)
	}
	f := quietFile(fd, "raw6")
	out, err := newSendSocket(f)
	err = errors.Join(err, attachFilter(fd, []unix.SockFilter{{Code: end}}),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_CHECKSUM, 6)) // offset in the header
	if err != nil {
		_ = f.Close()
		return wrapError("raw IPv6 socket", err)
	}
	l.raw6 = f
	l.out6.Store(out)
	return nil
}

// Send6 sends payload to its destination as one datagram, which the kernel fragments if necessary. A
// link-local destination is reached on the interface in to, with a frame if to has a hardware address.
// Any other is reached through the routing table. Send6 blocks and fails like Send4.
func (l *Listener) Send6(ctx context.Context, payload []byte, to dhcp.Dest) error {
	shown := l.showSent(payload, &to)
	err := l.notSent(l.send6(ctx, payload, to))
	endSending(shown, err)
	return err
}

func (l *Listener) send6(ctx context.Context, payload []byte, to dhcp.Dest) error {
	at, out := netip.AddrPortFrom(to.Addr, to.Port), l.out6.Load()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !to.Addr.Is6():
		return wrapError("reply to "+at.String(), unix.EAFNOSUPPORT)
	case out == nil:
		return wrapError("reply to "+at.String(), errNo6)
	}
	t := l.links.now()
	if on := t.byIndex[to.IfIndex]; to.HW != [6]byte{} && on != nil && on.linkLocal.IsValid() &&
		l.canFrame(on, ip6Len, payload) {
		return l.sendFrame(ctx, on, on.linkLocal, payload, to)
	}
	way := routes.Way{To: to.Addr, Via: to.VRF}
	dst := unix.SockaddrInet6{Addr: to.Addr.As16(), Port: int(to.Port)}
	if to.Addr.IsLinkLocalUnicast() {
		way.Via = to.IfIndex // The kernel uses the interface's link-local address as the source.
	} else if to.Source.Is6() && t.local[to.Source] {
		way.From = to.Source
	}
	if t.portRules && !to.Addr.IsLinkLocalUnicast() {
		udp, err := l.byPortRules(&way, to.Port)
		if err != nil {
			return wrapError("reply to "+at.String(), err)
		}
		out = cmp.Or(udp, out)
	}
	if !out.udp {
		buf := l.frames.Get().(*[]byte)
		defer l.frames.Put(buf)
		*buf = binary.BigEndian.AppendUint16((*buf)[:0], serverPort6)
		*buf = binary.BigEndian.AppendUint16(*buf, to.Port)
		*buf = binary.BigEndian.AppendUint16(*buf, uint16(udpLen+len(payload)))
		*buf = append(append(*buf, 0, 0), payload...)
		payload, dst.Port = *buf, 0
	}
	if err := l.sendRouted(ctx, out, way, payload, &dst); err != nil {
		return wrapError("reply to "+at.String(), err)
	}
	return nil
}
