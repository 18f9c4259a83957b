package rarp

import (
	"encoding/binary"
	"net/netip"
)

// EtherType is the EtherType of RARP frames (RFC 903).
const EtherType = 0x8035

const (
	etherLen = 14 // destination, source, type
	bodyLen  = 28 // with two Ethernet addresses and two IPv4 addresses
	// frameMin is the minimum length of an Ethernet frame without its checksum. Shorter frames are padded
	// (RP-005).
	frameMin = 60

	hrdEthernet = 1
	proIPv4     = 0x0800
)

// Op is the opcode of a frame (RFC 903).
type Op uint16

// The opcodes.
const (
	RequestReverse Op = 3
	ReplyReverse   Op = 4
)

// MAC is an Ethernet address.
type MAC [6]byte

// isUnicast reports whether m is a unicast address other than zero.
func (m MAC) isUnicast() bool { return m[0]&1 == 0 && m != MAC{} }

// Frame is an Ethernet frame with a RARP packet. The field names follow RFC 903 and RFC 826: S is the sender,
// T the target, HA a hardware address and PA an IPv4 address.
type Frame struct {
	Dst, Src MAC
	Op       Op
	SHA, THA MAC
	SPA, TPA netip.Addr
}

// Parse reads a frame that begins with its Ethernet header. It reports whether the frame is RARP for Ethernet
// and IPv4 and has a unicast source. Octets after the packet are padding (RP-004, RP-005). Parse keeps no
// reference to b.
func Parse(b []byte) (Frame, bool) {
	if len(b) < etherLen+bodyLen || binary.BigEndian.Uint16(b[12:]) != EtherType {
		return Frame{}, false
	}
	body := b[etherLen:]
	if binary.BigEndian.Uint16(body) != hrdEthernet || binary.BigEndian.Uint16(body[2:]) != proIPv4 ||
		body[4] != 6 || body[5] != 4 {
		return Frame{}, false
	}
	f := Frame{
		Dst: MAC(b), Src: MAC(b[6:]),
		Op:  Op(binary.BigEndian.Uint16(body[6:])),
		SHA: MAC(body[8:]), SPA: netip.AddrFrom4([4]byte(body[14:])),
		THA: MAC(body[18:]), TPA: netip.AddrFrom4([4]byte(body[24:])),
	}
	return f, f.Src.isUnicast()
}

// Encode returns the octets of f, padded to the minimum Ethernet frame length, without the checksum. SPA and
// TPA must be IPv4 addresses.
func (f *Frame) Encode() []byte {
	b := make([]byte, 0, frameMin)
	b = append(append(b, f.Dst[:]...), f.Src[:]...)
	b = binary.BigEndian.AppendUint16(b, EtherType)
	b = binary.BigEndian.AppendUint16(b, hrdEthernet)
	b = binary.BigEndian.AppendUint16(b, proIPv4)
	b = append(b, 6, 4)
	b = binary.BigEndian.AppendUint16(b, uint16(f.Op))
	spa, tpa := f.SPA.As4(), f.TPA.As4()
	b = append(append(b, f.SHA[:]...), spa[:]...)
	b = append(append(b, f.THA[:]...), tpa[:]...)
	return b[:frameMin] // The padding is zero.
}
