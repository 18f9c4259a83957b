package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
)

// An edge is an IPv4 address that ends in .0 or .255. Some devices reject such an address, so a free edge is
// chosen last.
//
// An edge is a valid address in a large subnet, so a client that has, had or requests an edge still gets it.
//
// These addresses are the buckets 0 and 255, so the search skips them like the buckets of another node, at no
// extra cost. Excluding them would shrink pools that need every address.

// firstChoice returns the buckets in which the search for a free address begins: those in owned, or all if
// owned is nil. In IPv4 the edges are omitted.
func (s *State) firstChoice(owned *lease.BucketSet, ipv6 bool) lease.BucketSet {
	buckets := lease.AllBuckets()
	if owned != nil {
		buckets = *owned
	}
	if ipv6 || s.before(feature.EdgesLast) {
		return buckets
	}
	return buckets.Without(lease.EdgeBuckets())
}

// isOfferedEdge reports whether l is an edge that was offered to its client, which has not accepted it.
func (s *State) isOfferedEdge(l *lease.Lease) bool {
	edges := lease.EdgeBuckets()
	return l.Status == lease.Offered && l.Addr.Is4() && edges.Has(lease.AddrBucket(l.Addr)) &&
		!s.before(feature.EdgesLast)
}

// withoutOfferedEdges returns held without the edges that were only offered, so that a client that ignores
// such an offer gets another address as soon as one is free. It does not change held.
func (s *State) withoutOfferedEdges(held []lease.Lease) []lease.Lease {
	offered := func(l lease.Lease) bool { return s.isOfferedEdge(&l) }
	if !slices.ContainsFunc(held, offered) {
		return held
	}
	return slices.DeleteFunc(slices.Clone(held), offered)
}

// wasOfferedEdge reports whether a is an edge that held, the leases of a client, has only as an offer.
func (s *State) wasOfferedEdge(held []lease.Lease, a netip.Addr) bool {
	return slices.ContainsFunc(held, func(l lease.Lease) bool { return l.Addr == a && s.isOfferedEdge(&l) })
}

// edge returns an edge of the link that was offered to the client, or is free and not in taken. It prefers .0
// to .255, which more devices reject. held are the client's leases on the link.
func (c *linkClient) edge(held []lease.Lease, taken *lease.Space) (netip.Addr, AllocationRule, bool) {
	if c.ia || c.s.before(feature.EdgesLast) {
		return netip.Addr{}, 0, false
	}
	for _, octet := range [...]uint8{0, 255} {
		offered := slices.DeleteFunc(slices.Clone(held), func(l lease.Lease) bool {
			return !c.s.isOfferedEdge(&l) || lease.AddrBucket(l.Addr) != octet
		})
		if a, ok := c.own(offered, taken); ok {
			return a, RungOwn, true
		}
		c.s.trace.forgetPools()
		var bucket lease.BucketSet
		bucket.Add(octet)
		if a, ok := c.anyFree(&bucket, taken, c.outOfService(held)); ok {
			return a, RungFree, true
		}
	}
	return netip.Addr{}, 0, false
}
