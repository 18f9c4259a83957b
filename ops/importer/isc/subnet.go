package isc

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// subnet is a subnet with its prefix.
type subnet struct {
	*scope
	prefix netip.Prefix
	times  times // the effective lease times
	used   bool  // the subnet has ranges or fixed addresses
}

// subnet reads the declaration of a subnet.
func (t *translator) subnet(k *statement, s *scope) {
	var prefix netip.Prefix
	wrong, todo := "this is not a network address with a netmask", "correct the statement"
	switch ipv6 := k.key() == "subnet6"; {
	case ipv6:
		wrong = "this is not an IPv6 network prefix"
		if p, err := netip.ParsePrefix(slashed(k.words[1:])); err == nil && p.Addr().Is6() {
			prefix = p.Masked()
		}
	case t.ipv6:
		t.Lose(importer.Subnet, k.Place, "dhcpd does not accept IPv4 and IPv6 subnets in one file",
			"move the subnet to a file for DHCPv4, and pass both files")
		return
	default:
		prefix = netmasked(k.word(1).text, k.word(3).text)
		if _, err := netip.ParseAddr(k.word(3).text); err == nil && !prefix.IsValid() {
			wrong, todo = "the netmask is not that of a prefix from /1 to /32", intended(k)
		}
	}
	if !prefix.IsValid() {
		t.Lose(importer.Subnet, k.Place, wrong, todo)
		return
	}
	text, _, _ := strings.Cut(k.word(1).text, "/")
	if a, err := netip.ParseAddr(text); err == nil && a != prefix.Addr() {
		t.Say(k.Place, importer.Changed, "the address has host bits set, so it was changed to "+prefix.String(), "")
	}
	s.subnet = &subnet{scope: s, prefix: prefix}
	t.subnets = append(t.subnets, s.subnet)
}

// intended returns the remedy for a subnet with an unusual netmask. Its clients get option subnet-mask.
func intended(k *statement) string {
	var mask, address string
	walk(k.block, func(p *statement) {
		if nameOf(p) == "option subnet-mask" {
			mask = phrase(p.value())
		} else if p.key() == "range" {
			address = p.word(len(p.words) - 1).text
		}
	})
	if p := netmasked(cmp.Or(address, k.word(1).text), mask); p.IsValid() {
		return "write the mask of option subnet-mask: subnet " + p.Addr().String() + " netmask " + mask
	}
	return "write the network and the mask that the clients use, as in subnet 192.0.2.0 netmask 255.255.255.0"
}

// netmasked returns the prefix for an address and a netmask, or the zero Prefix if they are invalid.
func netmasked(address, netmask string) netip.Prefix {
	a, err := netip.ParseAddr(address)
	mask, wrong := netip.ParseAddr(netmask)
	if err != nil || wrong != nil || !a.Is4() || !mask.Is4() || ones(mask.As4()) == 0 {
		return netip.Prefix{}
	}
	return netip.PrefixFrom(a, ones(mask.As4())).Masked()
}

// ones returns the prefix length of a netmask, or 0 if the netmask is invalid.
func ones(mask [4]byte) int {
	for bits := 1; bits <= 32; bits++ {
		p := netip.PrefixFrom(netip.AddrFrom4([4]byte{255, 255, 255, 255}), bits).Masked()
		if p.Addr().As4() == mask {
			return bits
		}
	}
	return 0
}

// link returns the shared network that contains s, otherwise its subnet, otherwise s itself.
func (s *scope) link() *scope {
	out := s
	for p := s; p != nil; p = p.parent {
		if p.is("shared-network") || p.subnet != nil {
			out = p
		}
	}
	return out
}

// subnetOf returns the narrowest subnet that contains an address, as dhcpd does, or nil if there is none.
func (t *translator) subnetOf(a netip.Addr) *subnet {
	for bits := a.BitLen(); bits >= 0; bits-- {
		if p, err := a.Prefix(bits); err == nil && t.byPrefix[p] != nil {
			return t.byPrefix[p]
		}
	}
	return nil
}

// setSubnets replaces the list of subnets and indexes it by prefix.
func (t *translator) setSubnets(list []*subnet) {
	t.subnets, t.byPrefix = list, make(map[netip.Prefix]*subnet, len(list))
	for _, n := range list {
		t.byPrefix[n.prefix] = n
	}
}

// disjoint omits the subnets that dhcpd does not serve: a subnet that is declared again later, and a subnet
// that encloses others and has no addresses to assign.
func (t *translator) disjoint() {
	last := make(map[netip.Prefix]*subnet)
	for _, n := range t.subnets {
		last[n.prefix] = n
	}
	list := slices.DeleteFunc(t.subnets, func(n *subnet) bool {
		again := last[n.prefix]
		if again != n {
			t.Lose(importer.Subnet, n.at.Place,
				"the subnet is declared again in line "+line(again.at)+", and dhcpd uses only that declaration",
				"remove one of the declarations")
		}
		return again != n
	})
	t.setSubnets(list)
	for _, r := range t.spans {
		if first, _, err := r.ends(); err == nil {
			if n := t.subnetFor(&r, first); n != nil {
				n.used = true
			}
		}
	}
	for _, h := range t.hosts {
		for _, a := range t.fixed(h) {
			if n := t.subnetOf(a); n != nil {
				n.used = true
			}
		}
	}
	inner := make(map[*subnet]*subnet) // the first subnet inside a subnet
	for _, n := range slices.Backward(list) {
		for bits := range n.prefix.Bits() {
			if outer := t.byPrefix[netip.PrefixFrom(n.prefix.Addr(), bits).Masked()]; outer != nil {
				inner[outer] = n
			}
		}
	}
	t.setSubnets(slices.DeleteFunc(list, func(n *subnet) bool {
		if n.used || inner[n] == nil {
			return false
		}
		t.Lose(importer.Subnet, n.at.Place,
			"the subnet contains "+inner[n].prefix.String()+" and has no addresses of its own to assign",
			"if clients in the rest of the subnet request options, declare that part separately")
		return true
	}))
}

// isServed reports whether s is outside all omitted subnets.
func (t *translator) isServed(s *scope) bool {
	for ; s != nil; s = s.parent {
		if s.is("subnet") && (s.subnet == nil || t.byPrefix[s.subnet.prefix] != s.subnet) {
			return false
		}
	}
	return true
}

// makeNetworks translates the shared networks.
func (t *translator) makeNetworks(outside times) {
	for _, s := range t.networks {
		s.value = &importer.Value{Place: s.at.Place, Form: importer.Object}
		s.value.Set("name", importer.NewText(s.at.Place, s.at.word(1).text))
		t.out.Add("shared-networks", s.value)
		t.level(s.said(s.around()), s.value, s.around(), outside)
	}
}

// makeSubnets translates the subnets.
func (t *translator) makeSubnets(outside times) {
	for _, n := range t.subnets {
		n.value = &importer.Value{Place: n.at.Place, Form: importer.Object}
		n.value.Set("subnet", importer.NewText(n.at.Place, n.prefix.String()))
		to := n.around()
		if to.value == nil {
			to = &scope{value: t.out}
		}
		to.value.Add(t.subnetKey(), n.value)
		around := outside
		if l := n.link(); l != n.scope {
			around = t.timesIn(l.said(nil), around)
		}
		n.times = t.level(n.said(n.around()), n.value, n.around(), around)
	}
}

// subnetKey returns Kea's key for a list of subnets.
func (t *translator) subnetKey() string {
	if t.ipv6 {
		return "subnet6"
	}
	return "subnet4"
}

// served returns the scopes in which clients get addresses: the subnets, and the scope of each range.
func (t *translator) served() (out []*scope) {
	for _, n := range t.subnets {
		out = append(out, n.scope)
	}
	for _, r := range t.spans {
		out = append(out, r.in)
	}
	return out
}

// linkWide moves a switch from subnets and pools to their link, because the rules that identify clients
// apply to a whole link here. The switch is on if it is on for any range.
func (t *translator) linkWide(key string) {
	var links []*scope
	values := make(map[*scope]map[bool]bool) // the values in the ranges of a link
	inner := make(map[*scope][]*statement)
	for _, r := range t.spans {
		s := r.in
		if values[s.link()] == nil {
			values[s.link()] = make(map[bool]bool)
		}
		values[s.link()][s.last(key).isOn()] = true
	}
	for _, s := range t.served() {
		for link := s.link(); s != link; s = s.parent {
			if s.last(key) == s.parent.last(key) {
				continue
			}
			s.byName = nil
			s.own = slices.DeleteFunc(s.own, func(k *statement) bool {
				if k.key() != key {
					return false
				}
				if inner[link] == nil {
					links = append(links, link)
				}
				inner[link] = append(inner[link], k)
				return true
			})
		}
	}
	for _, link := range links {
		on := values[link][true] || len(values[link]) == 0 && inner[link][0].on()
		for _, k := range inner[link] {
			if len(values[link]) > 1 {
				t.Say(k.Place, importer.Changed, "the setting is on for the whole link, because all subnets and "+
					"pools of a link identify clients in the same way", "")
			} else {
				t.taken(k)
			}
		}
		if on != link.last(key).isOn() {
			words := []word{{text: key}, {text: strconv.FormatBool(on)}}
			link.own, link.byName = append(link.own, &statement{Place: inner[link][0].Place, words: words}), nil
		}
	}
}
