package dhcp4

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// The node names the link in its command, so the log needs no knowledge of interfaces. For the same reason,
// subnets that share an interface or a relay agent do not merge into one link. Merging would also make
// classes select pools instead of subnets.
//
// A giaddr inside a subnet selects that subnet, even if another subnet lists it in "relays". Many sites list
// such an agent only for link selection, so Kea's opposite order would move their clients.
//
// Classes are evaluated per candidate link, because "known" depends on the link.
//
// On an interface, the subnet of the client's reservation or requested address comes first. All subnets there
// share one wire, so the client's address is still valid. Behind a relay agent the subnets may be on
// different wires, so a client that has moved gets a NAK.

// clientLink is a client's link, as determined from its message. The zero value is a link without a subnet.
type clientLink struct {
	link   *config.Link
	subnet *config.CompiledSubnet
	by     LinkBy
}

// LinkBy is the source from which a client's link was determined (V4-112).
type LinkBy uint8

// The sources, in order of precedence.
const (
	ByLinkSelection   LinkBy = iota + 1 // sub-option 5 of the relay agent information (RFC 3527)
	BySubnetSelection                   // option 118 (RFC 3011)
	ByGIAddr
	ByAddress // the address that the client has
	ByInterface
)

// find determines the client's link from the first of these that is present, even if no subnet matches it:
// the relay agent's link selection (RFC 3527), the client's subnet selection (RFC 3011), giaddr, the address
// has, and the ingress interface (V4-112). has is valid only if the client's address is known to work.
func (c *chooser) find(has netip.Addr) (clientLink, outcome.Outcome) {
	q, compiled := c.query, c.Config
	var p clientLink
	var ok bool
	selection, selected := c.linkSelection(q)
	wanted, wants := q.addr(opt4.SubnetSelection)
	switch {
	case selected:
		p.subnet, ok = compiled.SubnetOf(selection)
		p.by = ByLinkSelection
	case wants:
		p.subnet, ok = compiled.SubnetOf(wanted)
		p.by = BySubnetSelection
	case q.Relayed():
		p.subnet, ok = c.among(c.behindRelay(), false)
		p.by = ByGIAddr
	case has.IsValid():
		p.subnet, ok = compiled.SubnetOf(has)
		p.by = ByAddress
	default:
		p.subnet, ok = c.among(c.onInterface(), true)
		p.by = ByInterface
	}
	if !ok {
		return clientLink{by: p.by}, outcome.UnknownLink
	}
	if (selected || wants || q.Relayed()) && !mayRelay(p.subnet, q, has) {
		return clientLink{by: p.by}, outcome.UnknownRelay
	}
	p.link = p.subnet.Link
	return p, 0
}

// behindRelay returns the candidate subnets for clients of the message's relay agent, most likely first: the
// subnet that contains giaddr, if it allows this agent, then the subnets that list the agent.
func (c *chooser) behindRelay() []*config.CompiledSubnet {
	named := c.Config.BehindRelay(c.query.GIAddr)
	around, ok := c.Config.SubnetOf(c.query.GIAddr)
	if !ok || len(named) > 0 && !mayRelay(around, c.query, netip.Addr{}) {
		return named
	}
	return append(append(c.near[:0], around), named...)
}

// onInterface returns the candidate subnets for clients on the ingress interface, most likely first: subnets
// that name the interface, the subnet of the node's preferred address on it, then those of its other
// addresses.
func (c *chooser) onInterface() []*config.CompiledSubnet {
	out := c.near[:0]
	for _, s := range c.Config.OnInterface(c.ingress.Interface) {
		if s.Prefix.Addr().Is4() {
			out = append(out, s)
		}
	}
	if s, ok := c.Config.SubnetOf(c.ingress.Local); ok {
		out = append(out, s)
	}
	for _, p := range c.ingress.Prefixes {
		if s, ok := c.Config.SubnetOf(p.Addr()); ok && p.Addr() != c.ingress.Local {
			out = append(out, s)
		}
	}
	return out
}

// among chooses the client's subnet from candidates that may be on different links: the first that is open to
// its classes, otherwise the first. reached is true for the subnets of an interface; a link on which the
// client is expected is then preferred. Classes such as known and unknown can differ from link to link.
func (c *chooser) among(list []*config.CompiledSubnet, reached bool) (*config.CompiledSubnet, bool) {
	if len(list) == 0 {
		return nil, false
	}
	if !slices.ContainsFunc(list, func(s *config.CompiledSubnet) bool { return s.Link != list[0].Link }) {
		return list[0], true
	}
	var found *config.CompiledSubnet
	for _, s := range list {
		there := c.classified(clientLink{link: s.Link, subnet: s})
		open := slices.ContainsFunc(s.Link.Subnets, func(s *config.CompiledSubnet) bool {
			return s.Open(there.Classes)
		})
		if open && reached && there.expected() {
			return s, true
		}
		if open && found == nil {
			found = s
		}
	}
	return cmp.Or(found, list[0]), true
}

// expected reports whether the client has a reserved address on its assumed link, or names an address of that
// link as its own.
func (s *Sender) expected() bool {
	l := s.place.link
	if r, ok := s.reservation(l); ok && r.Address.IsValid() && r.Subnet.Link == l {
		return true
	}
	if !s.query.CIAddr.IsUnspecified() {
		return l.Contains(s.query.CIAddr)
	}
	asked, ok := s.query.addr(opt4.RequestedAddress)
	return ok && l.Contains(asked)
}

// mayRelay reports whether a message for subnet s arrived by a permitted route: if s lists relay agents,
// through one of them. A direct message that selects s by an option is permitted only if the client's address
// is in s, as in a renewal (RFC 2131 §4.4.5). Otherwise the options could bypass the list.
func mayRelay(s *config.CompiledSubnet, q *Query, has netip.Addr) bool {
	if len(s.Relays) == 0 {
		return true
	}
	if !q.Relayed() {
		return has.IsValid() && s.Prefix.Contains(has)
	}
	return slices.Contains(s.Relays, q.GIAddr)
}

// sharing returns the subnet whose shared server identifier applies: the place's subnet, else another subnet
// of its link. It returns nil if there is none.
func (p *clientLink) sharing() *config.CompiledSubnet {
	if p.link == nil {
		return nil
	}
	if p.subnet.SharedIdentifier().IsValid() {
		return p.subnet
	}
	for _, s := range p.link.Subnets {
		if s.SharedIdentifier().IsValid() {
			return s
		}
	}
	return nil
}
