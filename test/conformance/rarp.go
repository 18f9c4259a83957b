package conformance

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
)

// RARP (RFC 903) uses frames instead of datagrams. Its steps are played like all others, and only the field
// RARP is set in their replies.

const (
	etherRARP  = 0x8035
	rarpLen    = 28 // the length of the packet after the Ethernet header
	etherLeast = 60 // the minimum length of an Ethernet frame, without its checksum
	opRequest  = 3  // reverse request
	opReply    = 4
)

// RARPDraft is a frame to be sent. It may be malformed.
type RARPDraft struct {
	Dst, Src [6]byte
	Type     uint16
	Hrd, Pro uint16
	Hln, Pln byte
	Op       uint16
	SHA, THA [6]byte
	SPA, TPA netip.Addr
	// The frame is padded with zeros to the length Least, and truncated to the length Cut if that is not 0.
	Least, Cut int
}

// newRARP returns the broadcast with which a device asks for its own address.
func newRARP(hardware [6]byte) *RARPDraft {
	return &RARPDraft{
		Dst: [6]byte{255, 255, 255, 255, 255, 255}, Src: hardware, Type: etherRARP,
		Hrd: 1, Pro: etherIPv4, Hln: 6, Pln: 4, Op: opRequest,
		SHA: hardware, THA: hardware, SPA: nowhere, TPA: nowhere, Least: etherLeast,
	}
}

// frame returns the octets of d.
func (d *RARPDraft) frame() []byte {
	b := append(append(make([]byte, 0, etherLeast), d.Dst[:]...), d.Src[:]...)
	b = binary.BigEndian.AppendUint16(b, d.Type)
	b = binary.BigEndian.AppendUint16(b, d.Hrd)
	b = binary.BigEndian.AppendUint16(b, d.Pro)
	b = append(b, d.Hln, d.Pln)
	b = binary.BigEndian.AppendUint16(b, d.Op)
	b = append(append(b, d.SHA[:]...), d.SPA.AsSlice()...)
	b = append(append(b, d.THA[:]...), d.TPA.AsSlice()...)
	if n := d.Least - len(b); n > 0 {
		b = append(b, make([]byte, n)...)
	}
	if d.Cut > 0 {
		b = b[:d.Cut]
	}
	return b
}

// readRARP parses a frame as a RARP reply, and returns false if it is not one.
func readRARP(b []byte) (*Reply, bool) {
	if len(b) < etherLen+rarpLen || binary.BigEndian.Uint16(b[12:]) != etherRARP ||
		binary.BigEndian.Uint16(b[20:]) != opReply {
		return nil, false
	}
	return &Reply{RARP: b}, true
}

// device returns the hardware address of device i, which has a reservation with rarp: on for the address
// 10.67.9.16 + i.
func device(i byte) [6]byte { return [6]byte{2, 0x67, 0xff, 1, 0, i} }

// rarp is the request of a device for its own address, changed by the edits.
func rarp(hardware [6]byte, e ...func(d *RARPDraft)) Step {
	return Step{RARP: func(*Memory) *RARPDraft {
		d := newRARP(hardware)
		for _, edit := range e {
			edit(d)
		}
		return d
	}}
}

// moved is the frame that a hypervisor broadcasts for a virtual machine that it has taken over.
func moved() Step { return Step{RARP: func(m *Memory) *RARPDraft { return newRARP(m.Hardware) }} }

// told expects the server's reply according to RFC 903: to the sender of the request, and about the target.
func told(addr string) Check {
	return see(func(r *Reply, m *Memory) string {
		b := r.RARP
		want := *m.SentRARP
		want.Dst, want.Src, want.Least = want.Src, [6]byte(b[6:]), etherLeast
		want.Op, want.SHA, want.SPA, want.TPA = opReply, want.Src, serverAddr, ip(addr)
		switch {
		case len(b) != etherLeast:
			return fmt.Sprintf("a frame of %d octets", len(b))
		case !bytes.Equal(b[38:42], want.TPA.AsSlice()):
			return fmt.Sprintf("the address %v", netip.AddrFrom4([4]byte(b[38:])))
		case !bytes.Equal(b, want.frame()):
			return fmt.Sprintf("% x", b)
		}
		return ""
	})
}
