package storage

import (
	"cmp"
	"net/netip"

	"port67/storage/config"
	"port67/storage/lease"
)

// addressesPerClient is how many addresses of one link one client may hold at a time: it changed its mind,
// or it is two devices with one identifier. None of them is freed early (safety before thrift).
const addressesPerClient = 3

// PromiseMin is the shortest lease time that is worth telling to a client whose booking is not raised: it is
// not to be, or the log cannot be asked (HA-012).
const PromiseMin lease.Seconds = 60

// bind decides whether a client gets an address, and books it (RFC 2131 §4.3.2). It is a compare-and-set on
// the address: whoever asks, and how often, an address that somebody else may still use is not given away.
//
// There are four steps. Who is the client, and which leases are its own (identity.go)? To what is it
// entitled, and what is known of the address (assess)? Does it get the address (judge)? If so, the booking
// (grant).
func (s *State) bind(b Bind) Result {
	if r, ok := checkClient(&b.Client); !ok {
		return r
	}
	if b.Mode < Selecting || b.Mode > Rapid {
		return refuse(Internal, "bind: a mode that cannot be")
	}
	if !s.fits(b.Client.Key, b.Addr, b.Bits) {
		return s.refusedUnit(b.Client.Key)
	}
	if b.Addr.Is6() && b.Addr.IsUnspecified() { // Bits says what the client would like.
		b.Addr = netip.Addr{}
	}
	wish := b.Addr
	if b.Mode == BOOTP { // The client names no address. Addr is what the answering node would take.
		b.Addr = netip.Addr{}
	}
	link, ok := s.linkOf(b.Link, b.Addr)
	if !ok {
		return s.refusedLink(&b)
	}
	c := s.requester(&b, link)
	c.length = b.Bits
	if b.Mode == BOOTP && c.key != c.hardware {
		return refuse(Internal, "bind: a BOOTP client that is not known by its hardware address")
	}
	leases := c.leases()
	if c.denied() {
		return c.refusedDenied(leases, b.Addr)
	}
	if !b.Addr.IsValid() || b.Mode == Rapid {
		// However many nodes heard the DISCOVER or BOOTREQUEST, the first of them gives the client what it has
		// from then on (P12). Were each to bind its own wish, the client would have as many addresses.
		if b.Addr, ok = c.choose([]netip.Addr{wish}, nil, nil); !ok {
			why := "no address of the link is free for the client"
			if b.Mode == BOOTP {
				why = "no address of the link is reserved or free for the client"
			}
			return c.refused(leases, entitlement{}, Exhausted, why)
		}
		if b.Bits = 0; b.Mode != BOOTP {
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

// candidate is an address that a client asks for, or that was chosen for it, with all that decides whether
// the client gets it. These are plain values, found once by assess; judge looks at nothing else.
type candidate struct {
	addr   netip.Addr
	length uint8 // of the prefix that begins there; 0 for an address
	mode   Mode  // Selecting also for a client that names no address

	entitlement
	// whyNotOpen is for people: why the client is not entitled to the address, if that is reserved to nobody.
	whyNotOpen string
	// reserved is another address of the link that is reserved for the client and free for it: it is to take
	// that one. It is zero if there is none.
	reserved netip.Addr
	// adoptable says that a client that rebinds the address, and is not known to have it, is taken at its word.
	adoptable bool

	lease  lease.Lease   // what is known of the address; the zero Lease if nothing is
	booked lease.Seconds // what is left of the booking, whoever has it
	// held says that somebody may still use the address, or that it is on offer or in quarantine.
	held bool
	own  bool // lease is the client's, living or past
	// handover says that lease is another's, who holds the address, but that one is the same machine: the
	// client may take it over.
	handover bool
	// free says that nobody else may still use the address: no other holds it, or that one hands it over or has
	// given it back.
	free        bool
	quarantined bool // the address was found in use, and the client cannot have it back yet
	// uncertain says that the cluster was restored from a backup, has not booked the address itself, and does
	// not know that the client is the only one that can be using it.
	uncertain bool
	// kept says that the backup has a booking of the address that certainly outlasted the old cluster.
	kept bool

	leases []lease.Lease // the client's on the link, living and past
	// latest is the address of the link that the client had last, if it names one when it reboots; zero if it
	// never had one.
	latest    netip.Addr
	full      bool   // nobody has the address, but as many others of its pool are held as may be
	tooMany   bool   // the client would hold more addresses of the link than one client may
	overLimit string // for people: the limit of a circuit, remote-id or class that is reached; empty if none is
}

// assess finds out what decides whether the client, which has these leases on the link, gets address b.Addr
// of sub.
func (c *linkClient) assess(b *Bind, sub *config.CompiledSubnet, leases []lease.Lease) (k candidate) {
	now, l, known := c.s.clock, &k.lease, false
	k.addr, k.mode, k.leases, k.entitlement = b.Addr, b.Mode, leases, c.entitlementTo(sub, b.Addr, b.Bits)
	k.length = cmp.Or(b.Bits, k.bits)
	k.lease, known = c.at(b.Addr, k.length)
	k.booked = now.Until(l.Booked)
	k.held = known && l.FreeFrom() > now
	k.own = known && c.holds(sub, l)
	k.handover = k.held && !k.own && (c.mayTakeOver(l) || c.selectsOffer(b.Mode, l))
	k.free = !k.held || k.own || k.handover || givenBack(sub, l)
	k.quarantined = k.held && l.Status == lease.Declined && !c.returns(sub, l)
	// Below level 3 a BOOTP client got what it had when the backup was taken, whoever has it by now.
	k.uncertain = (l.Reusable <= now || l.Restored != lease.NotRestored) &&
		!c.certain(sub, b.Addr, k.length, l) && (b.Mode != BOOTP || c.s.level >= 3)
	k.kept = isKept(sub, l)
	if !k.allowed && !k.reservedToOther {
		k.whyNotOpen = c.s.whyNotOpen(b.Addr)
	}
	switch {
	case b.Mode == InitReboot:
		k.latest = latestAddress(leases)
	case b.Mode == Rebinding && b.Link != "" && !k.own:
		// Only where the client certainly is, and on a link all of whose addresses are ours to give (V4-163).
		e := c.effective(k.entitlement)
		k.adoptable = e.AdoptUnknown && e.Authoritative
	}
	if !k.free && !k.uncertain {
		return k // Another client has the address: what follows is for those who could have it.
	}
	if k.allowed && k.pool != nil {
		if a, ok := c.reservedAddress(b.Addr); ok {
			k.reserved = a
		}
	}
	k.full = !k.held && c.full(sub, b.Addr)
	k.tooMany = !(k.own && k.held) && c.crowded(k.entitlement, leases)
	k.overLimit = c.overLimit(k.entitlement, l, known)
	return k
}

// crowded says whether the client, which has these leases on the link, holds as many addresses of it as one
// client may. One that is reserved for it is never too many: it would be offered that again and again, and
// denied it.
func (c *linkClient) crowded(e entitlement, leases []lease.Lease) bool {
	if c.s.level >= 2 && e.allowed && e.pool == nil {
		return false
	}
	n := 0
	for i := range leases {
		l := &leases[i]
		if l.FreeFrom() > c.s.clock && (l.Status == lease.Bound || l.Status == lease.Released) {
			n++
		}
	}
	// The node that made an offer may have known of fewer.
	return n >= addressesPerClient || c.tooManyIAs() || c.outOfService(leases) >= 2*declinedMost
}

// latestAddress returns the address that a client with these leases had last; the zero Addr if it had none.
func latestAddress(leases []lease.Lease) (a netip.Addr) {
	var last lease.Instant
	for i := range leases {
		l := &leases[i]
		if (l.Status == lease.Bound || l.Status == lease.Released) && (!a.IsValid() || l.Last > last) {
			a, last = l.Addr, l.Last
		}
	}
	return a
}

// judgement is what comes of a request for an address.
type judgement struct {
	refusal Refusal // Granted if the client gets the address
	detail  string  // for people: why it does not
	// runsOut says of a client that gets the address that its booking is not raised: the client is told what is
	// left of it, and has to leave the address then.
	runsOut bool
}

// judge decides whether a client gets an address: for DHCP and BOOTP alike, and in every state in which a
// client asks. The first case that fits decides.
func judge(k *candidate) judgement {
	renews := k.mode == Renewing || k.mode == Rebinding
	switch {
	case k.uncertain:
		// A client that renews an address has it: the old cluster has promised it to no other. Any other client,
		// even the one that had it when the backup was taken, may ask for what another client has by now.
		// If the address is kept for another client, the lease that this one renews has ended long ago.
		if !k.allowed || !renews || k.kept {
			return judgement{refusal: HolderWaits, detail: untold}
		}
		return judgeLimit(k)
	case k.quarantined:
		return judgement{refusal: OutOfService, detail: "declined, in quarantine"}
	case k.own && !k.allowed:
		return judgeUnentitledHolder(k)
	case k.own: // It keeps what it has, in whatever state it asks.
	case k.mode == InitReboot && !k.handover && !k.latest.IsValid():
		// Another server may know the client. Were it denied the address, it would lose that one's lease (V4-143).
		return judgement{refusal: UnknownClient, detail: "the client has no lease on the link"}
	case k.reservedToOther:
		return judgement{refusal: Reserved, detail: reservedToAnother}
	case k.handover:
	case !k.free:
		return judgement{refusal: InUse, detail: "booked for, or offered to, another client"}
	case k.mode == InitReboot: // V4-141
		return judgement{refusal: NotYours, detail: "the client's address on the link is " + k.latest.String()}
	case renews && !k.adoptable: // V4-151, V4-163
		return judgement{refusal: UnknownClient, detail: "the client has no lease of the address"}
	}
	switch {
	case !k.allowed:
		return judgement{refusal: NotInPool, detail: k.whyNotOpen}
	case k.reserved.IsValid(): // V4-158
		return judgement{refusal: Moved, detail: "the client's address is now " + k.reserved.String()}
	case k.full:
		return judgement{refusal: Exhausted, detail: "as many addresses of the pool are held as may be"}
	case k.tooMany:
		return judgement{refusal: TooMany, detail: "the client holds as many addresses of the link as one may"}
	}
	return judgeLimit(k)
}

const reservedToAnother = "reserved to another client"

// judgeUnentitledHolder decides about a client that has, or last had, an address to which it is not entitled
// any more: the administrator has reserved it to another client, or changed pools or classes. The client may
// use the address for as long as it was told. Until others can have it, the client is not denied it.
func judgeUnentitledHolder(k *candidate) judgement {
	switch {
	case k.lease.Status == lease.Offered: // Nothing was promised yet.
	case k.booked >= PromiseMin: // P5, V4-079
		return judgement{runsOut: true}
	case k.held:
		return judgement{refusal: HolderWaits, detail: "no longer the client's to have"} // P13
	}
	if k.reservedToOther {
		return judgement{refusal: Reserved, detail: reservedToAnother}
	}
	return judgement{refusal: NotInPool, detail: k.whyNotOpen}
}

// judgeLimit grants an address unless the client's circuit, remote-id or class has as many as it may.
func judgeLimit(k *candidate) judgement {
	switch {
	case k.overLimit == "":
		return judgement{}
	case k.own && k.held && k.mode != BOOTP:
		// Its booking has ended, but others cannot have the address yet: it is not told so (P13).
		return judgement{refusal: HolderWaits, detail: k.overLimit}
	}
	return judgement{refusal: OverLimit, detail: k.overLimit}
}

// grant books an address for the client, ends what else was on offer to it (V4-131), and, where the
// administrator wants that, gives back what it has on other links.
func (c *linkClient) grant(b *Bind, k *candidate, j judgement) Result {
	for _, other := range k.leases { // First, for the new prefix may lie over an old one that was on offer.
		if other.Addr != k.addr && other.Status == lease.Offered {
			c.s.forgetHold(other)
		}
	}
	l := c.book(b, k, j.runsOut)
	return Result{Lease: l, Told: l.Told, Known: len(k.leases) > 0, Left: c.leaveOtherLinks(k.subnet)}
}

// knownName returns the name that a client had when it was heard from last, for a message that has none:
// renewals mostly say no more than they must, and firmware has no name for the machine it is in.
func (k *candidate) knownName(c *Client) (name string) {
	if k.lease.Hostname != "" && k.lease.Has(c.HType, c.CHAddr) {
		return k.lease.Hostname
	}
	var last lease.Instant
	for i := range k.leases {
		if l := &k.leases[i]; l.Hostname != "" && l.Last >= last {
			name, last = l.Hostname, l.Last
		}
	}
	return name
}

// keepsNames says whether a lease keeps its name when its client sends none.
func (s *State) keepsNames() bool { return s.level >= 3 }

// book writes the lease of a client that gets an address, with the lease time to tell.
func (c *linkClient) book(b *Bind, k *candidate, runsOut bool) lease.Lease {
	s, from, now, e := c.s, &b.Client, c.s.clock, c.effective(k.entitlement)
	l := k.lease
	if !k.own || l.Status != lease.Bound || l.Client != from.Key && c.replaces(k.subnet, &k.lease) {
		l.Start = now
	}
	if !k.own {
		l.ReleaseXID = 0
	}
	sameHost := k.own && l.HType == from.HType && l.CHAddr == from.CHAddr
	// Nobody else can have been promised the address under the same Key since the booking began, not even by a
	// node that is behind (design/clients.md#firmware-handover).
	l.Firmware = from.Firmware && !c.bootp && !l.BOOTP && (l.Firmware || l.Reusable <= now)
	l.BOOTP = c.bootp || l.BOOTP && sameHost
	key := from.Key
	if l.Varies = from.Varies || l.Varies && sameHost; l.Varies && key == c.hardware {
		key = l.Client // Its identifier, which it has left out.
	}
	renews := k.mode == Renewing || k.mode == Rebinding
	if l.Client != key || from.RelayInfo != "" || !renews {
		// Kept for renewals, which do not pass the relay (V4-155), until the client comes another way.
		l.RelayInfo = from.RelayInfo
	}
	l.Addr, l.Bits, l.Client, l.Status, l.Withheld, l.Last = k.addr, k.length, key, lease.Bound, 0, now
	l.HType, l.CHAddr, l.Hostname, l.Restored = from.HType, from.CHAddr, from.Hostname, lease.NotRestored
	l.Unnamed = from.Unnamed || from.Hostname == "" && k.own && l.Unnamed
	if l.Hostname == "" && s.keepsNames() {
		l.Hostname = k.knownName(from)
	}
	l.Class, l.XID = c.reservedClass(), exchange(e, from.XID)
	if !k.own || l.Counted == "" || k.mode == Selecting || k.mode == InitReboot {
		l.Counted = c.limitedClasses() // Not at renewals, which look otherwise than what came by the relay.
	}
	span := c.timeToTell(k, e, b.AskedLease)
	if !runsOut {
		s.raise(&l, span, k.pool)
	}
	l.Told = min(span, now.Until(l.Booked))
	s.leases.Put(l)
	return l
}

// timeToTell returns the lease time for a client that gets an address and asks for asked, 0 if it asks for
// none.
func (c *linkClient) timeToTell(k *candidate, e *config.Effective, asked lease.Seconds) lease.Seconds {
	if c.bootp {
		// The client is told of no end, and never asks again while it runs. The booking is without end, too,
		// unless the administrator vouches for another one.
		return e.BOOTP.Lease
	}
	if e.KeepExpiry && k.mode == Selecting && asked == 0 && k.own && k.lease.Status == lease.Bound {
		// The client begins anew, and is to be told what is left of its lease (V4-071), if that is worth telling.
		most := c.s.leaseTime(e, k.entitlement, lease.Infinite)
		if left := min(k.lease.Remaining(c.s.clock), most, k.booked); left >= PromiseMin {
			return left
		}
	}
	return c.s.leaseTime(e, k.entitlement, asked)
}

// forgetHold ends a hold or a quarantine. What the address was booked for before stays; an address that was
// never booked has nothing to be remembered for.
func (s *State) forgetHold(l lease.Lease) {
	if l.Booked == 0 && l.Reusable == 0 {
		s.leases.Delete(l.Addr)
		return
	}
	l.Status, l.Withheld = lease.Released, 0
	s.leases.Put(l)
}

// linkOf returns the link of that name or, if it has none, the one of the subnet in which a lies.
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

// refused returns a refusal with what the answering node needs to know beside: whether the client has leases
// on the link, and whether clients like it are ours to deny there.
func (c *linkClient) refused(leases []lease.Lease, e entitlement, r Refusal, detail string) Result {
	if e.subnet == nil && len(c.link.Subnets) > 0 {
		e.subnet = c.link.Subnets[0]
	}
	return Result{
		Refusal: r, Detail: detail, Known: len(leases) > 0, Authoritative: c.effective(e).Authoritative,
	}
}

// refusedDenied answers a client that is not to be served. While address a, for which it asks, may still be
// its own, it is not told so (P13).
func (c *linkClient) refusedDenied(leases []lease.Lease, a netip.Addr) Result {
	const why = "the client is in a class that is not served"
	var e entitlement
	sub, ok := c.subnet(a)
	if ok {
		e = c.entitlementTo(sub, a, 0)
	}
	if l, has := c.s.leases.Get(a); has && c.holds(sub, &l) && l.FreeFrom() > c.s.clock {
		return c.refused(leases, e, HolderWaits, why)
	}
	return c.refused(leases, e, Filtered, why)
}

// refusedOffLink answers a client that asks for an address of another link. The holder of an address hears
// nothing while it may use it (P13), if that is on no link any more, or if it renews: relay agents that read
// all that passes them, as ISC's dhcrelay does, bring renewals that were sent to a server behind them once
// more, as if the client were on their own link.
func (c *linkClient) refusedOffLink(leases []lease.Lease, b *Bind) Result {
	_, onLink := c.s.config.SubnetOf(b.Addr)
	l, has := c.s.leases.Get(b.Addr)
	if has && c.holds(nil, &l) && l.FreeFrom() > c.s.clock {
		if !onLink {
			return c.refused(leases, entitlement{}, HolderWaits, "the subnet of the address was removed")
		}
		if l.Status == lease.Bound && (b.Mode == Renewing || b.Mode == Rebinding) {
			why := "the client has the address, on another link than " + c.link.Name
			return c.refused(leases, entitlement{}, HolderWaits, why)
		}
	}
	return c.refused(leases, entitlement{}, NotOnLink, "not an address of link "+c.link.Name)
}

// refusedLink answers a client whose link has no subnet (V4-144). If its address is on no link any more, it
// is not told so before others may have it (P13).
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
		Refusal: r, Detail: detail, Authoritative: s.config != nil && s.config.Config.NAKUnknownLinks,
	}
}
