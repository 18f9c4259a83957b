package storage

import (
	"cmp"
	"net/netip"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// A new binding does not mark the client's other leases (V4-131). Nothing would use the mark, and they expire
// anyway.

// addressesPerClient is the maximum number of addresses that one card of a client may hold on one link. A
// client holds several if it switched to another address. None of the addresses is freed early, because a
// device may still be using it.
const addressesPerClient = 3

// LeaseTimeMin is the shortest lease time worth giving to a client whose booking is not raised, either
// because it must not be raised or because the log is unavailable (HA-012).
const LeaseTimeMin lease.Seconds = 60

// bind decides whether a client gets an address, and books the address (RFC 2131 §4.3.2). It is a
// compare-and-set on the address: no request, however often repeated, gets an address that another client may
// still use.
//
// There are four steps: identify the client and its leases (identity.go), collect its entitlement and the
// state of the address (assess), decide (judge), and book the address (grant).
func (s *State) bind(b Bind) Result {
	if r, ok := checkClient(&b.Client); !ok {
		return r
	}
	if b.Mode < Selecting || b.Mode > Rapid {
		return refuse(Internal, "bind: invalid mode")
	}
	if !s.fits(b.Client.Key, b.Addr, b.Bits) {
		return s.refusedUnit(b.Client.Key)
	}
	if b.Addr.Is6() && b.Addr.IsUnspecified() { // Bits is the length that the client prefers.
		b.Addr = netip.Addr{}
	}
	wish := b.Addr
	if b.Mode == BOOTP { // The client requests no address. Addr is the answering node's choice.
		b.Addr = netip.Addr{}
	}
	link, ok := s.linkOf(b.Link, b.Addr)
	if !ok {
		return s.refusedLink(&b)
	}
	if b.Mode == Renewing || b.Mode == Rebinding {
		s.noteRenewal(&b)
	}
	c := s.requester(&b, link)
	c.length = b.Bits
	if b.Mode == BOOTP && c.key != c.hardware {
		return refuse(Internal, "bind: a BOOTP client must be identified by its hardware address")
	}
	leases := c.leases()
	if c.denied() {
		return c.refusedDenied(leases, b.Addr)
	}
	if !b.Addr.IsValid() || b.Mode == Rapid {
		// If several nodes received the DISCOVER or BOOTREQUEST, the first Bind decides the client's address (P12).
		// If each node bound its own choice, the client would get one address per node.
		b.Addr, ok = c.choose([]netip.Addr{wish}, nil, nil)
		if !ok {
			return c.refusedExhausted(leases, b.Mode)
		}
		b.Bits = 0
		if b.Mode != BOOTP {
			b.Mode = Selecting
		}
	}
	sub, ok := c.subnet(b.Addr)
	if !ok {
		return c.refusedOffLink(leases, &b)
	}
	k := c.assess(&b, sub, leases)
	j := judge(&k)
	if j.refusal != Granted {
		if j.leavesFor.IsValid() && k.held {
			c.holdForMove(j.leavesFor, &k.lease, &b.Client)
		}
		return c.refused(leases, k.entitlement, j.refusal, j.detail)
	}
	return c.grant(&b, &k, j)
}

// requester returns the client that a Bind is for, on its link.
func (s *State) requester(b *Bind, link *config.Link) linkClient {
	switch b.Mode {
	case Renewing, Rebinding:
		return s.renewingClient(&b.Client, link, b.Addr)
	case BOOTP:
		return s.bootpClient(&b.Client, link)
	}
	return s.clientOn(&b.Client, link)
}

// candidate is an address that a client requests or that was chosen for it, with all the facts that decide
// whether the client gets it. They are plain values that assess collects once, and judge uses nothing else.
type candidate struct {
	length uint8 // length of the prefix that begins at addr; 0 for an address
	mode   Mode  // Selecting also for a client that requests no address

	entitlement
	// whyNotOpen is a readable reason why the client is not entitled to an address that no other client has
	// reserved.
	whyNotOpen string
	// reserved is another address on the link that is reserved and free for the client, which should move to it.
	// It is zero if there is none.
	reserved netip.Addr
	// successor is the address that the client can get instead, if it boots with an address that it must leave.
	// It is zero if there is none.
	successor netip.Addr
	// adoptable is set if a rebinding client that has no known lease of the address is trusted to have it.
	adoptable bool
	// reservedOrRecovered is set if the address is free, and is reserved for the client or was its own before a
	// recovery.
	reservedOrRecovered bool
	// holderLeftPlace is set if the client holds the address, which is reserved for a place that it has left.
	holderLeftPlace bool

	lease    lease.Lease   // the lease of the address; the zero Lease if there is none
	hasLease bool          // lease is not the zero Lease
	booked   lease.Seconds // remaining time of the booking, whichever client has it
	// held is set if a client may still use the address, or if it is on offer or in quarantine.
	held bool
	own  bool // lease is the client's current or past lease
	// handover is set if another client holds the address but is the same machine, so that this client may take
	// the lease over.
	handover bool
	// free is set if no other client may still use the address: no other client holds it, or the holder hands it
	// over or has released it.
	free        bool
	quarantined bool // the address was found in use, and the client cannot have it back yet
	// stillServedToOther is set if a node without a quorum may still give the address to another device.
	stillServedToOther bool
	// sameIdentity is set if lease was granted to the identity that the client presents.
	sameIdentity bool
	// uncertain is set if the cluster was restored from a backup, has not booked the address itself, and cannot
	// rule out that another client uses it.
	uncertain bool
	// certainlyBookedForOther is set if another client has a booking of the address that certainly outlasted the
	// old cluster.
	certainlyBookedForOther bool

	leases []lease.Lease // the client's current and past leases on the link
	// latest is the client's most recent address on the link. It is set only in INIT-REBOOT, and is zero if the
	// client never had an address.
	latest    netip.Addr
	full      bool   // the address is not held, but its pool has reached its limit of held addresses
	tooMany   bool   // the client would hold more addresses of the link than one client may
	overLimit string // describes the limit of a circuit, remote ID or class that is reached; empty if none is
}

// assess collects the facts that decide whether the client gets address b.Addr of sub. leases are the
// client's leases on the link.
func (c *linkClient) assess(b *Bind, sub *config.CompiledSubnet, leases []lease.Lease) candidate {
	k := candidate{
		mode:        b.Mode,
		leases:      leases,
		entitlement: c.entitlementTo(sub, b.Addr, b.Bits),
	}
	k.length = cmp.Or(b.Bits, k.bits)
	c.assessHolder(&k, sub)
	c.assessRecovery(&k, sub)
	c.assessClaim(&k, sub, b)
	if !k.free && !k.uncertain {
		return k // Another client has the address, so the remaining checks are not needed.
	}
	c.assessMove(&k, sub)
	c.assessLimits(&k, sub)
	return k
}

// assessHolder finds out who may still use the address.
func (c *linkClient) assessHolder(k *candidate, sub *config.CompiledSubnet) {
	now := c.s.clock
	k.lease, k.hasLease = c.at(k.addr, k.length)
	l := &k.lease
	k.booked = now.Until(l.Booked)
	k.held = k.hasLease && l.FreeFrom() > now
	k.own = k.hasLease && c.holds(sub, l)
	k.handover = k.held && !k.own && (c.mayTakeOver(l) || c.selectsOffer(k.mode, l))
	k.free = !k.held || k.own || k.handover || givenBack(sub, l)
	k.quarantined = k.held && l.Status == lease.Declined && !c.returns(sub, l)
	k.stillServedToOther = c.awaited(k.addr)
	k.sameIdentity = k.own && c.presents(l)
}

// assessRecovery finds out what a cluster that was restored from a backup knows about the address.
func (c *linkClient) assessRecovery(k *candidate, sub *config.CompiledSubnet) {
	l := &k.lease
	bookedHere := l.Reusable > c.s.clock && l.Restored == lease.NotRestored
	// Below level 3, a BOOTP client gets its address from the backup even if another client has it by now.
	trustsBackup := k.mode == BOOTP && c.s.before(feature.RecoveryProbes)
	k.uncertain = !bookedHere && !c.certain(sub, k.addr, k.length, l) && !trustsBackup

	otherInBackup := isKept(sub, l) && !k.own && !k.handover
	k.certainlyBookedForOther = otherInBackup || c.wentToAnother(sub, k.addr)
}

// assessClaim finds out what speaks for or against the client's claim to the address.
func (c *linkClient) assessClaim(k *candidate, sub *config.CompiledSubnet, b *Bind) {
	k.reservedOrRecovered = !c.s.before(feature.Clients) && k.allowed && k.pool == nil && k.free
	k.holderLeftPlace = k.own && k.reservedToOther && c.leftPlace(sub, &k.lease)
	if !k.allowed && !k.reservedToOther {
		k.whyNotOpen = c.s.whyNotOpen(k.addr)
	}
	switch {
	case !k.uncertain && c.renewsLostLease(b, k):
		// The client's lease is newer than the backup, so it overrides what assessHolder has found there.
		k.free = true
		k.reservedOrRecovered = true
		k.quarantined = false
	case k.mode == InitReboot:
		k.latest = latestAddress(k.leases)
	case k.mode == Rebinding && b.Link != "" && !k.own:
		// Adopt only if the client's link is known, and the cluster is authoritative for it (V4-163).
		e := c.effective(k.entitlement)
		k.adoptable = e.AdoptUnknown && e.Authoritative
	}
}

// assessMove finds out whether the client should have another address instead.
func (c *linkClient) assessMove(k *candidate, sub *config.CompiledSubnet) {
	if c.mayMove(sub, k) {
		if a, ok := c.reservedAddress(k.addr); ok {
			k.reserved = a
		}
	}
	if k.mode == InitReboot && k.own && !k.allowed {
		k.successor = c.successor(sub, &k.lease)
	}
}

// assessLimits finds out whether the grant would exceed a limit.
func (c *linkClient) assessLimits(k *candidate, sub *config.CompiledSubnet) {
	holdsAlready := k.own && k.held
	k.full = !k.held && c.full(sub, k.addr)
	k.tooMany = !holdsAlready && c.crowded(k.entitlement, k.leases)
	k.overLimit = c.overLimit(k.entitlement, &k.lease, k.hasLease)
}

// mayMove reports whether the client must give up the candidate if another address is reserved and free for
// it (V4-158).
func (c *linkClient) mayMove(sub *config.CompiledSubnet, k *candidate) bool {
	fromPool := k.allowed && k.pool != nil
	// A DHCPv6 client gets its new address next to the address that it must leave.
	if c.ia || c.s.before(feature.ReservedMoves) {
		return fromPool && !k.stillServedToOther
	}
	if r, ok := sub.ReservationAt(k.addr); ok && !r.HasEthernet() {
		return fromPool // The reservation may be the client's own, if this message lacks its place or identifier.
	}
	return fromPool || k.own && !k.allowed
}

// crowded reports whether the client, with these leases on the link, has reached the limit of addresses per
// client. A reserved address never exceeds the limit, because it would be offered and refused again and
// again.
func (c *linkClient) crowded(e entitlement, leases []lease.Lease) bool {
	if !c.s.before(feature.ReservedFirst) && e.allowed && e.pool == nil {
		return false
	}
	n := 0
	for i := range leases {
		l := &leases[i]
		if l.FreeFrom() > c.s.clock && (l.Status == lease.Bound || l.Status == lease.Released) &&
			!c.onOtherCard(l) {
			n++
		}
	}
	// The node that made the offer may have known of fewer leases.
	return n >= addressesPerClient || c.tooManyIAs() || c.tooManyClones(leases) ||
		c.outOfService(leases) >= 2*declinedMost
}

// latestAddress returns the most recent address in a client's leases, or the zero Addr if it had none.
func latestAddress(leases []lease.Lease) (a netip.Addr) {
	var last lease.Instant
	for i := range leases {
		l := &leases[i]
		if (l.Status == lease.Bound || l.Status == lease.Released) && (!a.IsValid() || l.Last > last) {
			a = l.Addr
			last = l.Last
		}
	}
	return a
}

// grant books an address for the client and withdraws its other offers (V4-131). If so configured, it also
// releases the client's leases on other links.
func (c *linkClient) grant(b *Bind, k *candidate, j judgement) Result {
	for _, other := range k.leases { // First, for the new prefix may lie over an old one that was on offer.
		if other.Addr != k.addr && other.Status == lease.Offered {
			c.s.forgetHold(other)
		}
	}
	l := c.book(b, k, j.runsOut)
	if !c.renews(k) {
		c.s.unnameFormer(&l)
	}
	c.s.noteUse()
	left := c.leaveOtherLinks(k.subnet)
	return Result{
		Lease:     l,
		AckedTime: l.AckedTime,
		Known:     len(k.leases) > 0,
		Left:      left,
		Returned:  c.s.returns(&k.lease, &l),
		Repeated:  !c.s.before(feature.SingleEvents) && sameGrant(&k.lease, &l),
	}
}

// sameGrant reports whether next grants the same lease as l, in the same second. It ignores option 82, in
// which the copies of one message differ if two relay agents forward it.
func sameGrant(l, next *lease.Lease) bool {
	return StageOf(l) == StageOf(next) && l.Machine() == next.Machine() && l.Hostname == next.Hostname &&
		l.AckedTime == next.AckedTime && l.Booked == next.Booked
}

// book stores the lease of a client that gets an address, including the lease time for the reply. If runsOut
// is set, the client gets only the rest of its booking.
func (c *linkClient) book(b *Bind, k *candidate, runsOut bool) lease.Lease {
	s := c.s
	from := &b.Client
	settings := c.effective(k.entitlement)
	l := k.lease

	// Compare the client with the previous holder, while l still describes that holder.
	c.noteStart(&l, k, from)
	s.noteHolder(&l, k, from)
	s.notePinnedClient(&l, k, from)
	unreserved := s.unreserved(&l)
	c.noteKindOfClient(&l, k, from, unreserved)

	// Make it the client's lease.
	c.assign(&l, k, from)
	s.setHostname(&l, k, from)
	c.setClasses(&l, k)
	if renews := k.mode == Renewing || k.mode == Rebinding; b.VendorClass != "" || !renews || !k.own {
		l.VendorClass = lease.VendorClassOf(b.VendorClass)
	}
	l.XID = exchange(settings, from.XID)

	// Book the time. The client is never told more than is booked.
	span := c.timeToTell(k, settings, b.AskedLease)
	if !runsOut {
		c.setTerms(&l, k, from, unreserved)
		s.raise(&l, span, k.pool)
	} else if s.leavesReservation(k.subnet, &k.lease, &l) {
		l.Reserved = false
	}
	l.AckedTime = min(span, s.clock.Until(l.Booked))
	s.leases.Put(l)
	return l
}

// noteStart begins a new tenure in l, unless the client continues its running lease.
func (c *linkClient) noteStart(l *lease.Lease, k *candidate, from *Client) {
	stays := k.own && l.Status == lease.Bound && (k.held || c.s.before(feature.Tenure))
	if !stays || (l.Client != from.Key && c.replaces(k.subnet, &k.lease)) {
		l.Start = c.s.clock
		l.Claimed = 0
	}
	if !k.own {
		l.ReleaseXID = 0
	}
}

// noteKindOfClient marks l if its client is boot firmware, uses BOOTP, or varies its identifier. unreserved
// is true if no node can have repeated the booking of l to a client that boots.
func (c *linkClient) noteKindOfClient(l *lease.Lease, k *candidate, from *Client, unreserved bool) {
	isFirmware := from.Firmware && !c.bootp && !l.BOOTP
	// Firmware is set only if no node that is behind can grant the address to a system that boots
	// (design/clients.md#firmware-handover).
	l.Firmware = isFirmware && (l.Firmware || l.Reusable <= c.s.clock || (unreserved && c.succeedsHolder(l)))

	sameHost := k.own && l.HType == from.HType && l.CHAddr == from.CHAddr
	l.BOOTP = c.bootp || l.BOOTP && sameHost
	l.Varies = from.Varies || l.Varies && sameHost
}

// assign binds l to the client, at the place from which its message came.
func (c *linkClient) assign(l *lease.Lease, k *candidate, from *Client) {
	key := from.Key
	if l.Varies && key == c.hardware {
		key = l.Client // Keep the identifier that the client omitted from this message.
	}
	renews := k.mode == Renewing || k.mode == Rebinding
	switch {
	case renews && l.Client == key && from.RelayInfo == "":
		// Renewals bypass the relay agent, so they keep the stored value (V4-155).
	case c.s.before(feature.FirmLeases):
		l.RelayInfo = from.RelayInfo
	default:
		l.RelayInfo = c.relayInfo // The stored value, if the holder renews under another Key.
	}
	l.Addr = k.addr
	l.Bits = k.length
	l.Client = key
	l.HType = from.HType
	l.CHAddr = from.CHAddr
	l.Status = lease.Bound
	l.Last = c.s.clock
	l.Withheld = c.s.blurEnd(k)
	l.Restored = lease.NotRestored
}

// setHostname stores the client's host name in l, and whether the name stays out of the DNS.
func (s *State) setHostname(l *lease.Lease, k *candidate, from *Client) {
	l.Hostname = from.Hostname
	if l.Hostname == "" && !s.before(feature.Names) {
		l.Hostname = s.config.OwnName(k.knownName(from))
	}
	staysUnnamed := from.Hostname == "" && k.own && l.Unnamed
	l.Unnamed = from.Unnamed || staysUnnamed
	l.Moved = l.Moved && l.Unnamed && !from.Unnamed // A move is still the only reason for Unnamed.
}

// setClasses stores in l the class that has a reservation, and the classes whose limits count the lease.
func (c *linkClient) setClasses(l *lease.Lease, k *candidate) {
	l.Class = c.reservedClass()
	if !k.own || l.Counted == "" || k.mode == Selecting || k.mode == InitReboot {
		l.Counted = c.limitedClasses() // Not for renewals, which differ from relayed messages.
	}
}

// setTerms stores in l whether the cluster may still revoke the booking. unreserved is as in
// noteKindOfClient.
func (c *linkClient) setTerms(l *lease.Lease, k *candidate, from *Client, unreserved bool) {
	l.Reserved = c.s.marksReserved(k.entitlement)
	c.s.stateTerms(k.subnet, l)
	if l.Terms == lease.Firm && unreserved && c.mayBeStack(k, from) {
		l.FirmUntil = c.s.clock.Add(provisionalTime)
	}
}

// timeToTell returns the lease time for a client that gets an address. asked is the requested lease time, or
// 0 if the client requested none.
func (c *linkClient) timeToTell(k *candidate, e *config.Effective, asked lease.Seconds) lease.Seconds {
	if c.bootp {
		// A BOOTP client is given no lease time and never asks again while it runs. The booking is therefore
		// infinite, unless the administrator has configured a duration.
		return e.BOOTP.Lease
	}
	if e.KeepExpiry && k.mode == Selecting && asked == 0 && k.own && k.lease.Status == lease.Bound {
		// The client starts again and gets the remaining time of its lease (V4-071), if that is long enough.
		most := c.s.leaseTime(e, k.entitlement, lease.Infinite)
		if k.lease.BOOTP && !c.s.before(feature.Ceilings) { // No recovery waits for a reserved BOOTP lease.
			most = c.s.leaseTime(e, k.entitlement, 0)
		}
		left := min(k.lease.Remaining(c.s.clock), most, k.booked)
		if left >= LeaseTimeMin {
			return left
		}
	}
	return c.s.leaseTime(e, k.entitlement, asked)
}

// forgetHold ends a hold or a quarantine and keeps any earlier booking. If the address was never booked, its
// lease is deleted.
func (s *State) forgetHold(l lease.Lease) {
	if l.Booked == 0 && l.Reusable == 0 {
		s.leases.Delete(l.Addr)
		return
	}
	l.Status = lease.Released
	l.Withheld = 0
	s.leases.Put(l)
}

// linkOf returns the link with that name or, if name is empty, the link of the subnet that contains a.
func (s *State) linkOf(name string, a netip.Addr) (*config.Link, bool) {
	if name != "" || s.config == nil {
		return s.link(name)
	}
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return nil, false
	}
	return sub.Link, true
}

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
