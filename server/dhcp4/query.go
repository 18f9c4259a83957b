// Package dhcp4 decides how to handle DHCPv4 and BOOTP messages: what a client's message means, which command
// is proposed to the cluster, and the content and destination of the reply (RFC 2131, RFC 951, RFC 1542).
//
// Decide makes a Decision on this node's copy of the state: silence, an Answer, or a Proposal to the cluster.
// Reply builds the message from the Decision and the cluster's result. Both dispatch on the message type.
//
//	decision.go                      what a Decision is
//	decide.go                        the steps that all messages share
//	query.go client.go               a client's message, and what it says of the client
//	link.go relay.go                 the client's link, and whether its relay agent is trusted
//	responder.go                     which node answers first
//	noquorum.go                      the answers of a node that has no quorum
//	holdback.go                      the short answers that a node without a quorum leaves to others
//	discover.go without.go           which address is offered, or what is sent instead
//	search.go                        the addresses that are passed over, because they are in use
//	probe.go controls.go             which address is probed first, and whose an answer is
//	request.go deny.go               REQUEST, and when a client gets a NAK
//	leaving.go                       DECLINE, RELEASE and INFORM
//	bootp.go                         BOOTP requests and replies
//	forcerenew.go                    DHCPFORCERENEW, and its authentication
//	reply.go message.go              the reply and its fields
//	options.go fqdn.go effective.go  its options, and the settings that they come from
//	timers.go                        its T1 and T2
//	template.go                      the values for its templates
//	destination.go                   its destination
//	trace.go                         the record of how a decision was made
//
// This package is pure.
package dhcp4

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/server/dhcp"
)

// MessageType is the value of option 53 (RFC 2132 §9.6). 0 is a BOOTP message.
type MessageType uint8

// The message types.
const (
	Discover MessageType = 1
	OfferMsg MessageType = 2
	Request  MessageType = 3
	Decline  MessageType = 4
	ACK      MessageType = 5
	NAK      MessageType = 6
	Release  MessageType = 7
	Inform   MessageType = 8

	ForceRenew MessageType = ForceRenewType // sent by the server to clients

	LeaseQuery      MessageType = 10 // this and the next three: RFC 4388 §6.1
	LeaseUnassigned MessageType = 11
	LeaseUnknown    MessageType = 12
	LeaseActive     MessageType = 13
	BulkLeaseQuery  MessageType = 14 // RFC 6926 §6.2.1
	LeaseQueryDone  MessageType = 15

	ActiveLeaseQuery MessageType = 16 // this and the next two: RFC 7724
	LeaseQueryStatus MessageType = 17
	TLS              MessageType = 18
)

// Kind returns the kind of an exchange that begins with a message of type t.
func (t MessageType) Kind() dhcp.Kind { return dhcp.Kind{Type: uint8(t)} }

// Purpose returns the purpose of a message of type t. bound is true if the client already has its address.
func (t MessageType) Purpose(bound bool) dhcp.Purpose {
	switch t {
	case Discover:
		return dhcp.Discover
	case Request:
		if bound {
			return dhcp.Renew
		}
		return dhcp.Request
	case Release, Decline:
		return dhcp.GiveBack
	case LeaseQuery:
		return dhcp.Ask
	}
	return dhcp.Other
}

// typeWords holds the names of the message types, by number. It never changes.
var typeWords = [...]string{
	"BOOTP", "DISCOVER", "OFFER", "REQUEST", "DECLINE", "ACK", "NAK", "RELEASE", "INFORM", "FORCERENEW",
	"LEASEQUERY", "LEASEUNASSIGNED", "LEASEUNKNOWN", "LEASEACTIVE", "BULKLEASEQUERY", "LEASEQUERYDONE",
	"ACTIVELEASEQUERY", "LEASEQUERYSTATUS", "TLS",
}

// Word returns the type as the RFCs write it; BOOTP for 0.
func (t MessageType) Word() string {
	if int(t) < len(typeWords) {
		return typeWords[t]
	}
	return fmt.Sprintf("type %d", uint8(t))
}

// BroadcastFlag is the B bit of the flags field (RFC 2131 §2).
const BroadcastFlag uint16 = 0x8000

// Query is a parsed message from a client or a relay agent. Option fragments are concatenated (RFC 3396),
// including overloaded ones (RFC 2131 §4.1). wire4.Parse creates it and keeps no reference to the datagram.
type Query struct {
	HType, HLen, Hops              uint8
	XID                            uint32
	Secs, Flags                    uint16
	CIAddr, YIAddr, SIAddr, GIAddr netip.Addr // never invalid; 0.0.0.0 when unset
	CHAddr                         [16]byte
	SName, File                    []byte // up to the first NUL; empty if the field carried options
	Cookie                         bool   // the magic cookie is present
	Type                           MessageType
	Options                        Options
	// Size is the length of the message in octets.
	Size int
	// Vend is the used part of the vendor area of a message without the magic cookie (RFC 951 §3).
	Vend []byte
	// Broken counts options that were cut off or malformed and therefore ignored (V4-015, V4-016).
	Broken int
}

// Options are the options of a message by code.
type Options struct {
	at   [256]uint8 // index into list plus one
	list []Option
}

// Option is one option with its value; Code 0 and 255 do not occur.
type Option struct {
	Code uint8
	Data []byte
}

// Get returns the value of an option and whether the option is present, even with length zero.
func (o *Options) Get(code uint8) ([]byte, bool) {
	if i := o.at[code]; i != 0 {
		return o.list[i-1].Data, true
	}
	return nil, false
}

// Append adds a fragment to the value of an option, in order of appearance (RFC 3396 §7). It retains data but
// never writes past its end. A value grows like any slice, so a thousand fragments do not cause a thousand
// copies.
func (o *Options) Append(code uint8, data []byte) {
	if i := o.at[code]; i != 0 {
		o.list[i-1].Data = append(o.list[i-1].Data, data...)
		return
	}
	o.list = append(o.list, Option{code, slices.Clip(data)})
	o.at[code] = uint8(len(o.list))
}

// Clear removes all options and keeps the memory for reuse.
func (o *Options) Clear() { o.at, o.list = [256]uint8{}, o.list[:0] }

// Grow allocates room for n more options, so that Append seldom needs to allocate.
func (o *Options) Grow(n int) { o.list = slices.Grow(o.list, n) }

// Remove deletes an option and preserves the order of the others.
func (o *Options) Remove(code uint8) {
	i := o.at[code]
	if i == 0 {
		return
	}
	o.list = slices.Delete(o.list, int(i)-1, int(i))
	o.at[code] = 0
	for j := int(i) - 1; j < len(o.list); j++ {
		o.at[o.list[j].Code] = uint8(j + 1)
	}
}

// without returns a copy of the options without option code.
func (o *Options) without(code uint8) Options {
	out := *o
	out.list = slices.Clone(o.list)
	out.Remove(code)
	return out
}

// All returns the options in order of first appearance. The caller must not modify them.
func (o *Options) All() []Option { return o.list }
