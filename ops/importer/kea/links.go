package kea

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/config"
)

// agent is a relay agent listed by a subnet or a shared network, with its source position.
type agent struct {
	at   *node
	addr netip.Addr
}

// agentsOf returns the relay agents that n lists.
func (t *translator) agentsOf(n *node) []agent {
	relay := n.get("relay")
	list := []*node{relay.get("ip-address")}
	if many := relay.get("ip-addresses"); many != nil {
		list = many.items
	}
	var out []agent
	for _, i := range list {
		if i == nil {
			continue
		}
		if i.text == "" || i.text == "0.0.0.0" || i.text == "::" { // Kea writes these values for "not set".
			t.taken(i)
			continue
		}
		a, err := netip.ParseAddr(i.text)
		if err != nil || !t.fits(a) {
			t.omit(i, fmt.Sprintf("%q is not an %s address", i.text, t.version()), "correct the value")
			continue
		}
		out = append(out, agent{i, a})
	}
	return out
}

// link is a unit of Kea's subnet selection: a shared network or a standalone subnet.
type link struct {
	network *network // nil for a standalone subnet
	subnets []*subnet
	agents  []agent
	byPort  bool // the link was given a class that selects it by interface-id
}

// links creates shared networks where Kea selects a subnet by something other than an address in it: by the
// client's class, among several subnets behind one relay agent, or by a relay address outside the subnet.
func (t *translator) links() {
	list := t.linksOfFile()
	t.ports(list)
	for _, group := range grouped(list) {
		t.join(group)
	}
	around := t.draft.subnetsAround()
	foreign := make(map[netip.Addr]*network)
	for _, l := range list {
		for _, a := range l.agents {
			t.agent(l, a, around(a.addr), foreign)
		}
	}
}

// linksOfFile returns the links in the order in which Kea searches for a client's subnet: by subnet ID.
func (t *translator) linksOfFile() []*link {
	var out []*link
	ofNetwork := make(map[*network]*link)
	subnets := slices.Clone(t.draft.subnets)
	if !slices.ContainsFunc(subnets, func(s *subnet) bool { return s.id == 0 }) {
		slices.SortStableFunc(subnets, func(a, b *subnet) int { return int(a.id) - int(b.id) })
	}
	for _, s := range subnets {
		l := ofNetwork[s.network]
		if l == nil {
			l = &link{network: s.network}
			if s.network != nil {
				ofNetwork[s.network] = l
				l.agents = s.network.agents
			}
			out = append(out, l)
		}
		l.subnets = append(l.subnets, s)
		l.agents = append(slices.Clip(l.agents), s.agents...)
	}
	return out
}

// grouped returns the groups of standalone subnets that share a relay agent, among which Kea selects by
// client class. A group ends at the first unrestricted subnet, because Kea never looks further.
func grouped(list []*link) [][]*link {
	var out [][]*link
	done := make(map[*link]bool)
	byAgent := make(map[netip.Addr][]*link)
	var agents []netip.Addr
	for _, l := range list {
		if l.network != nil || l.byPort {
			continue
		}
		for _, a := range l.agents {
			if byAgent[a.addr] == nil {
				agents = append(agents, a.addr)
			}
			byAgent[a.addr] = append(byAgent[a.addr], l)
		}
	}
	for _, a := range agents {
		var group []*link
		for _, l := range byAgent[a] {
			if done[l] {
				continue
			}
			group = append(group, l)
			if len(l.subnets[0].classes) == 0 {
				break
			}
		}
		if len(group) < 2 {
			continue
		}
		for _, l := range group {
			done[l] = true
		}
		out = append(out, group)
	}
	return out
}

// join puts subnets into one shared network. Each subnet serves the clients that no earlier subnet serves.
func (t *translator) join(group []*link) {
	first := group[0].subnets[0]
	k := t.newNetwork(first)
	var before []string
	for _, l := range group {
		s := l.subnets[0]
		own := s.classes
		s.classes = slices.Concat(own, before)
		for _, name := range own {
			if !strings.HasPrefix(name, notPrefix) {
				before = appendOnce(before, notPrefix+name)
			}
		}
		t.toNetwork(s, k)
		l.network = k
	}
	t.remarkOn(first.at, first.at.element, "Kea selects the first subnet behind this relay agent that "+
		"admits the client's classes, so these subnets were combined into the shared network "+k.name)
}

// newNetwork adds a shared network to the draft, for a subnet that has none.
func (t *translator) newNetwork(s *subnet) *network {
	name := cleanName("net-" + strings.ReplaceAll(s.prefix.String(), "::/", "/"))
	taken := func(name string) bool {
		return slices.ContainsFunc(t.draft.networks, func(n *network) bool { return n.name == name })
	}
	k := &network{at: s.at, name: name}
	for i := 2; taken(k.name); i++ {
		k.name = fmt.Sprintf("%s-%d", name[:min(len(name), 56)], i)
	}
	t.draft.networks = append(t.draft.networks, k)
	return k
}

// toNetwork puts a subnet into a shared network. Client matching can only be set for the whole network.
func (t *translator) toNetwork(s *subnet, k *network) {
	s.network = k
	switch {
	case s.Identity == (config.Identity{}):
	case k.Identity == (config.Identity{}) || k.Identity == s.Identity:
		k.Identity = s.Identity
	default:
		t.omit(s.at.get("match-client-id"), "client matching can only be set for the whole shared network",
			"set identity.match in the shared network")
	}
	s.Identity = config.Identity{}
}

// agent makes sure that the clients of a relay agent are served from l. Here the agent's address determines
// the link, so an address outside all subnets becomes a subnet of the link, without a pool. foreign records
// these addresses.
func (t *translator) agent(l *link, a agent, around []*subnet, foreign map[netip.Addr]*network) {
	here := func(s *subnet) bool {
		return slices.Contains(l.subnets, s) || s.network != nil && s.network == l.network
	}
	switch {
	case slices.ContainsFunc(around, here):
		t.changed(a.at, "the address is inside the prefix, so it selects the subnet anyway",
			"to reject other relay agents, set relays: ["+a.addr.String()+"]")
	case len(around) > 0:
		t.omit(a.at, fmt.Sprintf(
			"the address is in %s, and clients are served from the link that contains their relay agent's address",
			around[0].prefix),
			"configure the relay agent to send link selection (RFC 3527), or give it an address in this subnet")
	case foreign[a.addr] != nil && foreign[a.addr] != l.network:
		t.omit(a.at, "Kea serves the clients of this relay agent from "+foreign[a.addr].name+
			", which lists the agent first", "")
	case foreign[a.addr] != nil:
		t.taken(a.at)
	default:
		if l.network == nil {
			l.network = t.newNetwork(l.subnets[0])
			t.toNetwork(l.subnets[0], l.network)
		}
		foreign[a.addr] = l.network
		t.draft.subnets = append(t.draft.subnets, &subnet{
			at: a.at, network: l.network, prefix: netip.PrefixFrom(a.addr, a.addr.BitLen()),
		})
		t.changed(a.at, "converted to a subnet without a pool in the shared network "+l.network.name+
			", so that the relay agent's clients are served from that network", "")
	}
}

// delegate makes sure that no IPv6 subnet overlaps a delegation pool. A Kea subnet is often the whole prefix
// of a site, including such pools. delegate also creates pools for reserved prefixes that have none.
func (t *translator) delegate() {
	t.poolReserved()
	var delegated, subnets []netip.Prefix
	for _, s := range t.draft.subnets {
		subnets = append(subnets, s.prefix)
		for _, p := range s.pools {
			if p.length > 0 {
				delegated = append(delegated, prefixOf(p))
			}
		}
	}
	slices.SortFunc(delegated, comparePrefixes)
	slices.SortFunc(subnets, comparePrefixes)
	for _, s := range slices.Clone(t.draft.subnets) {
		i, _ := slices.BinarySearchFunc(delegated, s.prefix, comparePrefixes)
		if i < len(delegated) && s.prefix.Contains(delegated[i].Addr()) && s.prefix.Bits() < linkBits {
			t.splitSubnet(s, blocksOf(s.prefix, delegated, subnets))
		}
	}
	t.excludeLinks()
	for _, o := range t.others {
		for _, s := range t.draft.subnets {
			t.excludePromise(s, o)
		}
	}
}

// poolReserved adds a pool for each reserved prefix outside all pools, because Kea needs no pool for it.
func (t *translator) poolReserved() {
	for _, s := range t.draft.subnets {
		for _, r := range s.reservations {
			in := func(p *pool) bool { return p.length > 0 && p.span.Contains(r.prefix.Addr()) }
			if !r.prefix.IsValid() || slices.ContainsFunc(s.pools, in) {
				continue
			}
			s.poolFor(t, r)
		}
	}
	t.poolGlobal()
}

// poolGlobal does the same for global reservations, if they apply on only one link.
func (t *translator) poolGlobal() {
	var on *subnet
	for _, s := range t.draft.subnets {
		switch {
		case !s.countsGlobal:
		case on != nil && (s.network == nil || s.network != on.network):
			return
		case on == nil:
			on = s
		}
	}
	for _, r := range t.draft.reservations {
		in := func(s *subnet) bool {
			return slices.ContainsFunc(s.pools, func(p *pool) bool {
				return p.length > 0 && p.span.Contains(r.prefix.Addr())
			})
		}
		if on != nil && r.prefix.IsValid() && !slices.ContainsFunc(t.draft.subnets, in) {
			on.poolFor(t, r)
		}
	}
}

// poolFor adds a pool that contains only a reserved prefix.
func (s *subnet) poolFor(t *translator, r *reservation) {
	hosts := func(p *pool) bool { return p.length == 0 && r.prefix.Contains(p.span.First) }
	around := r.prefix.Contains(s.prefix.Addr()) && r.prefix.Bits() <= s.prefix.Bits()
	if around || slices.ContainsFunc(s.pools, hosts) {
		t.omit(r.at.get("prefixes"), r.prefix.String()+" contains the addresses of the subnet",
			"reserve another prefix")
		r.prefix = netip.Prefix{}
		return
	}
	s.pools = append(s.pools, &pool{at: r.at, span: rangeOf(r.prefix), length: uint8(r.prefix.Bits()), host: r})
	t.remarkOn(r.at, r.at.element, r.prefix.String()+" is outside all pools, so a pool was created for it")
}

// blocksMax is the maximum number of subnets without addresses that a split adds.
const blocksMax = 64

// splitSubnet splits a subnet that contains delegated prefixes into the blocks around them, because routers
// and relay agents can be anywhere in the subnet. An address outside the blocks gets a subnet for its /64.
func (t *translator) splitSubnet(s *subnet, blocks []netip.Prefix) {
	whole := s.prefix
	var parts []*subnet
	part := func(a netip.Addr) *subnet {
		link := netip.PrefixFrom(a, linkBits).Masked()
		if i := slices.IndexFunc(blocks, func(b netip.Prefix) bool { return b.Contains(a) }); i >= 0 {
			link = blocks[i]
		}
		for _, p := range parts {
			if p.prefix == link {
				return p
			}
		}
		next := s
		if len(parts) > 0 {
			next = s.emptyCopy()
		}
		next.prefix = link
		parts = append(parts, next)
		return next
	}
	pools, reservations := s.pools, s.reservations
	s.pools, s.reservations = nil, nil
	for _, p := range pools {
		if p.length == 0 {
			to := part(p.span.First)
			to.pools = append(to.pools, p)
		}
	}
	for _, r := range reservations {
		if r.address.IsValid() && whole.Contains(r.address) {
			to := part(r.address)
			to.reservations = append(to.reservations, r)
		}
	}
	for _, r := range t.draft.reservations {
		if r.address.IsValid() && whole.Contains(r.address) {
			part(r.address)
		}
	}
	for _, a := range s.agents {
		if whole.Contains(a.addr) {
			part(a.addr)
		}
	}
	for _, b := range blocks[:min(len(blocks), blocksMax)] {
		part(b.Addr())
	}
	if len(blocks) > blocksMax {
		t.leftIn(s.at, s.at.element, "the delegated prefixes divide the subnet into too many parts, so relay "+
			"agents from "+blocks[blocksMax].Addr().String()+" on may be on an unknown link: list them in relays")
	}
	if len(parts) == 0 {
		part(whole.Addr())
	}
	for _, p := range pools {
		if p.length > 0 {
			s.pools = append(s.pools, p)
		}
	}
	for _, r := range reservations {
		if !r.address.IsValid() || !whole.Contains(r.address) {
			s.reservations = append(s.reservations, r)
		}
	}
	t.reportSplit(s, whole, parts)
}

// emptyCopy returns an empty subnet with the settings of s.
func (s *subnet) emptyCopy() *subnet {
	out := &subnet{
		settings: s.settings, global: s.global, countsGlobal: s.countsGlobal, at: s.at, network: s.network,
		iface: s.iface, classes: s.classes, allocation: s.allocation, relays: s.relays,
	}
	out.Options6, out.guarded = slices.Clone(s.Options6), slices.Clone(s.guarded)
	return out
}

// reportSplit puts the parts of a split subnet on one link, and reports the split.
func (t *translator) reportSplit(s *subnet, whole netip.Prefix, parts []*subnet) {
	if len(parts) > 1 && s.network == nil {
		k := t.newNetwork(s)
		s.network, k.settings = k, s.settings
		for _, p := range parts {
			p.settings = settings{}
		}
	}
	words := make([]string, len(parts))
	for i, p := range parts {
		words[i] = p.prefix.String()
		if p != s {
			p.network = s.network
			t.draft.subnets = append(t.draft.subnets, p)
		}
	}
	if id, ok := t.out.SubnetIDs[whole]; ok {
		delete(t.out.SubnetIDs, whole)
		t.out.SubnetIDs[s.prefix] = id
	}
	t.out.Report.Renote("prefix: "+whole.String(), "prefix: "+s.prefix.String())
	t.instead(s.at.get("subnet"), "converted to "+strings.Join(words, ", ")+
		" on one link, because a subnet cannot contain the prefixes that are delegated to routers")
}

// excludeLinks excludes subnets from the delegation pools that contain them.
func (t *translator) excludeLinks() {
	links := make([]netip.Prefix, len(t.draft.subnets))
	for i, s := range t.draft.subnets {
		links[i] = s.prefix
	}
	slices.SortFunc(links, comparePrefixes)
	for _, s := range t.draft.subnets {
		var pools []*pool
		for _, p := range s.pools {
			if p.length == 0 {
				pools = append(pools, p)
				continue
			}
			whole := prefixOf(p)
			i, _ := slices.BinarySearchFunc(links, whole, comparePrefixes)
			for ; i < len(links) && whole.Contains(links[i].Addr()); i++ {
				if links[i] != s.prefix {
					s.exclude = append(s.exclude, rangeOf(links[i]))
					t.remarkOn(p.at, p.at.element, "the subnet "+links[i].String()+" is inside the pool and was excluded")
				}
			}
			pools = append(pools, t.splitAround(s, p)...)
		}
		s.pools = pools
	}
}

// splitAround returns the delegation pool p, split into several pools around the prefix of s if p contains
// that prefix. An exclusion would not work, because it would also remove the addresses of s.
func (t *translator) splitAround(s *subnet, p *pool) []*pool {
	whole := prefixOf(p)
	if !whole.Contains(s.prefix.Addr()) || whole.Bits() > s.prefix.Bits() {
		return []*pool{p}
	}
	var out []*pool
	for bits := whole.Bits() + 1; bits <= min(s.prefix.Bits(), int(p.length)); bits++ {
		half := netip.PrefixFrom(s.prefix.Addr(), bits).Masked().Addr().As16()
		half[(bits-1)/8] ^= 0x80 >> ((bits - 1) % 8)
		part := *p
		part.span = rangeOf(netip.PrefixFrom(netip.AddrFrom16(half), bits))
		out = append(out, &part)
	}
	if len(out) == 0 {
		t.omit(p.at, "the subnet "+s.prefix.String()+" is inside the only prefix of the pool",
			"delegate from another prefix")
		return nil
	}
	slices.SortFunc(out, func(a, b *pool) int { return a.span.First.Compare(b.span.First) })
	t.remarkOn(p.at, p.at.element,
		fmt.Sprintf("split into %d pools around the subnet %s, which is inside the pool", len(out), s.prefix))
	return out
}

// excludePromise excludes the address or prefix of an omitted reservation from the pools of s.
func (t *translator) excludePromise(s *subnet, o omittedRange) {
	given := slices.ContainsFunc(s.pools, func(p *pool) bool {
		return p.span.Contains(o.First) && p.span.Contains(o.Last)
	})
	if given && !s.reserved(o.First) && !slices.Contains(s.exclude, o.AddrRange) {
		s.exclude = append(s.exclude, o.AddrRange)
		t.remarkOn(o.at, o.at.element, o.String()+" was excluded from the pools because it was reserved")
	}
}
