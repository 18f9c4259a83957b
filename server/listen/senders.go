package listen

import (
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"port67/internal/fifomap"
	"port67/server/dhcp"
	"port67/server/dhcp6"
)

// sendersMax is the maximum number of remembered senders. It exceeds the number of frames that the kernel
// buffers.
const sendersMax = 16_384

// The offsets of fields in a DHCPv4 message (RFC 2131 §2).
const ciaddrAt, giaddrAt, chaddrAt = 12, 24, 28

// senders records the Ethernet addresses of hosts that send messages of one protocol on our links. A UDP
// socket does not report these addresses, and the messages need not contain them.
//
// A packet socket receives the same messages. Older kernels deliver the frame first. Newer kernels deliver
// the datagram first, so in rare cases the datagram is read before its frame is available. The sender is then
// known only from an earlier frame, or else the reply is routed.
type senders struct {
	file  *os.File // nil until the protocol is served, and without CAP_NET_RAW
	tried bool
	stale bool // datagrams have been received since the frames were read
	known *fifomap.Map[sender, [6]byte]
}

// sender identifies a host by its interface, and by its link-local address or ciaddr.
type sender struct {
	ifIndex int
	addr    netip.Addr
}

// open opens the packet socket the first time that it is called.
func (s *senders) open(etherType uint16, filter []unix.SockFilter) error {
	if s.tried {
		return nil
	}
	s.tried = true
	fd, err := openFiltered(etherType, filter)
	if err != nil {
		return err
	}
	_ = setOptions(fd, nil) // With a small buffer, fewer senders are known after a burst.
	s.known, s.file = fifomap.NewMap[sender, [6]byte](sendersMax), quietFile(fd, "senders")
	return nil
}

func (s *senders) close() {
	if s.file != nil {
		_ = s.file.Close()
	}
}

// seen returns the source of the last frame from a host. It must not be called concurrently.
func (s *senders) seen(on *link, a netip.Addr) (hardware [6]byte, ok bool) {
	if s.file == nil {
		return hardware, false
	}
	if s.stale {
		s.stale = false
		readHeaders(s.file, sendersMax, s.record)
	}
	return s.known.Get(sender{on.index, a})
}

func (s *senders) record(header []byte, at *unix.SockaddrLinklayer) {
	if at.Hatype != unix.ARPHRD_ETHER || at.Halen != 6 {
		return
	}
	a := netip.AddrFrom16([16]byte(header[8:]))
	if header[0]>>4 == 4 {
		a = netip.AddrFrom4([4]byte(header[ipLen+udpLen+ciaddrAt:]))
	}
	s.known.Put(sender{at.Ifindex, a}, [6]byte(at.Addr[:]))
}

// hardware returns the Ethernet address, in raw octets, of the host that sent a datagram from a. It takes the
// address from the frame, or else derives it from a (EUI-64, RFC 4291 appendix A). The result is empty if the
// host is behind a router or neither source has the address.
func (s *senders) hardware(on *link, a netip.Addr) string {
	if !a.IsLinkLocalUnicast() || !on.ethernet {
		return ""
	}
	if found, ok := s.seen(on, a); ok {
		return string(found[:])
	}
	_, made := dhcp6.FromInterfaceID(a)
	return made
}

// neighbour4 returns the client of a DHCPv4 message if it has an address on the link, and the frame came from
// chaddr. Otherwise a bridge has replaced the source, or chaddr is made up, and only ARP finds the client.
func (s *senders) neighbour4(on *link, message []byte) (n dhcp.Neighbour) {
	if len(message) < chaddrAt+6 || [4]byte(message[giaddrAt:]) != [4]byte{} {
		return n
	}
	a := netip.AddrFrom4([4]byte(message[ciaddrAt:]))
	if a.IsUnspecified() {
		return n
	}
	found, ok := s.seen(on, a)
	if !ok || found != [6]byte(message[chaddrAt:]) ||
		!slices.ContainsFunc(on.prefixes, func(p netip.Prefix) bool { return p.Contains(a) }) {
		return n
	}
	return dhcp.Neighbour{Addr: a, HW: found}
}

// neighbour6 returns the sender of a DHCPv6 message if it has used a link-local address.
func (s *senders) neighbour6(on *link, a netip.Addr) (n dhcp.Neighbour) {
	if found, ok := s.seen(on, a); ok {
		n.Addr, n.HW = a, found
	}
	return n
}

// senders4Only returns a filter that passes the headers of DHCPv4 requests with ciaddr and without giaddr.
// Offsets are relative to the IP header.
func senders4Only(port uint16) []unix.SockFilter {
	return slices.Concat(toPort4(port), require(loadWord, ipLen+udpLen+giaddrAt, 0), []unix.SockFilter{
		{Code: loadWord, K: ipLen + udpLen + ciaddrAt},
		{Code: equal, K: 0, Jt: 1},
		{Code: end, K: headerMax},
		{Code: end, K: 0},
	})
}

// senders6Only returns a filter that passes the headers of UDP datagrams from link-local addresses to port
// 547. Offsets are relative to the IP header.
func senders6Only() []unix.SockFilter {
	return slices.Concat(require(loadByte, 6, protocolUDP), require(loadHalf, ip6Len+2, serverPort6),
		[]unix.SockFilter{
			{Code: loadHalf, K: 8},
			{Code: and, K: 0xffc0},
			{Code: equal, K: 0xfe80, Jf: 1},
			{Code: end, K: headerMax},
			{Code: end, K: 0},
		})
}
