package dnsmasq

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// usualSeconds6 is dnsmasq's default lease time for DHCPv6.
const usualSeconds6 = 86400

// address6 parses an IPv6 address, with or without brackets.
func address6(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(strings.Trim(s, "[]"))
	return a, err == nil && a.Is6() && !a.Is4In6() && a.Zone() == ""
}

// range6 reads an IPv6 range after its tags: the first and last address, modes, prefix length, lease time.
func (t *translator) range6(s *span, list []string, has kinds) {
	first, ok := address6(list[0])
	s.first, s.last, s.seconds = first, first, usualSeconds6
	bits, serves, advertises, constructed := 64, false, false, false
	for _, w := range list[1:] {
		last, isAddress := address6(w)
		number, isTime := spanOf(w)
		switch {
		case isAddress:
			s.last, serves = last, true
			has["last address"]++
		case w == "static", w == "ra-stateless":
			s.static, serves, advertises = true, true, advertises || w != "static"
		case w == "slaac", w == "off-link", strings.HasPrefix(w, "ra-"):
			advertises = true
		case strings.HasPrefix(w, "constructor:"):
			constructed = true
		case w == "deprecated":
			t.Lose(importer.Range, s.Place,
				"the range is deprecated, so its clients get addresses of other ranges", "")
			return
		case isTime && number <= 128 && strconv.Itoa(int(number)) == w && has["prefix length"] == 0:
			bits = int(number)
			has["prefix length"]++
		case isTime:
			s.seconds = max(number, leastSeconds)
			has["lease time"]++
		default:
			ok = false
		}
	}
	if s.last.Less(s.first) {
		s.first, s.last = s.last, s.first
	}
	prefix := netip.PrefixFrom(s.first, bits).Masked()
	switch {
	case ok && !serves:
		t.Say(s.Place, importer.Omitted, "the range is only for router advertisements, and "+noAdvertisements,
			doAdvertisements)
	case !ok || !prefix.Contains(s.last):
		t.Lose(importer.Range, s.Place, "this is not a range of addresses in one prefix", "correct the line")
	case constructed || prefix.Addr().IsUnspecified():
		t.Lose(importer.Range, s.Place, "the prefix comes from an interface, so it is not in the file",
			"write the range with whole addresses and without constructor, and import the file again")
	default:
		t.place6(s, prefix, advertises)
	}
}

// place6 adds a range to its subnet.
func (t *translator) place6(s *span, prefix netip.Prefix, advertises bool) {
	if advertises {
		t.Say(s.Place, importer.Omitted, "DHCPv6 was imported, but "+noAdvertisements, doAdvertisements)
	}
	if t.byPrefix[prefix] == nil {
		t.byPrefix[prefix] = &subnet{Place: s.Place, prefix: prefix}
		t.subnets6 = append(t.subnets6, t.byPrefix[prefix])
	}
	t.byPrefix[prefix].ranges = append(t.byPrefix[prefix].ranges, s)
}

// duid reads dhcp-duid, which holds the parts of a DUID-EN (RFC 9915 §11.3).
func (t *translator) duid(l *line) {
	number, id, _ := strings.Cut(bare(l.value), ",")
	enterprise, err := strconv.ParseUint(strings.TrimSpace(number), 10, 32)
	octets, ok := colonHex(strings.TrimSpace(id))
	if whole, wrong := hex.DecodeString(strings.TrimSpace(id)); wrong == nil && len(whole) > 0 {
		octets, ok = whole, true
	}
	if err != nil || !ok || len(octets) > 124 {
		t.Say(l.Place, importer.Omitted, "the line needs an enterprise number and octets", "correct the line")
		return
	}
	t.duids = [][]byte{append(binary.BigEndian.AppendUint32([]byte{0, 2}, uint32(enterprise)), octets...)}
	t.Say(l.Place, importer.Changed, "converted to server-duids", "")
}

// dhcpv6 returns the DHCPv6 configuration in Kea's format, or nil if no range serves DHCPv6.
func (t *translator) dhcpv6() *importer.Value {
	whole := importer.Place{}
	out := &importer.Value{Place: t.out.Place, Form: importer.Object}
	tags := t.tagsOf6(out)
	tags.owners = t.owners6()
	for _, s := range t.subnets6 {
		if !s.alike() {
			s.varying = tags.index.varyingSlots(s)
		}
	}
	for _, h := range t.hosts {
		t.host6(h, tags)
	}
	defer t.unused6()
	if len(t.subnets6) == 0 {
		return nil
	}
	for _, h := range t.hosts {
		t.global6(out, h, tags)
	}
	lifetime6(out, whole, usualSeconds6)
	out.Set("rapid-commit", importer.NewTruth(whole, true))
	if global := t.out.Get("reservations-global"); global != nil {
		out.Set("reservations-global", global) // Hosts without an address are known on every link.
	}
	if t.authoritative {
		out.Add("option-data", optionValue(whole, 7, []byte{255}))
	}
	t.reportOrder(inOrder(t.subnets6))
	for _, s := range inOrder(t.subnets6) {
		t.addSubnet(out, "subnet6", s, t.subnet6(s, tags))
	}
	t.finishClasses(tags.classes)
	if len(t.duids) == 0 {
		at := t.subnets6[0].Place
		at.Element = "server DUID"
		t.SayFor(importer.ForOthers, at, importer.Omitted,
			"dnsmasq generated the DUID that renewing DHCPv6 clients use",
			"copy the DUID from the duid line of the lease file to server-duids")
	}
	return out
}

// lifetime6 sets the lease time of a level. In dnsmasq, addresses are preferred while they are valid.
func lifetime6(obj *importer.Value, at importer.Place, seconds uint32) {
	lifetime(obj, at, seconds)
	obj.Set("preferred-lifetime", importer.NewNumber(at, uint64(seconds)))
}

// subnet6 translates an IPv6 subnet with its ranges.
func (t *translator) subnet6(s *subnet, g *tags6) *importer.Value {
	v := &importer.Value{Place: s.Place, Form: importer.Object}
	v.Set("subnet", importer.NewText(s.Place, s.prefix.String()))
	lifetime6(v, s.Place, s.ranges[0].seconds)
	t.options6(v, s, g)
	for _, r := range s.byPrecedence() {
		if r.static {
			continue
		}
		if g.isLost(r.only) {
			t.Lose(importer.Range, r.Place, lostTags6, "add the pool by hand, and restrict it to a class")
			continue
		}
		guard, never := g.classes.guard(r.Place, r.only, nil)
		if never {
			t.Lose(importer.Range, r.Place, neverTags6, "")
			continue
		}
		for _, part := range t.parts(s, r) {
			pool := &importer.Value{Place: r.Place, Form: importer.Object}
			pool.Set("pool", importer.NewText(r.Place, part.First.String()+" - "+part.Last.String()))
			if r.seconds != s.ranges[0].seconds {
				lifetime6(pool, r.Place, r.seconds)
			}
			for _, slot := range s.varying {
				when := condition{"!" + g.classes.informs(s.Place)} // See hostOptions6.
				t.slot6(level{Value: pool, tags: tagsOf(r), when: when, own: t.own(s), inner: true}, s, g, slot)
			}
			if guard != "" {
				pool.Add("client-classes", importer.NewText(r.Place, guard))
			}
			v.Add("pools", pool)
		}
	}
	t.reportStatic(s, g.classes)
	for _, h := range s.hosts6 {
		v.Add("reservations", h)
	}
	return v
}

// global6 adds the reservations of a host without an address.
func (t *translator) global6(out *importer.Value, h *host, g *tags6) {
	if !h.roams() || len(h.only) > 0 {
		return
	}
	// A global reservation also applies to DHCPv4, which has neither the domain in the name nor these hosts.
	// And dnsmasq ignores the lease time of a host without an IPv6 address.
	differs := h.only6 || h.seconds != 0 || h.name != "" && t.fullName6(h.name, netip.Addr{}) != h.name
	for _, id := range h.identifiers6() {
		shared := !t.onlyIPv6() && id[0] == "hw-address"
		switch {
		case g.owners[[3]string{id[0], id[1]}] != h:
		case shared && differs:
			for _, s := range t.subnets6 {
				if g.owner(id, s) == h {
					s.hosts6 = append(s.hosts6, t.roaming6(h, id, true, g))
				}
			}
		default:
			out.Add("reservations", t.roaming6(h, id, !shared, g))
			out.Set("reservations-global", importer.NewTruth(importer.Place{}, true))
		}
	}
}

// roaming6 returns a reservation without an address. Unless it is named, it gets the name of the reservation
// for DHCPv4.
func (t *translator) roaming6(h *host, id [2]string, named bool, g *tags6) *importer.Value {
	v := h.reservation6(id)
	if named && h.name != "" {
		v.Set("hostname", importer.NewText(h.Place, t.fullName6(h.name, netip.Addr{})))
	}
	t.hostOptions6(v, h, nil, anywhere(h), g)
	g.classes.listings = append(g.classes.listings, listing{v, id[1], h.set})
	return v
}

// owners6 returns the host with the highest precedence for each identifier and subnet. The subnet is empty
// for hosts without an address.
func (t *translator) owners6() map[[3]string]*host {
	owners := make(map[[3]string]*host)
	for _, h := range t.hosts {
		var links []string
		if h.roams() {
			links = []string{""}
		}
		for _, text := range h.addresses6 {
			for _, p := range t.places6(text) {
				links = append(links, p.prefix.String())
			}
		}
		for _, id := range h.identifiers6() {
			for _, link := range links {
				key := [3]string{id[0], id[1], link}
				if k := owners[key]; len(h.only) == 0 && (k == nil || h.precedence < k.precedence) {
					owners[key] = h
				}
			}
		}
	}
	return owners
}

// owner returns the host that dnsmasq applies to the client with an identifier in a subnet.
func (g *tags6) owner(id [2]string, s *subnet) *host {
	roaming, local := g.owners[[3]string{id[0], id[1]}], g.owners[[3]string{id[0], id[1], s.prefix.String()}]
	if local == nil || roaming != nil && roaming.precedence < local.precedence {
		return roaming
	}
	return local
}

// onlyIPv6 reports whether the file has ranges, but none for IPv4.
func (t *translator) onlyIPv6() bool { return len(t.subnets) == 0 && len(t.subnets6) > 0 }

// hostPlace is a subnet with the addresses that a host has in it.
type hostPlace struct {
	*subnet
	addresses importer.Span
}

// places6 returns the places of a host's address. An address without a prefix applies in every subnet.
func (t *translator) places6(text string) (out []hostPlace) {
	p, err := netip.ParsePrefix(text)
	if a, ok := address6(text); ok {
		p, err = a.Prefix(128)
	}
	subnets := t.subnets6
	if s := t.subnetOf(p.Addr()); s != nil {
		subnets = []*subnet{s}
	}
	for _, s := range subnets {
		if addresses := inSubnet(p, s.prefix); err == nil && s.prefix.Contains(addresses.First) {
			out = append(out, hostPlace{s, addresses})
		}
	}
	return out
}

// host6 reserves the IPv6 addresses of a host.
func (t *translator) host6(h *host, g *tags6) {
	reserved := make(map[*subnet]bool)
	for _, text := range h.addresses6 {
		at := h.Place
		at.Element = "IPv6 address [" + text + "] of " + h.Element
		places := t.places6(text)
		for _, p := range places {
			if t.fits6(h, at, p, reserved[p.subnet]) {
				t.reserve6(h, at, p, g)
			}
			reserved[p.subnet] = true
		}
		if len(places) == 0 {
			t.loseStray6(at, text)
		}
	}
}

// loseStray6 reports an IPv6 address of a host that has no place.
func (t *translator) loseStray6(at importer.Place, text string) {
	p, _ := netip.ParsePrefix(text)
	a, ok := address6(text)
	if !ok {
		a = p.Addr()
	}
	switch link := netip.PrefixFrom(a, 64).Masked().Addr(); {
	case !a.Is6():
		t.Lose(importer.Reservation, at, text+" is not an IPv6 address", "correct the address")
	case link.IsUnspecified():
		t.Lose(importer.Reservation, at, "the range for "+text+" is missing or was not imported",
			"add a range with whole addresses, or write the whole address of the host")
	default:
		t.loseStray(at, text, link)
	}
}

// inSubnet returns the addresses of p. If their upper half is zero, it is replaced with that of the subnet.
func inSubnet(p, subnet netip.Prefix) importer.Span {
	if !p.Addr().Is6() {
		return importer.Span{}
	}
	first, upper := p.Masked().Addr().As16(), subnet.Addr().As16()
	if [8]byte(first[:8]) == [8]byte{} {
		copy(first[:8], upper[:8])
	}
	last := first
	for bit := p.Bits(); bit < 128; bit++ {
		last[bit/8] |= 0x80 >> (bit % 8)
	}
	return importer.Span{First: netip.AddrFrom16(first), Last: netip.AddrFrom16(last)}
}

// fits6 reports whether a host can get the first of the addresses. has means that it already has one in the
// subnet. No client gets the other addresses.
func (t *translator) fits6(h *host, at importer.Place, p hostPlace, has bool) bool {
	if len(h.identifiers6()) == 0 || len(h.only) > 0 {
		t.Lose(importer.Reservation, at, "the host is identified by its name, a wildcard or a tag",
			"reserve by DUID or hardware address")
		p.nobodys = append(p.nobodys, p.addresses)
		return false
	}
	if has || p.addresses.First != p.addresses.Last {
		t.Say(at, importer.Omitted,
			"a reservation can have only one address here, so no client gets the others", "")
		rest := p.addresses
		if !has {
			rest.First = rest.First.Next()
		}
		p.nobodys = append(p.nobodys, rest)
	}
	return !has
}

// reserve6 reserves the first of the addresses for a host.
func (t *translator) reserve6(h *host, at importer.Place, p hostPlace, g *tags6) {
	address := importer.Span{First: p.addresses.First, Last: p.addresses.First}
	ids := slices.DeleteFunc(h.identifiers6(), func(id [2]string) bool { return g.owner(id, p.subnet).roams() })
	if len(ids) == 0 {
		t.Had(importer.Reservation, at, false)
		t.SayFor(importer.ForOthers, at, importer.Omitted, laterLine, "remove one of the lines")
		p.nobodys = append(p.nobodys, address)
		return
	}
	a := g.classes.admit(h, p.subnet, address.First)
	for _, id := range ids {
		v := h.reservation6(id)
		v.Add("ip-addresses", importer.NewText(at, address.First.String()))
		if h.name != "" {
			v.Set("hostname", importer.NewText(h.Place, t.fullName6(h.name, address.First)))
		}
		g.classes.setLifetimes(v, h, p.subnet, a)
		t.hostOptions6(v, h, p.subnet, a, g)
		if g.owner(id, p.subnet) == h { // Package kea reports the others.
			g.classes.listings = append(g.classes.listings, listing{v, id[1], a.tags})
		}
		p.hosts6 = append(p.hosts6, v)
	}
}

// reservation6 returns an empty reservation for one of the host's identifiers.
func (h *host) reservation6(id [2]string) *importer.Value {
	v := &importer.Value{Place: h.Place, Form: importer.Object}
	v.Set(id[0], importer.NewText(h.Place, id[1]))
	v.Set("precedence", importer.NewNumber(importer.Place{}, h.precedence))
	return v
}

// identifiers6 returns the keys and values by which a DHCPv6 client is recognized as the host.
func (h *host) identifiers6() (out [][2]string) {
	if len(h.id) > 0 && !h.idIsText {
		out = append(out, [2]string{"duid", fmt.Sprintf("0x%x", h.id)})
	}
	for _, mac := range h.macs {
		if !strings.Contains(mac, "*") {
			out = append(out, [2]string{"hw-address", mac})
		}
	}
	return out
}
