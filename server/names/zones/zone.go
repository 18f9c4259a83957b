package zones

import (
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/names"
	"port67/storage"
	"port67/storage/config"
)

// zone is a part of the DNS for which the nodes answer.
type zone struct {
	name   string       // in lower case, without a dot at the end
	domain string       // in which its clients have their names
	part   netip.Prefix // the addresses of a reverse zone; invalid for others
}

// has says whether names of clients of sub are in the zone.
func (z *zone) has(sub *config.CompiledSubnet) bool {
	if z.part.IsValid() {
		return sub.Effective.NameDomain != "" && sub.Prefix.Overlaps(z.part)
	}
	return sub.Effective.NameDomain == z.domain
}

// forwardZone returns the zone of clients to which a name belongs, and the part of the name before it; the
// longest one if several fit. It is false if there is none.
func forwardZone(c *config.Compiled, name string) (z zone, before string, ok bool) {
	for _, d := range c.AnsweredDomains() {
		if len(d) <= len(z.name) {
			continue
		}
		if name == d {
			z, before, ok = zone{name: d, domain: d}, "", true
		} else if head, found := strings.CutSuffix(name, "."+d); found {
			z, before, ok = zone{name: d, domain: d}, head, true
		}
	}
	return z, before, ok
}

// reverseZone returns the zone with the names of the addresses in p: that of their subnet, or p itself if
// somebody takes a larger part of the tree for ours. It is false if nobody there has a name.
func reverseZone(c *config.Compiled, p netip.Prefix) (z zone, ok bool) {
	for _, sub := range c.Subnets() {
		domain := sub.Effective.NameDomain
		if !slices.Contains(c.AnsweredDomains(), domain) || !sub.Prefix.Overlaps(p) {
			continue
		}
		part := zoneOf(sub.Prefix, p.Addr())
		if p.Bits() < part.Bits() {
			part = p
		}
		return zone{config.ReverseName(part), domain, part}, true
	}
	return zone{}, false
}

// zoneNamed returns the zone that has this very name.
func zoneNamed(c *config.Compiled, name string) (z zone, ok bool) {
	if p, _, is := config.ParseReverseName(name); is {
		z, ok = reverseZone(c, p)
		return z, ok && z.part == p
	}
	z, before, ok := forwardZone(c, name)
	return z, ok && before == ""
}

// zoneOf returns the zone of the reverse tree for address a of a subnet: as large as the subnet if that ends
// with a label, else one of several smaller ones; of a subnet smaller than the last label, the one around it.
func zoneOf(subnet netip.Prefix, a netip.Addr) netip.Prefix {
	width := 4
	if a.Is4() {
		width = 8
	}
	bits := min((subnet.Bits()+width-1)/width*width, a.BitLen()-width)
	if !subnet.Contains(a) { // Asked for is a part of the tree above.
		a = subnet.Addr()
	}
	part, _ := a.Prefix(bits)
	return part
}

// apex answers about a zone itself.
func (z *zone) apex(v storage.View, kind dnsmessage.Type) (out []dnsmessage.ResourceBody) {
	if kind == dnsmessage.TypeSOA || kind == dnsmessage.TypeALL {
		out = append(out, z.soa(v))
	}
	if kind == dnsmessage.TypeNS || kind == dnsmessage.TypeALL {
		for _, name := range z.servers(v) {
			out = append(out, &dnsmessage.NSResource{NS: name})
		}
	}
	return out
}

// servers returns the names of the nodes in the domain of the zone: each of them answers.
func (z *zone) servers(v storage.View) (out []dnsmessage.Name) {
	for _, n := range names.BasisOf(v).Nodes() {
		if name, err := dnsmessage.NewName(config.FirstLabel(n.Name) + "." + z.domain + "."); err == nil {
			out = append(out, name)
		}
	}
	return out
}

// soa returns the start of authority.
func (z *zone) soa(v storage.View) *dnsmessage.SOAResource {
	s := &dnsmessage.SOAResource{
		Serial: z.serial(v), Refresh: refresh, Retry: retry, Expire: expire, MinTTL: noTTL,
	}
	if all := z.servers(v); len(all) > 0 {
		s.NS = all[0]
	}
	s.MBox, _ = dnsmessage.NewName("hostmaster." + z.domain + ".")
	return s
}

// serial returns the serial number, which rises whenever a name changes and stays as it is otherwise
// (design/dns.md#serial-numbers). It rises also when a cluster has recovered after a restore: the names of
// those clients end that were not heard from since.
func (z *zone) serial(v storage.View) uint32 {
	var highest uint64
	for _, sub := range v.Config().Subnets() {
		if z.has(sub) {
			highest = max(highest, v.Serial(sub.Number))
		}
	}
	if v.Recovery() != 0 {
		highest--
	}
	return uint32(highest)
}
