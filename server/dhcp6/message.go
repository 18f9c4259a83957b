// Package dhcp6 decides how to handle DHCPv6 messages: what a client's message means, which command is
// proposed to the cluster, and the content of the reply (RFC 9915). Package wire6 parses and encodes
// messages.
//
// Decide makes a Decision on this node's copy of the state. MakeReply builds the message from the Decision
// and the cluster's result.
//
//	decision.go decide.go           what a Decision is, and the steps that all messages share
//	query.go client.go link.go      a client's message, its identity, and its link
//	solicit.go renew.go leaving.go  the decision about each IA
//	holdback.go                     the short answers that a node without a quorum leaves to others
//	reply.go options.go message.go  the reply
//	template.go                     the values for its templates
//	scratch.go                      reusable memory for a Decision and its reply
//
// This package is pure.
package dhcp6

import (
	"fmt"
	"net/netip"

	"port67/server/dhcp"
)

// MessageType is the first octet of a message (RFC 9915 §7.3).
type MessageType uint8

// The message types.
const (
	Solicit            MessageType = 1
	Advertise          MessageType = 2
	Request            MessageType = 3
	Confirm            MessageType = 4
	Renew              MessageType = 5
	Rebind             MessageType = 6
	Reply              MessageType = 7
	Release            MessageType = 8
	Decline            MessageType = 9
	Reconfigure        MessageType = 10
	InformationRequest MessageType = 11
	RelayForward       MessageType = 12
	RelayReply         MessageType = 13
)

// typeWords holds the names of the message types, by number. It never changes.
var typeWords = [...]string{
	"", "SOLICIT", "ADVERTISE", "REQUEST", "CONFIRM", "RENEW", "REBIND", "REPLY", "RELEASE", "DECLINE",
	"RECONFIGURE", "INFORMATION-REQUEST", "RELAY-FORW", "RELAY-REPL",
}

// Kind returns the kind of an exchange that begins with a message of type t.
func (t MessageType) Kind() dhcp.Kind {
	return dhcp.Kind{Family: dhcp.DHCPv6, Type: uint8(t)}
}

// Word returns the type as the RFCs write it.
func (t MessageType) Word() string {
	if t > 0 && int(t) < len(typeWords) {
		return typeWords[t]
	}
	return fmt.Sprintf("type %d", uint8(t))
}

// Kind is the type of an identity association (IA). Its values are the codes of the two options.
type Kind uint8

// The kinds of IA. IA_TA is obsolete, and ignored (V6-012).
const (
	IANA Kind = 3  // addresses of a host
	IAPD Kind = 25 // prefixes that a router delegates further
)

// StatusCode is the result for an IA or a whole message (RFC 9915 §21.13).
type StatusCode uint16

// The status codes.
const (
	Success       StatusCode = 0
	UnspecFail    StatusCode = 1
	NoAddrsAvail  StatusCode = 2
	NoBinding     StatusCode = 3
	NotOnLink     StatusCode = 4
	UseMulticast  StatusCode = 5
	NoPrefixAvail StatusCode = 6
)

// Forever is the infinite lifetime (RFC 9915 §7.7).
const Forever uint32 = 0xffffffff

// Lease is an address or a prefix in an IA, with the requested or granted lifetimes in seconds.
type Lease struct {
	Addr      netip.Addr
	Bits      uint8 // the length of a delegated prefix; 0 for an address, or for a prefix of any length
	Preferred uint32
	Valid     uint32
	// Excluded is the value of option 67: the part of a delegated prefix that is used for the router's uplink
	// (RFC 6603 §4.2). Only replies have it.
	Excluded []byte
}

// Message is a reply. wire6.Encode writes its fields in this order, and wraps the result for the relay agents
// that the client's message came through.
type Message struct {
	Type     MessageType
	XID      uint32
	ClientID []byte // nil if the client sent none
	ServerID []byte
	Status   Status
	IAs      []ReplyIA
	Options  []Option
	Relays   []ReplyRelay // the one nearest to this server first
}

// Status is a status code with a human-readable text. The zero Status means success and is not sent.
type Status struct {
	Code StatusCode
	Text string
}

// ReplyIA is the reply for one IA of a client. T1 and T2 are in seconds.
type ReplyIA struct {
	Kind   Kind
	IAID   uint32
	T1, T2 uint32
	Leases []Lease
	Status Status
}

// ReplyRelay is one level of a RELAY-REPL message. Its fields and Options are copies of what the relay agent
// sent (V6-090, V6-091).
type ReplyRelay struct {
	Hops    uint8
	Link    netip.Addr
	Peer    netip.Addr
	Options []Option
}
