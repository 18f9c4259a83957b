package rehearsal

import (
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// Message is a client's message, and how it arrives.
type Message struct {
	Time    time.Time // the zero Time leaves the clock as it is
	Payload []byte
	// Ingress needs at least Src and Dst. For a client without a relay agent, use Stage.Attach.
	Ingress dhcp.Ingress
	// Server is the server identifier in the message, in raw octets, if the Stage stands in for that server.
	// If it is empty, a message that names a foreign server gets no answer.
	Server string
	// Assumed is the subnet or address from which the message arrives, if that is only one of the possibilities
	// (Entrances).
	Assumed netip.Prefix
}

// IsIPv6 reports whether m is a DHCPv6 message.
func (m *Message) IsIPv6() bool { return m.Ingress.Dst.Is6() }

// Attach makes m arrive on an interface on the link of address a. If a is in no subnet, the link is unknown.
func (s *Stage) Attach(m *Message, a netip.Addr) {
	in, own := &m.Ingress, netip.PrefixFrom(a, a.BitLen())
	in.IfIndex, in.MTU = 1, 1500
	if sub, ok := s.View().Config().SubnetOf(a); ok {
		sub = sub.Home()
		own = netip.PrefixFrom(sub.Prefix.Addr().Next(), sub.Prefix.Bits())
		if !own.Masked().Contains(sub.Prefix.Addr()) {
			own = sub.Prefix
		}
		if len(sub.Interfaces) > 0 {
			in.Interface = sub.Interfaces[0]
		}
	}
	if a.Is4() {
		in.Local, in.Prefixes = own.Addr(), []netip.Prefix{own}
	} else {
		in.Prefixes6 = []netip.Prefix{own}
	}
}

// Client describes a client of which no message is known.
type Client struct {
	// Key is the client's identity. For DHCPv6 it is the key of an IA.
	Key       lease.Key
	Hardware  []byte // an Ethernet address; may be empty
	RelayInfo []byte // option 82; may be empty
}

// FirstMessage returns the DISCOVER or SOLICIT with which c asks for address a, on the link of a.
func (s *Stage) FirstMessage(c Client, a netip.Addr) Message {
	if a.Is4() {
		q := dhcp4.Query{HType: 1, HLen: uint8(min(len(c.Hardware), 16)), Cookie: true}
		copy(q.CHAddr[:], c.Hardware)
		if id := c.Key.Identifier(); len(id) > 0 && !c.Key.IsHardware() {
			q.Options.Append(opt4.ClientID, id)
		}
		return s.discover(&q, c.RelayInfo, a)
	}
	ia := dhcp6.ReplyIA{Kind: dhcp6.IANA}
	if ia.IAID, _ = c.Key.IAID(); c.Key.IsForPrefixes() {
		ia.Kind = dhcp6.IAPD
	}
	solicit := dhcp6.Message{Type: dhcp6.Solicit, XID: 1, ClientID: []byte(c.Key.DUID())}
	solicit.IAs = []dhcp6.ReplyIA{ia}
	m := Message{Payload: wire6.Encode(&solicit, nil), Ingress: dhcp.Ingress{
		Src: netip.MustParseAddrPort("[fe80::1]:546"), Dst: netip.MustParseAddr("ff02::1:2"),
		Hardware: string(c.Hardware),
	}}
	s.Attach(&m, a)
	return m
}

// StartOver returns the DISCOVER or SOLICIT that the sender of m sends after it has lost address a. A BOOTP
// request stays as it is.
func (s *Stage) StartOver(m *Message, a netip.Addr) Message {
	out := Message{Payload: m.Payload, Ingress: m.Ingress, Assumed: m.Assumed}
	if m.IsIPv6() {
		without := map[uint16][]byte{opt6.ServerID: nil, opt6.RapidCommit: nil}
		out.Payload = wire6.Rewrite(m.Payload, []byte{byte(dhcp6.Solicit)}, without)
		return out
	}
	q := &s.parser.v4
	if err := wire4.ParseInto(q, m.Payload); err != nil || q.Type == 0 {
		return out
	}
	info, _ := q.Options.Get(opt4.RelayInfo)
	if q.Relayed() || q.CIAddr.IsUnspecified() {
		out.Payload = encodeQuery(q, dhcp4.Discover, info, a)
		return out
	}
	if l, ok := s.View().Lease(a); ok && len(info) == 0 { // A renewal bypasses the relay agent.
		info = []byte(l.RelayInfo)
	}
	return s.discover(q, info, a)
}

// discover returns the DISCOVER of the client q on the link of a. It has a relay agent only if info needs
// one.
func (s *Stage) discover(q *dhcp4.Query, info []byte, a netip.Addr) Message {
	m := Message{Ingress: dhcp.Ingress{
		Src: netip.AddrPortFrom(netip.IPv4Unspecified(), 68), Dst: netip.AddrFrom4([4]byte{255, 255, 255, 255}),
	}}
	s.Attach(&m, a)
	if q.GIAddr = netip.IPv4Unspecified(); len(info) > 0 {
		q.GIAddr = relayOf(s.View().Config(), m.Ingress.Local)
		m.Ingress.Src = netip.AddrPortFrom(q.GIAddr, 67)
	}
	m.Payload = encodeQuery(q, dhcp4.Discover, info, a)
	return m
}

// relayOf returns a relay agent that may serve the subnet of a.
func relayOf(c *config.Compiled, a netip.Addr) netip.Addr {
	if sub, ok := c.SubnetOf(a); ok && len(sub.Relays) > 0 {
		return sub.Relays[0]
	}
	return a
}

// encodeQuery returns a message of type t, or a BOOTP request if t is 0, with the header and the other
// options of q. a is the address that the client requests or, in an INFORM or a renewal, has; it may be
// invalid. The client has been trying for long, so that min-secs does not delay the answer.
func encodeQuery(q *dhcp4.Query, t dhcp4.MessageType, info []byte, a netip.Addr) []byte {
	out := dhcp4.Query{
		HType: q.HType, HLen: q.HLen, Hops: q.Hops, XID: q.XID + 1, Secs: 0xffff, Flags: q.Flags,
		GIAddr: q.GIAddr, CHAddr: q.CHAddr,
	}
	if t != 0 {
		out.Options.Append(opt4.MessageType, []byte{byte(t)})
	}
	if t == dhcp4.Inform || t == dhcp4.Request && q.CIAddr == a {
		out.CIAddr = a
	} else if a.IsValid() {
		out.Options.Append(opt4.RequestedAddress, a.AsSlice())
	}
	omitted := []uint8{opt4.RequestedAddress, opt4.MessageType, opt4.ServerID, opt4.RapidCommit, opt4.RelayInfo}
	for _, o := range q.Options.All() {
		if !slices.Contains(omitted, o.Code) {
			out.Options.Append(o.Code, o.Data)
		}
	}
	if len(info) > 0 {
		out.Options.Append(opt4.RelayInfo, info)
	}
	return wire4.EncodeRequest(&out)
}
