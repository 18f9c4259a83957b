package dnsmasq

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/ops/importer"
)

// Interface is a network interface of the dnsmasq host.
type Interface struct {
	Name  string
	Addrs []string // with their prefix lengths
}

// subnetOf returns the smallest subnet that contains an address, or nil.
func (t *translator) subnetOf(a netip.Addr) *subnet {
	for bits := a.BitLen(); bits > 0; bits-- {
		if p, _ := a.Prefix(bits); t.byPrefix[p] != nil {
			return t.byPrefix[p]
		}
	}
	return nil
}

// own returns dnsmasq's address in a subnet, if it is known.
func (t *translator) own(s *subnet) netip.Addr {
	if i := slices.IndexFunc(t.addresses, s.prefix.Contains); i >= 0 {
		return t.addresses[i]
	}
	return netip.Addr{}
}

// addressIn returns the address by which the clients of an IPv4 subnet reach dnsmasq, if it is known.
func (t *translator) addressIn(s *subnet) netip.Addr {
	return cmp.Or(t.own(s), s.via, t.self)
}

// findAddresses collects dnsmasq's addresses, and chooses one for the subnets behind relay agents: the
// address in the first subnet that has one, or else the only address.
func (t *translator) findAddresses() {
	for _, text := range t.from.Addrs {
		if p, err := netip.ParsePrefix(text); err == nil && !slices.Contains(t.addresses, p.Addr()) {
			t.addresses = append(t.addresses, p.Addr())
		}
	}
	for _, s := range t.subnets {
		if t.self = t.own(s); t.self.IsValid() {
			return
		}
	}
	usable := slices.DeleteFunc(slices.Clone(t.addresses), func(a netip.Addr) bool {
		return !a.Is4() || !a.IsGlobalUnicast()
	})
	if len(usable) == 1 {
		t.self = usable[0]
	}
}

// findLinks puts the subnets of one interface into one link, and then those of the shared-network lines.
func (t *translator) findLinks() {
	first := make(map[string]*subnet) // by the name of the interface
	for _, i := range t.from.Interfaces {
		for _, four := range []bool{false, true} {
			delete(first, i.Name)
			for _, text := range i.Addrs {
				p, _ := netip.ParsePrefix(text)
				switch s := t.subnetOf(p.Addr()); {
				case s == nil || p.Addr().Is4() != four:
				case first[i.Name] == nil:
					first[i.Name] = s
				default:
					t.share(first[i.Name], s, i.Name)
				}
			}
		}
	}
	for _, l := range t.shares {
		list := append(words(bare(l.value)), "")
		if len(list) > 3 {
			t.surplus(l, "write one line for each further network")
		}
		from := first[list[0]]
		if a, err := netip.ParseAddr(list[0]); err == nil {
			from = t.subnetOf(a)
		}
		a, _ := netip.ParseAddr(list[1])
		if to := t.subnetOf(a); from != nil && to != nil {
			t.share(from, to, list[0])
			t.Say(l.Place, importer.Imported, "", "")
			continue
		}
		t.Say(l.Place, importer.Omitted, "no range is known for one of the two networks",
			"set shared-networks, or interfaces or relays in the subnet")
	}
	if len(t.subnets) > 1 && len(t.from.Interfaces) == 0 {
		at := t.subnets[1].Place
		at.Element = "links"
		t.Say(at, importer.Changed, "each subnet became a link of its own, but dnsmasq serves all subnets of an "+
			"interface together", "list such subnets in shared-networks, or run the import on the dnsmasq host "+
			"with --local")
	}
}

// share puts two subnets and the other subnets of their links into one link.
func (t *translator) share(a, b *subnet, name string) {
	if a == b {
		return
	}
	if a.link == "" {
		a.link = name
	}
	for _, s := range slices.Concat(t.subnets, t.subnets6) {
		if s != b && b.link != "" && s.link == b.link {
			s.link = a.link
		}
	}
	b.link, b.via = a.link, cmp.Or(t.own(a), a.via)
	at := b.Place
	at.Element = "subnet " + b.prefix.String()
	t.Say(at, importer.Changed, "dnsmasq serves it together with "+a.prefix.String()+
		", so both are in a shared network", "")
}

// addSubnet adds a subnet to the configuration of its protocol, or to its shared network there.
func (t *translator) addSubnet(out *importer.Value, key string, s *subnet, v *importer.Value) {
	if s.link == "" {
		out.Add(key, v)
		return
	}
	network := t.networks[key+s.link]
	if network == nil {
		network = &importer.Value{Form: importer.Object}
		network.Set("name", importer.NewText(importer.Place{}, s.link))
		t.networks[key+s.link] = network
		out.Add("shared-networks", network)
	}
	network.Add(key, v)
}
