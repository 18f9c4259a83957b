package dhcp

import "net/netip"

// Ingress describes how a datagram reached this node.
type Ingress struct {
	IfIndex   int
	Interface string
	Src       netip.AddrPort
	Dst       netip.Addr // 255.255.255.255, or an address of ours
	// Local is our address on the interface, the server identifier for direct clients; it may be invalid.
	Local netip.Addr
	// Elsewhere is our address for clients on an interface that has no address; it may be invalid.
	Elsewhere netip.Addr
	MTU       int            // the largest unfragmented datagram on the interface; 0 if unknown
	Prefixes  []netip.Prefix // our IPv4 addresses on the interface, with their prefix lengths
	Loopback  []netip.Addr   // our addresses on no link, such as an anycast address of all nodes
	Prefixes6 []netip.Prefix // like Prefixes for IPv6, without link-local addresses
	// Hardware is the datagram's Ethernet source address in raw octets, or empty if unknown. Only DHCPv6
	// needs it, because a DHCPv4 message contains the hardware address.
	Hardware string
	// Neighbour is set if the sender is on the link, and its Ethernet address is certain.
	Neighbour Neighbour
	VRF       int // index of the interface's VRF device; 0 for the default VRF
	// UnicastOnly is true if only messages that are addressed to this node are served on the interface.
	UnicastOnly bool
}

// Neighbour is a host on the link of an interface.
type Neighbour struct {
	Addr netip.Addr
	HW   [6]byte
}

// Back completes the destination of a reply to a message that arrived as in describes. The reply stays in the
// VRF of the message, and needs no ARP or neighbour discovery if it goes to the Neighbour.
func (in *Ingress) Back(to Dest) Dest {
	to.VRF = in.VRF
	if to.Kind == DestRouted && to.Addr == in.Neighbour.Addr {
		to.HW, to.IfIndex = in.Neighbour.HW, in.IfIndex
	}
	return to
}

// Own returns this node's address for direct clients, preferably an address on their link.
func (in *Ingress) Own() netip.Addr {
	if in.Local.IsValid() {
		return in.Local
	}
	return in.Elsewhere
}

// Dest is the destination of a reply (V4-020 … V4-030).
type Dest struct {
	Kind   DestKind
	Addr   netip.Addr // IP destination
	Port   uint16
	HW     [6]byte    // the client's Ethernet address; optional for DestRouted
	Source netip.Addr // IP source: an address of this node
	// IfIndex is the ingress interface, on which a direct reply is sent. If it is 0, the routing table
	// decides.
	IfIndex int
	// VRF is the index of the VRF device whose routing table applies. If it is 0, the VRF of Source applies.
	VRF int
	// Holder also gets a DestBroadcast, in a frame to its two addresses (V4-026). It is usually zero.
	Holder Neighbour
}

// DestKind is the method by which a reply is sent.
type DestKind uint8

// The kinds of destination.
const (
	// DestRouted is a routed UDP datagram to a relay agent, or to a client that already has its address.
	DestRouted DestKind = 1
	// DestRaw is a frame to the client's hardware address, without ARP; where no raw frame can be sent it
	// becomes DestBroadcast (RFC 2131 §4.1).
	DestRaw DestKind = 2
	// DestBroadcast is a frame to 255.255.255.255 and ff:ff:ff:ff:ff:ff.
	DestBroadcast DestKind = 3
)
