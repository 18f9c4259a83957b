// Package lastseen holds the last message that a node has received from each client, and its outcome. The
// messages only inform operators: no decision about an address depends on them
// (design/admin.md#last-messages).
//
//	message.go   a remembered message, and its compact form
//	store.go     the bounded table, and which client it forgets first
//	phase.go     the earlier messages that are kept for forecasts
//	details.go   what a message says about its client
//	query.go     searches
//	encoding.go  the format of the file, and of replies to other nodes
//
// A message that is too long for its slot continues in others, because a message without some options could
// get a different answer when it is explained. Clients with one message and no lease are in a list of their
// own, so that a flood displaces at most a quarter of the other clients. A search parses all messages,
// because an index would cost every message time and memory, and searches are rare in comparison.
//
// If two relay agents forward a start within one second, both copies stay, because they may show different
// places. In a full table, the earlier messages that are kept for forecasts are forgotten before any client
// with a running lease, so they do not reduce the number of clients.
//
// The file is replaced as a whole and without a sync, which would delay the syncs of the Raft log. A larger
// file is written less often, so that the average stays below 32 KiB per second.
//
// A client needs 300 bytes of memory, and about 190 bytes in the file. A crash loses the messages of 10 s at
// a small site, and of about five minutes with 50,000 clients.
//
// This package is a spine.
package lastseen

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/storage/lease"
)

// PayloadMax is the size in octets of the longest message that is remembered.
const PayloadMax = 1500

// Message is a client's message, with its path and its outcome.
type Message struct {
	Time    time.Time // by the system clock, in milliseconds
	Outcome outcome.Outcome
	Turn    turn.Reason // why it was this node's turn; 0 if unknown
	// Interface, Src and Dst are as in dhcp.Ingress, and Frame is its Hardware.
	Interface string
	Src       netip.AddrPort
	Dst       netip.Addr
	Frame     string
	// Link is the name of the client's link. It is empty if the node found none.
	Link string
	// Leases are the first leases of the reply: an address or, in DHCPv6, two addresses or prefixes.
	Leases [2]Lease
	// Payload is the UDP payload, exactly as received.
	Payload []byte
}

// Lease is an address or a delegated prefix in a reply. The zero Lease means none.
type Lease struct {
	Addr netip.Addr
	Bits uint8         // as in lease.Lease
	Time lease.Seconds // 0 if the address was only offered
}

// IsIPv6 reports whether m is a DHCPv6 message.
func (m *Message) IsIPv6() bool { return m.Dst.Is6() }

// The sizes of the parts of the envelope, which precedes the payload in the compact form.
const (
	addrLen     = 16
	leaseLen    = addrLen + 1 + 4
	envelopeLen = addrLen + 2 + addrLen + len(Message{}.Leases)*leaseLen + 1
	hardwareMax = 16
)

// appendCompact appends the compact form of the addresses, the leases and the payload of m.
func (m *Message) appendCompact(dst []byte) []byte {
	var room [envelopeLen + hardwareMax]byte
	b := binary.BigEndian.AppendUint16(appendAddr(room[:0], m.Src.Addr()), m.Src.Port())
	b = appendAddr(b, m.Dst)
	for _, l := range &m.Leases {
		b = binary.BigEndian.AppendUint32(append(appendAddr(b, l.Addr), l.Bits), uint32(l.Time))
	}
	hardware := m.Frame[:min(len(m.Frame), hardwareMax)]
	b = append(append(b, byte(len(hardware))), hardware...)
	return pack(pack(dst, b), m.Payload)
}

// expand sets the fields of m that appendCompact wrote, and reports whether compact is well formed. It reuses
// the memory of m.Payload.
func (m *Message) expand(compact []byte) bool {
	all, ok := unpack(m.Payload[:0], compact)
	if !ok || len(all) < envelopeLen || len(all) < envelopeLen+int(all[envelopeLen-1]) {
		return false
	}
	m.Src = netip.AddrPortFrom(addrAt(all), binary.BigEndian.Uint16(all[addrLen:]))
	m.Dst = addrAt(all[addrLen+2:])
	b := all[addrLen+2+addrLen:]
	for i := range m.Leases {
		m.Leases[i] = Lease{addrAt(b), b[addrLen], lease.Seconds(binary.BigEndian.Uint32(b[addrLen+1:]))}
		b = b[leaseLen:]
	}
	m.Frame = string(b[1:][:b[0]])
	m.Payload = append(all[:0], b[1:][b[0]:]...)
	return true
}

func appendAddr(b []byte, a netip.Addr) []byte {
	octets := a.As16()
	return append(b, octets[:]...)
}

// addrAt reads the address at the start of b. It is invalid if all octets are zero.
func addrAt(b []byte) netip.Addr {
	if a := netip.AddrFrom16([addrLen]byte(b)); !a.IsUnspecified() || a.Is4In6() {
		return a.Unmap()
	}
	return netip.Addr{}
}

// runMax is the maximum number of zeros in one run.
const runMax = 255

// pack appends b to dst, and replaces each run of zeros with one zero and the length of the run. Two thirds
// of a usual DHCPv4 message are zeros.
func pack(dst, b []byte) []byte {
	for {
		i := bytes.IndexByte(b, 0)
		if i < 0 {
			return append(dst, b...)
		}
		dst, b = append(dst, b[:i]...), b[i:]
		n, most := 1, min(len(b), runMax)
		for n+8 <= most && binary.LittleEndian.Uint64(b[n:]) == 0 {
			n += 8
		}
		for n < most && b[n] == 0 {
			n++
		}
		dst, b = append(dst, 0, byte(n)), b[n:]
	}
}

// unpack reverses pack. It returns false if b is malformed, or expands to more than any message.
func unpack(dst, b []byte) ([]byte, bool) {
	var zeros [runMax]byte
	const most = envelopeLen + hardwareMax + PayloadMax
	for len(dst) <= most {
		i := bytes.IndexByte(b, 0)
		if i < 0 {
			return append(dst, b...), len(dst)+len(b) <= most
		}
		if i+1 == len(b) {
			break
		}
		dst, b = append(append(dst, b[:i]...), zeros[:b[i+1]]...), b[i+2:]
	}
	return dst, false
}
