package lease

import "strings"

// An InfiniBand address has 20 octets and does not fit into chaddr, so a port identifies itself in its client
// identifier or its DUID (RFC 4390 §2.1). Only the last 8 octets of the address, the GUID, never change.
//
// A GUID in the key hardware of a reservation is compiled as the client identifier 20:GUID. So it has the
// precedence, the other forms and the rules without a quorum of a client identifier. The rules for cards
// would not be safe, because they assume that every message shows the card in chaddr. A GUID in "hardware",
// the forms in chaddr and in DHCPv6, and the GUID as pkt.hardware need feature level 11.

// The lengths of a GUID, and of the link-layer address that ends with it (RFC 4391 §9.1.1).
const (
	GUIDLen       = 8
	InfiniBandLen = 20
)

// HTypeInfiniBand is the hardware type of InfiniBand.
const HTypeInfiniBand = 32

// The beginnings of the identifiers that end with a GUID.
const (
	typedID      = string(rune(HTypeInfiniBand))         // RFC 2132 §9.14
	mellanoxDUID = "\x00\x02\x00\x00\x02\xc9\x00"        // a DUID-EN
	mellanoxID   = "\xff\x00\x00\x00\x00" + mellanoxDUID // with IAID 0 (RFC 4361 §6.1)
	duidWithTime = "\x00\x01\x00" + typedID
	duidPlain    = "\x00\x03\x00" + typedID
	duidTimeLen  = 4
)

// GUIDKey returns the Key under which a reservation names the port with that GUID.
func GUIDKey(guid string) Key { return Key(kindClientID) + Key(typedID+guid) }

// MellanoxKey returns the Key that Mellanox's firmware and dhclient send for the port with that GUID.
func MellanoxKey(guid string) Key { return Key(kindClientID) + Key(mellanoxID+guid) }

// GUIDOf returns the GUID of the port from which a client sends, as raw octets, or "". chaddr is the client's
// hardware address, and may be empty. All cards of a machine send the same DUID, so a DUID counts only if the
// client shows no hardware address.
func GUIDOf(client Key, chaddr string) string {
	switch {
	case len(client) > 1 && client[0] == kindClientID && namesPort(string(client[1:])):
	case len(chaddr) == GUIDLen:
		return chaddr
	case chaddr != "" || !endsWithPort(client.DUID()):
		return ""
	}
	return string(client[len(client)-GUIDLen:])
}

// GUID returns the GUID of the port that holds l, or "".
func (l *Lease) GUID() string { return GUIDOf(l.Client, l.CHAddr) }

// IsCard reports whether card, which must not be empty, is the hardware address or the GUID of a client.
func IsCard(card string, client Key, chaddr string) bool {
	return card == chaddr || len(card) == GUIDLen && card == GUIDOf(client, chaddr)
}

// OtherPorts reports whether a and b are identifiers of different interfaces of one machine, which differ
// only in their IAID (RFC 4361 §6.1). The GUID in their DUID then does not tell from which port each is sent.
func OtherPorts(a, b Key) bool {
	return a != b && a.DUID() != "" && a.DUID() == b.DUID() && !namesPort(string(a[1:])) &&
		!namesPort(string(b[1:]))
}

// namesPort reports whether a client identifier is built from one port. A text that begins with a space also
// begins with the hardware type.
func namesPort(id string) bool {
	isBinary := func(r rune) bool { return r < ' ' || r > '~' }
	return hasAddress(id, typedID, 0) && strings.ContainsFunc(id, isBinary) ||
		len(id) == len(mellanoxID)+GUIDLen && strings.HasPrefix(id, mellanoxID)
}

// endsWithPort reports whether a DUID is built from a port.
func endsWithPort(duid string) bool {
	return hasAddress(duid, duidPlain, 0) || hasAddress(duid, duidWithTime, duidTimeLen) ||
		len(duid) == len(mellanoxDUID)+GUIDLen && strings.HasPrefix(duid, mellanoxDUID)
}

// hasAddress reports whether id consists of head, gap octets, and a GUID or a whole InfiniBand address.
func hasAddress(id, head string, gap int) bool {
	rest := len(id) - len(head) - gap
	return (rest == GUIDLen || rest == InfiniBandLen) && strings.HasPrefix(id, head)
}
