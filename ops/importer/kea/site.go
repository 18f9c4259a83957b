package kea

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/ops/importer"
	"port67/storage/config"
)

// borrowSubnets adds the subnets of the site that global reservations need to obj, the Dhcp4 or Dhcp6 object
// whose subnets are listed under key.
func (t *translator) borrowSubnets(site importer.Site, obj *node, key string) {
	var declared []netip.Prefix
	for _, level := range append([]*node{obj}, itemsOf(obj, "shared-networks")...) {
		for _, s := range itemsOf(level, key) {
			p, _ := netip.ParsePrefix(textOf(s, "subnet")) // An invalid prefix overlaps nothing.
			declared = append(declared, p)
		}
	}
	var addresses []netip.Addr
	for _, r := range itemsOf(obj, "reservations") {
		for _, text := range hostOf(r).Addresses {
			if a, err := netip.ParseAddr(text); err == nil && a.Is4() == (key == "subnet4") {
				addresses = append(addresses, a)
			}
		}
	}
	for _, p := range t.out.Report.Borrow(site, declared, addresses) {
		at := importer.Place{File: obj.file, Element: "subnet " + p.String()}
		if obj.get(key) == nil {
			obj.members = append(obj.members, member{key, nodeOf(&importer.Value{Form: importer.List}, obj)})
		}
		v := &importer.Value{Place: at, Form: importer.Object}
		v.Set("subnet", importer.NewText(at, p.String()))
		list := obj.get(key)
		list.items = append(list.items, nodeOf(v, list))
	}
}

func (t *translator) isBorrowed(p netip.Prefix) bool {
	return slices.Contains(t.out.Report.Borrowed, p)
}

// dropBorrowedSettings removes the old server's lease times and rapid commit from the borrowed subnets of c,
// because they would also change the leases in the site's own pools.
func (t *translator) dropBorrowedSettings(c *config.Config) {
	for i := range c.Subnets {
		if s := &c.Subnets[i]; t.isBorrowed(s.Prefix) {
			s.Lease = config.LeaseTimes{}
			s.T1, s.T2 = nil, nil
			s.T1After, s.T2After = nil, nil
			s.RapidCommit = nil
		}
	}
}

// withSiteOptions returns a copy of c for the checks, in which the borrowed subnets inherit no mask, router
// or broadcast address. The site file can set these options, and is checked when it is added.
func (t *translator) withSiteOptions(c *config.Config) *config.Config {
	if len(t.out.Report.Borrowed) == 0 {
		return c
	}
	out := *c
	out.Subnets = slices.Clone(c.Subnets)
	byCode := func(o config.Option, code uint8) int { return cmp.Compare(o.Code, code) }
	for i := range out.Subnets {
		s := &out.Subnets[i]
		if !s.Prefix.Addr().Is4() || !t.isBorrowed(s.Prefix) {
			continue
		}
		mask := binary.BigEndian.AppendUint32(nil, ^uint32(0)<<(32-s.Prefix.Bits()))
		last := config.LastAddr(s.Prefix).AsSlice()
		for _, o := range []config.Option{{Code: 1, Data: mask}, {Code: 3}, {Code: 28, Data: last}} {
			if at, isSet := slices.BinarySearchFunc(s.Options, o.Code, byCode); !isSet {
				s.Options = slices.Insert(slices.Clone(s.Options), at, o)
			}
		}
	}
	return &out
}

// listHosts adds the reservations in n to the report.
func (t *translator) listHosts(n *node) {
	for _, r := range itemsOf(n, "reservations") {
		t.out.Report.Hosts = append(t.out.Report.Hosts, hostOf(r))
	}
	for _, key := range []string{"shared-networks", "subnet4", "subnet6"} {
		for _, inner := range itemsOf(n, key) {
			t.listHosts(inner)
		}
	}
}

// hostOf returns the host that a reservation declares.
func hostOf(r *node) importer.Host {
	placeOf := func(n *node) importer.Place {
		return importer.Place{File: n.file, Line: n.line, Column: n.column, Element: n.element}
	}
	h := importer.Host{Place: placeOf(r), Name: textOf(r, "hostname")}
	add := func(to *[]string, key string) {
		n := r.get(key)
		if n == nil {
			return
		}
		for _, part := range append([]*node{n}, n.items...) {
			h.Parts = append(h.Parts, placeOf(part))
			if part.form != isList && !part.empty() {
				*to = append(*to, part.text)
			}
		}
	}
	for _, id := range reservationIdentifiers {
		add(&h.Identifiers, id.key)
	}
	for _, key := range []string{"ip-address", "ip-addresses", "prefixes"} {
		add(&h.Addresses, key)
	}
	return h
}

// IdentifiersOf returns the octets of those identifiers of a host that are valid.
func IdentifiersOf(h *importer.Host) (out [][]byte) {
	for _, text := range h.Identifiers {
		if octets, err := parseOctets(text); err == nil {
			out = append(out, octets)
		}
	}
	return out
}
