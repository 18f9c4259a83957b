package storage

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// entitlement is what the configuration in force says of one address and one client: whether the client may
// have it, and why. Who has the address now is another question.
type entitlement struct {
	subnet *config.CompiledSubnet
	// pool is the one that the client has the address of; nil if that is reserved for it, or not allowed.
	pool *config.CompiledPool
	// bits is the length of the prefix that the client may have there; 0 if it is an address.
	bits uint8
	// reservation is the client's in subnet, of this address or another one; nil if it has none there.
	reservation *config.CompiledReservation
	allowed     bool
	// reservedToOther is why it is not allowed. Otherwise no pool or subnet with the address is open to the
	// client, or it is a node's own.
	reservedToOther bool
}

// entitlementTo says whether the client may have address a of sub: it is reserved for the client, or in a
// pool that is open to it; its subnet is open to the client; and it is no node's own. For a router it is
// about the prefix that begins at a, of that length or, if bits is 0, of the length that prefixes have there.
func (c *linkClient) entitlementTo(sub *config.CompiledSubnet, a netip.Addr, bits uint8) entitlement {
	e := entitlement{subnet: sub}
	mine, has := c.reservationIn(sub)
	if has {
		e.reservation = mine
	}
	if r, reserved := sub.ReservationAt(a); reserved {
		own := r.Is(c.reservation)
		e.allowed, e.reservedToOther = own && sub.Open(c.classes) && !c.s.isOwn(a), !own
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

// mayHave says whether the client is entitled to a, as entitlementTo has it, and can have it now.
func (c *linkClient) mayHave(sub *config.CompiledSubnet, a netip.Addr, bits uint8) bool {
	e := c.entitlementTo(sub, a, bits)
	return e.allowed && c.free(sub, a, e.bits)
}

// reservationIn returns the client's reservation, if it is in sub. On a link it is one, that of the client's
// foremost identifier (V4-087).
func (c *linkClient) reservationIn(sub *config.CompiledSubnet) (*config.CompiledReservation, bool) {
	if c.reservation == nil || c.reservation.Subnet != sub {
		return nil, false
	}
	return c.reservation, true
}

// reservedAddress returns the address that is reserved for the client on the link, if it is another one than
// except and the client can have it now.
func (c *linkClient) reservedAddress(except netip.Addr) (netip.Addr, bool) {
	a, bits, ok := c.promised()
	if !ok || a == except || slices.Contains(c.given, a) {
		return netip.Addr{}, false
	}
	sub := c.reservation.Subnet
	if c.ia {
		if sub, ok = c.subnet(a); !ok {
			return netip.Addr{}, false
		}
	}
	if except.IsValid() && c.hasDeclined(sub, a) {
		l, _ := c.s.leases.Get(a) // Nobody is moved to what it has just found in use.
		if l.Last.Add(c.s.config.Decline.Quarantine) > c.s.clock {
			return a, false
		}
	}
	return a, sub.Link == c.link && sub.Open(c.classes) && !c.s.isOwn(a) && c.free(sub, a, bits)
}

// denied says whether the client is not to be served at all, by the configuration in force (V4-088).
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

// effective returns the settings for a client with that entitlement. Those of its reservation hold on the
// whole link.
func (c *linkClient) effective(e entitlement) *config.Effective {
	return c.s.config.EffectiveFor(e.subnet, e.pool, cmp.Or(e.reservation, c.reservation), c.classes)
}

// open says whether the client may have free addresses of pool.
func (c *linkClient) open(pool *config.CompiledPool) bool {
	return pool.Subnet.Open(c.classes) && pool.Open(c.classes) &&
		(!c.bootp || c.effective(entitlement{subnet: pool.Subnet, pool: pool}).BOOTP.Dynamic)
}

// free says whether the client can have address a of sub now, or the prefix of that length that begins there:
// nobody else holds it, and it is not in quarantine.
func (c *linkClient) free(sub *config.CompiledSubnet, a netip.Addr, bits uint8) bool {
	l, ok := c.at(a, bits)
	switch {
	case !ok || l.FreeFrom() <= c.s.clock:
		return c.certain(sub, a, bits, &l) && !c.full(sub, a)
	case l.Restored != lease.NotRestored && !c.certain(sub, a, bits, &l):
		return false
	case l.Status == lease.Declined:
		return c.returns(sub, &l)
	}
	return c.holds(sub, &l) || c.mayTakeOver(&l) || givenBack(sub, &l)
}

// givenBack says whether others get the address of l before its booking has passed, because its client gave
// it back and the administrator knows that clients mean it (early-reuse).
func givenBack(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return sub.EarlyReuse && l.GivenBack()
}
