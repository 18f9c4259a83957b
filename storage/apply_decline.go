package storage

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// Declined addresses do not count towards an address limit. So that declining cannot bypass the limit, a
// circuit or class can have only as many declined addresses as its limit, but at least three.
//
// A reserved address is quarantined for only ten minutes, because only one client can use it. The client
// keeps its temporary address until it starts again, or for one more quarantine.

// Limits on the DHCPDECLINEs that are trusted within declineWindow, so that a rogue host that answers every
// ARP request cannot empty a pool (V4-175): declinesPerClient per client, one per poolPerDecline addresses of
// a pool but at least one, and declinesMax in total.
const (
	declinesPerClient = 3
	poolPerDecline    = 100
	declinesMax       = 4096
)

// doubtFor is the quarantine of an address whose decline is not trusted, or that is reserved. Other clients
// still wait until its booking ends, so a client takes no more out of a pool by declining than by binding
// (design/pools.md#declined-addresses).
const doubtFor lease.Seconds = 600

// A client that keeps declining gets new addresses until declinedMost of them are out of service. In a fuller
// pool it is limited to its own addresses sooner: one sixteenth of the pool must be free for each address
// that the client has declined, up to declinedShares sixteenths.
const (
	declinedMost   = 16
	declinedShares = 8
)

// Limits on the probe conflicts that are trusted within declineWindow: one per poolPerConflict addresses of a
// pool, but at least conflictsMin, and in total half of declinesMax. The limit per pool is higher than for
// declines, which any client can send, but a device that answers for every address must not empty the pool.
const (
	poolPerConflict = 10
	conflictsMin    = 4
	conflictsMax    = declinesMax / 2
)

// decline takes an address out of service because its holder found it in use (RFC 2131 §4.3.3). The booking
// is kept.
func (s *State) decline(c Decline) Result {
	client := Client{Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
	if _, ok := checkClient(&client); !ok || !c.Addr.IsValid() || !s.fits(c.Key, c.Addr, 0) || s.config == nil {
		return refuse(NotHolder, "the address does not belong to the client")
	}
	l, has := s.leases.At(c.Addr, 0, s.clock)
	held := has && l.FreeFrom() > s.clock
	own := has && s.heldBy(&l, &client)
	switch {
	case own && held && l.Status == lease.Declined:
		return s.repeated(l)
	case c.Held && held && l.Status == lease.Declined && l.Client == lease.FoundInUse:
		return Result{Lease: l, Known: true} // A node has found the conflict, too.
	case own && l.Status != lease.Declined && s.overtaken(&l, c.Heard, c.Knew):
		return refuse(NotHolder, takenAgain)
	case own && l.Status == lease.Bound:
		if running, ok := s.runningCard(&l, &c); ok {
			return s.yield(l, running, &c)
		}
	case own && held && l.Status == lease.Offered:
	case c.Held && !held && s.mayHold(c.Addr):
		l = lease.Lease{
			Addr: c.Addr, Client: c.Key, Booked: l.Booked, Reusable: l.Reusable, Start: s.clock,
			HType: c.HType, CHAddr: c.CHAddr,
		}
	default:
		return refuse(NotHolder, "the address is neither bound nor offered to the client")
	}
	believed := s.mayDecline(c.Addr, c.Key)
	if !believed && (s.before(feature.Declines) || s.spent(&l, &client)) {
		return refuse(RateLimited, "too many declines within one hour")
	}
	defer s.keepHolder(c.Addr)()
	s.noteDecline(c.Addr, c.Key)
	l.Status, l.Last = lease.Declined, s.clock
	l.Withheld = max(l.Withheld, s.clock.Add(s.quarantine(c.Addr, believed)))
	s.leases.Put(l)
	return Result{Lease: l, Known: own}
}

// quarantine returns the time for which a declined address is out of service, even for its last client.
func (s *State) quarantine(a netip.Addr, believed bool) lease.Seconds {
	full := s.config.Decline.Quarantine
	if s.before(feature.Declines) {
		return full
	}
	if sub, ok := s.config.SubnetOf(a); ok && believed {
		if _, reserved := sub.ReservationAt(a); !reserved {
			return full
		}
	}
	return min(full, doubtFor)
}

// withholdFully gives the address of r the full quarantine if c, an operator's command, took it out of
// service.
func (s *State) withholdFully(c Command, r *Result) {
	switch c.(type) {
	case Decline, Conflict:
		if !s.before(feature.Declines) && r.Refusal == Granted {
			r.Lease.Withheld = max(r.Lease.Withheld, s.clock.Add(s.config.Decline.Quarantine))
			s.leases.Put(r.Lease)
		}
	}
}

// noteDecline records that client k, or a node, found a in use. Beyond declinesMax, the oldest records are
// dropped.
func (s *State) noteDecline(a netip.Addr, k lease.Key) {
	if len(s.declines) >= declinesMax {
		s.declines = s.declines[len(s.declines)-declinesMax+1:]
	}
	s.declines = append(s.declines, declineRecord{s.clock, a, k})
}

// spent reports whether the client that declines l is at a place or in a class with a limit, and the
// addresses out of service there have reached both that limit and declinesPerClient. The check is needed
// because declined addresses no longer count towards the limit.
func (s *State) spent(l *lease.Lease, c *Client) bool {
	count := counter(s.config)
	sub, ok := s.config.SubnetOf(l.Addr)
	if count == nil || !ok {
		return false
	}
	q := s.clientOn(c, sub.Link)
	for _, limit := range q.quotas(l.RelayInfo) {
		n := uint32(0)
		for i := range s.declines {
			o, _ := s.leases.Get(s.declines[i].addr)
			if o.Status != lease.Declined || o.FreeFrom() <= s.clock {
				continue
			}
			if o.Status = lease.Bound; slices.Contains(count(&o, nil), limit.key) {
				n++
			}
		}
		if n >= max(limit.most, declinesPerClient) {
			return true
		}
	}
	return false
}

// returns reports whether the client can get back the address that it declined: the quarantine is over, and
// only the booking keeps the address from other clients.
func (c *linkClient) returns(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return !c.s.before(feature.Declines) && l.Status == lease.Declined && l.Withheld <= c.s.clock &&
		c.holds(sub, l)
}

// hasDeclined reports whether the client was the last holder of a and declined it. The client is then offered
// other addresses first, as long as there are any.
func (c *linkClient) hasDeclined(sub *config.CompiledSubnet, a netip.Addr) bool {
	if c.s.before(feature.Declines) || c.s.leases.Declined() == 0 {
		return false
	}
	l, ok := c.s.leases.Get(a)
	return ok && l.Status == lease.Declined && c.holds(sub, &l)
}

// hasJustDeclined reports whether the client has declined a within the time of a full quarantine.
func (c *linkClient) hasJustDeclined(sub *config.CompiledSubnet, a netip.Addr) bool {
	span := c.s.config.Decline.Quarantine
	l, _ := c.s.leases.Get(a)
	if c.onOtherCard(&l) && c.cardHasDeclined(a, span) {
		return true
	}
	return c.hasDeclined(sub, a) && l.Last.Add(span) > c.s.clock
}

// outOfService returns the number of addresses that the client declined and other clients cannot get yet.
func (c *linkClient) outOfService(held []lease.Lease) (n uint64) {
	if c.s.before(feature.Declines) {
		return 0
	}
	for i := range held {
		if l := &held[i]; l.Status == lease.Declined && l.FreeFrom() > c.s.clock {
			n++
		}
	}
	return n
}

// declinedTooMany reports whether a client that has declined n addresses gets no further address of pool.
func (c *linkClient) declinedTooMany(pool *config.CompiledPool, n uint64) bool {
	if n == 0 {
		return false
	}
	size := pool.Size()
	left := size - min(size, c.s.held(pool))
	return n >= declinedMost || left*2*declinedShares < size*min(n, declinedShares)
}

// declinedFirst returns the address that the client declined first, among the addresses that it can get back.
func (c *linkClient) declinedFirst(held []lease.Lease, taken *lease.Space) (a netip.Addr, ok bool) {
	var at lease.Instant
	for i := range held {
		l := &held[i]
		if l.Status != lease.Declined || ok && l.Last >= at || taken.Has(l.Addr) {
			continue
		}
		sub, _ := c.subnet(l.Addr)
		if c.mayHave(sub, l.Addr, l.Bits) {
			a, at, ok = l.Addr, l.Last, true
		}
	}
	return a, ok
}

// conflict takes an address out of service because a node found it in use, and keeps its booking. A booked or
// offered address is not a conflict: its holder may be the device that answered, and an offer is not taken
// from its client (P6).
func (s *State) conflict(c Conflict) Result {
	if !c.Addr.Is4() || len(c.CHAddr) > chaddrLenMax || s.config == nil || !s.mayHold(c.Addr) {
		return refuse(NotInPool, "the address cannot be offered to any client")
	}
	l, has := s.leases.Get(c.Addr)
	held := has && l.FreeFrom() > s.clock
	if sub, ok := s.config.SubnetOf(c.Addr); held && ok && givenBack(sub, &l) {
		held = false
	}
	switch {
	case held && l.Status == lease.Declined:
		return Result{Lease: l, Known: true}
	case held:
		return Result{Refusal: InUse, Lease: l, Detail: "the address is booked or offered"}
	case !s.mayConflict(c.Addr):
		return refuse(RateLimited, "too many conflicts within one hour")
	}
	defer s.keepHolder(c.Addr)()
	s.noteDecline(c.Addr, lease.FoundInUse)
	l = lease.Lease{
		Addr: c.Addr, Client: lease.FoundInUse, Status: lease.Declined, Booked: l.Booked, Reusable: l.Reusable,
		Withheld: max(l.Withheld, s.clock.Add(s.quarantine(c.Addr, true))), Start: s.clock, Last: s.clock,
		CHAddr: c.CHAddr,
	}
	if l.CHAddr != "" {
		l.HType = htypeEthernet
	}
	s.leases.Put(l)
	return Result{Lease: l}
}

// htypeEthernet is the hardware type of a device that answers a probe (RFC 1700, ARP parameters).
const htypeEthernet = 1

// mayConflict reports whether one more conflict in the pool of a is trusted.
func (s *State) mayConflict(a netip.Addr) bool {
	pool, lately := s.poolOf(a), s.declinedLately()
	var all, ofPool uint64
	for i := range lately {
		d := &lately[i]
		if d.key != lease.FoundInUse {
			continue
		}
		all++
		if pool != nil && pool.Range.Contains(d.addr) {
			ofPool++
		}
	}
	return all < conflictsMax && len(lately) < declinesMax &&
		(pool == nil || ofPool < max(conflictsMin, pool.Size()/poolPerConflict))
}

// poolOf returns the pool that contains a, or nil.
func (s *State) poolOf(a netip.Addr) *config.CompiledPool {
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return nil
	}
	pool, _ := sub.PoolOf(a)
	return pool
}

// mayHold reports whether an address can be offered to any client.
func (s *State) mayHold(a netip.Addr) bool {
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return false
	}
	if s.isOwn(a) {
		return false
	}
	if _, ok := sub.ReservationAt(a); ok {
		return true
	}
	_, ok = sub.PoolOf(a)
	return ok
}

// declinedLately returns the declines within declineWindow.
func (s *State) declinedLately() []declineRecord {
	n := 0
	for n < len(s.declines) && s.declines[n].at.Add(declineWindow) <= s.clock {
		n++
	}
	return s.declines[n:]
}

// mayDecline reports whether one more decline by client k in the pool of a is trusted. The limits do not
// apply if another client or a node has found the same address in use.
func (s *State) mayDecline(a netip.Addr, k lease.Key) bool {
	another := func(d declineRecord) bool { return d.addr == a && d.key != k }
	if !s.before(feature.Declines) && slices.ContainsFunc(s.declines, another) {
		return true
	}
	lately := s.declinedLately()
	if len(lately) >= declinesMax {
		return false
	}
	pool := s.poolOf(a)
	var ofClient, ofPool uint64
	for i := range lately {
		d := &lately[i]
		if d.key == k {
			ofClient++
		}
		if pool != nil && d.key != lease.FoundInUse && pool.Range.Contains(d.addr) {
			ofPool++
		}
	}
	return ofClient < declinesPerClient && (pool == nil || ofPool < max(1, pool.Size()/poolPerDecline))
}

// clearDeclined ends the quarantine of one address, or of all. Bookings are kept.
func (s *State) clearDeclined(c ClearDeclined) Result {
	if !c.Addr.IsValid() {
		var r Result
		for _, a := range slices.Collect(s.leases.DeclinedFrom(netip.Addr{})) {
			if l, ok := s.endQuarantine(a); ok {
				r.Cleared = append(r.Cleared, l)
			}
		}
		return r
	}
	l, ok := s.endQuarantine(c.Addr)
	if !ok {
		return refuse(NoSuchLease, "the address is not declined")
	}
	return Result{Lease: l}
}

func (s *State) endQuarantine(a netip.Addr) (lease.Lease, bool) {
	l, ok := s.leases.Get(a)
	if !ok || l.Status != lease.Declined {
		return lease.Lease{}, false
	}
	s.forgetHold(l)
	l.Status, l.Withheld = lease.Released, 0
	return l, true
}
