package ddns

import (
	"crypto/sha256"
	"encoding/binary"

	"port67/storage/lease"
)

// The identifier types and the only digest type (RFC 4701 §3.3, §3.4).
const (
	identifierHardware uint16 = 0
	identifierClientID uint16 = 1
	identifierDUID     uint16 = 2

	digestSHA256 = 1
)

// DHCID returns the data of the DHCID record that marks name as belonging to client (RFC 4701 §3.5). A DHCPv4
// client that sends its DUID gets the same DHCID as in DHCPv6 (RFC 4361 §4.2). A name reserved for a device
// that has never been seen gets the DHCID of the empty identifier.
func DHCID(client lease.Key, name string) string {
	kind, identifier := identifierClientID, client.Identifier()
	if duid := client.DUID(); duid != "" {
		kind, identifier = identifierDUID, []byte(duid)
	} else if client.IsHardware() {
		kind = identifierHardware
	}
	digest := sha256.Sum256(append(identifier, wire(name)...))
	out := append(binary.BigEndian.AppendUint16(nil, kind), digestSHA256)
	return string(append(out, digest[:]...))
}
