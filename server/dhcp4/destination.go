package dhcp4

import (
	"net/netip"
	"slices"

	"port67/server/dhcp"
)

// RFC 2131 §4.1 requires only a broadcast NAK, but NetworkManager, systemd-networkd and dhcpcd listen only on
// their own address while they renew. So the holder of the address also gets a copy at ciaddr (V4-026). Kea
// sends the NAK of any client to ciaddr, although the address may belong to another machine.

// The well-known ports (RFC 2131 §4.1).
const (
	ServerPort = 67
	ClientPort = 68
)

// hardwareEthernet is the htype of hardware that a raw frame can be addressed to.
const hardwareEthernet = 1

// Destination returns the destination of a reply (RFC 2131 §4.1, V4-020 … V4-030).
//
//	giaddr set      to the relay at giaddr, port 67, or the datagram's source port if option 82 asks so; to the
//	                datagram's source where the configuration says so
//	DHCPNAK         broadcast on the ingress link, with a copy for the holder of ciaddr; only to ciaddr,
//	                port 68, if ToCIAddr says so
//	ciaddr set      to ciaddr, port 68; at the client's hardware address if it is on the link, in a subnet in
//	                which this node has no address, for no route may lead there
//	broadcast bit   broadcast on the ingress link, port 68; likewise an OFFER of no address
//	otherwise       to yiaddr at the client's hardware address, port 68, without ARP
//
// giaddr and ciaddr are the fields of the reply, so the answer to a relayed INFORM goes straight to the
// client. If a client sends a ciaddr that the reply does not repeat (a REQUEST in the style of RFC 1541),
// reach decides which one applies.
func Destination(q *Query, m *Message, in *dhcp.Ingress) dhcp.Dest {
	if q.Type == 0 {
		return bootDestination(q, m, in)
	}
	d := dhcp.Dest{Source: source(m, in), Port: ClientPort}
	c := reach(q, m, in)
	switch {
	case !m.GIAddr.IsUnspecified() && q.Relayed():
		toRelay(&d, q, m, in)
	case m.Type == NAK && m.ToCIAddr:
		d.Kind, d.Addr = dhcp.DestRouted, q.CIAddr
	case m.Type == NAK:
		toAll(&d, in)
		d.Holder = holderOf(q, m)
	case unicast(c) && (onLink(in, c) || addressed(in) && !m.OnLink):
		d.Kind, d.Addr = dhcp.DestRouted, c
		if onLink(in, c) {
			d.IfIndex = in.IfIndex
		}
	case unicast(c) && m.HType == hardwareEthernet && m.HLen == 6:
		d.Kind, d.Addr, d.IfIndex, d.HW = dhcp.DestRaw, c, in.IfIndex, [6]byte(m.CHAddr[:6])
	case m.Flags&BroadcastFlag != 0 || m.AlwaysBroadcast || m.HType != hardwareEthernet || m.HLen != 6,
		m.YIAddr.IsUnspecified():
		toAll(&d, in)
	default:
		d.Kind, d.Addr, d.IfIndex = dhcp.DestRaw, m.YIAddr, in.IfIndex
		d.HW = [6]byte(m.CHAddr[:6])
		if q.Type == Discover && onLink(in, q.CIAddr) {
			d.Addr = q.CIAddr // V4-028: a discovering client may not answer ARP for it.
		}
	}
	return d
}

// reach returns the unicast address of a direct client, or 0.0.0.0 if it must be reached on its link.
func reach(q *Query, m *Message, in *dhcp.Ingress) netip.Addr {
	none := netip.IPv4Unspecified()
	switch {
	case !m.CIAddr.IsUnspecified():
		return m.CIAddr
	case q.Type == Inform && q.CIAddr.IsUnspecified():
		return in.Src.Addr() // V4-192
	case q.Type == Request && m.Type == ACK && addressed(in) && !onLink(in, q.CIAddr):
		return q.CIAddr // V4-125: it came through a router.
	}
	return none
}

// holderOf returns the client that gets a copy of the broadcast NAK m, or zero (V4-026). The copy goes to
// chaddr, because another machine may answer ARP for ciaddr.
func holderOf(q *Query, m *Message) dhcp.Neighbour {
	const groupBit = 1
	if !m.toHolder || m.HType != hardwareEthernet || m.HLen != 6 || m.CHAddr[0]&groupBit != 0 {
		return dhcp.Neighbour{}
	}
	return dhcp.Neighbour{Addr: q.CIAddr, HW: [6]byte(m.CHAddr[:6])}
}

// toAll sets d to a broadcast on the ingress link.
func toAll(d *dhcp.Dest, in *dhcp.Ingress) {
	d.Kind, d.Addr, d.IfIndex = dhcp.DestBroadcast, broadcastAddr, in.IfIndex
}

// source returns the IP source of a reply. For a unicast message it is the message's destination, because
// firewalls and some relay agents accept replies only from there. For a broadcast it is the server identifier
// if that is an address of this node, otherwise this node's address on the link (V4-029).
func source(m *Message, in *dhcp.Ingress) netip.Addr {
	switch {
	case addressed(in):
		return in.Dst
	case local(in, m.ServerID):
		return m.ServerID
	}
	return in.Own()
}

// local reports whether a is an address of this node, as far as the ingress shows.
func local(in *dhcp.Ingress, a netip.Addr) bool {
	if !unicast(a) {
		return false
	}
	if a == in.Own() || a == in.Dst {
		return true
	}
	return slices.ContainsFunc(in.Prefixes, func(p netip.Prefix) bool { return p.Addr() == a })
}

// onLink reports whether a belongs to the link on which the message arrived.
func onLink(in *dhcp.Ingress, a netip.Addr) bool {
	return unicast(a) && slices.ContainsFunc(in.Prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}
