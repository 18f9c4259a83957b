package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/lease"
)

// OfferHold is the time for which the log or the offering node keeps an offered address for its client
// (V4-106).
const OfferHold lease.Seconds = 120

// The maximum lengths of a client's fields in a command: the chaddr field for a hardware address
// (RFC 2131 §2), one option for an identifier, and a few concatenated options for option 82 (RFC 3396).
const (
	keyLenMax       = 1 + 255
	chaddrLenMax    = 16
	hostnameLenMax  = 255
	relayInfoLenMax = 4096
	classesMax      = 4096 // number of a client's class names; classOctetsMax limits their average length
	classOctetsMax  = 32
)

// checkClient refuses a client that has no key or whose fields are too long.
func checkClient(c *Client) (Result, bool) {
	switch {
	case c.Key == "" || len(c.Key) > keyLenMax:
		return refuse(Internal, "client: the key is missing, or too long for an option"), false
	case len(c.CHAddr) > chaddrLenMax, len(c.Hostname) > hostnameLenMax, len(c.RelayInfo) > relayInfoLenMax:
		return refuse(Internal, "client: hardware address, host name or relay information too long"), false
	case !classesFit(c.Classes):
		return refuse(Internal, "client: more classes than a configuration can have"), false
	}
	return Result{}, true
}

// classesFit reports whether the number and total length of the class names are possible in a configuration.
func classesFit(names []string) bool {
	octets := 0
	for _, n := range names {
		octets += len(n)
	}
	return len(names) <= classesMax && octets <= classesMax*classOctetsMax
}

// offer holds an address for a client: the client's own address, its reserved address, the answering node's
// choice, the requested address, or any free address.
func (s *State) offer(c Offer) Result {
	if r, ok := checkClient(&c.Client); !ok {
		return r
	}
	for _, a := range [...]netip.Addr{c.Wish, c.Asked} {
		if !s.fits(c.Client.Key, a, c.Bits) && (a.IsValid() || c.Bits == 0) {
			return s.refusedUnit(c.Client.Key)
		}
	}
	link, ok := s.link(c.Link)
	if !ok {
		return s.refusedUnknownLink(NoSuchLink, "no subnet is configured for the link")
	}
	q := s.clientOn(&c.Client, link)
	q.length = c.Bits
	leases := q.leases()
	if q.denied() {
		return q.refusedDenied(leases, netip.Addr{})
	}
	a, ok := q.choose([]netip.Addr{c.Wish, c.Asked}, nil, nil)
	if !ok {
		return q.refused(leases, entitlement{}, Exhausted, "no address on the link is free for the client")
	}
	sub, _ := q.subnet(a)
	e := q.entitlementTo(sub, a, 0)
	if why, ok := q.withinLimits(a); !ok {
		return q.refused(leases, e, OverLimit, why)
	}
	defer s.keepHolder(a)()
	q.noteFirmware(a, &c.Client)
	r := Result{Known: len(leases) > 0, Lease: q.hold(e, a, &c.Client)}
	r.AckedTime = s.leaseTime(q.effective(e), e, 0)
	return r
}

// hold keeps address a, to which e entitles the client, for OfferHold. It lowers no booking, and a current or
// past lease of the client keeps its status unless it is declined.
func (c *linkClient) hold(e entitlement, a netip.Addr, from *Client) lease.Lease {
	s, sub := c.s, e.subnet
	until := s.clock.Add(OfferHold)
	l, has := s.leases.At(a, e.bits, s.clock)
	switch own := has && (c.holds(sub, &l) || c.mayTakeOver(&l)); {
	case own && l.FreeFrom() >= until && !givenBack(sub, &l):
		return l
	case own && l.Status != lease.Declined:
		l.Withheld = until
	default:
		l = lease.Lease{
			Addr: a, Bits: e.bits, Client: from.Key, Status: lease.Offered, Booked: l.Booked, Reusable: l.Reusable,
			Terms: l.Terms, FirmUntil: l.FirmUntil, Withheld: until, Start: s.clock, Last: s.clock,
			HType: from.HType, CHAddr: from.CHAddr, Hostname: from.Hostname, RelayInfo: c.relayInfo,
			Class: c.reservedClass(),
		}
	}
	s.leases.Put(l)
	return l
}

// release marks a lease as released by its holder (RFC 2131 §4.3.4). It lowers no booking, because the
// message may be late, repeated or forged.
func (s *State) release(c Release) Result {
	l, ok := s.leases.Get(c.Addr)
	if !ok || l.Bits != c.Bits || !s.heldBy(&l, &Client{Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}) {
		return refuse(NotHolder, "the address does not belong to the client")
	}
	if c.XID != 0 {
		// Several nodes may receive the message, and one may propose it late. By then the client may be bound to
		// the address again, and early-reuse would give the address to another client.
		if l.Status == lease.Bound && l.ReleaseXID == c.XID {
			return refuse(NotHolder,
				"the message was already processed, and the client has bound the address again since")
		}
		l.ReleaseXID = c.XID
	}
	if l.Status == lease.Bound && c.Heard != 0 {
		if s.overtaken(&l, c.Heard, c.Knew) {
			return refuse(NotHolder, takenAgain)
		}
		sub, ok := s.config.SubnetOf(l.Addr)
		switch {
		case ok && sub.EarlyReuse && s.mayPrecedeGrant(&c, &l):
			l.Withheld = l.Reusable // The order is unknown, so other clients do not get the address early.
		case !s.before(feature.Clients) && l.Withheld <= c.Heard:
			l.Withheld = 0
		}
	}
	return s.giveBack(l)
}

// releaseBlur is the maximum time by which Release.Heard can be later than the sending of the message.
const releaseBlur lease.Seconds = 3

// mayPrecedeGrant reports whether the client may have sent c before it was last granted l. That is possible
// only if blurEnd has marked l, or if c has no XID by which a copy can be recognized
// (design/dhcpv4.md#releases).
func (s *State) mayPrecedeGrant(c *Release, l *lease.Lease) bool {
	heard := min(c.Heard, s.clock) // A node's bound is seconds ahead while elections slow cluster time down.
	if s.before(feature.FirmLeases) {
		heard = c.Heard
	}
	if c.XID == 0 || s.before(feature.Clients) {
		return heard < l.Last.Add(releaseBlur)
	}
	return heard < l.Withheld
}

// blurEnd returns the value of Withheld for a lease that is granted now in place of k.lease. If an earlier
// grant to the client is not known to have ended, a RELEASE for that grant may still be in transit, and
// blurEnd returns the time until which that message can arrive. Otherwise it returns 0, because a RELEASE can
// only follow the new grant.
func (s *State) blurEnd(k *candidate) lease.Instant {
	l := &k.lease
	open := l.Status == lease.Bound || l.Status == lease.Released && !l.GivenBack()
	if s.before(feature.Clients) || !k.subnet.EarlyReuse || !open || !k.own && !k.handover {
		return 0
	}
	return s.clock.Add(releaseBlur)
}

const takenAgain = "the client has bound the address again since it sent the message"

// overtaken reports whether the client of l was granted the address again after it sent a message that gives
// the address up. A node that was paused or had no leader proposes such a message late. If heard is less than
// releaseBlur after the grant, the message counts as overtaken only if it was delayed and the node did not
// know of the grant. A node that is only slightly behind proposes the message at once.
func (s *State) overtaken(l *lease.Lease, heard, knew lease.Instant) bool {
	unsure := heard < l.Last.Add(releaseBlur)
	return heard != 0 && (heard < l.Last || unsure && heard < s.clock && knew < l.Last)
}

// heldBy reports whether l is held by client c, or by another identifier of the same reservation.
func (s *State) heldBy(l *lease.Lease, c *Client) bool {
	if c.Key == "" {
		return false
	}
	sub, ok := s.config.SubnetOf(l.Addr)
	if !ok {
		return l.Client == c.Key
	}
	q := s.clientOn(c, sub.Link)
	return q.holds(sub, l)
}

func (s *State) giveBack(l lease.Lease) Result {
	defer s.keepHolder(l.Addr)()
	switch l.Status {
	case lease.Released:
		return s.repeated(l)
	case lease.Bound:
		if !s.before(feature.Clients) && l.Withheld <= s.clock {
			l.Withheld = 0 // The mark of blurEnd has expired.
		}
		if l.FirmUntil <= s.clock {
			l.FirmUntil = 0
		}
		l.Status, l.Last = lease.Released, s.clock
		s.leases.Put(l)
	default:
		return refuse(NotHolder, "the address is "+l.StatusAt(s.clock).String()+", not bound")
	}
	return Result{Lease: l, Known: true}
}

// repeated returns the result of a command whose effect l already has.
func (s *State) repeated(l lease.Lease) Result {
	return Result{Lease: l, Known: true, Repeated: !s.before(feature.SingleEvents)}
}

// releaseLease releases a lease at an operator's request.
func (s *State) releaseLease(c ReleaseLease) Result {
	l, ok := s.leases.Get(c.Addr)
	if !ok || l.Bits != c.Bits {
		return refuse(NoSuchLease, "the address has no lease")
	}
	if c.Client != "" && c.Client != l.Client {
		return refuse(NotHolder, anotherHas(&l))
	}
	return s.giveBack(l)
}

// anotherHas returns the message for a lease whose client has changed since the operator saw it.
func anotherHas(l *lease.Lease) string {
	return "the lease now belongs to " + l.Client.String() + ": check it and try again"
}

// Stage identifies a moment in the life of a lease. Every grant and every release leads to another Stage,
// unless the lease has already been granted and released within the same second.
type Stage struct {
	Status      lease.Status
	Start, Last lease.Instant
}

// StageOf returns the current Stage of l.
func StageOf(l *lease.Lease) Stage { return Stage{l.Status, l.Start, l.Last} }

// Check refuses c if l is not the lease that the operator has seen.
func (c DeleteLease) Check(l *lease.Lease) (Result, bool) {
	switch {
	case c.Client != "" && c.Client != l.Client:
		return refuse(NotHolder, anotherHas(l)), false
	case c.Seen != Stage{} && c.Seen != StageOf(l):
		return Result{
			Refusal: StillBooked, Lease: *l,
			Detail: "the lease has changed during the deletion: check that the device is off, and try again",
		}, false
	}
	return Result{}, true
}

// deleteLease deletes a lease. With Force, the operator vouches that no device uses the address. This is the
// only way to lower a booking.
func (s *State) deleteLease(c DeleteLease) Result {
	l, ok := s.leases.Get(c.Addr)
	if !ok || l.Bits != c.Bits {
		return refuse(NoSuchLease, "the address has no lease")
	}
	if r, ok := c.Check(&l); !ok {
		return r
	}
	if l.FreeFrom() > s.clock && !c.Force {
		return Result{Refusal: StillBooked, Lease: l, Detail: "the client may still use the address"}
	}
	if c.Force {
		s.endHold(&l)
	}
	defer s.keepHolder(c.Addr)()
	s.leases.Delete(c.Addr)
	return Result{Lease: l}
}
