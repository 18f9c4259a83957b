package rehearsal

import (
	"cmp"
	"context"
	"net/netip"

	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/explain"
	"port67/storage/config"
	"port67/storage/lease"
)

// Description is the first message of a client, in either protocol, without the client's link.
type Description struct {
	// Inform is set if the client asks only for settings, and BOOTP if it does not use DHCP.
	Inform, BOOTP bool
	Hardware      []byte
	DUID          []byte
	IAID          uint32
	Delegation    bool // the client also asks for a prefix
	// Options are the client's own options, without those of the exchange.
	Options []Option
	// Asked is the address or prefix that the client would like to have. With Inform, the client has it.
	Asked Lease
	// The message is relayed if any of these fields is set, or if the subnet lists relay agents.
	Relay                        netip.Addr
	CircuitID, RemoteID, RelayID []byte
}

// MessageOf returns the message that the described client sends on the link of sub.
func (s *Stage) MessageOf(d *Description, sub *config.CompiledSubnet) Message {
	a, relay := sub.Prefix.Addr(), d.Relay
	if !relay.IsValid() && len(d.CircuitID)+len(d.RemoteID)+len(d.RelayID)+len(sub.Relays) > 0 {
		relay = relayOf(s.View().Config(), a.Next())
	}
	m := s.FirstMessage(Client{Hardware: d.Hardware}, a)
	port := uint16(67)
	if a.Is4() {
		m.Payload = d.encode4(relay, m.Ingress.Local.Next())
	} else {
		m.Payload, port = d.encode6(relay), 547
	}
	if relay.IsValid() {
		m.Ingress.Src = netip.AddrPortFrom(relay, port)
	}
	return m
}

// encode4 returns the DHCPv4 message. own is the address of a client that informs, unless d has one.
func (d *Description) encode4(relay, own netip.Addr) []byte {
	q := dhcp4.Query{HType: 1, HLen: uint8(min(len(d.Hardware), 16)), GIAddr: relay}
	copy(q.CHAddr[:], d.Hardware)
	if relay.IsValid() {
		q.Hops = 1
	}
	for _, o := range d.Options {
		q.Options.Append(uint8(o.Code), o.Data)
	}
	info := d.RelayInfo()
	switch {
	case d.BOOTP:
		return encodeQuery(&q, 0, info, netip.Addr{})
	case d.Inform:
		return encodeQuery(&q, dhcp4.Inform, info, cmp.Or(d.Asked.Addr, own))
	}
	return encodeQuery(&q, dhcp4.Discover, info, d.Asked.Addr)
}

// encode6 returns the DHCPv6 message (RFC 9915 §8, §9, §21).
func (d *Description) encode6(relay netip.Addr) []byte {
	addresses := dhcp6.ReplyIA{Kind: dhcp6.IANA, IAID: d.IAID}
	prefixes := dhcp6.ReplyIA{Kind: dhcp6.IAPD, IAID: d.IAID}
	asked := []dhcp6.Lease{{Addr: d.Asked.Addr, Bits: d.Asked.Bits}}
	if d.Asked.Bits > 0 {
		prefixes.Leases = asked
	} else if d.Asked.Addr.IsValid() {
		addresses.Leases = asked
	}
	m := dhcp6.Message{Type: dhcp6.Solicit, XID: 1, ClientID: d.DUID}
	switch {
	case d.Inform:
		m.Type = dhcp6.InformationRequest
	case d.Delegation:
		m.IAs = []dhcp6.ReplyIA{addresses, prefixes}
	default:
		m.IAs = []dhcp6.ReplyIA{addresses}
	}
	for _, o := range d.Options {
		m.Options = append(m.Options, dhcp6.Option(o))
	}
	b := wire6.Encode(&m, nil)
	if !relay.IsValid() {
		return b
	}
	return wire6.Agent(d.agent()).Forward(b, relay, d.Hardware)
}

// DUIDOf returns the DUID-LL for an Ethernet address or a GUID (RFC 9915 §11.4).
func DUIDOf(hardware []byte) []byte {
	if len(hardware) == lease.GUIDLen {
		return append([]byte{0, 3, 0, lease.HTypeInfiniBand}, hardware...)
	}
	return append([]byte{0, 3, 0, 1}, hardware...)
}

// RelayInfo returns option 82 of the described client. It may be empty.
func (d *Description) RelayInfo() []byte { return d.agent().Info() }

func (d *Description) agent() wire4.Agent {
	return wire4.Agent{CircuitID: d.CircuitID, RemoteID: d.RemoteID, RelayID: d.RelayID}
}

// Trial is the answer that a message would get, with its reasons.
type Trial struct {
	Answer
	Classes     []string
	Reservation *config.CompiledReservation // nil if the client has none on its link
	// Explanation gives the reason for the outcome.
	Explanation *explain.Explanation
}

// Try returns the answer that m would get now. Unlike Play it changes nothing, not even the open offers.
func (s *Stage) Try(m *Message) Trial {
	var t Trial
	if m.IsIPv6() {
		x := s.server.Explain6(context.Background(), s.datagram(m))
		t.Explanation, t.Classes = &x.Explanation, x.Decision.Classes
		if x.Decision.Link() != nil {
			t.Reservation, _ = x.Decision.Reservation()
		}
	} else {
		x := s.server.Explain4(context.Background(), s.datagram(m))
		t.Explanation, t.Classes, t.Reservation = x, x.Trace.Decision.Classes, x.Trace.Reservation
	}
	if t.Explanation.Payload != nil {
		t.Answer, _ = ParseAnswer(t.Explanation.Payload, m.IsIPv6()) // The server's own replies are well-formed.
	}
	t.IPv6, t.Outcome = m.IsIPv6(), t.Explanation.Outcome
	return t
}
