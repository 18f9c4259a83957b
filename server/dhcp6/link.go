package dhcp6

import (
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/option/opt6"
)

// A client that asks only for options needs no subnet, so it gets the global options, as from Kea. If none of
// them is requested, the node sends nothing, because an empty reply could displace the reply of the link's
// real server. A SOLICIT gets no answer either: clients ignore an ADVERTISE without addresses, and the
// outcome unknown_link shows the missing subnet. A link address that is in no subnet never falls back to the
// interface, because the client is on another link and could not use the address.

// locate finds the client's link (RFC 9915 §13.1) from the relay agent nearest to the client, or from the
// ingress interface. It returns an outcome if no link is found, otherwise 0.
func (c *chooser) locate() outcome.Outcome {
	relayed := len(c.query.Relays) > 0
	at, says := c.query.linkAddress()
	near := c.byInterfaceID(at)
	switch {
	case len(near) > 0:
	case says:
		near = c.around(at)
	case relayed && !c.ingress.Src.Addr().IsLinkLocalUnicast(): // V6-022
		// The relay agent may send from another link than its clients'. Their subnet then lists it under
		// relays.
		near = append(slices.Clone(c.Config.BehindRelay(c.ingress.Src.Addr())), c.around(c.ingress.Src.Addr())...)
		switch {
		case len(near) > 0:
		case c.ingress.Dst.IsLinkLocalMulticast(): // The relay agent is on the link of the interface.
			near = c.onInterface()
		default:
			near = slices.Clone(c.Config.OnInterface(c.ingress.Interface))
		}
	case c.Private: // The client may be behind a router.
		if near = c.around(c.ingress.Src.Addr()); len(near) == 0 {
			near = c.onInterface()
		}
	default: // Also behind a switch that adds relay options but does not route (RFC 6221).
		near = c.onInterface()
	}
	near = slices.DeleteFunc(near, func(s *config.CompiledSubnet) bool {
		return s == nil || s.Delegates || !s.Prefix.Addr().Is6()
	})
	if len(near) == 0 {
		return outcome.UnknownLink
	}
	c.subnet = c.among(near)
	c.link = c.subnet.Link
	if says && !c.admitsRelay(c.subnet, at) {
		return outcome.UnknownRelay
	}
	return 0
}

// byInterfaceID returns the subnets that list the interface ID nearest to the client, and that admit the
// relay agent, whose link address is at (V6-024).
func (c *chooser) byInterfaceID(at netip.Addr) []*config.CompiledSubnet {
	for _, r := range slices.Backward(c.query.Relays) {
		if id, ok := r.Option(opt6.InterfaceID); ok {
			return slices.DeleteFunc(slices.Clone(c.Config.WithInterfaceID(id)), func(s *config.CompiledSubnet) bool {
				return !c.admitsRelay(s, at)
			})
		}
	}
	return nil
}

// admitsRelay reports whether the relay agent with the link address at may forward messages for s.
func (c *chooser) admitsRelay(s *config.CompiledSubnet, at netip.Addr) bool {
	return len(s.Relays) == 0 || slices.Contains(s.Relays, at) || slices.Contains(s.Relays, c.ingress.Src.Addr())
}

// linkAddress returns the link address from the relay agent nearest to the client that supplies one (V6-021).
func (q *Query) linkAddress() (netip.Addr, bool) {
	for i := len(q.Relays) - 1; i >= 0; i-- {
		if a := q.Relays[i].Link; !a.IsUnspecified() && !a.IsLinkLocalUnicast() {
			return a, true
		}
	}
	return netip.Addr{}, false
}

// RelayAddress returns the address under which operators know the relay agent of q: the nearest global link
// address, or else src, the source of the datagram. The result is invalid if q was not relayed.
func (q *Query) RelayAddress(src netip.Addr) netip.Addr {
	if len(q.Relays) == 0 {
		return netip.Addr{}
	}
	for i := len(q.Relays) - 1; i >= 0; i-- {
		if a := q.Relays[i].Link; a.IsGlobalUnicast() {
			return a
		}
	}
	return src
}

// around returns the candidate subnets for clients of the relay agent with address a, most likely first.
func (c *chooser) around(a netip.Addr) []*config.CompiledSubnet {
	var out []*config.CompiledSubnet
	if s, ok := c.Config.SubnetOf(a); ok {
		out = append(out, s)
	}
	return append(out, c.Config.BehindRelay(a)...)
}

// onInterface returns the candidate subnets for clients on the ingress interface: subnets that name the
// interface, those of its addresses, and those that share a link with the IPv4 subnets of its addresses.
func (c *chooser) onInterface() []*config.CompiledSubnet {
	out := slices.Clone(c.Config.OnInterface(c.ingress.Interface))
	for _, p := range c.ingress.Prefixes6 {
		if s, ok := c.Config.SubnetOf(p.Addr()); ok {
			out = append(out, s)
		}
	}
	for _, p := range c.ingress.Prefixes {
		if s, ok := c.Config.SubnetOf(p.Addr()); ok {
			out = append(out, s)
		}
	}
	for _, s := range out {
		if s.Prefix.Addr().Is4() && s.Link.Twin != nil {
			out = append(out, s.Link.Twin.Subnets...)
		}
	}
	return out
}

// among chooses the client's subnet from candidates that may be on different links: one on whose link the
// client is expected, otherwise the first that is open to the client, otherwise the first.
func (c *chooser) among(near []*config.CompiledSubnet) *config.CompiledSubnet {
	if !slices.ContainsFunc(near, func(s *config.CompiledSubnet) bool { return s.Link != near[0].Link }) {
		return near[0]
	}
	var open *config.CompiledSubnet
	for _, s := range near {
		there := *c
		there.link, there.subnet = s.Link, s
		there.classify()
		if !s.Open(there.Classes) {
			continue
		}
		if _, reserved := there.reservation(); reserved || c.query.names(s.Link) {
			return s
		}
		if open == nil {
			open = s
		}
	}
	if open != nil {
		return open
	}
	return near[0]
}

// names reports whether the client names an address or a prefix of the link.
func (q *Query) names(link *config.Link) bool {
	return slices.ContainsFunc(q.IAs, func(ia IA) bool {
		return slices.ContainsFunc(ia.Leases, func(l Lease) bool { return link.Contains(l.Addr) })
	})
}
