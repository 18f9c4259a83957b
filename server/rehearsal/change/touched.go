package change

import (
	"iter"
	"net/netip"
	"reflect"
	"slices"

	"port67/storage/config"
	"port67/storage/reservation"
)

// This file tells a preview which links, leases and records it need not read (see the package comment).

// TouchedPrefixes returns the prefixes in which next may decide differently from old who can have an address.
// They are ascending and disjoint. Every difference counts, except in the options and lease times of the site
// and of its subnets. The subnets of the addresses in also are always included.
func TouchedPrefixes(old, next *config.Compiled, also []netip.Addr) []netip.Prefix {
	if !reflect.DeepEqual(globalRules(*old.Config), globalRules(*next.Config)) {
		return []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	}
	var all []netip.Prefix
	for _, a := range also {
		if sub, ok := old.SubnetOf(a); ok {
			all = append(all, sub.Prefix)
		}
	}
	same := func(a, b *config.CompiledSubnet) bool {
		return reflect.DeepEqual(subnetRules(*a.Subnet), subnetRules(*b.Subnet))
	}
	for _, l := range old.Links {
		now, stays := next.Link(l.Name)
		stays = stays && slices.EqualFunc(l.Subnets, now.Subnets, same)
		for _, sub := range l.Subnets {
			if !stays || sub.Delegates { // Another link can take a part of a pool of prefixes.
				all = append(all, sub.Prefix)
			}
		}
	}
	slices.SortFunc(all, netip.Prefix.Compare)
	var disjoint []netip.Prefix
	for _, p := range all {
		if n := len(disjoint); n == 0 || !disjoint[n-1].Overlaps(p) {
			disjoint = append(disjoint, p)
		}
	}
	return disjoint
}

func globalRules(c config.Config) *config.Config {
	c.Subnets = nil
	clearValues(&c.Settings)
	return &c
}

func subnetRules(s config.Subnet) *config.Subnet {
	clearValues(&s.Settings)
	return &s
}

func clearValues(s *config.Settings) {
	s.Options, s.Options6 = nil, nil
	s.Lease = config.LeaseTimes{}
}

// TouchedRecords returns the records in address order. It omits records that apply only on the untouched
// links of old, without reading them.
func TouchedRecords(old *config.Compiled, all *reservation.Book, untouched map[*config.Link]bool,
) iter.Seq[reservation.Record] {
	if len(untouched) == 0 {
		return all.From(reservation.Cursor{})
	}
	return func(yield func(reservation.Record) bool) {
		var sub *config.CompiledSubnet
		for at := range all.Spots(reservation.Cursor{}) {
			if sub == nil || !sub.Prefix.Contains(at.Addr) { // Nested subnets are joined.
				sub, _ = old.SubnetOf(at.Addr)
			}
			// A record without an address is at the start of its prefix, which may contain further subnets.
			if sub != nil && untouched[sub.Link] && at.Addr != sub.Prefix.Addr() {
				continue
			}
			if r, ok := all.Get(at.Number); ok && !yield(r) {
				return
			}
		}
	}
}
