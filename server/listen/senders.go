package listen

import (
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"port67/internal/recent"
	"port67/server/dhcp6"
	"port67/server/listen/quiet"
)

// sendersMax is the maximum number of remembered senders. It exceeds the number of frames that the kernel
// buffers.
const sendersMax = 16_384

// senders records the Ethernet addresses of hosts that send DHCPv6 messages on our links. A UDP socket does
// not report these addresses, and the messages need not contain them.
//
// A packet socket receives the same messages. The kernel delivers a frame to the packet socket before it
// delivers the datagram to the UDP socket, so the frame is always available once the datagram has been read.
type senders struct {
	file  *os.File // nil until IPv6 is served, and without CAP_NET_RAW
	conn  syscall.RawConn
	tried bool
	known *recent.Map[sender, string]
}

// sender identifies a host by its interface and link-local address.
type sender struct {
	ifIndex int
	addr    netip.Addr
}

// open opens the packet socket the first time that it is called.
func (s *senders) open(log *slog.Logger) {
	if s.tried {
		return
	}
	s.tried = true
	var file *os.File
	fd, err := openFiltered(unix.ETH_P_IPV6, senderOnly())
	if err == nil {
		file = quiet.File(fd, "senders")
		s.conn, err = file.SyscallConn()
	}
	if err != nil {
		log.Warn("cannot read the hardware addresses of DHCPv6 clients from the network; only those in "+
			"relay options, client addresses and DUIDs are known", "error", err, "remedy", rawRemedy)
		return
	}
	s.known, s.file = recent.NewMap[sender, string](sendersMax), file
}

func (s *senders) close() {
	if s.file != nil {
		_ = s.file.Close()
	}
}

// read records the senders of all pending frames. It must not be called concurrently.
func (s *senders) read() {
	if s.file == nil {
		return
	}
	var header [ip6Len]byte
	_ = s.conn.Control(func(fd uintptr) { // It fails when the listener closes.
		for range sendersMax {
			n, from, err := unix.Recvfrom(int(fd), header[:], unix.MSG_DONTWAIT)
			if err != nil && !errors.Is(err, unix.ENETDOWN) {
				return
			}
			at, ok := from.(*unix.SockaddrLinklayer)
			if ok && n == ip6Len && at.Hatype == unix.ARPHRD_ETHER && at.Halen == 6 {
				s.known.Put(sender{at.Ifindex, netip.AddrFrom16([16]byte(header[8:]))}, string(at.Addr[:6]))
			}
		}
	})
}

// hardware returns the Ethernet address, in raw octets, of the host that sent a datagram from a. It takes the
// address from the frame, or else derives it from a (EUI-64, RFC 4291 appendix A). The result is empty if the
// host is behind a router or neither source has the address.
func (s *senders) hardware(on *link, a netip.Addr) string {
	if !a.IsLinkLocalUnicast() || !on.ethernet {
		return ""
	}
	if s.known != nil {
		if found, ok := s.known.Get(sender{on.index, a}); ok {
			return found
		}
	}
	_, made := dhcp6.FromInterfaceID(a)
	return made
}

// senderOnly returns a filter that passes the IPv6 headers of UDP datagrams from link-local addresses to port
// 547. Offsets are relative to the IP header.
func senderOnly() []unix.SockFilter {
	const (
		loadByte = unix.BPF_LD | unix.BPF_B | unix.BPF_ABS
		loadHalf = unix.BPF_LD | unix.BPF_H | unix.BPF_ABS
		and      = unix.BPF_ALU | unix.BPF_AND | unix.BPF_K
		equal    = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		end      = unix.BPF_RET | unix.BPF_K
	)
	return []unix.SockFilter{
		{Code: loadByte, K: 6},
		{Code: equal, K: protocolUDP, Jf: 6},
		{Code: loadHalf, K: 8},
		{Code: and, K: 0xffc0},
		{Code: equal, K: 0xfe80, Jf: 3},
		{Code: loadHalf, K: ip6Len + 2},
		{Code: equal, K: serverPort6, Jf: 1},
		{Code: end, K: ip6Len},
		{Code: end, K: 0},
	}
}
