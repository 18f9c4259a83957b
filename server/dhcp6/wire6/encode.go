package wire6

import (
	"encoding/binary"
	"net/netip"

	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

// Encode appends m to buf, wrapped in one RELAY-REPL per relay agent, and returns the extended buffer.
// Nothing is omitted, because IPv6 fragments long datagrams and every client can reassemble 1500 octets
// (RFC 8200 §5).
func Encode(m *dhcp6.Message, buf []byte) []byte {
	var relayed [relaysMax]int // offset of the value of each option 9
	for i := range m.Relays {
		buf = appendRelay(buf, &m.Relays[i])
		buf = open(buf, opt6.RelayMessage)
		relayed[i] = len(buf)
	}
	buf = binary.BigEndian.AppendUint32(buf, uint32(m.Type)<<24|m.XID&0xffffff)
	if m.ClientID != nil {
		buf = AppendOption(buf, opt6.ClientID, m.ClientID)
	}
	if m.ServerID != nil {
		buf = AppendOption(buf, opt6.ServerID, m.ServerID)
	}
	buf = appendStatus(buf, m.Status)
	for i := range m.IAs {
		buf = appendIA(buf, &m.IAs[i])
	}
	for _, o := range m.Options {
		buf = AppendOption(buf, o.Code, o.Data)
	}
	for i := range m.Relays {
		shut(buf, relayed[i])
	}
	return buf
}

// appendRelay appends the header and the options of one level of a RELAY-REPL message.
func appendRelay(buf []byte, r *dhcp6.ReplyRelay) []byte {
	buf = append(buf, byte(dhcp6.RelayReply), r.Hops)
	buf = appendAddr(appendAddr(buf, r.Link), r.Peer)
	for _, o := range r.Options {
		buf = AppendOption(buf, o.Code, o.Data)
	}
	return buf
}

func appendAddr(buf []byte, a netip.Addr) []byte {
	octets := a.As16()
	return append(buf, octets[:]...)
}

// open begins an option whose length is not known yet. shut fills in the length.
func open(buf []byte, code uint16) []byte {
	return append(binary.BigEndian.AppendUint16(buf, code), 0, 0)
}

// shut writes the length of the option whose value extends from start to the end of buf.
func shut(buf []byte, start int) { binary.BigEndian.PutUint16(buf[start-2:], uint16(len(buf)-start)) }

// AppendOption appends an option with its code and length.
func AppendOption(buf []byte, code uint16, data []byte) []byte {
	buf = binary.BigEndian.AppendUint16(buf, code)
	buf = binary.BigEndian.AppendUint16(buf, uint16(len(data)))
	return append(buf, data...)
}

// appendStatus appends a status option, unless the status is a success without a text.
func appendStatus(buf []byte, s dhcp6.Status) []byte {
	if s == (dhcp6.Status{}) {
		return buf
	}
	buf = open(buf, opt6.Status)
	start := len(buf)
	buf = append(binary.BigEndian.AppendUint16(buf, uint16(s.Code)), s.Text...)
	shut(buf, start)
	return buf
}

func appendIA(buf []byte, ia *dhcp6.ReplyIA) []byte {
	buf = open(buf, uint16(ia.Kind))
	start := len(buf)
	buf = binary.BigEndian.AppendUint32(buf, ia.IAID)
	buf = binary.BigEndian.AppendUint32(buf, ia.T1)
	buf = binary.BigEndian.AppendUint32(buf, ia.T2)
	for i := range ia.Leases {
		buf = appendLease(buf, ia.Kind, &ia.Leases[i])
	}
	buf = appendStatus(buf, ia.Status)
	shut(buf, start)
	return buf
}

func appendLease(buf []byte, kind dhcp6.Kind, l *dhcp6.Lease) []byte {
	if kind == dhcp6.IANA {
		buf = appendAddr(open(buf, opt6.IAAddr), l.Addr)
		buf = binary.BigEndian.AppendUint32(buf, l.Preferred)
		buf = binary.BigEndian.AppendUint32(buf, l.Valid)
		shut(buf, len(buf)-addrLen)
		return buf
	}
	buf = open(buf, opt6.IAPrefix)
	start := len(buf)
	buf = binary.BigEndian.AppendUint32(buf, l.Preferred)
	buf = binary.BigEndian.AppendUint32(buf, l.Valid)
	buf = appendAddr(append(buf, l.Bits), l.Addr)
	if l.Excluded != nil {
		buf = AppendOption(buf, opt6.PDExclude, l.Excluded)
	}
	shut(buf, start)
	return buf
}
