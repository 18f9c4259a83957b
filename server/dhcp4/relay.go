package dhcp4

import (
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Option 82 selects links and classes, but any host can write it. Trust depends on giaddr alone, because the
// source address can belong to another interface or a NAT, and is just as easy to forge. The node removes an
// untrusted option 82 before any decision, so link, classes, lease and reply cannot disagree. It still
// honours the source port (RFC 8357), which says nothing about the client.
//
// Both switches of a pair may relay each message, and override the server identifier with their own
// addresses. The node answers the copy of a REQUEST that comes through the switch that the client names,
// because the other copy has another option 82.
//
// Exceptions for single agents are listed by address and not per subnet, because they apply to all links of
// an agent, and to replies about an unknown link.
//
// A renewal with another option 82 than the stored one goes through the log. So an agent that puts counters
// or times into the option causes one entry per renewal.

// The sub-options of option 82 that only this package acts on.
const (
	raiFlags      = 10 // RFC 5010
	raiServerID   = 11 // RFC 5107
	raiSourcePort = 19 // RFC 8357

	raiServerIDCisco = 152 // like 11; without a value it is a different sub-option (RFC 6607)
)

// relayUnicast is the flag of a relay that received the message by unicast (RFC 5010).
const relayUnicast = 0x80

// heedRelayAgent looks up the settings for the message's relay agent, and removes option 82 if its sender is
// not trusted. It returns an outcome if the message must be dropped, otherwise 0.
func (c *chooser) heedRelayAgent() outcome.Outcome {
	giaddr := netip.IPv4Unspecified()
	if c.query.Relayed() {
		giaddr = c.query.GIAddr
		if len(c.Config.Config.Relays) > 0 {
			c.relay = c.Config.Relay(giaddr, c.ingress.Src.Addr())
		}
	}
	_, says := c.query.Options.Get(opt4.RelayInfo)
	if !says && giaddr.IsUnspecified() {
		return 0
	}
	switch c.Config.RelayInfoFrom(giaddr) {
	case config.RelayTake:
		return 0
	case config.RelayDrop:
		if giaddr.IsUnspecified() {
			return outcome.RelayInfoAlone // W-045
		}
		return outcome.UntrustedRelay
	}
	if says {
		plain := *c.query
		plain.Options = c.query.Options.without(opt4.RelayInfo)
		c.query, c.Irregular = &plain, outcome.DistrustedRelayInfo
	}
	return 0
}

// missesSelection reports whether a relayed message got no answer, with the outcome o, because relay-trust
// has removed its link selection. giaddr is then not an address on the client's link, so a subnet or a pool
// for giaddr would be the wrong remedy. received is the message with its option 82.
func (c *chooser) missesSelection(received *Query, o outcome.Outcome) bool {
	misplaced := o == outcome.UnknownLink || o == outcome.UnknownRelay || o == outcome.NoOpenPool
	if !misplaced || c.Irregular != outcome.DistrustedRelayInfo || !received.Relayed() {
		return false
	}
	selection, selected := c.linkSelection(received)
	if s, known := c.Config.SubnetOf(selection); selected && known {
		return s.Link != c.place.link
	}
	return selected
}

// returnsRelayInfo reports whether option 82 goes back to the relay agent (RFC 3046 §2.2).
func (s *Sender) returnsRelayInfo() bool {
	return s.relay == nil || s.relay.ReturnRelayInfo == nil || *s.relay.ReturnRelayInfo
}

// linkSelection returns the subnet that the relay agent selects in q (RFC 3527), if it is allowed to.
func (c *chooser) linkSelection(q *Query) (netip.Addr, bool) {
	if r := c.relay; r != nil && r.LinkSelection != nil && !*r.LinkSelection {
		return netip.Addr{}, false
	}
	return q.relayAddr(lease.SubOptionLinkSelection)
}

// toRelay addresses a reply to the relay agent: to giaddr and port 67, unless RFC 8357 or the configuration
// says otherwise (W-046).
func toRelay(d *dhcp.Dest, q *Query, m *Message, in *dhcp.Ingress) {
	d.Kind, d.Addr, d.Port = dhcp.DestRouted, q.GIAddr, q.relayPort(in)
	if m.ToRelaySource && unicast(in.Src.Addr()) {
		d.Addr = in.Src.Addr()
	}
	if m.ToRelayPort && in.Src.Port() != 0 {
		d.Port = in.Src.Port()
	}
}

// relayOption returns a sub-option of option 82 and whether it was there.
func (q *Query) relayOption(code uint8) ([]byte, bool) {
	b, _ := q.Options.Get(opt4.RelayInfo)
	return lease.RelayOption(b, code)
}

// relayBroken reports whether option 82 is truncated or has a sub-option with an invalid length.
func (q *Query) relayBroken() bool {
	b, _ := q.Options.Get(opt4.RelayInfo)
	for len(b) >= 2 && len(b) >= 2+int(b[1]) {
		isAddress := b[0] == lease.SubOptionLinkSelection || b[0] == raiServerID
		if isAddress && b[1] != 4 || b[0] == raiFlags && b[1] == 0 {
			return true
		}
		b = b[2+int(b[1]):]
	}
	return len(b) > 0
}

// relayAddr returns the address in a sub-option of option 82, or in Cisco's equivalent of that sub-option.
func (q *Query) relayAddr(code uint8) (netip.Addr, bool) {
	b, ok := q.relayOption(code)
	if !ok && code == lease.SubOptionLinkSelection {
		b, _ = q.relayOption(lease.SubOptionLinkSelectionCisco)
	} else if !ok && code == raiServerID {
		b, _ = q.relayOption(raiServerIDCisco)
	}
	return addrOf(b)
}

// ServerOverride returns the server identifier that the relay agent asks the server to use (RFC 5107).
func (q *Query) ServerOverride() (netip.Addr, bool) { return q.relayAddr(raiServerID) }

// relayPort returns the port that the relay agent listens on: its source port if sub-option 19 is present
// (V4-021, RFC 8357 §5.1), otherwise 67. The value of the sub-option is ignored.
func (q *Query) relayPort(in *dhcp.Ingress) uint16 {
	if _, ok := q.relayOption(raiSourcePort); ok && in.Src.Port() != 0 {
		return in.Src.Port()
	}
	return ServerPort
}

// heardByUnicast reports whether the relay agent says that the client sent its message by unicast. The flags
// may be longer than one octet, but only the first is defined (RFC 5010 §5).
func (q *Query) heardByUnicast() bool {
	b, _ := q.relayOption(raiFlags)
	return len(b) > 0 && b[0]&relayUnicast != 0
}
