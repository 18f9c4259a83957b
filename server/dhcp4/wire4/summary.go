package wire4

import (
	"bytes"
	"encoding/binary"
	"iter"
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Look returns a summary of b. It makes one pass over the options field, ignores overloaded fields, and
// treats malformed options as absent. For a datagram that is not a BOOTP message, only Relay is set, to
// 0.0.0.0.
func Look(b []byte) dhcp.PacketSummary {
	g := dhcp.PacketSummary{Relay: GIAddr(b)}
	if len(b) < headerLen {
		return g
	}
	g.XID = binary.BigEndian.Uint32(b[xidAt:])
	g.Hardware = CHAddr(b)
	g.Client = g.Hardware
	for code, data := range plainOptions(b) {
		switch code {
		case opt4.MessageType:
			if len(data) == 1 {
				t := dhcp4.MessageType(data[0])
				g.Kind, g.Purpose = t.Kind(), t.Purpose(bound(b))
			}
		case opt4.ClientID:
			if len(data) >= dhcp4.ClientIDLenMin {
				g.Client = data
			}
		case opt4.RelayInfo:
			g.Circuit, _ = lease.RelayOption(data, lease.SubOptionCircuitID)
			if link, _ := lease.RelayOption(data, lease.SubOptionLinkSelection); len(link) == 4 {
				g.Selection = netip.AddrFrom4([4]byte(link))
			}
		case opt4.SubnetSelection:
			if len(data) == 4 && !g.Selection.IsValid() {
				g.Selection = netip.AddrFrom4([4]byte(data))
			}
		}
	}
	return g
}

// Skim reads the header, the message type and the identifiers of client and server into q, which is valid
// while b is unchanged. It returns false if b is not a DHCP request, or if only ParseInto can find these
// options, because one of them is split (RFC 3396) or may be in another field (RFC 2132 §9.3).
func Skim(q *dhcp4.Query, b []byte) bool {
	if parseHeader(q, b, bootRequest) != nil {
		return false
	}
	for code, data := range plainOptions(b) {
		if code != opt4.MessageType && code != opt4.ServerID && code != opt4.ClientID && code != opt4.Overload {
			continue
		}
		if _, split := q.Options.Get(code); split || code == opt4.Overload {
			return false
		}
		q.Options.Append(code, data)
	}
	if t, _ := q.Options.Get(opt4.MessageType); len(t) == 1 {
		q.Type = dhcp4.MessageType(t[0])
	}
	return q.Type != 0
}

// plainOptions returns the options in the options field of b, up to the first malformed one. b must contain a
// complete header.
func plainOptions(b []byte) iter.Seq2[uint8, []byte] {
	return func(yield func(uint8, []byte) bool) {
		rest, ok := bytes.CutPrefix(b[headerLen:], []byte(magicCookie))
		for ok && len(rest) >= 2 {
			if rest[0] == opt4.Pad {
				rest = rest[1:]
				continue
			}
			n := 2 + int(rest[1])
			if rest[0] == opt4.End || n > len(rest) || !yield(rest[0], rest[2:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// bound reports whether the client of b already has an address (ciaddr).
func bound(b []byte) bool { return [4]byte(b[ciAddrAt:]) != [4]byte{} }

// GIAddr returns the address of the relay agent in b, or 0.0.0.0 if there is none.
func GIAddr(b []byte) netip.Addr {
	if len(b) < headerLen {
		return netip.IPv4Unspecified()
	}
	return netip.AddrFrom4([4]byte(b[giAddrAt:]))
}

// CHAddr returns the client's hardware address as a slice of b. It is empty if there is none.
func CHAddr(b []byte) []byte {
	if len(b) < headerLen {
		return nil
	}
	return b[chAddrAt : chAddrAt+min(int(b[hLenAt]), 16)]
}
