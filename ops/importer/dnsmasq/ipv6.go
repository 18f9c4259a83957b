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
func (t *translator) range6(s *span, list []string) {
	first, ok := address6(list[0])
	s.first, s.last, s.seconds = first, first, usualSeconds6
	bits, serves, advertises, constructed := 64, false, false, false
	for _, w := range list[1:] {
		last, isAddress := address6(w)
		number, isTime := spanOf(w)
		switch {
		case isAddress:
			s.last, serves = last, true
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
		case isTime && number <= 128 && strconv.Itoa(int(number)) == w:
			bits = int(number)
		case isTime:
			s.seconds = max(number, leastSeconds)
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
	t.lifetime6(out, whole, usualSeconds6)
	out.Set("rapid-commit", importer.NewTruth(whole, true))
	if global := t.out.Get("reservations-global"); global != nil {
		out.Set("reservations-global", global) // Hosts without an address are known on every link.
	}
	if t.authoritative {
		out.Add("option-data", optionValue(whole, 7, []byte{255}))
	}
	for _, s := range t.subnets6 {
		t.addSubnet(out, "subnet6", s, t.subnet6(s, tags))
	}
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
func (t *translator) lifetime6(obj *importer.Value, at importer.Place, seconds uint32) {
	t.lifetime(obj, at, seconds)
	obj.Set("preferred-lifetime", importer.NewNumber(at, uint64(seconds)))
}

// subnet6 translates an IPv6 subnet with its ranges.
func (t *translator) subnet6(s *subnet, g *tags6) *importer.Value {
	v := &importer.Value{Place: s.Place, Form: importer.Object}
	v.Set("subnet", importer.NewText(s.Place, s.prefix.String()))
	t.lifetime6(v, s.Place, s.ranges[0].seconds)
	t.options6(v, s, g)
	for _, r := range s.ranges {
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
				t.lifetime6(pool, r.Place, r.seconds)
			}
			if guard != "" {
				pool.Add("client-classes", importer.NewText(r.Place, guard))
			}
			v.Add("pools", pool)
		}
	}
	for _, h := range s.hosts6 {
		v.Add("reservations", h)
	}
	return v
}

// global6 adds a reservation for the DHCPv6 options of a host without an address, if it has any.
func (t *translator) global6(out *importer.Value, h *host, g *tags6) {
	alone := t.onlyIPv6() && slices.Contains(t.global, h) // Otherwise DHCPv4 has the reservation.
	if !alone && (!h.roams() || len(h.only) > 0 || len(g.index.slots(h.set...)) == 0) {
		return
	}
	for _, id := range h.identifiers6() {
		v := h.reservation6(id)
		if alone && h.name != "" {
			v.Set("hostname", importer.NewText(h.Place, t.fullName6(h.name, netip.Addr{})))
		}
		t.hostOptions6(v, h, nil, g)
		out.Add("reservations", v)
		out.Set("reservations-global", importer.NewTruth(importer.Place{}, true))
	}
}

// onlyIPv6 reports whether the file has ranges, but none for IPv4.
func (t *translator) onlyIPv6() bool { return len(t.subnets) == 0 && len(t.subnets6) > 0 }

// host6 reserves the IPv6 addresses of a host. An address without a prefix applies in every subnet.
func (t *translator) host6(h *host, g *tags6) {
	reserved := make(map[*subnet]bool)
	for _, text := range h.addresses6 {
		at := h.Place
		at.Element = "IPv6 address [" + text + "] of " + h.Element
		p, err := netip.ParsePrefix(text)
		if a, ok := address6(text); ok {
			p, err = a.Prefix(128)
		}
		placed := false
		subnets := t.subnets6
		if s := t.subnetOf(p.Addr()); s != nil {
			subnets = []*subnet{s}
		}
		for _, s := range subnets {
			if addresses := inSubnet(p, s.prefix); err == nil && s.prefix.Contains(addresses.First) {
				for _, v := range t.reserve6(h, at, s, addresses, reserved[s]) {
					t.hostOptions6(v, h, s, g)
					s.hosts6 = append(s.hosts6, v)
				}
				placed, reserved[s] = true, true
			}
		}
		if !placed {
			t.Lose(importer.Reservation, at, "the range for the address is missing or was not imported",
				"add a range with whole addresses, for example dhcp-range=2001:db8:67::,static")
		}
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

// reserve6 reserves the first of the addresses for a host, unless the host already has one in the subnet. No
// client gets the other addresses.
func (t *translator) reserve6(h *host, at importer.Place, s *subnet, addresses importer.Span, has bool,
) (out []*importer.Value) {
	ids := h.identifiers6()
	if len(ids) == 0 || len(h.only) > 0 {
		t.Lose(importer.Reservation, at, "the host is identified by its name, a wildcard or a tag",
			"reserve by DUID or hardware address")
		s.nobodys = append(s.nobodys, addresses)
		return nil
	}
	if has || addresses.First != addresses.Last {
		t.Say(at, importer.Omitted,
			"a reservation can have only one address here, so no client gets the others", "")
		rest := addresses
		if !has {
			rest.First = rest.First.Next()
		}
		if s.nobodys = append(s.nobodys, rest); has {
			return nil
		}
	}
	for _, id := range ids {
		v := h.reservation6(id)
		v.Add("ip-addresses", importer.NewText(at, addresses.First.String()))
		if h.name != "" {
			v.Set("hostname", importer.NewText(h.Place, t.fullName6(h.name, addresses.First)))
		}
		if h.seconds != 0 {
			t.lifetime6(v, h.Place, h.seconds)
		}
		out = append(out, v)
	}
	return out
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
