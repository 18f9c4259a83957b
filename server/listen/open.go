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

	"port67/server/listen/portowner"
)

// receiveBuffer is the requested size of the receive buffer in bytes: enough for about 10,000 requests.
const receiveBuffer = 8 << 20

// openUDP opens a request socket on the named interface, or on all interfaces if device is empty. The socket
// receives datagrams sent to addr; the unspecified address means any address, including broadcasts. The port
// is not shared on the socket's interfaces, so a second server there causes a clear error.
func openUDP(port uint16, device string, addr netip.Addr) (*net.UDPConn, error) {
	beside := !addr.IsUnspecified() // next to the interface's own socket
	conn, err := bindUDP(port, device, addr, beside)
	if errors.Is(err, unix.EADDRINUSE) && device != "" && !beside && !conflicts(port, device, addr) {
		if conn, err = bindUDP(port, device, addr, true); errors.Is(err, unix.EADDRINUSE) && addr.Is4() {
			// The holder is Kea, which does not share its port but binds only its own address. Unicasts to
			// our addresses arrive on the per-address sockets.
			conn, err = bindUDP(port, device, limitedBroadcast(), true)
		}
	}
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return nil, inUse(port, device, addr)
	case errors.Is(err, unix.EACCES):
		return nil, fmt.Errorf("UDP port %d: not permitted; run as root or with CAP_NET_BIND_SERVICE", port)
	case err != nil:
		return nil, wrapError(fmt.Sprintf("UDP port %d", port), err)
	}
	if device != "" {
		err = shareElsewhere(conn)
	}
	return conn, err
}

// bindUDP creates and binds the socket. share sets SO_REUSEADDR, so that other sockets with that option can
// use the same port.
func bindUDP(port uint16, device string, addr netip.Addr, share bool) (*net.UDPConn, error) {
	network, options := "udp4", options4()
	if addr.Is6() {
		network, options = "udp6", options6() // The socket does not receive IPv4.
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return quietControl(c, func(fd int) error {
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

// conflicts reports whether a holder of the port might serve clients on the interface. A server for other
// interfaces may still bind the port on all of them, as ISC dhcpd does, and the dnsmasq that NetworkManager
// starts for a shared connection.
func conflicts(port uint16, device string, addr netip.Addr) bool {
	return slices.ContainsFunc(holders(port, addr), func(h portowner.Holder) bool { return h.Meets(device) })
}

// holders returns the holders of a port in the address family of addr.
func holders(port uint16, addr netip.Addr) []portowner.Holder {
	if addr.Is6() {
		return portowner.UDP6(port)
	}
	return portowner.UDP(port)
}

// shareElsewhere lets other servers use the port of an interface-bound socket on other interfaces. dnsmasq
// binds its port before it names its interface, and would fail if the port were not shared. A second server
// that does not share its port still conflicts with this socket.
func shareElsewhere(conn *net.UDPConn) error {
	c, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	return quietControl(c, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	})
}

// inUse returns an error that names the holder of the port on an interface, or on any interface if device is
// empty.
func inUse(port uint16, device string, addr netip.Addr) error {
	who := portowner.Unknown
	for _, h := range holders(port, addr) {
		if device == "" || h.Meets(device) {
			who = h.String()
			break
		}
	}
	return fmt.Errorf("UDP port %d is in use by %s: stop it; see ss -lunp 'sport = :%d'", port, who, port)
}

// socketOption is a boolean socket option.
type socketOption struct {
	name         string
	level, which int
}

// options4 returns the options that make the kernel report the interface, destination address and arrival
// time of each datagram, and the number of dropped datagrams.
func options4() []socketOption {
	return []socketOption{
		{"SO_BROADCAST", unix.SOL_SOCKET, unix.SO_BROADCAST},
		{"SO_NO_CHECK", unix.SOL_SOCKET, unix.SO_NO_CHECK}, // Applies to sending: see sendUDP.
		{"IP_PKTINFO", unix.IPPROTO_IP, unix.IP_PKTINFO},
		{"SO_TIMESTAMPNS", unix.SOL_SOCKET, unix.SO_TIMESTAMPNS},
		{"SO_RXQ_OVFL", unix.SOL_SOCKET, unix.SO_RXQ_OVFL},
	}
}

// setOptions enables the options and enlarges the receive buffer for bursts.
func setOptions(fd int, options []socketOption) error {
	for _, o := range options {
		if err := unix.SetsockoptInt(fd, o.level, o.which, 1); err != nil {
			return wrapError("socket option "+o.name, err)
		}
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) == nil {
		return nil
	}
	// Without CAP_NET_ADMIN, net.core.rmem_max caps the size. checkBuffer warns about that.
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBuffer); err != nil {
		return wrapError("socket option SO_RCVBUF", err)
	}
	return nil
}

// grantedBuffer returns the size of conn's receive buffer in bytes. The kernel reports twice that size, to
// allow for its bookkeeping (socket(7)).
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

// checkBuffer warns if the receive buffer is smaller than requested, because a burst of clients would
// overflow it.
func (l *Listener) checkBuffer(conn syscall.Conn) {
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
