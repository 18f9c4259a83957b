package lease

import (
	"fmt"
	"net/netip"

	"port67/storage/internal/tree"
)

// Check returns the inconsistencies between the indexes of t and its leases. It reads every lease, so it is
// meant for tests and the simulator.
func (t *Table) Check() []error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	var sum [4]uint64
	var members [sets]uint64
	var declined, twice, bootp, varies uint64
	for l := range t.All(netip.Addr{}) {
		count := func(yes bool, n *uint64) {
			if yes {
				*n++
			}
		}
		is := t.sets(&l)
		for i := range members {
			count(is.in(i), &members[i])
			there := t.within(i, Range{l.Addr, LastOf(l.Addr, l.Bits)}, l.Bits, nil) > 0
			if there != is.in(i) {
				report("lease of %v, reusable at %d: in set %d: %t", l.Addr, l.FreeFrom(), i, !is.in(i))
			}
		}
		count(l.Status == Declined, &declined)
		count(l.BOOTP, &bootp)
		count(l.Varies, &varies)
		if !t.clients.has(clientHash(l.Client), l.Addr) {
			report("lease of %v: missing from the leases of %v", l.Addr, l.Client)
		}
		if k, ok := l.second(); ok {
			twice++
			if !t.clients.has(clientHash(k), l.Addr) {
				report("lease of %v: missing from the leases of %v, which got it over BOOTP", l.Addr, k)
			}
		}
		if due := t.due.has(uint64(l.FreeFrom()), l.Addr); due != is.in(held) {
			report("lease of %v, reusable at %d: due: %t, held: %t", l.Addr, l.FreeFrom(), due, is.in(held))
		}
		lanes := digestOf(string(l.Append(nil)))
		for i := range sum {
			sum[i] += lanes[i]
		}
	}
	equal := func(what string, got, want uint64) {
		if got != want {
			report("%s: %d, want %d", what, got, want)
		}
	}
	n := uint64(t.Len())
	equal("leases by client", uint64(t.clients.len()), n+twice)
	equal("BOOTP leases", uint64(t.bootp), bootp)
	equal("leases of clients that leave out their identifier", uint64(t.varies), varies)
	equal("leases due", uint64(t.due.len()), members[held])
	equal("declined leases", uint64(tree.Of(t.declined).Len()), declined)
	for i := range members {
		n := uint64(blocksOf(&t.leases).count(i))
		for _, r := range regionsOf(t) { //lint:sorted a sum
			n += uint64(r.taken(i))
		}
		equal(fmt.Sprint("addresses in set ", i), n, members[i])
	}
	t.checkHardware(report)
	t.checkUnits(report)
	if sum != t.sum {
		report("sum: does not match the leases")
	}
	return append(append(errs, t.checkFacets()...), t.checkCounts()...)
}

// checkUnits reports overlapping IPv6 leases, and inconsistencies in the index of past leases.
func (t *Table) checkUnits(report func(format string, args ...any)) {
	var before Lease
	past := 0
	for l := range t.All(netip.IPv6Unspecified()) {
		if before.Addr.IsValid() && LastOf(before.Addr, before.Bits).Compare(l.Addr) >= 0 {
			report("leases of %v/%d and %v/%d overlap", before.Addr, before.Bits, l.Addr, l.Bits)
		}
		before = l
		if t.sets(&l).in(held) {
			continue
		}
		if past++; !t.past.has(uint64(l.FreeFrom()), l.Addr) {
			report("lease of %v: missing from the past leases", l.Addr)
		}
	}
	if t.past.len() != past || past > t.pastMost {
		report("past IPv6 leases: %d, want %d, and at most %d", t.past.len(), past, t.pastMost)
	}
}

// checkFacets returns the inconsistencies in the facet index, if that index exists and is complete.
func (t *Table) checkFacets() []error {
	if t.facets == nil || !t.facets.whole {
		return nil
	}
	var errs []error
	entries := 0
	for l := range t.All(netip.Addr{}) {
		t.facets.each(&l, t.sets(&l), func(key uint64, a netip.Addr) {
			entries++
			if !t.facets.has(key, a) {
				errs = append(errs, fmt.Errorf("lease of %v: missing from the index of facets", a))
			}
		})
	}
	if n := t.facets.len(); n != entries {
		errs = append(errs, fmt.Errorf("facets of leases: %d, want %d", n, entries))
	}
	return errs
}

// checkCounts returns the inconsistencies between the count index and the leases that it covers so far.
func (t *Table) checkCounts() []error {
	c := &t.counts
	if c.of == nil {
		return nil
	}
	var errs []error
	entries := 0
	for l := range t.All(netip.Addr{}) {
		if !c.has(l.Addr) {
			continue
		}
		for _, k := range c.of(&l, nil) {
			entries++
			counted := false
			if n, ok := number(l.Addr); ok {
				_, counted = tree.Of(c.four).Get(countEntry[uint32]{k, l.Booked, n})
			} else {
				_, counted = tree.Of(c.six).Get(countEntry[unit]{k, l.Booked, unitOf(l.Addr, 0)})
			}
			if !counted {
				errs = append(errs, fmt.Errorf("lease of %v: not counted", l.Addr))
			}
		}
	}
	if n := tree.Of(c.four).Len() + tree.Of(c.six).Len(); n != entries {
		errs = append(errs, fmt.Errorf("leases counted: %d, want %d", n, entries))
	}
	return errs
}
