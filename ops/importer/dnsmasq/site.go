package dnsmasq

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"port67/ops/importer"
)

// borrowSubnets adds the subnets of the site that hosts need, as if the file had a static range for each.
func (t *translator) borrowSubnets() {
	if len(t.from.Site.Subnets) == 0 {
		return
	}
	var addresses []netip.Addr
	for _, h := range t.hosts {
		addresses = append(addresses, h.address)
		for _, text := range h.addresses6 {
			p, _ := netip.ParsePrefix(text) // An invalid address is in no subnet.
			a, _ := address6(text)
			addresses = append(addresses, p.Addr(), a)
		}
	}
	declared := slices.SortedFunc(maps.Keys(t.byPrefix), netip.Prefix.Compare)
	for _, p := range t.Borrow(t.from.Site, declared, addresses) {
		at := importer.Place{File: t.out.File, Element: "subnet " + p.String()}
		r := &span{Place: at, first: p.Addr(), last: p.Addr(), static: true, seconds: usualSeconds}
		s := &subnet{Place: at, prefix: p, ranges: []*span{r}}
		t.byPrefix[p] = s
		if p.Addr().Is4() {
			t.subnets = append(t.subnets, s)
		} else {
			r.seconds = usualSeconds6
			t.subnets6 = append(t.subnets6, s)
		}
	}
}

// serves6 reports whether dnsmasq has an IPv6 subnet that is not borrowed from the site.
func (t *translator) serves6() bool {
	isOwn := func(s *subnet) bool { return !slices.Contains(t.Borrowed, s.prefix) }
	return slices.ContainsFunc(t.subnets6, isOwn)
}

// listHosts adds the hosts to the report, except those whose wildcards match many clients.
func (t *translator) listHosts() {
	hasGap := make(map[importer.Place]bool) // A template leaves the field of an unknown card empty.
	for i := range t.lines {
		if l := &t.lines[i]; l.key == "dhcp-host" && slices.Contains(words(l.value), "") {
			hasGap[l.Place] = true
		}
	}
	for _, h := range t.hosts {
		if h.isPattern() {
			continue
		}
		host := importer.Host{Place: h.Place, Name: h.name, Identifiers: slices.Clone(h.macs)}
		if h.id != nil {
			host.Identifiers = append(host.Identifiers, fmt.Sprintf("0x%x", h.id))
		}
		host.ByName = len(host.Identifiers) == 0 && h.name != "" && !hasGap[h.Place]
		if h.address.IsValid() {
			host.Addresses = append(host.Addresses, h.address.String())
		} else if h.mistyped != "" {
			host.Addresses = append(host.Addresses, h.mistyped)
		}
		host.Addresses = append(host.Addresses, h.addresses6...)
		t.Hosts = append(t.Hosts, host)
	}
}
