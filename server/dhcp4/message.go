package dhcp4

import "net/netip"

// Message is a reply. Options are in the order in which they are sent. wire4.Encode fits them into the
// client's size limit, overloads sname and file if that is allowed and necessary, and adds only padding.
type Message struct {
	Type                           MessageType // 0 for BOOTP; also in Options as 53
	HType, HLen, Hops              uint8
	XID                            uint32
	Secs, Flags                    uint16
	CIAddr, YIAddr, SIAddr, GIAddr netip.Addr
	CHAddr                         [16]byte
	SName, File                    string
	Options                        []ReplyOption
	// Vend replaces the options if there are none. It has at most 64 octets.
	Vend []byte
	// MaxSize is the largest IP datagram that the client accepts, with headers (RFC 2132 §9.10): at least
	// 576.
	MaxSize int
	// MinSize is the smallest IP datagram that the client accepts, with headers (W-036). Shorter ones are
	// padded.
	MinSize int
	// NoOverload forbids options in sname and file (V4-036).
	NoOverload bool

	// ServerID is the server identifier, also in Options as 54.
	ServerID netip.Addr
	// OnLink is true if the client's subnet names the ingress interface. The client is then reached on that
	// interface, even if this node has no address in the subnet.
	OnLink bool
	// ToCIAddr sends a NAK to the client's ciaddr, because a broadcast would not reach the client (V4-151).
	ToCIAddr bool
	// ToRelaySource and ToRelayPort send a reply for a relay agent to the source address and the source port
	// of its message (W-046).
	ToRelaySource, ToRelayPort bool
	// AlwaysBroadcast is true if a direct client is known not to receive unicast replies (W-003).
	AlwaysBroadcast bool

	// toHolder is true for a NAK to a client that renews or rebinds its own lease (V4-026).
	toHolder bool
}

// ReplyOption is an option of a reply. If the datagram is full, options with the highest Rank are dropped
// first, and those with RankKeep never (V4-037). Option 82 does not count towards MaxSize (RFC 3046 §2.2).
type ReplyOption struct {
	Code uint8
	Rank uint16
	Data []byte
}

// RankKeep is the rank of an option that is never dropped.
const RankKeep uint16 = 0
