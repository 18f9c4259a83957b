package zones

import (
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
)

// zone is a DNS zone for which the nodes are authoritative.
type zone struct {
	name   string       // in lower case, without a trailing dot
	domain string       // the domain of its clients' names
	part   netip.Prefix // the addresses of a reverse zone; invalid for a forward zone
}

// forwardZone returns the longest client zone that contains a name, and the part of the name in front of it.
// It returns false if there is none.
func forwardZone(c *config.Compiled, name string) (z zone, before string, ok bool) {
	for domain, more := name, true; more; _, domain, more = strings.Cut(domain, ".") {
		if isAnswered(c, domain) {
			before = strings.TrimSuffix(name[:len(name)-len(domain)], ".")
			return zone{name: domain, domain: domain}, before, true
		}
	}
	return zone{}, "", false
}

// isAnswered reports whether the nodes serve a domain themselves.
func isAnswered(c *config.Compiled, domain string) bool {
	_, answered := slices.BinarySearch(c.AnsweredDomains(), domain)
	return answered
}

// reverseZone returns the reverse zone for the addresses in p: the zone of their subnet, or p itself if p is
// larger than that zone. It returns false if no subnet with names overlaps p.
func reverseZone(c *config.Compiled, p netip.Prefix) (z zone, ok bool) {
	for _, sub := range crosscheck.Overlapping(c, p) {
		domain := sub.Effective.NameDomain
		if !isAnswered(c, domain) {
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

// zoneNamed returns the zone whose apex is exactly name.
func zoneNamed(c *config.Compiled, name string) (z zone, ok bool) {
	if p, _, is := config.ParseReverseName(name); is {
		z, ok = reverseZone(c, p)
		return z, ok && z.part == p
	}
	z, before, ok := forwardZone(c, name)
	return z, ok && before == ""
}

// zoneOf returns the reverse zone for address a of a subnet. If the subnet ends on a label boundary, the zone
// equals the subnet. Otherwise it is one of several smaller zones or, for a subnet smaller than the last
// label, the enclosing zone.
func zoneOf(subnet netip.Prefix, a netip.Addr) netip.Prefix {
	width := 4
	if a.Is4() {
		width = 8
	}
	bits := min((subnet.Bits()+width-1)/width*width, a.BitLen()-width)
	if !subnet.Contains(a) { // The query is for a node above the subnet.
		a = subnet.Addr()
	}
	part, _ := a.Prefix(bits)
	return part
}

// apex returns the records at the apex of the zone.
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

// servers returns the name servers of the zone: the names of all nodes in its domain.
func (z *zone) servers(v storage.View) (out []dnsmessage.Name) {
	for _, n := range names.BasisOf(v).Nodes() {
		if name, err := dnsmessage.NewName(config.FirstLabel(n.Name) + "." + z.domain + "."); err == nil {
			out = append(out, name)
		}
	}
	return out
}

// soa returns the SOA record.
func (z *zone) soa(v storage.View) *dnsmessage.SOAResource { return z.soaWith(v, z.serial(v)) }

// soaWith is like soa, for a caller that knows the serial number.
func (z *zone) soaWith(v storage.View, serial uint32) *dnsmessage.SOAResource {
	s := &dnsmessage.SOAResource{Serial: serial, Refresh: refresh, Retry: retry, Expire: expire, MinTTL: noTTL}
	if all := z.servers(v); len(all) > 0 {
		s.NS = all[0]
	}
	s.MBox, _ = dnsmessage.NewName("hostmaster." + z.domain + ".")
	return s
}

// serial returns the serial number, which increases exactly when a name changes
// (design/dns.md#serial-numbers). It also increases at the end of the recovery after a restore.
func (z *zone) serial(v storage.View) uint32 {
	c := v.Config()
	if z.part.IsValid() {
		return serialOf(v, v.HighestSerial(c.SerialsAmong(crosscheck.Overlapping(c, z.part))))
	}
	return serialOf(v, v.HighestSerial(c.SerialsOf(z.domain)))
}

// serialOf returns the serial number of a zone, given the highest number of its subnets.
func serialOf(v storage.View, highest uint64) uint32 {
	if v.Recovery() != 0 {
		highest--
	}
	return uint32(highest)
}
