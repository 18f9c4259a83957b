package conformance

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
)

// Reply is a datagram from a server, parsed as far as possible. Payload has its octets.
type Reply struct {
	RARP    []byte // the frame of a RARP reply, in which case no other field is set
	Payload []byte
	Frame   Frame

	XID                            uint32
	Secs, Flags                    uint16
	CIAddr, YIAddr, SIAddr, GIAddr netip.Addr
	// Options lists the options of the options field, followed by those in file and sname if option 52 says
	// that these fields are used. The pieces of a split option are not concatenated.
	Options  []Option
	Overload byte
	// Trouble is the error in the layout of the options, or nil.
	Trouble error
}

// Frame describes the frame that carried a reply. In-process replies have no frame, so unknown fields are
// zero.
type Frame struct {
	OnWire   bool
	EthDst   []byte // nil if unknown, because the kernel resolves it with ARP
	Src, Dst netip.AddrPort
	TTL      byte
	// IPSum and UDPSum report whether the checksums are correct; a UDP checksum of 0 is not. Pending means
	// that the UDP checksum was offloaded to the interface (TP_STATUS_CSUMNOTREADY), which is treated as
	// correct.
	IPSum, UDPSum, Pending bool
}

// Option is one option, or a piece of one.
type Option struct {
	Code byte
	Data []byte
}

// decodeReply reads a UDP payload. It keeps a reference to b.
func decodeReply(b []byte, f Frame) (*Reply, error) {
	if len(b) < headerLen {
		return nil, fmt.Errorf("a payload of %d octets", len(b))
	}
	addr := func(at int) netip.Addr { return netip.AddrFrom4([4]byte(b[at:])) }
	r := &Reply{
		Payload: b, Frame: f, XID: binary.BigEndian.Uint32(b[4:]), Secs: binary.BigEndian.Uint16(b[8:]),
		Flags: binary.BigEndian.Uint16(b[10:]), CIAddr: addr(12), YIAddr: addr(16), SIAddr: addr(20),
		GIAddr: addr(24),
	}
	options, ok := bytes.CutPrefix(b[headerLen:], []byte{99, 130, 83, 99})
	if !ok {
		return r, nil
	}
	r.field("options", options)
	if v := r.Get(optOverload); len(v) == 1 {
		r.Overload = v[0]
	}
	if r.Overload&1 != 0 {
		r.field("file", b[108:236])
	}
	if r.Overload&2 != 0 {
		r.field("sname", b[44:108])
	}
	return r, nil
}

// field reads the options of one field.
func (r *Reply) field(name string, b []byte) {
	for len(b) > 0 && b[0] != optEnd {
		if b[0] == 0 {
			b = b[1:]
			continue
		}
		if len(b) < 2 || len(b) < 2+int(b[1]) {
			r.Trouble = fmt.Errorf("option %d runs past the end of %s", b[0], name)
			return
		}
		r.Options = append(r.Options, Option{b[0], b[2 : 2+int(b[1])]})
		b = b[2+int(b[1]):]
	}
	if len(b) == 0 {
		r.Trouble = fmt.Errorf("%s without an End option", name)
		return
	}
	if len(bytes.Trim(b[1:], "\x00")) > 0 {
		r.Trouble = fmt.Errorf("octets behind the End option of %s", name)
	}
}

// Get returns the value of an option with its pieces concatenated (RFC 3396), or nil if the option is absent.
// An option of length 0 is not nil.
func (r *Reply) Get(code byte) []byte {
	var v []byte
	for _, o := range r.Options {
		if o.Code == code {
			v = append(v, o.Data...)
			if v == nil {
				v = []byte{}
			}
		}
	}
	return v
}

// Kind returns the message type, or 0 if the reply is not a DHCP message.
func (r *Reply) Kind() byte {
	if v := r.Get(optType); len(v) == 1 {
		return v[0]
	}
	return 0
}

// codes returns the options in order.
func (r *Reply) codes() []byte {
	var list []byte
	for _, o := range r.Options {
		list = append(list, o.Code)
	}
	return list
}

// addr returns the value of an option as an address, which is invalid if the option is not an address.
func (r *Reply) addr(code byte) netip.Addr {
	a, _ := netip.AddrFromSlice(r.Get(code))
	return a
}

// name returns the name of the message type.
func (r *Reply) name() string {
	switch {
	case r == nil:
		return "silent"
	case r.RARP != nil:
		return "a reply by RARP"
	}
	switch r.Kind() {
	case typeOffer:
		return "OFFER"
	case typeACK:
		return "ACK"
	case typeNAK:
		return "NAK"
	case typeUnassigned:
		return "LEASEUNASSIGNED"
	case typeUnknown:
		return "LEASEUNKNOWN"
	case typeActive:
		return "LEASEACTIVE"
	case 0:
		if r.YIAddr.IsUnspecified() {
			return "BOOTREPLY without an address"
		}
		return "BOOTREPLY"
	}
	return fmt.Sprintf("message type %d", r.Kind())
}
