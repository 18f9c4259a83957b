package dnsmasq

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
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
	prefix  netip.Prefix
	ranges  []*span
	link    string     // the name of its shared network; empty if it has none
	via     netip.Addr // dnsmasq's address in another subnet of the link, if it is known
	tags    []string   // the tags of all its clients, whatever their range
	hosts   []*host
	varying []uint16 // the slots whose values differ between its ranges
	hosts6  []*importer.Value
	// nobodys holds the addresses that are reserved for clients that cannot be identified here.
	nobodys []importer.Span
}

// dhcpRange reads a range.
func (t *translator) dhcpRange(l *line) {
	s := &span{Place: l.Place, seconds: usualSeconds}
	list := words(bare(l.value))
	has := make(kinds)
	defer t.refuseRepeated(l, has)
	for len(list) > 1 {
		if _, err := netip.ParseAddr(list[0]); err == nil || strings.HasPrefix(list[0], "::") {
			break
		}
		if tag, ok := prefixed(list[0]); ok && !strings.HasPrefix(list[0], "set:") {
			s.only = append(s.only, tag)
		} else {
			s.set = strings.TrimPrefix(list[0], "set:")
			has["set: tag"]++
		}
		list = list[1:]
	}
	first, err := netip.ParseAddr(list[0])
	switch {
	case err == nil && first.Is6(), strings.HasPrefix(list[0], "::"):
		t.range6(s, list, has)
		return
	case err != nil || len(list) < 2:
		t.Lose(importer.Range, l.Place, "this is not a range of addresses", "correct the line")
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
	if s.set != "" {
		t.rangeTags[s.set] = true
	}
	t.place(s, t.rangeFields(s, rest, has))
}

// rangeFields reads the mask, the broadcast address and the lease time of a range. It returns the prefix,
// which is invalid if there is no mask.
func (t *translator) rangeFields(s *span, fields []string, has kinds) (prefix netip.Prefix) {
	for _, w := range fields {
		a, _ := netip.ParseAddr(w)
		seconds, isTime := spanOf(w)
		switch {
		case isTime:
			s.seconds = max(seconds, leastSeconds)
			has["lease time"]++
		case !a.Is4():
			t.Say(s.Place, importer.Omitted, w+" is neither a mask nor a lease time", "correct the value")
		case prefix.IsValid():
			has["broadcast address"]++
			if a != config.LastAddr(prefix) && !a.IsUnspecified() {
				t.Say(s.Place, importer.Omitted, "the broadcast address "+w+" is not that of "+prefix.String(),
					"set the option broadcast-address")
			}
		default:
			mask := binary.BigEndian.Uint32(a.AsSlice())
			prefix = netip.PrefixFrom(s.first, bits.LeadingZeros32(^mask)).Masked()
			if bits.OnesCount32(mask) != prefix.Bits() {
				t.Say(s.Place, importer.Omitted, w+" is not the mask of a prefix, so "+prefix.String()+" was assumed",
					"correct the value")
			}
		}
	}
	return prefix
}

// place adds a range to its subnet. Without a mask, dnsmasq uses the mask of the interface, which is not in
// the file.
func (t *translator) place(s *span, prefix netip.Prefix) {
	known := t.byPrefix[prefix]
	if k := t.subnetOf(s.first); !prefix.IsValid() && k != nil && k.prefix.Contains(s.last) {
		known = k
	}
	if known != nil {
		known.ranges = append(known.ranges, s)
		return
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
	t.byPrefix[prefix] = &subnet{Place: s.Place, prefix: prefix, ranges: []*span{s}}
	t.subnets = append(t.subnets, t.byPrefix[prefix])
}

// subnet translates a subnet with its ranges.
func (t *translator) subnet(s *subnet) {
	v := &importer.Value{Place: s.Place, Form: importer.Object}
	v.Set("subnet", importer.NewText(s.Place, s.prefix.String()))
	lifetime(v, s.Place, s.ranges[0].seconds)
	if t.sequential {
		v.Set("allocator", importer.NewText(importer.Place{}, "iterative"))
	}
	l := level{Value: v, tags: s.tagsIn(s.ranges[0]), own: t.addressIn(s)}
	if !s.alike() {
		l.tags, l.skip, s.varying = s.tags, s, t.index.varyingSlots(s)
	}
	t.addDefaultOptions(v, s, t.options(l, true))
	if t.perSubnet[bootSlot] && !slices.Contains(s.varying, bootSlot) { // Inner levels cannot cancel fields.
		t.slot(l, bootSlot)
	}
	for _, r := range s.byPrecedence() {
		if !r.static {
			t.pools(v, s, r)
		}
	}
	t.reportStatic(s, t)
	t.reservations(v, s, s.hosts)
	t.addSubnet(t.out, "subnet4", s, v)
}

// varyingSlots returns the slots with a line that tests the tag of one of the subnet's ranges.
func (x index) varyingSlots(s *subnet) []uint16 {
	var tags []string
	for _, r := range s.ranges {
		tags = append(tags, tagsOf(r)...)
	}
	return slices.DeleteFunc(x.slots(append(tags, "")...), func(slot uint16) bool {
		return !slices.ContainsFunc(x.lines(slot, tags), func(o *opt) bool { return s.setsAny(o.when) })
	})
}

// tagsIn returns the tags of the clients of one range.
func (s *subnet) tagsIn(r *span) []string { return slices.Concat(s.tags, tagsOf(r)) }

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
func (t *translator) pools(v *importer.Value, s *subnet, r *span) {
	guard, never := t.guard(r.Place, r.only, nil)
	if never {
		t.Lose(importer.Range, r.Place,
			"the lines that set the tags of the range are missing or were not imported", "")
		return
	}
	for _, part := range t.parts(s, r) {
		pool := &importer.Value{Place: r.Place, Form: importer.Object}
		pool.Set("pool", importer.NewText(r.Place, part.First.String()+" - "+part.Last.String()))
		if r.seconds != s.ranges[0].seconds {
			lifetime(pool, r.Place, r.seconds)
		}
		l := level{Value: pool, tags: s.tagsIn(r), own: t.addressIn(s), inner: true}
		for _, slot := range s.varying {
			t.slot(l, slot)
		}
		if guard != "" {
			pool.Add("client-classes", importer.NewText(r.Place, guard))
		}
		v.Add("pools", pool)
	}
}

func tagsOf(r *span) []string {
	if r.set == "" {
		return nil
	}
	return []string{r.set}
}

// addDefaultOptions adds dnsmasq's default options, which name dnsmasq as the router and the DNS server.
func (t *translator) addDefaultOptions(v *importer.Value, s *subnet, settled map[uint16]bool) {
	if s.Line == 0 {
		return // The subnet is borrowed from the site, so dnsmasq has no role in it.
	}
	if !settled[3] && !t.settled[3] {
		t.addOwnAddress(v, s, 3, "router", t.own(s))
	}
	if t.port == "53" && !settled[6] && !t.settled[6] {
		t.addOwnAddress(v, s, 6, "DNS server", t.addressIn(s))
	}
}

// addOwnAddress adds an option that names dnsmasq in a role.
func (t *translator) addOwnAddress(v *importer.Value, s *subnet, code uint16, role string, own netip.Addr) {
	at := s.Place
	at.Element = "subnet " + s.prefix.String()
	if !own.IsValid() {
		todo := "set the option"
		if len(t.from.Interfaces) == 0 {
			todo += ", or run the import on the dnsmasq host with --local"
		}
		t.Say(at, importer.Omitted, "by default dnsmasq announces itself as the "+role+", but its address "+
			"is not in the configuration", todo)
		return
	}
	t.Say(at, importer.Changed, "by default dnsmasq announces itself as the "+role+": "+own.String(),
		"change the address if another host takes over this role")
	v.Add("option-data", optionValue(s.Place, code, own.AsSlice()))
}
