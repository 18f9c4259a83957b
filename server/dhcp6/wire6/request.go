package wire6

import (
	"net/netip"
	"slices"

	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

// Agent holds the identifiers that a relay agent adds to a message. Empty identifiers are omitted.
type Agent struct{ CircuitID, RemoteID, RelayID []byte }

// Forward wraps a client's message in a RELAY-FORW message from a link. hardware is the client's Ethernet
// address, and may be empty (RFC 6939).
func (a Agent) Forward(message []byte, link netip.Addr, hardware []byte) []byte {
	peer := netip.MustParseAddr("fe80::1")
	out := appendAddr(appendAddr([]byte{byte(dhcp6.RelayForward), 0}, link), peer)
	for _, o := range []struct {
		code         uint16
		before, data []byte
	}{
		{opt6.LinkLayer, []byte{0, 1}, hardware},
		{opt6.InterfaceID, nil, a.CircuitID},
		{opt6.RemoteID, make([]byte, 4), a.RemoteID}, // The enterprise number is ignored.
		{opt6.RelayID, nil, a.RelayID},
	} {
		if len(o.data) > 0 {
			out = AppendOption(out, o.code, slices.Concat(o.before, o.data))
		}
	}
	return AppendOption(out, opt6.RelayMessage, message)
}

// Rewrite returns a copy of a client's message, inside its relay messages. start replaces the first octets,
// which are the type and the transaction ID, and may continue with further options. Options in values get
// that value, or are removed if it is nil.
func Rewrite(b, start []byte, values map[uint16][]byte) []byte {
	relay := Relayed(b)
	header := headerLen
	if relay {
		header = relayHeaderLen
	}
	if len(b) < header {
		return b
	}
	out := append(make([]byte, 0, len(b)), b[:header]...)
	if !relay {
		out = append(out, start[copy(out, start):]...)
	}
	for code, data := range Options(b[header:]) {
		switch value, replaced := values[code]; {
		case relay && code == opt6.RelayMessage:
			data = Rewrite(data, start, values)
		case relay || !replaced:
		case value == nil:
			continue
		default:
			data = value
		}
		out = AppendOption(out, code, data)
	}
	return out
}
