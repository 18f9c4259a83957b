package wire6

import (
	"encoding/binary"
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

// Peek returns the kind and purpose of the client's message in b, and reads only the relay messages around
// it. The type is 0 if there is no such message. Peek lets callers choose what to drop before they pay for
// Parse.
func Peek(b []byte) (dhcp.Kind, dhcp.Purpose) {
	for level := 0; Relayed(b) && level < relaysMax; level++ {
		b = peel(b).message
	}
	return kindOf(b)
}

// Look returns a summary of b: the client's DUID, the relay agent's link-address, and the interface-id as the
// circuit. A relay agent without a link-address is a switch between the client and a router or this node
// (RFC 6221). It counts as part of the link, so on its own it leaves the relay address at ::. Malformed parts
// are treated as absent.
func Look(b []byte) dhcp.PacketSummary {
	g := dhcp.PacketSummary{Relay: netip.IPv6Unspecified()}
	for level := 0; Relayed(b) && level < relaysMax; level++ {
		r := peel(b)
		if r.link.IsValid() && !r.link.IsUnspecified() {
			g.Relay = r.link
		}
		if len(r.circuit) > 0 {
			g.Circuit = r.circuit
		}
		if len(r.hardware) > 0 {
			g.Hardware = r.hardware
		}
		b = r.message
	}
	g.Kind, g.Purpose = kindOf(b)
	if len(b) < headerLen || Relayed(b) {
		return g
	}
	g.XID = binary.BigEndian.Uint32(b) & 0xffffff
	for rest := b[headerLen:]; len(rest) > 0; {
		o, behind, ok := cut(rest)
		if !ok {
			break
		}
		if o.Code == opt6.ClientID {
			g.Client = o.Data
			break
		}
		rest = behind
	}
	return g
}

// Relayed reports whether b comes from a relay agent.
func Relayed(b []byte) bool { return len(b) > 0 && dhcp6.MessageType(b[0]) == dhcp6.RelayForward }

// Unwrap returns the reply that is inside the RELAY-REPL messages of b, or b if there are none. It returns
// nil if a RELAY-REPL contains no message.
func Unwrap(b []byte) []byte {
	if len(b) < relayHeaderLen || dhcp6.MessageType(b[0]) != dhcp6.RelayReply {
		return b
	}
	for code, data := range Options(b[relayHeaderLen:]) {
		if code == opt6.RelayMessage {
			return Unwrap(data)
		}
	}
	return nil
}

// layer holds the parts of one relay message that Look uses.
type layer struct {
	link              netip.Addr
	circuit, hardware []byte
	message           []byte // nil if there is none
}

// peel reads a RELAY-FORW message up to its first malformed option.
func peel(b []byte) (r layer) {
	if len(b) < relayHeaderLen {
		return r
	}
	r.link = netip.AddrFrom16([16]byte(b[2:]))
	for rest := b[relayHeaderLen:]; len(rest) > 0; {
		o, behind, ok := cut(rest)
		if !ok {
			break
		}
		switch o.Code {
		case opt6.RelayMessage:
			r.message = o.Data
		case opt6.InterfaceID:
			r.circuit = o.Data
		case opt6.LinkLayer:
			if len(o.Data) > 2 { // The first two octets are the hardware type.
				r.hardware = o.Data[2:]
			}
		}
		rest = behind
	}
	return r
}

// kindOf returns the kind and the purpose of a client's message.
func kindOf(b []byte) (dhcp.Kind, dhcp.Purpose) {
	kind := dhcp.Kind{Family: dhcp.DHCPv6}
	if len(b) < headerLen || Relayed(b) {
		return kind, dhcp.Other
	}
	t := dhcp6.MessageType(b[0])
	kind = t.Kind()
	switch t {
	case dhcp6.Solicit:
		return kind, dhcp.Discover
	case dhcp6.Request, dhcp6.Confirm:
		return kind, dhcp.Request
	case dhcp6.Renew, dhcp6.Rebind:
		return kind, dhcp.Renew
	case dhcp6.Release, dhcp6.Decline:
		return kind, dhcp.GiveBack
	}
	return kind, dhcp.Other
}
