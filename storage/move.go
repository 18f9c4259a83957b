package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file finds and holds the next address of a client that must leave its address (V4-146, V4-158).

// successor returns the address that the holder of l, which is not entitled to l, would get if it started
// again. It returns the zero Addr if there is none.
func (c *linkClient) successor(sub *config.CompiledSubnet, l *lease.Lease) netip.Addr {
	if c.s.before(feature.BootMoves) {
		return netip.Addr{}
	}
	if _, forHolder := c.s.reservedFor(l); forHolder && sub.Open(c.classes) {
		return netip.Addr{} // The reservation is the client's own, but this message lacks its place or identifier.
	}
	a, ok := c.choose(nil, nil, nil)
	if !ok {
		return netip.Addr{}
	}
	if _, within := c.withinLimits(a); !within || c.wouldCrowd(a) {
		return netip.Addr{}
	}
	return a
}

// holdForMove holds a like an offer for the client, which is sent away from its lease old. Otherwise all
// clients that ask at the same time would be sent away for the same free address (P13).
func (c *linkClient) holdForMove(a netip.Addr, old *lease.Lease, from *Client) {
	if c.s.before(feature.HeldMoves) {
		return
	}
	sub, _ := c.subnet(a)
	defer c.s.keepHolder(a)()
	l := c.hold(c.entitlementTo(sub, a, 0), a, from)
	if old.Varies && l.Status == lease.Offered { // The DISCOVER may have an identifier that this message lacks.
		l.Client = old.Client
		l.Varies = true
		c.s.leases.Put(l)
	}
}

// heldForMove reports whether l, a lease of the client, is held while the client must leave another address.
func (c *linkClient) heldForMove(l *lease.Lease) bool {
	if c.s.before(feature.HeldMoves) || l.Withheld <= c.s.clock || l.Status == lease.Declined {
		return false
	}
	return slices.ContainsFunc(c.leases(), func(old lease.Lease) bool {
		sub, _ := c.subnet(old.Addr)
		granted := old.Status == lease.Bound || old.Status == lease.Released
		return granted && old.FreeFrom() > c.s.clock && !c.entitlementTo(sub, old.Addr, old.Bits).allowed
	})
}
