package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"port67/server/listen/holder"
)

// receiveBuffer is how many octets of datagrams the kernel keeps for us: a burst of some 10,000 requests.
const receiveBuffer = 8 << 20

// openUDP opens a socket for requests that come in by the interface of that name, or by any if it is
// empty, and that are sent to addr, or to any address and to all if it stands for all. On its interfaces
// it shares its port with nobody, so that a second server there is an error and not a riddle.
func openUDP(port uint16, device string, addr netip.Addr) (*net.UDPConn, error) {
	beside := !addr.IsUnspecified() // the socket of the interface
	conn, err := bindUDP(port, device, addr, beside)
	if errors.Is(err, unix.EADDRINUSE) && device != "" && !beside && !met(port, device, addr) {
		if conn, err = bindUDP(port, device, addr, true); errors.Is(err, unix.EADDRINUSE) && addr.Is4() {
			// It is Kea, which shares with nobody, but takes its own address only. What is sent to ours comes to
			// their sockets.
			conn, err = bindUDP(port, device, limitedBroadcast(), true)
		}
	}
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return nil, inUse(port, device, addr)
	case errors.Is(err, unix.EACCES):
		return nil, fmt.Errorf("UDP port %d: not permitted; run as root or with CAP_NET_BIND_SERVICE", port)
	case err != nil:
		return nil, trouble(fmt.Sprintf("UDP port %d", port), err)
	}
	if device != "" {
		err = shareElsewhere(conn)
	}
	return conn, err
}

// bindUDP makes the socket. With share it has the port beside others that share it.
func bindUDP(port uint16, device string, addr netip.Addr, share bool) (*net.UDPConn, error) {
	network, options := "udp4", options4()
	if addr.Is6() {
		network, options = "udp6", options6() // It leaves IPv4 to the others.
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return control(c, func(fd int) error {
			err := setOptions(fd, options)
			if err == nil && share {
				err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
			}
			if err == nil && device != "" {
				err = unix.BindToDevice(fd, device)
			}
			return err
		})
	}}
	conn, err := config.ListenPacket(context.Background(), network, netip.AddrPortFrom(addr, port).String())
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}

// met says whether somebody who has the port may serve clients of an interface. A server for other
// interfaces may well have it on all of them: ISC dhcpd, and the dnsmasq of a connection that
// NetworkManager shares.
func met(port uint16, device string, addr netip.Addr) bool {
	return slices.ContainsFunc(holders(port, addr), func(h holder.Holder) bool { return h.Meets(device) })
}

// holders returns who has a port of the protocol of addr.
func holders(port uint16, addr netip.Addr) []holder.Holder {
	if addr.Is6() {
		return holder.UDP6(port)
	}
	return holder.UDP(port)
}

// shareElsewhere lets others have the port of a socket that is bound to an interface, on other
// interfaces. dnsmasq names its interface only after it has bound its port, and by then must not find one
// that nobody shares. A second server that does not share finds this one all the same.
func shareElsewhere(conn *net.UDPConn) error {
	c, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	return control(c, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	})
}

// control calls f with the descriptor of c, and returns its error.
func control(c syscall.RawConn, f func(fd int) error) (err error) {
	if refused := c.Control(func(fd uintptr) { err = f(int(fd)) }); refused != nil {
		return refused
	}
	return err
}

// inUse says who has the port on an interface, or on any if device is empty.
func inUse(port uint16, device string, addr netip.Addr) error {
	who := holder.Unknown
	for _, h := range holders(port, addr) {
		if device == "" || h.Meets(device) {
			who = h.String()
			break
		}
	}
	return fmt.Errorf("UDP port %d is in use by %s: stop it; see ss -lunp 'sport = :%d'", port, who, port)
}

// socketOption is one that is on or off.
type socketOption struct {
	name         string
	level, which int
}

// options4 make the kernel tell with each datagram on which interface, at which address and when it came in,
// and how many it had to throw away.
func options4() []socketOption {
	return []socketOption{
		{"SO_BROADCAST", unix.SOL_SOCKET, unix.SO_BROADCAST},
		{"SO_NO_CHECK", unix.SOL_SOCKET, unix.SO_NO_CHECK}, // Of what is sent: see sendUDP.
		{"IP_PKTINFO", unix.IPPROTO_IP, unix.IP_PKTINFO},
		{"SO_TIMESTAMPNS", unix.SOL_SOCKET, unix.SO_TIMESTAMPNS},
		{"SO_RXQ_OVFL", unix.SOL_SOCKET, unix.SO_RXQ_OVFL},
	}
}

// setOptions turns options on, and has the kernel keep a burst of datagrams.
func setOptions(fd int, options []socketOption) error {
	for _, o := range options {
		if err := unix.SetsockoptInt(fd, o.level, o.which, 1); err != nil {
			return trouble("socket option "+o.name, err)
		}
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) == nil {
		return nil
	}
	// Without CAP_NET_ADMIN the kernel gives what net.core.rmem_max allows; checkBuffer looks at it.
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBuffer); err != nil {
		return trouble("socket option SO_RCVBUF", err)
	}
	return nil
}

// grantedBuffer returns how many octets of datagrams the kernel keeps for conn. It tells twice that number,
// the other half being for its own records (socket(7)).
func grantedBuffer(conn syscall.Conn) (int, error) {
	c, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	octets := 0
	if refused := c.Control(func(fd uintptr) {
		octets, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF)
	}); refused != nil {
		return 0, refused
	}
	return octets / 2, err
}

// checkBuffer warns of a receive buffer that is smaller than what was asked for: a burst of clients would
// overflow it.
func (l *Listener) checkBuffer(conn *net.UDPConn) {
	octets, err := grantedBuffer(conn)
	switch {
	case err != nil:
		l.perMinute.Warn("cannot read the size of the receive buffer; a small buffer loses requests "+
			"under load", "error", err, "remedy", "watch port67_socket_overflows_total")
	case octets < receiveBuffer:
		l.perMinute.Warn("receive buffer is small, so requests can be lost under load", "octets", octets,
			"wanted", receiveBuffer, "remedy", "give port67d CAP_NET_ADMIN, or raise net.core.rmem_max")
	}
}
