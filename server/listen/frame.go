package listen

import (
	"encoding/binary"
	"net/netip"
)

const (
	etherLen   = 14
	ipLen      = 20
	udpLen     = 8
	headersLen = etherLen + ipLen + udpLen
	// frameBufferSize is the size of a frame buffer: an Ethernet frame.
	frameBufferSize = 1514

	etherTypeIPv4 = 0x0800
	etherTypeIPv6 = 0x86dd
	protocolUDP   = 17
	timeToLive    = 64 // V4-029
)

// frame describes an Ethernet frame that carries a UDP datagram.
type frame struct {
	srcMAC, dstMAC [6]byte
	src, dst       netip.AddrPort // of the same IP version
	payload        []byte
}

// appendTo appends the frame to b. It computes both checksums, because no lower layer completes them and
// clients that read raw frames verify them (V4-029, W-043). The datagram must not be fragmented, so it needs
// no identification (RFC 6864 §4).
func (f *frame) appendTo(b []byte) []byte {
	b = append(append(b, f.dstMAC[:]...), f.srcMAC[:]...)
	b = binary.BigEndian.AppendUint16(b, f.etherType())
	if f.dst.Addr().Is4() {
		b = appendIPv4(b, f.src.Addr(), f.dst.Addr(), protocolUDP, dontFragment, udpLen+len(f.payload))
	} else {
		b = append(b, 0x60, 0, 0, 0) // version 6; ordinary service, no flow label
		b = binary.BigEndian.AppendUint16(b, uint16(udpLen+len(f.payload)))
		b = append(append(append(b, protocolUDP, timeToLive), f.src.Addr().AsSlice()...), f.dst.Addr().AsSlice()...)
	}
	return appendUDP(b, f.src, f.dst, f.payload)
}

func (f *frame) etherType() uint16 {
	if f.dst.Addr().Is4() {
		return etherTypeIPv4
	}
	return etherTypeIPv6
}

// dontFragment is the DF bit in the flags octet of the IPv4 header.
const dontFragment = 0x40

// appendIPv4 appends an IPv4 header, with its checksum, for a payload of the given length.
func appendIPv4(b []byte, from, to netip.Addr, protocol, flags byte, octets int) []byte {
	ip, src, dst := len(b), from.As4(), to.As4()
	b = append(b, 0x45, 0) // version 4, header of five words; ordinary service
	b = binary.BigEndian.AppendUint16(b, uint16(ipLen+octets))
	b = append(b, 0, 0, flags, 0) // no identification
	b = append(b, timeToLive, protocol, 0, 0)
	b = append(append(b, src[:]...), dst[:]...)
	binary.BigEndian.PutUint16(b[ip+10:], ^fold(sum(0, b[ip:])))
	return b
}

// appendUDP appends a UDP datagram, with its checksum, to b.
func appendUDP(b []byte, from, to netip.AddrPort, payload []byte) []byte {
	src, dst, udp := from.Addr().AsSlice(), to.Addr().AsSlice(), len(b)
	b = binary.BigEndian.AppendUint16(b, from.Port())
	b = binary.BigEndian.AppendUint16(b, to.Port())
	b = binary.BigEndian.AppendUint16(b, uint16(udpLen+len(payload)))
	b = append(b, 0, 0)
	b = append(b, payload...)
	pseudo := sum(sum(uint64(protocolUDP)+uint64(len(b)-udp), src), dst)
	check := ^fold(sum(pseudo, b[udp:]))
	if check == 0 {
		check = 0xffff // 0 would mean "no checksum" (RFC 768).
	}
	binary.BigEndian.PutUint16(b[udp+6:], check)
	return b
}

// sum adds the 16-bit words of b to s (RFC 1071 §1). An odd last octet is padded with zero.
func sum(s uint64, b []byte) uint64 {
	for ; len(b) >= 2; b = b[2:] {
		s += uint64(binary.BigEndian.Uint16(b))
	}
	if len(b) == 1 {
		s += uint64(b[0]) << 8
	}
	return s
}

// fold reduces a sum of 16-bit words to 16 bits by adding the carries.
func fold(s uint64) uint16 {
	for s > 0xffff {
		s = s>>16 + s&0xffff
	}
	return uint16(s)
}
