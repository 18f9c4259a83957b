package kea

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// onLink reduces an address pool to its first /64, because hosts on a link use addresses from one /64.
func (t *translator) onLink(p *pool, at *node) {
	first := netip.PrefixFrom(p.span.First, linkBits).Masked()
	if first.Contains(p.span.Last) {
		t.taken(at)
		return
	}
	p.span.Last = config.LastAddr(first)
	t.changed(at, "reduced to "+p.span.String()+": hosts on a link use addresses from one /64", "")
}

// linkBits is the prefix length of a link (RFC 4291 §2.5.1).
const linkBits = 64

// delegating translates a prefix delegation pool.
func (t *translator) delegating(n *node, s *subnet, above level, around []*settings) {
	first, at := t.address(n, "prefix")
	bits, atBits := t.uint(n, "prefix-len")
	length, atLength := t.uint(n, "delegated-len")
	if at == nil || atBits == nil || atLength == nil || *bits == 0 || *bits > *length || *length > 128 {
		t.omit(n, "prefix, prefix-len and delegated-len are missing or inconsistent", "correct the values")
		return
	}
	whole := netip.PrefixFrom(first, int(*bits)).Masked()
	p := &pool{at: n, span: rangeOf(whole), length: uint8(*length)}
	t.taken(at, atBits, atLength)
	t.uplink(n, p)
	t.open(p, s, above, around)
}

func rangeOf(p netip.Prefix) config.AddrRange {
	return config.AddrRange{First: p.Addr(), Last: config.LastAddr(p)}
}

// uplink translates the part of each delegated prefix that is used for the link to the router (RFC 6603).
func (t *translator) uplink(n *node, p *pool) {
	excluded, at := t.address(n, "excluded-prefix")
	bits, atBits := t.uint(n, "excluded-prefix-len")
	switch {
	case at == nil || atBits == nil || excluded.IsUnspecified() && *bits == 0: // Kea writes ::/0 for "not set".
		t.taken(at, atBits)
		return
	case *bits <= uint32(p.length) || *bits > 128:
		t.omit(at, fmt.Sprintf("a /%d cannot be part of a delegated /%d", *bits, p.length),
			"correct excluded-prefix-len")
		return
	}
	number, ok := partOfPrefix(excluded, int(p.length), int(*bits))
	if !ok {
		t.omit(at, "the index of the excluded prefix within a delegated prefix has more than 32 bits",
			"set uplink by hand")
		return
	}
	p.uplink = config.Uplink{Number: number, Length: uint8(*bits)}
	t.changed(at, "converted to uplink: "+p.uplink.String()+" of each delegated prefix", "")
	t.taken(atBits)
}

// partOfPrefix returns the bits of a between two prefix lengths as a number.
func partOfPrefix(a netip.Addr, from, to int) (number uint32, ok bool) {
	b := a.As16()
	var n uint64
	for i := from; i < to; i++ {
		if n>>32 != 0 {
			return 0, false
		}
		n = n<<1 | uint64(b[i/8]>>(7-i%8)&1)
	}
	return uint32(n), n>>32 == 0
}

// interfaceID returns the interface-id of the relay agent that selects n, or nil if n has none.
func (t *translator) interfaceID(n *node) *node {
	if text, at := t.text(n, "interface-id"); t.ipv6 && text != "" {
		return at
	}
	return nil
}

// freeBlocks returns the largest prefixes in whole that overlap none of the holes, in ascending order. The
// holes must be sorted, and must not be wider than whole. Blocks smaller than a link are left out.
func freeBlocks(whole netip.Prefix, holes []netip.Prefix) []netip.Prefix {
	i, _ := slices.BinarySearchFunc(holes, whole, comparePrefixes)
	switch {
	case i == len(holes) || !whole.Contains(holes[i].Addr()):
		return []netip.Prefix{whole}
	case holes[i] == whole || whole.Bits() >= linkBits:
		return nil
	}
	low := netip.PrefixFrom(whole.Addr(), whole.Bits()+1)
	high := netip.PrefixFrom(config.LastAddr(low).Next(), low.Bits())
	return append(freeBlocks(low, holes[i:]), freeBlocks(high, holes[i:])...)
}

// blocksOf returns the parts of a subnet that are neither delegated nor in a narrower subnet. Both lists must
// be sorted.
func blocksOf(whole netip.Prefix, delegated, subnets []netip.Prefix) []netip.Prefix {
	for bits := range whole.Bits() {
		wider := netip.PrefixFrom(whole.Addr(), bits).Masked()
		if _, found := slices.BinarySearchFunc(delegated, wider, comparePrefixes); found {
			return nil
		}
	}
	narrower := slices.DeleteFunc(inside(whole, subnets), func(p netip.Prefix) bool { return p == whole })
	holes := append(narrower, inside(whole, delegated)...)
	slices.SortFunc(holes, comparePrefixes)
	return freeBlocks(whole, holes)
}

// inside returns a new list of the sorted prefixes that whole contains.
func inside(whole netip.Prefix, sorted []netip.Prefix) (out []netip.Prefix) {
	i, _ := slices.BinarySearchFunc(sorted, whole, comparePrefixes)
	for ; i < len(sorted) && whole.Contains(sorted[i].Addr()); i++ {
		out = append(out, sorted[i])
	}
	return out
}

// preferred translates the preferred lifetime, which is a fraction of the lease time here.
func (t *translator) preferred(obj *node, s *settings, l level) level {
	said, at := t.uint(obj, "preferred-lifetime")
	for _, key := range []string{"min-preferred-lifetime", "max-preferred-lifetime"} {
		if _, bound := t.uint(obj, key); bound != nil {
			t.changed(bound, "the preferred lifetime is a fixed percentage of the lease time", "")
		}
	}
	if said != nil {
		l.preferred = said
	} else if obj == t.draft.root {
		t.remarkOn(obj, "preferred-lifetime", "not set: Kea's default of 3600 s was set explicitly")
	}
	share := config.Permille(usualPreferred)
	exact := true
	if l.preferred != nil && l.lifetime.Default != nil {
		valid, part := uint64(*l.lifetime.Default), min(uint64(*l.preferred), uint64(*l.lifetime.Default))
		share, exact = config.Permille(part*1000/valid), part*1000%valid == 0
	} else if l.alone {
		return l
	}
	if share == 0 { // For example with infinite leases.
		t.omit(at, "the preferred lifetime is less than a thousandth of the lease time",
			"set lease.preferred by hand")
		return l
	}
	if share != l.sentPreferred || l.alone { // A class also overrides subnets.
		s.Lease.Preferred, l.sentPreferred = &share, share
		if at != nil {
			s.note("lease", at)
		}
	}
	if exact {
		t.taken(at)
	} else {
		t.changed(at, "converted to lease.preferred: "+share.String()+" of the lease time", "")
	}
	return l
}

// settings6 translates the DHCPv6 settings that most levels can have.
func (t *translator) settings6(obj *node, s *settings, l level) level {
	if on, at := t.bool(obj, "rapid-commit"); at != nil {
		if *on != l.rapid {
			s.RapidCommit, l.rapid = on, *on
		}
		t.taken(at)
	}
	if on, at := t.bool(obj, "allow-address-registration"); at != nil {
		if *on {
			t.omit(at, "registration of self-generated addresses is not supported", "")
		} else {
			t.taken(at)
		}
	}
	return l
}

// typesOfDUID maps Kea's names to DUID types (RFC 9915 §11).
var typesOfDUID = map[string]uint16{"LLT": 1, "EN": 2, "LL": 3}

// serverID translates the server DUID if the file specifies it completely. Kea generates missing parts and
// stores the DUID in a separate file.
func (t *translator) serverID(obj *node) {
	n := obj.get("server-id")
	t.draft.serverDUIDs = t.duids
	if !t.ipv6 || n == nil && (len(t.duids) > 0 || t.classesFirst) {
		return // The importers for other servers report a missing DUID themselves.
	}
	const todo = "also import that file: --server-duid /var/lib/kea/" + ServerDUIDFile
	if n == nil {
		t.implied(obj, obj.element+".server-id", aside("not set: Kea generated the DUID that renewing clients "+
			"use, and stores it in "+ServerDUIDFile+": "+todo, ""))
		return
	}
	n.whole = true
	word, _ := t.text(n, "type")
	text, _ := t.text(n, "identifier")
	identifier, err := parseOctets(text)
	number := func(key string) uint32 {
		if v, at := t.uint(n, key); at != nil {
			return *v
		}
		return 0
	}
	htype, since, enterprise := number("htype"), number("time"), number("enterprise-id")
	duid := binary.BigEndian.AppendUint16(nil, typesOfDUID[word])
	whole := err == nil && len(identifier) > 0
	switch word {
	case "EN":
		duid, whole = binary.BigEndian.AppendUint32(duid, enterprise), whole && enterprise != 0
	case "LL":
		duid, whole = binary.BigEndian.AppendUint16(duid, uint16(htype)), whole && htype != 0
	case "LLT":
		duid = binary.BigEndian.AppendUint16(duid, uint16(htype))
		duid, whole = binary.BigEndian.AppendUint32(duid, since), whole && htype != 0 && since != 0
	default:
		whole = false
	}
	switch {
	case len(t.duids) > 0:
		t.taken(n)
	case !whole:
		t.setAside(n, "Kea generated part of its DUID, and stores the DUID in "+ServerDUIDFile, todo)
	default:
		t.draft.serverDUIDs = [][]byte{append(duid, identifier...)}
		t.changed(n, "converted to server-duids", "")
	}
}

// promised6 translates the addresses and prefixes of a reservation. Only one of each can be imported.
func (t *translator) promised6(n *node, r *reservation) {
	for i, item := range t.list(n, "ip-addresses") {
		a, err := netip.ParseAddr(item.text)
		switch {
		case err != nil || !t.fits(a):
			t.omit(item, fmt.Sprintf("%q is not an IPv6 address", item.text), "correct the value")
		case r.address.IsValid():
			t.omit(item, "a reservation can have only one address here",
				"no client gets this address; reserve it for another client")
			t.others = append(t.others, omittedRange{item, config.AddrRange{First: a, Last: a}})
		default:
			r.address = a
			t.taken(n.get("ip-addresses").items[i])
		}
	}
	for _, item := range t.list(n, "prefixes") {
		p, err := netip.ParsePrefix(item.text)
		switch {
		case err != nil || !t.fits(p.Addr()):
			t.omit(item, fmt.Sprintf("%q is not an IPv6 prefix", item.text), "correct the value")
		case r.prefix.IsValid():
			t.omit(item, "a reservation can have only one prefix here",
				"no client gets this prefix; reserve one shorter prefix instead of both")
			t.others = append(t.others, omittedRange{item, rangeOf(p.Masked())})
		default:
			r.prefix = p.Masked()
			t.taken(item)
		}
	}
	for _, item := range t.list(n, "excluded-prefixes") {
		if item.text != "" {
			t.omit(item, "a reserved prefix uses the uplink of its pool", "set uplink in the pool")
		}
	}
}

// omittedRange is a reserved address or prefix that was not imported. No client gets it.
type omittedRange struct {
	at *node
	config.AddrRange
}

// lostHost keeps the addresses and prefixes of an omitted reservation out of the pools. around returns the
// subnets that contain an address.
func (t *translator) lostHost(n *node, around func(netip.Addr) []*subnet) {
	if !t.ipv6 {
		if a, err := netip.ParseAddr(textOf(n, "ip-address")); err == nil {
			for _, s := range around(a) {
				t.keepPromised(s, a)
			}
		}
		return
	}
	for _, item := range slices.Concat(itemsOf(n, "ip-addresses"), itemsOf(n, "prefixes")) {
		if a, err := netip.ParseAddr(item.text); err == nil {
			t.others = append(t.others, omittedRange{n, config.AddrRange{First: a, Last: a}})
		} else if p, err := netip.ParsePrefix(item.text); err == nil && t.fits(p.Addr()) {
			t.others = append(t.others, omittedRange{n, rangeOf(p.Masked())})
		}
	}
}

// subnets returns Kea's key for the subnet list of the current protocol.
func (t *translator) subnets() string {
	if t.ipv6 {
		return "subnet6"
	}
	return "subnet4"
}

func (t *translator) version() string {
	if t.ipv6 {
		return "IPv6"
	}
	return "IPv4"
}

// fits reports whether a is an address of the current protocol.
func (t *translator) fits(a netip.Addr) bool {
	return a.Is4() && !t.ipv6 || a.Is6() && !a.Is4In6() && a.Zone() == "" && t.ipv6
}

// ofDHCPv6 returns the DHCPv6 translator for a configuration whose DHCPv4 part t has translated.
func (t *translator) ofDHCPv6() *translator {
	return &translator{
		ipv6: true, draft: &draft{zones: t.draft.zones}, out: t.out, remarkLog: t.remarkLog, named: t.classes.taken,
		classesFirst: t.classesFirst, limited: t.classesFirst,
	}
}

// joinFamilies merges the DHCPv6 configuration into the DHCPv4 configuration. Shared networks with the same
// name become one link. If a key applies to both protocols here and the two files differ, the DHCPv6 value
// moves to the IPv6 subnets.
func (t *translator) joinFamilies(six *translator) {
	d, o := t.draft, six.draft
	sinks := make([]*settings, 0, len(o.subnets))
	for _, n := range o.networks {
		sinks = append(sinks, &n.settings)
	}
	for _, s := range o.subnets {
		if s.network == nil {
			sinks = append(sinks, &s.settings)
		}
		s.global = differs(d.global, o.global, s.global, s.network)
	}
	for _, n := range o.networks {
		n.global = differs(d.global, o.global, n.global, nil)
	}
	o.settings.yieldTo(&d.settings, sinks)
	d.merge(&o.settings)
	six.joinNetworks(d)
	d.classes = append(d.classes, o.classes...)
	d.subnets = append(d.subnets, o.subnets...)
	d.joinReservations(o.reservations)
	d.serverDUIDs = o.serverDUIDs
	for _, word := range o.lookedFor {
		d.lookedFor = appendOnce(d.lookedFor, word)
	}
	if q := o.decline.Quarantine; q != 0 && d.decline.Quarantine != 0 && q != d.decline.Quarantine {
		six.omit(o.root.get("decline-probation-period"),
			"one period applies to both protocols, and the DHCPv4 value was imported", "set decline.quarantine")
	} else if q != 0 {
		d.decline.Quarantine = q
	}
	six.draft = d
}

// differs returns the reservations-global setting that an IPv6 level needs under a DHCPv4 parent, whose
// setting may differ from that of the DHCPv6 parent.
func differs(four, six, own *bool, in *network) *bool {
	on := func(b *bool) bool { return b == nil || *b }
	if own != nil || in != nil || on(four) == on(six) {
		return own
	}
	return new(on(six))
}

// joinNetworks adds the DHCPv6 shared networks to d. If d has a network of the same name, that network gets
// the subnets.
func (t *translator) joinNetworks(d *draft) {
	for _, n := range t.draft.networks {
		i := slices.IndexFunc(d.networks, func(k *network) bool { return k.name == n.name })
		if i < 0 {
			d.networks = append(d.networks, n)
			continue
		}
		same := d.networks[i]
		if !slices.Equal(same.classes, n.classes) {
			n.name = cleanName(n.name + "-ipv6")
			d.networks = append(d.networks, n)
			t.remarkOn(n.at, n.at.element,
				"the DHCPv4 shared network with this name is restricted to different classes, so this network was "+
					"renamed to "+n.name)
			continue
		}
		var sinks []*settings
		for _, s := range t.draft.subnets {
			if s.network == n {
				s.network = same
				s.global = differs(same.global, n.global, s.global, nil)
				sinks = append(sinks, &s.settings)
			}
		}
		n.settings.yieldTo(&same.settings, sinks)
		same.merge(&n.settings)
		t.remarkOn(n.at, n.at.element, "merged with the DHCPv4 shared network of the same name")
	}
}

// yieldTo prepares the DHCPv6 level s for merging into the DHCPv4 level four. Settings that apply to both
// protocols and differ between s and four move to the levels below s.
func (s *settings) yieldTo(four *settings, below []*settings) {
	spans := func(a, b *lease.Seconds) bool { return a == b || a != nil && b != nil && *a == *b }
	shares := func(a, b *config.Permille) bool { return a == b || a != nil && b != nil && *a == *b }
	times := sameTimes(s.Lease, four.Lease)
	timers := spans(s.T1After, four.T1After) && spans(s.T2After, four.T2After) && shares(s.T1, four.T1) &&
		shares(s.T2, four.T2)
	t1, t2 := config.Permille(keaT1Permille), config.Permille(keaT2Permille6)
	for _, to := range below {
		if name := cmp.Or(s.DDNS.Domain, new("")); *name != *cmp.Or(four.DDNS.Domain, new("")) {
			to.DDNS.Domain = cmp.Or(to.DDNS.Domain, name)
		}
		if !times && to.Lease.Default == nil && s.Lease.Default != nil {
			preferred := to.Lease.Preferred
			to.Lease = s.Lease
			to.Lease.Preferred = preferred
			to.note("lease", s.at["lease"])
		}
		if !timers && to.T1 == nil && to.T1After == nil {
			if to.T1, to.T1After = s.T1, s.T1After; to.T1 == nil && to.T1After == nil {
				to.T1 = &t1
			}
			to.note("t1", s.at["t1"])
		}
		if !timers && to.T2 == nil && to.T2After == nil {
			if to.T2, to.T2After = s.T2, s.T2After; to.T2 == nil && to.T2After == nil {
				to.T2 = &t2
			}
			to.note("t2", s.at["t2"])
		}
		if s.RapidCommit != nil && to.RapidCommit == nil {
			to.RapidCommit = s.RapidCommit
		}
	}
}

// merge copies the IPv6-only settings of six to s.
func (s *settings) merge(six *settings) {
	s.Lease.Preferred = six.Lease.Preferred
	s.Options6, s.AlwaysSend6, s.NeverSend6 = six.Options6, six.AlwaysSend6, six.NeverSend6
	s.Preference, s.Unicast = six.Preference, six.Unicast
	s.guarded = append(s.guarded, six.guarded...)
	for key, at := range six.at { //lint:sorted the iterations are independent
		if s.at[key] == nil {
			s.note(key, at)
		}
	}
}

// prefixOf returns the prefix from which a pool delegates.
func prefixOf(p *pool) netip.Prefix {
	bits := 0
	for first, last := p.span.First.As16(), p.span.Last.As16(); bits < 128; bits++ {
		if mask := byte(0x80) >> (bits % 8); first[bits/8]&mask != last[bits/8]&mask {
			break
		}
	}
	return netip.PrefixFrom(p.span.First, bits)
}

func comparePrefixes(a, b netip.Prefix) int {
	return cmp.Or(a.Addr().Compare(b.Addr()), cmp.Compare(a.Bits(), b.Bits()))
}
