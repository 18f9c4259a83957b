package delivery

import (
	"net/netip"

	"port67/server/dhcp"
)

// Origin identifies a relay agent or an interface without a look at the configuration. Nodes store it as
// JSON.
type Origin struct {
	Relay netip.Addr `json:",omitzero"` // invalid for clients on an interface of this node
	// Sender is the source address of a DHCPv6 relay agent. Relay is then the link address, which all agents
	// of a link may share.
	Sender    netip.Addr `json:",omitzero"`
	Selection netip.Addr `json:",omitzero"` // the address by which the message selects a link
	On        string     `json:",omitzero"` // the interface, if there is no relay agent
	IPv6      bool       `json:",omitzero"`
}

// OriginOf returns the origin of a message, and whether all servers should receive the message. A unicast
// from a client proves nothing about other nodes.
func OriginOf(in *dhcp.Ingress, g *dhcp.PacketSummary) (o Origin, toAll bool) {
	if g.Relay.IsValid() && !g.Relay.IsUnspecified() && !g.Relay.IsLinkLocalUnicast() {
		o = Origin{Relay: g.Relay, Selection: g.Selection, IPv6: in.Dst.Is6()}
		if o.IPv6 {
			o.Sender = in.Src.Addr().WithZone("")
		}
		return o, true
	}
	return Origin{On: in.Interface, IPv6: in.Dst.Is6()},
		in.Dst.IsMulticast() || in.Dst == netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// Kind says what has become of a reply.
type Kind uint8

// The kinds of reply.
const (
	Offer      Kind = iota
	Ack             // grants a lease
	NotSent         // the machine's firewall has refused the reply
	Unroutable      // the reply was not sent for another reason, which the routes may show
)

// Evidence is what the clients of one Origin show about the replies of this node. Package waiting finds it.
type Evidence struct {
	// Confirmed and Finished are as in Summary, or 0.
	Confirmed, Finished int64
	// Bypassed are the clients that have just been served by other nodes, after they ignored this node.
	Bypassed []Client
	// Stuck are all clients that keep asking although this node answers them.
	Stuck []Client
}

// Client is a client with its first and last message. A stuck client is expected to ask again before Ends.
type Client struct {
	Hash              uint32
	First, Last, Ends int64
	Known             bool // it has a lease
}
