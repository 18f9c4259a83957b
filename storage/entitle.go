package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// entitlement states whether and why the current configuration allows one client to have one address. It does
// not consider who holds the address now.
type entitlement struct {
	addr   netip.Addr
	subnet *config.CompiledSubnet
	// pool is the pool of the address. It is nil if the address is reserved for the client or is not allowed.
	pool *config.CompiledPool
	// bits is the length of the prefix that the client may have, or 0 for an address.
	bits uint8
	// reservation is the client's reservation in subnet, for this or another address, or nil if it has none.
	reservation *config.CompiledReservation
	allowed     bool
	// reservedToOther is set if the address is reserved for another client. The other reasons why an address is
	// not allowed are that its pool or subnet is closed to the client, or that it is a node's address.
	reservedToOther bool
}

// entitlementTo returns the client's entitlement to address a of sub. The address is allowed if it is
// reserved for the client or in a pool that is open to it, its subnet is open to the client, and it is not a
// node's address. For a router, a is the start of a prefix of length bits or, if bits is 0, of the configured
// length.
func (c *linkClient) entitlementTo(sub *config.CompiledSubnet, a netip.Addr, bits uint8) entitlement {
	e := entitlement{addr: a, subnet: sub}
	mine, has := c.reservationIn(sub)
	if has {
		e.reservation = mine
	}
	if r, reserved := sub.ReservationAt(a); reserved {
		own := r.Is(c.reservation)
		e.allowed, e.reservedToOther = own && sub.Open(c.classes) && !c.s.isNodes(a), !own
		if c.router {
			e.bits = uint8(r.Prefix.Bits())
			e.allowed = e.allowed && (bits == 0 || bits == e.bits)
		}
		return e
	}
	pool, ok := sub.PoolOf(a)
	if ok && c.router {
		e.bits = pool.Length
		ok = lease.ValidPrefix(a, e.bits) && (bits == 0 || bits == e.bits)
	}
	if ok && c.open(pool) && !c.s.isOwn(a) {
		e.pool, e.allowed = pool, true
	}
	return e
}

// mayHave reports whether the client is entitled to a (see entitlementTo) and can get it now.
func (c *linkClient) mayHave(sub *config.CompiledSubnet, a netip.Addr, bits uint8) bool {
	e := c.entitlementTo(sub, a, bits)
	return e.allowed && c.free(sub, a, e.bits)
}

// reservationIn returns the client's reservation if it is in sub. A client has one reservation per link, that
// of its highest-ranking identifier (V4-087).
func (c *linkClient) reservationIn(sub *config.CompiledSubnet) (*config.CompiledReservation, bool) {
	if c.reservation == nil || c.reservation.Subnet != sub {
		return nil, false
	}
	return c.reservation, true
}

// reservedAddress returns the address that is reserved for the client on the link, if it differs from except
// and the client can get it now.
func (c *linkClient) reservedAddress(except netip.Addr) (netip.Addr, bool) {
	a, bits, ok := c.reservedUnit()
	if !ok || a == except || slices.Contains(c.given, a) {
		return netip.Addr{}, false
	}
	sub := c.reservation.Subnet
	if c.ia {
		if sub, ok = c.subnet(a); !ok {
			return netip.Addr{}, false
		}
	}
	if except.IsValid() && c.hasJustDeclined(sub, a) { // A client is not moved to such an address.
		return a, false
	}
	return a, sub.Link == c.link && sub.Open(c.classes) && !c.s.isNodes(a) && c.free(sub, a, bits)
}

// denied reports whether the current configuration excludes the client from all service (V4-088).
func (c *linkClient) denied() bool { return c.s.config.Denies(c.classes) }

// subnet returns the subnet of the link in which a lies.
func (c *linkClient) subnet(a netip.Addr) (*config.CompiledSubnet, bool) {
	for _, sub := range c.link.Subnets {
		if sub.Prefix.Contains(a) && sub.Delegates == c.router {
			return sub, true
		}
	}
	return nil, false
}

// effective returns the settings for a client with entitlement e. The settings of the client's reservation
// apply on the whole link.
func (c *linkClient) effective(e entitlement) *config.Effective {
	return c.s.config.EffectiveFor(e.subnet, e.pool, cmp.Or(e.reservation, c.reservation), c.classes)
}

// open reports whether the client may have free addresses of pool.
func (c *linkClient) open(pool *config.CompiledPool) bool {
	return pool.Subnet.Open(c.classes) && pool.Open(c.classes) && (!c.bootp || c.servesBOOTP(pool))
}

// free reports whether the client can now get address a of sub, or the prefix a/bits: no other client holds
// it, it is not in quarantine, and it does not wait for another device.
func (c *linkClient) free(sub *config.CompiledSubnet, a netip.Addr, bits uint8) bool {
	l, ok := c.at(a, bits)
	switch {
	case c.awaited(a):
		return c.runsOut(sub, &l)
	case !ok || l.FreeFrom() <= c.s.clock:
		return c.certain(sub, a, bits, &l) && !c.full(sub, a)
	case l.Restored != lease.NotRestored && !c.certain(sub, a, bits, &l):
		return false
	case l.Status == lease.Declined:
		return c.returns(sub, &l)
	}
	return c.holds(sub, &l) || c.mayTakeOver(&l) || givenBack(sub, &l)
}

// givenBack reports whether other clients can get the address of l before its booking ends, because its
// client released it and the administrator trusts releases (early-reuse).
func givenBack(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return sub.EarlyReuse && l.GivenBack()
}
