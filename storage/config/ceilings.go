package config

import (
	"iter"
	"maps"
	"net/netip"
	"slices"

	"port67/storage/lease"
)

// This file holds the longest lease times that a configuration can give for each address. No grant
// exceeds them, and a recovery waits for them (design/backups.md#ceilings).

// reach holds the longest times that any client can have inherited down to some level. It follows
// EffectiveFor for all clients at once: a layer that applies only to some clients yields the higher of the
// values with and without that layer. That is an upper bound, because no rule of inheritance turns a longer
// outer time into a shorter inner time.
type reach struct {
	leaseBounds
	keepExpiry bool
	// bootpOn and bootpOff are bootp.lease of the clients with and without bootp.dynamic, or 0 if there are no
	// such clients.
	bootpOn, bootpOff lease.Seconds
}

// under returns the result of applying s to all clients.
func (r reach) under(s *Settings) reach {
	r.leaseBounds = r.leaseBounds.under(&s.Lease)
	override(&r.keepExpiry, s.KeepExpiry)
	if r.bootpOn != 0 {
		override(&r.bootpOn, s.BOOTP.Lease)
	}
	if r.bootpOff != 0 {
		override(&r.bootpOff, s.BOOTP.Lease)
	}
	if s.BOOTP.Dynamic != nil {
		r.setBOOTP(*s.BOOTP.Dynamic, max(r.bootpOn, r.bootpOff))
	}
	return r
}

// setBOOTP gives all clients the same BOOTP settings.
func (r *reach) setBOOTP(dynamic bool, span lease.Seconds) {
	r.bootpOn = 0
	r.bootpOff = 0
	if dynamic {
		r.bootpOn = span
	} else {
		r.bootpOff = span
	}
}

// or returns the reach of the clients of r and other together.
func (r reach) or(other reach) reach {
	return reach{
		leaseBounds: leaseBounds{
			least:  max(r.least, other.least),
			usual:  max(r.usual, other.usual),
			most:   max(r.most, other.most),
			single: r.single || other.single,
			former: r.former,
		},
		keepExpiry: r.keepExpiry || other.keepExpiry,
		bootpOn:    max(r.bootpOn, other.bootpOn),
		bootpOff:   max(r.bootpOff, other.bootpOff),
	}
}

// underLevel returns the result of applying s to all clients, and its by-class settings to any of them.
func (r reach) underLevel(s *Settings) reach {
	r = r.under(s)
	for i := len(s.ByClass) - 1; i >= 0; i-- {
		r = r.or(r.under(&s.ByClass[i].Settings))
	}
	return r
}

// ceiling returns the longest times that the clients of r can get for an address of that family.
func (r reach) ceiling(family Family) Ceiling {
	c := Ceiling{Usual: r.usual, Asked: max(r.usual, r.most), Least: r.least}
	if family != IPv6Only {
		c.BOOTP = r.bootpOn
		c.KeepsExpiry = r.keepExpiry
	}
	return c
}

// reachCache remembers the reach below layers that many pools share. A large site has thousands of pools,
// classes and reservations, but few different lease times.
type reachCache struct {
	config      *Compiled
	inherited   map[*Effective]reach
	classes     map[string]map[reach]reach // by part
	global      map[reach]reach            // below the global reservations
	reservation map[reach]reach            // below the reservations of one link
}

// of returns the reach of e, with all by-class settings of its levels.
func (x *reachCache) of(e *Effective) reach {
	if e.overrides == nil {
		r := reach{leaseBounds: e.leaseBounds(), keepExpiry: e.KeepExpiry}
		r.setBOOTP(e.BOOTP.Dynamic, e.BOOTP.Lease)
		return r
	}
	return cached(x.inherited, e, func() reach { return x.of(e.overrides.outer).underLevel(e.overrides.level) })
}

// inClasses returns the reach of the clients of outer in any combination of the classes that match in a part.
func (x *reachCache) inClasses(part string, outer reach) reach {
	if x.classes[part] == nil {
		x.classes[part] = map[reach]reach{}
	}
	return cached(x.classes[part], outer, func() reach {
		r := outer
		for _, class := range slices.Backward(x.config.withSettings) {
			if class.Part == "" || class.Part == part {
				r = r.or(r.under(&class.Settings))
			}
		}
		return r
	})
}

// withGlobal returns the reach of the clients of outer with at most one global reservation.
func (x *reachCache) withGlobal(outer reach) reach {
	return cached(x.global, outer, func() reach {
		r := outer
		all := x.config.Config.Reservations
		for i := range all {
			r = r.or(outer.underLevel(&all[i].Settings))
		}
		return r
	})
}

// onLink returns the reach of the clients on link that are served with the settings e of a subnet or a pool.
// The settings of a reservation apply on its whole link. Records have no settings that concern times.
func (x *reachCache) onLink(link *Link, e *Effective) reach {
	outer := x.inClasses(link.Part, x.of(e))
	return cached(x.reservation, outer, func() reach {
		r := outer
		if link.global != nil {
			r = x.withGlobal(outer)
		}
		for _, sub := range link.Subnets {
			for _, reserved := range sub.Reserved {
				if sub.counts && reserved.layer.said != 0 {
					r = r.or(outer.underLevel(reserved.layer.Settings))
				}
			}
		}
		return r
	})
}

func cached[K comparable](cache map[K]reach, key K, compute func() reach) reach {
	r, known := cache[key]
	if !known {
		r = compute()
		cache[key] = r
	}
	return r
}

// appendSpans appends the ceilings of all addresses of sub.
func (x *reachCache) appendSpans(spans []CeilingSpan, sub *CompiledSubnet) []CeilingSpan {
	family := familyOf(sub.Prefix)
	// A reserved address inherits from the subnet, even inside a pool, and any address can be reserved after a
	// backup. The BOOTP ceiling concerns only the clients of pools.
	reserved := x.onLink(sub.Link, sub.Effective).ceiling(family)
	reserved.BOOTP = 0
	outside := reserved // A pool can grow after a backup, too.
	first := len(spans)
	for _, p := range sub.Pools {
		own := x.onLink(sub.Link, p.Effective).ceiling(family).Max(reserved)
		spans = append(spans, CeilingSpan{Range: lease.Range(p.Range), Ceiling: own})
		outside = outside.Max(own)
	}
	pools := spans[first:]
	slices.SortFunc(pools, func(a, b CeilingSpan) int { return a.First.Compare(b.First) })
	rest := lease.Range{First: sub.Prefix.Addr(), Last: LastAddr(sub.Prefix)}
	for _, p := range pools {
		if rest.First.Less(p.First) {
			before := lease.Range{First: rest.First, Last: p.First.Prev()}
			spans = append(spans, CeilingSpan{Range: before, Ceiling: outside})
		}
		if p.Last == rest.Last {
			return spans
		}
		rest.First = p.Last.Next()
	}
	return append(spans, CeilingSpan{Range: rest, Ceiling: outside})
}

// compileCeilings fills c.Ceilings. The classes, subnets and reservations must already be compiled.
func (c *Compiled) compileCeilings() {
	x := reachCache{
		config:      c,
		inherited:   map[*Effective]reach{},
		classes:     map[string]map[reach]reach{},
		global:      map[reach]reach{},
		reservation: map[reach]reach{},
	}
	spans := make([]CeilingSpan, 0, 3*len(c.bySubnet))
	for _, link := range c.Links {
		clear(x.reservation)
		for _, sub := range link.Subnets {
			spans = x.appendSpans(spans, sub)
		}
	}
	c.Ceilings = NewCeilingTable(spans, x.ofAddedSubnets())
}

// ofAddedSubnets returns the Ceiling of a subnet that is added after a backup. Such a subnet inherits from
// the top of any text, or from a shared network.
func (x *reachCache) ofAddedSubnets() (highest Ceiling) {
	c := x.config.Config
	tops := map[string]reach{"": x.of(x.config.Global)}
	for i := range c.Parts {
		tops[c.Parts[i].Name] = tops[""].underLevel(&c.Parts[i].Settings)
	}
	added := maps.Clone(tops)
	for i := range c.SharedNetworks {
		n := &c.SharedNetworks[i]
		added[n.Part] = added[n.Part].or(tops[n.Part].underLevel(&n.Settings))
	}
	for part, r := range added { //lint:sorted the result is a maximum
		highest = highest.Max(x.withGlobal(x.inClasses(part, r)).ceiling(AnyFamily))
	}
	return highest
}

// Ceiling holds the longest lease times for some addresses.
type Ceiling struct {
	Usual lease.Seconds // for a client that requests no lease time
	Asked lease.Seconds // for a client that requests one; at least Usual
	Least lease.Seconds // the longest time to which a short request is raised
	BOOTP lease.Seconds // for a BOOTP client of a pool; 0 if no such client gets an address
	// KeepsExpiry is set if a client that requests no time can get the rest of a longer lease.
	KeepsExpiry bool
}

// Max returns the longer of each time.
func (c Ceiling) Max(other Ceiling) Ceiling {
	return Ceiling{
		Usual:       max(c.Usual, other.Usual),
		Asked:       max(c.Asked, other.Asked),
		Least:       max(c.Least, other.Least),
		BOOTP:       max(c.BOOTP, other.BOOTP),
		KeepsExpiry: c.KeepsExpiry || other.KeepsExpiry,
	}
}

// For returns the longest time for a DHCP client that requests asked, which is 0 if it requests no time.
func (c Ceiling) For(asked lease.Seconds) lease.Seconds {
	if asked == 0 {
		return c.Usual
	}
	return min(max(asked, c.Least), c.Asked)
}

// CeilingSpan is a range of addresses with their Ceiling.
type CeilingSpan struct {
	lease.Range
	Ceiling
}

// CeilingTable holds a Ceiling for every address. It is immutable.
type CeilingTable struct {
	spans   []CeilingSpan // ascending and disjoint
	highest Ceiling
}

// NewCeilingTable returns the table of spans, and keeps that slice. Where spans overlap, the longer times
// apply. An address outside all spans gets the longest times of any span and of elsewhere.
func NewCeilingTable(spans []CeilingSpan, elsewhere Ceiling) *CeilingTable {
	slices.SortFunc(spans, func(a, b CeilingSpan) int { return a.First.Compare(b.First) })
	t := &CeilingTable{spans: spans, highest: elsewhere}
	overlaps := false
	for i, s := range spans {
		t.highest = t.highest.Max(s.Ceiling)
		overlaps = overlaps || i > 0 && !spans[i-1].Last.Less(s.First)
	}
	if overlaps {
		t.spans = disjoint(spans)
	}
	return t
}

// disjoint cuts spans wherever one of them begins or ends, and joins the equal parts.
func disjoint(spans []CeilingSpan) []CeilingSpan {
	var cuts []netip.Addr
	for _, s := range spans {
		cuts = append(cuts, s.First)
		if next := s.Last.Next(); next.IsValid() {
			cuts = append(cuts, next)
		}
	}
	slices.SortFunc(cuts, netip.Addr.Compare)
	cuts = slices.Compact(cuts)
	parts := make([]CeilingSpan, len(cuts)) // A part that stays zero lies between the spans.
	for _, s := range spans {
		i, _ := slices.BinarySearchFunc(cuts, s.First, netip.Addr.Compare)
		for ; i < len(cuts) && s.Contains(cuts[i]); i++ {
			part := lease.Range{First: cuts[i], Last: s.Last}
			if i+1 < len(cuts) && s.Contains(cuts[i+1]) {
				part.Last = cuts[i+1].Prev()
			}
			parts[i] = CeilingSpan{part, parts[i].Max(s.Ceiling)}
		}
	}
	return slices.DeleteFunc(parts, func(s CeilingSpan) bool { return !s.First.IsValid() })
}

// At returns the Ceiling of address a, or of the prefix that begins at a.
func (t *CeilingTable) At(a netip.Addr) Ceiling {
	low, high := 0, len(t.spans) // Every grant calls At, and this search copies no Span.
	for low < high {
		middle := (low + high) / 2
		if t.spans[middle].Last.Less(a) {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == len(t.spans) || a.Less(t.spans[low].First) {
		return t.highest
	}
	return t.spans[low].Ceiling
}

// Highest returns the longest times of any address.
func (t *CeilingTable) Highest() Ceiling { return t.highest }

// Spans returns the ranges that have their own Ceiling, ascending and disjoint.
func (t *CeilingTable) Spans() iter.Seq[CeilingSpan] { return slices.Values(t.spans) }

// Equal reports whether t and other have the same spans and ceilings.
func (t *CeilingTable) Equal(other *CeilingTable) bool {
	return t.highest == other.highest && slices.Equal(t.spans, other.spans)
}
