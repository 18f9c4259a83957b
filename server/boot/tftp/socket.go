package tftp

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"port67/server/listen/ports"
	"port67/server/listen/routes"
)

// Listen opens a socket for Server.Run. network is udp4 or udp6. prepare is called before binding.
func Listen(network, address string, prepare func(syscall.RawConn) error) (*net.UDPConn, error) {
	level, option := unix.IPPROTO_IP, unix.IP_PKTINFO
	if network == "udp6" {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO
	}
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return errors.Join(prepare(raw), ports.SetOption(raw, level, option, 1))
	}}
	opened, err := config.ListenPacket(context.Background(), network, address)
	if err != nil {
		return nil, err
	}
	c := opened.(*net.UDPConn)
	// The buffers are for a rack that is switched on at once. The defaults also work.
	_, _ = c.SetReadBuffer(2<<20), c.SetWriteBuffer(2<<20)
	return c, nil
}

// locate notes the address at which a packet has arrived, from its control message.
func (a *arrival) locate(control []byte) {
	if len(control) < unix.SizeofCmsghdr {
		return
	}
	switch h, data, _, _ := unix.ParseOneSocketControlMessage(control); {
	case h.Level == unix.IPPROTO_IP && len(data) >= unix.SizeofInet4Pktinfo:
		a.to = netip.AddrFrom4([4]byte(data[4:]))
		if a.broadcast = a.to != netip.AddrFrom4([4]byte(data[8:])); a.broadcast {
			a.device = int(binary.NativeEndian.Uint32(data))
		}
	case h.Level == unix.IPPROTO_IPV6 && len(data) >= unix.SizeofInet6Pktinfo:
		if a.to = netip.AddrFrom16([16]byte(data)); a.to.IsLinkLocalUnicast() || a.from.Addr().Zone() != "" {
			a.device = int(binary.NativeEndian.Uint32(data[16:]))
		}
	}
}

// reply sends a packet from the address and port that were asked. It never waits, because all clients share
// the socket.
func (a *arrival) reply(packet []byte) {
	ip, port := a.from.Addr(), int(a.from.Port())
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: ip.As16(), Port: port}
	if ip.Is4() {
		to = &unix.SockaddrInet4{Addr: ip.As4(), Port: port}
	}
	control := routes.Way{From: a.to, To: ip, Via: a.device}.Control()
	raw, _ := a.socket.SyscallConn() // It never fails.
	_ = raw.Control(func(fd uintptr) { _ = unix.Sendmsg(int(fd), packet, control, to, 0) })
}

// refuse sends an error packet, except after a broadcast, which another server may answer with the file.
func (a *arrival) refuse(packet string) {
	if !a.broadcast {
		a.reply([]byte(packet))
	}
}

// dial opens a socket to the client, and returns the largest block that the route carries in one piece.
func (a *arrival) dial() (c *net.UDPConn, block int, err error) {
	var d net.Dialer
	d.Control = func(_, _ string, raw syscall.RawConn) error { return ports.BindToDevice(raw, a.device) }
	if c, err = d.DialUDP(context.Background(), "udp", netip.AddrPortFrom(a.to, 0), a.from); err != nil {
		return nil, 0, err
	}
	level, option, headers := unix.IPPROTO_IP, unix.IP_MTU, 20+8+header
	if a.to.Is6() {
		level, option, headers = unix.IPPROTO_IPV6, unix.IPV6_MTU, 40+8+header
	}
	block = BlockDefault
	raw, _ := c.SyscallConn() // It never fails.
	_ = raw.Control(func(fd uintptr) {
		if mtu, err := unix.GetsockoptInt(int(fd), level, option); err == nil {
			block = mtu - headers
		}
	})
	return c, block, nil
}
