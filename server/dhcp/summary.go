package dhcp

import "net/netip"

// Purpose is the intent of a client's message, independent of the protocol.
type Purpose uint8

// The purposes. Other is a message that asks for something else, or cannot be read.
const (
	Other    Purpose = iota
	Discover         // the client looks for a server
	Request          // the client asks for an address that it was offered, or had before
	Renew            // the client asks to keep the address that it uses
	GiveBack         // the client releases or declines its address
	Ask              // a leasequery, which does not come from a client
)

// PacketSummary summarizes a message for code that must choose what to drop before it can afford a full
// parse. Its slices point into the message, and are empty for missing fields.
type PacketSummary struct {
	Kind     Kind
	Purpose  Purpose
	Relay    netip.Addr // 0.0.0.0 if there is no relay agent
	Client   []byte     // the client identifier, or the hardware address if there is none
	Hardware []byte
	Circuit  []byte // the client's place, as reported by the relay agent
	// Selection is the address by which a DHCPv4 message selects its link (RFC 3527, RFC 3011), if it does.
	Selection netip.Addr
	XID       uint32 // the transaction ID
}
