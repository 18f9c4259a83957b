package conformance

import (
	"cmp"
	"encoding/binary"
	"net/netip"

	"port67/internal/ippacket"
)

const (
	etherLen  = 14
	etherIPv4 = 0x0800
	etherARP  = 0x0806
	ipLen     = 20
	udpLen    = 8
	protoUDP  = 17
)

// frame returns d as an Ethernet frame with its IPv4 and UDP headers.
func (d *Draft) frame(src, dst [6]byte) []byte {
	b := binary.BigEndian.AppendUint16(append(dst[:], src[:]...), etherIPv4)
	from := netip.AddrPortFrom(cmp.Or(d.Src.Addr(), nowhere), d.Src.Port()) // A client may have got no address.
	b = ippacket.Append(b, from, d.Dst, d.payload())
	switch sum := b[etherLen+ipLen+6:][:2]; d.Sum {
	case SumNone:
		clear(sum)
	case SumWrong:
		sum[0], sum[1] = sum[0]^1, sum[1]^1
	}
	return b
}

// udpChecksum returns the checksum of the pseudo header and the datagram of an IPv4 packet without options.
// It is 0 if the datagram contains its correct checksum.
func udpChecksum(packet []byte) uint16 {
	return ippacket.Checksum(uint32(protoUDP+len(packet)-ipLen), packet[12:]) // includes the addresses
}

// readFrame parses a frame as a reply, and returns false if it is not a reply. pending means that the UDP
// checksum was offloaded.
func readFrame(b []byte, pending bool) (*Reply, bool) {
	if len(b) < etherLen+ipLen+udpLen || binary.BigEndian.Uint16(b[12:]) != etherIPv4 {
		return nil, false
	}
	p := b[etherLen:]
	total := int(binary.BigEndian.Uint16(p[2:]))
	if p[0] != 0x45 || p[9] != protoUDP || total < ipLen+udpLen || total > len(p) ||
		binary.BigEndian.Uint16(p[6:])&0x3fff != 0 { // Fragments are not reassembled.
		return nil, false
	}
	p = p[:total]
	u := p[ipLen:]
	f := Frame{
		OnWire: true, EthDst: b[:6], TTL: p[8],
		Src:   netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[12:])), binary.BigEndian.Uint16(u)),
		Dst:   netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[16:])), binary.BigEndian.Uint16(u[2:])),
		IPSum: ippacket.Checksum(0, p[:ipLen]) == 0,
	}
	f.Pending = pending
	f.UDPSum = pending || binary.BigEndian.Uint16(u[6:]) != 0 && udpChecksum(p) == 0
	r, err := decodeReply(u[udpLen:], f)
	return r, err == nil && r.Payload[0] == 2
}
