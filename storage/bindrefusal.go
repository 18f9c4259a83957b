package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/lease"
)

// refused returns a refusal with the facts that the answering node also needs: whether the client has leases
// on the link, and whether the cluster is authoritative for this client there.
func (c *linkClient) refused(leases []lease.Lease, e entitlement, r Refusal, detail string) Result {
	if e.subnet == nil && len(c.link.Subnets) > 0 {
		e.subnet = c.link.Subnets[0]
	}
	return Result{
		Refusal:       r,
		Detail:        detail,
		Known:         len(leases) > 0,
		Authoritative: c.effective(e).Authoritative,
	}
}

// refusedExhausted refuses a client for which the link has no address.
func (c *linkClient) refusedExhausted(leases []lease.Lease, mode Mode) Result {
	why := "no address on the link is free for the client"
	if mode == BOOTP {
		why = "no address on the link is reserved or free for the client"
	}
	return c.refused(leases, entitlement{}, Exhausted, why)
}

// refusedDenied refuses a client that must not be served. While the client may still hold the requested
// address a, it gets no NAK (P13).
func (c *linkClient) refusedDenied(leases []lease.Lease, a netip.Addr) Result {
	const why = "the client is in a class that is not served"
	var e entitlement
	sub, ok := c.subnet(a)
	if ok {
		e = c.entitlementTo(sub, a, 0)
	}
	l, has := c.s.leases.Get(a)
	if has && c.holds(sub, &l) && l.FreeFrom() > c.s.clock {
		return c.refused(leases, e, HolderWaits, why)
	}
	return c.refused(leases, e, Filtered, why)
}

// refusedOffLink refuses a client that requests an address of another link. The holder of the address gets no
// answer while it may use the address (P13) if it renews: relay agents that read all passing traffic, such as
// ISC's dhcrelay, relay a second copy of a unicast renewal, as if the client were on their own link.
//
// An address that is no longer on any link is denied, because the client can get another address on its
// link. The booking stays.
func (c *linkClient) refusedOffLink(leases []lease.Lease, b *Bind) Result {
	_, onLink := c.s.config.SubnetOf(b.Addr)
	l, has := c.s.leases.Get(b.Addr)
	if has && c.holds(nil, &l) && l.FreeFrom() > c.s.clock {
		if !onLink {
			refusal := NotOnLink
			if c.s.before(feature.Clients) {
				refusal = HolderWaits
			}
			return c.refused(leases, entitlement{}, refusal, "the subnet of the address was removed")
		}
		if l.Status == lease.Bound && (b.Mode == Renewing || b.Mode == Rebinding) {
			why := "the client has the address, but not on link " + c.link.Name
			return c.refused(leases, entitlement{}, HolderWaits, why)
		}
	}
	return c.refused(leases, entitlement{}, NotOnLink, "not an address of link "+c.link.Name)
}

// refusedLink refuses a client whose link has no subnet (V4-144). If the client's address is no longer on any
// link, the client gets no NAK until other clients can get the address (P13).
func (s *State) refusedLink(b *Bind) Result {
	onLink := false
	if s.config != nil {
		_, onLink = s.config.SubnetOf(b.Addr)
	}
	l, has := s.leases.Get(b.Addr)
	if has && !onLink && l.Client == b.Client.Key && l.FreeFrom() > s.clock {
		return s.refusedUnknownLink(HolderWaits, "the subnet of the address was removed")
	}
	return s.refusedUnknownLink(NoSuchLink, "no subnet is configured for the link")
}

func (s *State) refusedUnknownLink(r Refusal, detail string) Result {
	return Result{
		Refusal:       r,
		Detail:        detail,
		Authoritative: s.config != nil && s.config.Config.NAKUnknownLinks,
	}
}
