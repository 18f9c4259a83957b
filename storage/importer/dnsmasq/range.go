package dnsmasq

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/importer"
)

// span is a dhcp-range.
type span struct {
	importer.Place
	only        condition // the tags that a client needs to get an address from the range
	set         string    // the tag that the range sets for its clients
	first, last netip.Addr
	static      bool
	seconds     uint32
}

// subnet holds the ranges of one network.
type subnet struct {
	importer.Place
	prefix netip.Prefix
	ranges []*span
	hosts  []*importer.Value
	// nobodys holds the addresses that are reserved for clients that cannot be identified here.
	nobodys []importer.Span
}

// dhcpRange reads a range.
func (t *translator) dhcpRange(l *line) {
	s := &span{Place: l.Place, seconds: usualSeconds}
	list := words(bare(l.value))
	for len(list) > 1 {
		if _, err := netip.ParseAddr(list[0]); err == nil || strings.HasPrefix(list[0], "::") {
			break
		}
		if tag, ok := strings.CutPrefix(list[0], "tag:"); ok {
			s.only = append(s.only, tag)
		} else {
			s.set = strings.TrimPrefix(strings.TrimPrefix(list[0], "set:"), "net:")
		}
		list = list[1:]
	}
	first, err := netip.ParseAddr(list[0])
	switch {
	case err == nil && first.Is6(), strings.HasPrefix(list[0], "::"):
		t.range6(s, list)
		return
	case err != nil || len(list) < 2:
		t.Lose(importer.Range, l.Place, "this is not a range of addresses",
			"correct the line; dnsmasq would also reject it")
		return
	case list[1] == "proxy":
		t.Lose(importer.Range, l.Place,
			"proxy DHCP, which only adds boot files to another server's replies, is not supported",
			"keep dnsmasq for proxy DHCP, or set the boot options in the cluster")
		return
	}
	s.first, s.last, s.static = first, first, list[1] == "static"
	rest := list[2:]
	if !s.static {
		if s.last, err = netip.ParseAddr(list[1]); err != nil || !s.last.Is4() {
			t.Lose(importer.Range, l.Place, list[1]+" is not an IPv4 address", "correct the value")
			return
		}
		if s.last.Less(s.first) {
			s.first, s.last = s.last, s.first
		}
	}
	var mask netip.Addr
	for _, w := range rest {
		if a, err := netip.ParseAddr(w); err == nil && !mask.IsValid() {
			mask = a
		} else if seconds, ok := spanOf(w); ok {
			s.seconds = max(seconds, leastSeconds)
		} else if err != nil {
			t.Say(l.Place, importer.Omitted, w+" is neither a mask nor a lease time", "correct the value")
		}
	}
	if s.set != "" {
		t.rangeTags[s.set] = true
	}
	t.place(s, mask)
}

// place adds a range to its subnet. Without a mask, dnsmasq uses the mask of the interface, which is not in
// the file.
func (t *translator) place(s *span, mask netip.Addr) {
	var prefix netip.Prefix
	if mask.IsValid() && mask.Is4() {
		ones := bits.LeadingZeros32(^binary.BigEndian.Uint32(mask.AsSlice()))
		prefix = netip.PrefixFrom(s.first, ones).Masked()
	}
	for _, k := range t.subnets {
		if prefix == k.prefix || !prefix.IsValid() && k.prefix.Contains(s.first) && k.prefix.Contains(s.last) {
			k.ranges = append(k.ranges, s)
			return
		}
	}
	for _, text := range t.from.Addrs {
		own, err := netip.ParsePrefix(text)
		if err == nil && !prefix.IsValid() && own.Masked().Contains(s.first) && own.Masked().Contains(s.last) {
			prefix = own.Masked()
			t.Say(s.Place, importer.Changed,
				"the range has no mask, so the mask of this host's interface was used: "+prefix.String(), "")
		}
	}
	if !prefix.IsValid() {
		for n := 24; n > 0 && !prefix.Contains(s.last); n-- {
			prefix = netip.PrefixFrom(s.first, n).Masked()
		}
		t.Say(s.Place, importer.Changed,
			"the range has no mask, and dnsmasq uses the mask of its interface, so "+prefix.String()+
				" was assumed", "correct the prefix if it is wrong, or run the import on the dnsmasq host with --local")
	}
	t.subnets = append(t.subnets, &subnet{Place: s.Place, prefix: prefix, ranges: []*span{s}})
}

// own returns dnsmasq's address in a subnet, if it is known.
func (t *translator) own(s *subnet) netip.Addr {
	for _, a := range t.listens {
		if s.prefix.Contains(a) {
			return a
		}
	}
	for _, text := range t.from.Addrs {
		if p, err := netip.ParsePrefix(text); err == nil && s.prefix.Contains(p.Addr()) {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

// subnet translates a subnet with its ranges.
func (t *translator) subnet(s *subnet) {
	v := &importer.Value{Place: s.Place, Form: importer.Object}
	v.Set("subnet", importer.NewText(s.Place, s.prefix.String()))
	t.lifetime(v, s.Place, s.ranges[0].seconds)
	own := t.own(s)
	if t.sequential {
		v.Set("allocator", importer.NewText(importer.Place{}, "iterative"))
	}
	tags := tagsOf(s.ranges[0])
	alike := s.alike()
	if !alike {
		tags = nil
	}
	settled := t.options(v, tags, own, true)
	t.addDefaultOptions(v, s, settled)
	if t.bootsInSubnets() {
		t.boot(v, tagsOf(s.ranges[0]), own)
	}
	for _, r := range s.ranges {
		if !r.static {
			t.pools(v, s, r, own, alike)
		}
	}
	for _, h := range s.hosts {
		v.Add("reservations", h)
	}
	t.out.Add("subnet4", v)
}

// parts returns the addresses of a range without those of omitted hosts, and without those of earlier ranges
// for the same clients, because ranges can overlap in dnsmasq.
func (t *translator) parts(s *subnet, r *span) []importer.Span {
	taken := slices.Clone(s.nobodys)
	for _, k := range s.ranges[:slices.Index(s.ranges, r)] {
		if !k.static && slices.Equal(k.only, r.only) && !k.last.Less(r.first) && !r.last.Less(k.first) {
			taken = append(taken, importer.Span{First: k.first, Last: k.last})
		}
	}
	if len(taken) > len(s.nobodys) {
		t.Had(importer.Range, r.Place, true)
		t.Say(r.Place, importer.Changed,
			"the range overlaps an earlier range, so their common addresses belong to the earlier range", "")
	}
	return importer.Span{First: r.first, Last: r.last}.Without(taken)
}

// pools translates a range.
func (t *translator) pools(v *importer.Value, s *subnet, r *span, own netip.Addr, alike bool) {
	guard, never := t.guard(r.Place, r.only, nil)
	if never {
		t.Lose(importer.Range, r.Place, "the range requires a tag that no line sets", "")
		return
	}
	for _, part := range t.parts(s, r) {
		pool := &importer.Value{Place: r.Place, Form: importer.Object}
		pool.Set("pool", importer.NewText(r.Place, part.First.String()+" - "+part.Last.String()))
		if r.seconds != s.ranges[0].seconds {
			t.lifetime(pool, r.Place, r.seconds)
		}
		if !alike {
			t.options(pool, tagsOf(r), own, true)
			dropInherited(pool, v)
		}
		if guard != "" {
			pool.Add("client-classes", importer.NewText(r.Place, guard))
		}
		v.Add("pools", pool)
	}
}

// dropInherited removes the options from a pool that the subnet sets to the same values.
func dropInherited(pool, subnet *importer.Value) {
	list, around := pool.Get("option-data"), subnet.Get("option-data")
	if list == nil || around == nil {
		return
	}
	of := func(l *importer.Value, code string) []*importer.Value {
		return slices.DeleteFunc(slices.Clone(l.Items), func(v *importer.Value) bool {
			return v.Get("code").Text != code
		})
	}
	same := make(map[string]bool)
	for _, v := range list.Items {
		code := v.Get("code").Text
		same[code] = slices.EqualFunc(of(list, code), of(around, code), func(a, b *importer.Value) bool {
			guarded := func(v *importer.Value) string {
				if g := v.Get("client-classes"); g != nil {
					return g.Items[0].Text
				}
				return ""
			}
			return a.Get("data").Text == b.Get("data").Text && guarded(a) == guarded(b)
		})
	}
	list.Items = slices.DeleteFunc(list.Items, func(v *importer.Value) bool { return same[v.Get("code").Text] })
}

func tagsOf(r *span) []string {
	if r.set == "" {
		return nil
	}
	return []string{r.set}
}

// addDefaultOptions adds dnsmasq's default options, which name dnsmasq as the router and the DNS server.
func (t *translator) addDefaultOptions(v *importer.Value, s *subnet, settled map[uint8]bool) {
	if !settled[3] && !t.settled[3] {
		t.addOwnAddress(v, s, 3, "router")
	}
	if t.dns && !settled[6] && !t.settled[6] {
		t.addOwnAddress(v, s, 6, "DNS server")
	}
}

// addOwnAddress adds an option that names dnsmasq in a role.
func (t *translator) addOwnAddress(v *importer.Value, s *subnet, code uint16, role string) {
	at, own := s.Place, t.own(s)
	at.Element = "subnet " + s.prefix.String()
	if !own.IsValid() {
		t.Say(at, importer.Omitted, "by default dnsmasq announces itself as the "+role+", but its address "+
			"is not in the configuration", "set the option, or run the import on the dnsmasq host with --local")
		return
	}
	t.Say(at, importer.Changed, "by default dnsmasq announces itself as the "+role+": "+own.String(),
		"change the address if another host takes over this role")
	v.Add("option-data", optionValue(s.Place, code, own.AsSlice()))
}
