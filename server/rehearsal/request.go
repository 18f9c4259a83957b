package rehearsal

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// This file builds the messages of clients that do not really send them. explain, device, config diff,
// rehearse and check --expect all use it, so that they describe the same client to the server.

// RelayHeader6 is the length of the header of a DHCPv6 relay message (RFC 9915 §9).
const RelayHeader6 = 34

// Encode4 returns a BOOTREQUEST with the options of q, and with the header fields that a client or a relay
// agent sets (RFC 2131 §2). Invalid addresses become 0.0.0.0. q.Type is ignored: the type is an option.
func Encode4(q *dhcp4.Query) []byte {
	b := make([]byte, 240, 480)
	b[0], b[1], b[2], b[3] = 1, q.HType, q.HLen, q.Hops
	binary.BigEndian.PutUint32(b[4:], q.XID)
	binary.BigEndian.PutUint16(b[8:], q.Secs)
	binary.BigEndian.PutUint16(b[10:], q.Flags)
	copy(b[12:], q.CIAddr.AsSlice())
	copy(b[24:], q.GIAddr.AsSlice())
	copy(b[28:], q.CHAddr[:])
	copy(b[236:], []byte{99, 130, 83, 99})
	for _, o := range q.Options.All() {
		b = Append4(b, o.Code, o.Data)
	}
	return append(b, 255)
}

// Append4 appends a DHCPv4 option, in several parts if it is long (RFC 3396 §5).
func Append4(b []byte, code uint8, data []byte) []byte {
	for ; len(data) > 255; data = data[255:] {
		b = append(append(b, code, 255), data[:255]...)
	}
	return append(append(b, code, byte(len(data))), data...)
}

// Agent holds the identifiers that a relay agent adds to a message. Empty ones are omitted.
type Agent struct{ CircuitID, RemoteID, RelayID []byte }

// Info4 returns the value of option 82 (RFC 3046, RFC 6925).
func (a Agent) Info4() (info []byte) {
	for i, data := range [][]byte{a.CircuitID, a.RemoteID, a.RelayID} {
		if len(data) > 0 {
			info = Append4(info, []uint8{lease.SubOptionCircuitID, lease.SubOptionRemoteID, 12}[i], data)
		}
	}
	return info
}

// Forward6 wraps a client's message in a Relay-forward message from a link. hardware may be empty (RFC 6939).
func (a Agent) Forward6(message []byte, link netip.Addr, hardware []byte) []byte {
	peer := netip.MustParseAddr("fe80::1")
	out := slices.Concat([]byte{byte(dhcp6.RelayForward), 0}, link.AsSlice(), peer.AsSlice())
	for _, o := range []struct {
		code         uint16
		before, data []byte
	}{
		{79, []byte{0, 1}, hardware},
		{18, nil, a.CircuitID},
		{37, make([]byte, 4), a.RemoteID}, // The enterprise number is ignored.
		{53, nil, a.RelayID},
	} {
		if len(o.data) > 0 {
			out = wire6.AppendOption(out, o.code, append(o.before, o.data...))
		}
	}
	return wire6.AppendOption(out, opt6.RelayMessage, message)
}

// Cut6 splits the first option off b. It returns false if b has no whole option.
func Cut6(b []byte) (code uint16, data, rest []byte, ok bool) {
	if len(b) < 4 {
		return 0, nil, nil, false
	}
	end := 4 + int(binary.BigEndian.Uint16(b[2:]))
	if end > len(b) {
		return 0, nil, nil, false
	}
	return binary.BigEndian.Uint16(b), b[4:end], b[end:], true
}

// Rewrite6 returns a copy of a client's message, inside its relay messages. start replaces the first octets,
// which are the type and the transaction ID, and may continue with further options. Options in values get
// that value, or are removed if it is nil.
func Rewrite6(b, start []byte, values map[uint16][]byte) []byte {
	header, relay := 4, len(b) > 0 && dhcp6.MessageType(b[0]) == dhcp6.RelayForward
	if relay {
		header = RelayHeader6
	}
	if len(b) < header {
		return b
	}
	out := append(make([]byte, 0, len(b)), b[:header]...)
	if !relay {
		out = append(out, start[copy(out, start):]...)
	}
	for code, data, rest, ok := Cut6(b[header:]); ok; code, data, rest, ok = Cut6(rest) {
		switch value, replaced := values[code]; {
		case relay && code == opt6.RelayMessage:
			data = Rewrite6(data, start, values)
		case relay || !replaced:
		case value == nil:
			continue
		default:
			data = value
		}
		out = wire6.AppendOption(out, code, data)
	}
	return out
}
