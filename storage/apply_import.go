package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// A lease is imported before its subnet exists, so that no node answers on a link before it knows the leases
// there. Such a lease is firm, and is kept like the leases of a removed subnet.

// WhyNoSubnet is the detail of the refusal of an imported lease that is in no subnet, below
// feature.LeasesFirst.
const WhyNoSubnet = "no subnet is configured for the address"

// takeLease imports a lease that another server granted. It respects all bookings of this cluster: no booking
// is lowered (P3), and an address that another client may still use is refused (P6). An address that is
// reserved for another client or is in no pool is accepted, because its holder uses it anyway. The holder
// keeps it until the booking ends (P5).
func (s *State) takeLease(c TakeLease) Result {
	if c.Declined && c.Client.Key == "" {
		c.Client.Key = lease.DeclinedElsewhere
	}
	if r, ok := checkClient(&c.Client); !ok {
		return r
	}
	// The client that declined an address on the other server may be unknown.
	declined := c.Client.Key == lease.DeclinedElsewhere && c.Addr.Is6() && c.Bits == 0
	sub, hasSubnet := s.config.SubnetOf(c.Addr)
	fits := c.Addr.IsValid() && (declined || s.fits(c.Client.Key, c.Addr, c.Bits))
	switch {
	case s.before(feature.LeasesFirst) && (!fits || !hasSubnet):
		return refuse(NoSuchLink, WhyNoSubnet)
	case !fits || !hasSubnet && !isUnicast(c.Addr):
		return refuse(NoSuchLink, "not an address or prefix that the client can have")
	case s.isOwn(c.Addr):
		return refuse(NotInPool, s.whyNotOpen(c.Addr))
	}
	l, has := s.leases.At(c.Addr, c.Bits, s.clock)
	held := has && l.FreeFrom() > s.clock
	own := has && l.Client == c.Client.Key
	isPinnedToOther := len(s.ended.At(c.Addr)) > 0
	if hasSubnet {
		q := s.clientOn(&c.Client, sub.Link)
		own = has && q.holds(sub, &l)
		isPinnedToOther = q.pinnedToOther(c.Addr)
	}
	switch {
	case held && l.Status == lease.Declined && !(c.Declined && own):
		return refuse(OutOfService, "declined, in quarantine")
	case held && !own, c.Declined && held && l.Status != lease.Declined:
		return refuse(InUse, "booked for, or offered to, "+l.Client.String())
	case !c.Declined && c.Left > 0 && isPinnedToOther:
		return refuse(Reserved, "a node may give the address to another device, because of without-quorum: change "+
			"the reservation or turn the setting off, and import the lease when the address no longer waits")
	case has && !own && c.Left == 0:
		return refuse(InUse, "the lease has ended, and "+l.Client.String()+" has had the address since")
	}
	return s.take(&c, sub, l, own)
}

// isUnicast reports whether a subnet can contain a.
func isUnicast(a netip.Addr) bool {
	return (a.IsGlobalUnicast() || a.IsLinkLocalUnicast()) && !a.Is4In6() && a.Zone() == ""
}

// take stores an accepted import in place of l, the existing lease of the address. sub is nil if no subnet
// contains the address.
func (s *State) take(c *TakeLease, sub *config.CompiledSubnet, l lease.Lease, own bool) Result {
	booked := s.clock.Add(c.Left)
	quarantine := c.Declined && c.Left > 0
	switch {
	case c.Declined && !quarantine, // The quarantine is over: nothing to store.
		quarantine && own && l.Withheld >= booked,
		!c.Declined && own && l.Status != lease.Offered && l.Booked >= booked:
		return Result{Lease: l, Known: own}
	case own && !c.Declined && c.Left == 0:
		return Result{Lease: l, Known: true} // The lease is already stored.
	}
	last := max(1, s.clock-lease.Instant(c.Age))
	next := lease.Lease{
		Addr: c.Addr, Bits: c.Bits, Client: c.Client.Key, Booked: l.Booked, Reusable: l.Reusable,
		Start: last, Last: last, AckedTime: c.AckedTime, HType: c.Client.HType, CHAddr: c.Client.CHAddr,
		Hostname: c.Client.Hostname, RelayInfo: c.Client.RelayInfo, Terms: l.Terms, FirmUntil: l.FirmUntil,
	}
	switch {
	case own && !quarantine && l.Status != lease.Offered && l.Last >= last:
		next = l // The client has contacted this cluster since.
	case own:
		next.Client, next.Start, next.Class = l.Client, min(l.Start, last), l.Class
		next.Claimed = l.Claimed
		if s.config.Pinned(c.Addr).Lease > 0 { // A node without a quorum needs the exact identities.
			next.Client, next.Earlier = c.Client.Key, earlierFor(&l, &c.Client)
		}
	}
	if !s.before(feature.VaryingImports) && !next.Client.IsHardware() && next.CHAddr != "" {
		next.Varies = c.Client.Varies || own && l.Varies
	}
	if quarantine {
		next.Status, next.Withheld = lease.Declined, max(l.Withheld, booked)
	} else {
		if next.Status == 0 {
			next.Status = lease.Bound
		}
		if !s.before(feature.OldDevices) {
			_, next.Reserved = s.reservedFor(&next)
		}
		s.stateTerms(sub, &next)
		next.Booked = max(l.Booked, booked)
		next.Reusable = max(l.Reusable, s.restOfTaken(booked, c))
		if c.Left == 0 && !s.before(feature.ExpiredImports) {
			next.Reusable = max(l.Reusable, booked) // The other server of a pair may know a later holder.
		}
	}
	defer s.keepHolder(c.Addr)()
	s.leases.Put(next)
	isRunning := c.Left > 0 && next.Status == lease.Bound
	isRepeated := own && l.Status == lease.Bound && l.Booked > s.clock && booked <= l.Booked.Add(importJitter)
	return Result{Lease: next, Known: own, Imported: isRunning && !isRepeated && !s.before(feature.ImportEvents)}
}

// markReservedImports sets Lease.Reserved in the subnets that the configuration former lacked, as take would
// have if the leases had come after their subnet.
func (s *State) markReservedImports(former *config.Compiled) {
	if s.before(feature.LeasesFirst) {
		return
	}
	var added subnetSet
	for _, sub := range s.config.Subnets() {
		if _, had := former.SubnetOf(sub.Prefix.Addr()); !had {
			added = append(added, sub.Prefix)
			for _, pool := range sub.Delegating() {
				added = append(added, pool.Prefix)
			}
		}
	}
	isUnmarked := func(l lease.Lease) bool {
		sub, _ := s.config.SubnetOf(l.Addr)
		_, reserved := sub.ReservationAt(l.Addr)
		return reserved && l.Status == lease.Bound && !l.Reserved
	}
	for _, a := range s.leasedIn(added, isUnmarked) {
		l, _ := s.leases.Get(a)
		_, l.Reserved = s.reservedFor(&l)
		s.leases.Put(l)
	}
}

// importJitter is the time by which two imports of the same lease can differ, because its remaining time is
// rounded, and is computed before the commit.
const importJitter lease.Seconds = 2

// restOfTaken returns the time from which the address of an imported lease may be given to another client.
// The grace period is computed from the whole lease time rather than the remaining time, because the client
// has timed the lease with its own clock since it was granted.
func (s *State) restOfTaken(booked lease.Instant, c *TakeLease) lease.Instant {
	if booked == lease.Never {
		return lease.Never
	}
	span := c.Left
	if c.AckedTime != lease.Infinite {
		span = max(span, c.AckedTime)
	}
	return rest(booked, booked-lease.Instant(span), s.booking())
}

// WithFileAge returns import c for a lease file whose newest entry is fileAge old by the importer's clock.
// The times of c count from that entry, so an old file looks as if it had just been written. They stay so,
// unless the cluster has a lease of the address that is newer by the importer's clock. The import then does
// not replace that lease.
//
// The old server's clock may be the wrong one, so the file's age never shortens the booking of the holder.
func (v View) WithFileAge(c TakeLease, fileAge lease.Seconds) TakeLease {
	age := lease.Seconds(min(uint64(c.Age)+uint64(fileAge), uint64(lease.Infinite-1)))
	l, has := v.s.leases.At(c.Addr, c.Bits, v.s.clock)
	if !has || l.Status == lease.Offered || l.Last <= max(1, v.s.clock-lease.Instant(age)) {
		return c
	}
	c.Age = age
	if l.FreeFrom() <= v.s.clock && !v.s.heldBy(&l, &c.Client) && c.Left != lease.Infinite {
		c.Left -= min(c.Left, fileAge)
	}
	return c
}

// WithGuessedAge returns import c for a lease file that does not show when the client was last served. A
// running lease of that client counts as newer, so the import only extends its booking.
func (v View) WithGuessedAge(c TakeLease) TakeLease {
	l, _ := v.s.leases.At(c.Addr, c.Bits, v.s.clock)
	if l.StatusAt(v.s.clock) == lease.Bound && v.s.heldBy(&l, &c.Client) {
		c.Age = lease.Infinite - 1
	}
	return c
}
