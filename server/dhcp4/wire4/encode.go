package wire4

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/dhcp4"
	"port67/storage/option/opt4"
)

const (
	// ipUDPLen is the length of the IP and UDP headers, which count towards a datagram's size
	// (RFC 2132 §9.10).
	ipUDPLen = 28
	// payloadMin is the smallest payload that is sent. A BOOTP message has 300 octets, and some clients drop
	// anything shorter (RFC 1542 §2.1; V4-031).
	payloadMin = 300
	// datagramMax is the largest datagram that Ethernet carries without fragmentation.
	datagramMax = 1500
	// maxSizeUsual is the datagram size that every client accepts (RFC 2131 §2; V4-032).
	maxSizeUsual = 576
	// pieceMax is the maximum value length of one option instance.
	pieceMax = 255
	// overloadLen is the size of option 52.
	overloadLen = 3
)

// Encode appends the reply m to buf. It returns the extended buffer, and the codes of the options that did
// not fit, in the order in which they were dropped.
//
// Options keep the order of m. If they exceed m.MaxSize (0 means 576), the overflow goes to file and then to
// sname, unless those fields carry a name, m is BOOTP, or m forbids overloading (V4-035, V4-036). Options
// that still do not fit are dropped: the highest rank first, and the last among equal ranks (V4-037). An
// option is never split to fill a field; only a value of more than 255 octets is split, because it must be
// (RFC 3396 §5), and if possible between its records. Options of RankKeep are sent even if the datagram
// becomes too long.
//
// A reply is padded to 300 octets, and to m.MinSize (V4-031, W-036). A Pad option follows the boot file name
// if that is the last option and there is room (W-020).
//
// Relay agent information comes last in the options field and does not count against m.MaxSize, because the
// relay agent removes it (RFC 3046 §2.2; V4-034, V4-038). The other options leave room for it in a datagram
// of 1500 octets, but always get the 576 octets that every client accepts. If it still does not fit, it is
// dropped (V4-055). A message without options has m.Vend instead of the magic cookie, because it answers a
// BOOTP client that sent no cookie. sname and file are truncated to 63 and 127 octets, so that a NUL
// terminates them (V4-049).
func Encode(m dhcp4.Message, buf []byte) (payload []byte, dropped []uint8) {
	start := len(buf)
	buf = appendHeader(slices.Grow(buf, maxSizeUsual), bootReply, &m)
	if len(m.Options) > 0 {
		buf = append(buf, magicCookie...)
		agent, fits := agentInfo(&m)
		if room, need := optionRoom(&m, agent), optionsLen(m.Options); need <= room {
			for _, o := range m.Options {
				if o.Code != opt4.RelayInfo {
					buf = appendOption(buf, o.Code, o.Data)
				}
			}
			if need < room && endsWithBootFile(m.Options) {
				buf = append(buf, opt4.Pad)
			}
		} else {
			var f fields
			f, dropped = fit(&m, room)
			buf = append(buf, f.options.data...)
			copy(buf[start+fileAt:], f.file.data)
			copy(buf[start+snameAt:], f.sname.data)
		}
		if fits && agent > 0 {
			for _, o := range m.Options {
				if o.Code == opt4.RelayInfo {
					buf = appendOption(buf, o.Code, o.Data)
				}
			}
		} else if agent > 0 {
			dropped = append(dropped, opt4.RelayInfo)
		}
		buf = append(buf, opt4.End)
	} else {
		buf = append(buf, m.Vend[:min(len(m.Vend), vendLen)]...)
	}
	if pads := start + max(payloadMin, m.MinSize-ipUDPLen) - len(buf); pads > 0 {
		buf = append(buf, make([]byte, pads)...) // opt4.Pad is 0.
	}
	return buf, dropped
}

// appendHeader appends the fixed header of m.
func appendHeader(buf []byte, op byte, m *dhcp4.Message) []byte {
	var h [headerLen]byte
	h[opAt], h[hTypeAt], h[hLenAt], h[hopsAt] = op, m.HType, m.HLen, m.Hops
	binary.BigEndian.PutUint32(h[xidAt:], m.XID)
	binary.BigEndian.PutUint16(h[secsAt:], m.Secs)
	binary.BigEndian.PutUint16(h[flagsAt:], m.Flags)
	putAddr(h[ciAddrAt:], m.CIAddr)
	putAddr(h[yiAddrAt:], m.YIAddr)
	putAddr(h[siAddrAt:], m.SIAddr)
	putAddr(h[giAddrAt:], m.GIAddr)
	copy(h[chAddrAt:snameAt], m.CHAddr[:])
	copy(h[snameAt:fileAt-1], m.SName)
	copy(h[fileAt:vendAt-1], m.File)
	return append(buf, h[:]...)
}

// putAddr writes a into the first four octets of b; an address that is not IPv4 is written as 0.0.0.0.
func putAddr(b []byte, a netip.Addr) {
	if a = a.Unmap(); a.Is4() {
		octets := a.As4()
		copy(b, octets[:])
	}
}

// agentInfo returns the size of the relay agent information of m, and whether there is room for it.
func agentInfo(m *dhcp4.Message) (size int, fits bool) {
	for _, o := range m.Options {
		if o.Code == opt4.RelayInfo {
			size += optionLen(o.Code, o.Data)
		}
	}
	return size, size <= datagramMax-maxSizeUsual
}

// optionRoom returns the number of octets that the client of m accepts in the options field, excluding relay
// agent information and the End option. agent is the size of the relay agent information.
func optionRoom(m *dhcp4.Message, agent int) int {
	size := cmp.Or(m.MaxSize, maxSizeUsual)
	size = min(size, max(datagramMax-agent, maxSizeUsual))
	return max(size-ipUDPLen, payloadMin) - headerLen - cookieLen - 1
}

// optionsLen returns the size of all options except relay agent information.
func optionsLen(options []dhcp4.ReplyOption) int {
	n := 0
	for _, o := range options {
		if o.Code != opt4.RelayInfo {
			n += optionLen(o.Code, o.Data)
		}
	}
	return n
}

// endsWithBootFile reports whether the boot file name is the last option and lacks a terminating NUL. A lot
// of firmware ignores the length, reads up to a NUL, and requests a file name with trailing garbage. A Pad
// option, which is 0, terminates the name for that firmware and is harmless to other clients (see the package
// comment).
func endsWithBootFile(options []dhcp4.ReplyOption) bool {
	i := len(options) - 1
	for i >= 0 && options[i].Code == opt4.RelayInfo {
		i--
	}
	if i < 0 || options[i].Code != opt4.BootFile {
		return false
	}
	name := options[i].Data
	return len(name) > 0 && name[len(name)-1] != 0
}
