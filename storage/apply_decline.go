package storage

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// What is believed of DHCPDECLINE within declineWindow, so that a rogue host that answers every ARP cannot
// empty a pool (V4-175): so many of one client, one address in so many of a pool but at least one, and so
// many in all.
const (
	declinesPerClient = 3
	poolPerDecline    = 100
	declinesMax       = 4096
)

// doubtFor is for how long an address is out of service that was declined by one who is not believed, or that
// nobody else could have. Others wait for the end of its booking all the same, so that who declines takes no
// more out of a pool than who binds (design/pools.md#declined-addresses).
const doubtFor lease.Seconds = 600

// A client that declines one address after the other gets others until it has so many out of service; and the
// fuller the pool, the sooner its own are left to it. declinedShares is what a pool must have left, in
// sixteenths, for each that the client has declined.
const (
	declinedMost   = 16
	declinedShares = 8
)

// What is believed of probes within declineWindow: one address in so many of a pool, but some at least. It is
// more than of declines, which any client can send; a device that answers for every address must still not
// empty the pool. Of declinesMax they take half at most.
const (
	poolPerConflict = 10
	conflictsMin    = 4
	conflictsMax    = declinesMax / 2
)

// foundInUse is who an address belongs to that a node has found in use.
const foundInUse = "c\x00found in use"

// decline takes an address out of service because its holder found it in use (RFC 2131 §4.3.3). Its booking
// stays.
func (s *State) decline(c Decline) Result {
	client := Client{Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
	if _, ok := checkClient(&client); !ok || !c.Addr.IsValid() || !s.fits(c.Key, c.Addr, 0) || s.config == nil {
		return refuse(NotHolder, "the address is not the client's")
	}
	l, has := s.leases.At(c.Addr, 0, s.clock)
	held := has && l.FreeFrom() > s.clock
	own := has && s.heldBy(&l, &client)
	switch {
	case own && held && l.Status == lease.Declined:
		return Result{Lease: l, Known: true} // Heard twice.
	case c.Held && held && l.Status == lease.Declined && l.Client == foundInUse:
		return Result{Lease: l, Known: true} // A node has noticed it, too.
	case own && l.Status != lease.Declined && s.overtaken(&l, c.Heard, c.Knew):
		return refuse(NotHolder, takenAgain)
	case own && l.Status == lease.Bound:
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
	if !believed && (s.level < 3 || s.spent(&l, &client)) {
		return refuse(RateLimited, "more declines within an hour than are believed")
	}
	s.noteDecline(c.Addr, c.Key)
	l.Status, l.Last = lease.Declined, s.clock
	l.Withheld = max(l.Withheld, s.clock.Add(s.quarantine(c.Addr, believed)))
	s.leases.Put(l)
	return Result{Lease: l, Known: own}
}

// quarantine returns for how long a declined address is out of service, for its last client, too.
func (s *State) quarantine(a netip.Addr, believed bool) lease.Seconds {
	full := s.config.Decline.Quarantine
	if s.level < 3 {
		return full
	}
	if sub, ok := s.config.SubnetOf(a); ok && believed {
		if _, reserved := sub.ReservationAt(a); !reserved {
			return full
		}
	}
	return min(full, doubtFor)
}

// withholdFully keeps the address of r out of service for all of the quarantine, if c took it out on an
// operator's word.
func (s *State) withholdFully(c Command, r *Result) {
	switch c.(type) {
	case Decline, Conflict:
		if s.level >= 3 && r.Refusal == Granted {
			r.Lease.Withheld = max(r.Lease.Withheld, s.clock.Add(s.config.Decline.Quarantine))
			s.leases.Put(r.Lease)
		}
	}
}

// noteDecline remembers that k, or a node, has found a in use. Of too many the oldest are forgotten.
func (s *State) noteDecline(a netip.Addr, k lease.Key) {
	if len(s.declines) >= declinesMax {
		s.declines = s.declines[len(s.declines)-declinesMax+1:]
	}
	s.declines = append(s.declines, declined{s.clock, a, k})
}

// spent says whether the client of l, which it declines, is at a place or in a class that may have so many
// addresses only and has declined as many as that, and some: what it has declined counts for them no more.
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

// returns says whether the client can have back what it declined: its quarantine has passed, and only its
// booking keeps the address from others.
func (c *linkClient) returns(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return c.s.level >= 3 && l.Status == lease.Declined && l.Withheld <= c.s.clock && c.holds(sub, l)
}

// hasDeclined says whether the client was the last to have a, and found it in use: it is offered others
// first, for as long as there are any.
func (c *linkClient) hasDeclined(sub *config.CompiledSubnet, a netip.Addr) bool {
	if c.s.level < 3 || c.s.leases.Declined() == 0 {
		return false
	}
	l, ok := c.s.leases.Get(a)
	return ok && l.Status == lease.Declined && c.holds(sub, &l)
}

// outOfService returns how many of the client's leases are of addresses that it declined and that others
// cannot have yet.
func (c *linkClient) outOfService(held []lease.Lease) (n uint64) {
	if c.s.level < 3 {
		return 0
	}
	for i := range held {
		if l := &held[i]; l.Status == lease.Declined && l.FreeFrom() > c.s.clock {
			n++
		}
	}
	return n
}

// declinedTooMany says whether a client that has declined n addresses gets no other one of pool.
func (c *linkClient) declinedTooMany(pool *config.CompiledPool, n uint64) bool {
	if n == 0 {
		return false
	}
	size := pool.Size()
	left := size - min(size, c.s.held(pool))
	return n >= declinedMost || left*2*declinedShares < size*min(n, declinedShares)
}

// declinedFirst returns the address that the client declined the longest time ago, of those that it can have
// back.
func (c *linkClient) declinedFirst(held []lease.Lease, taken *lease.Space) (a netip.Addr, ok bool) {
	var at lease.Instant
	for i := range held {
		l := &held[i]
		if c.s.level < 3 || l.Status != lease.Declined || ok && l.Last >= at || taken.Has(l.Addr) {
			continue
		}
		sub, _ := c.subnet(l.Addr)
		if c.mayHave(sub, l.Addr, l.Bits) {
			a, at, ok = l.Addr, l.Last, true
		}
	}
	return a, ok
}

// conflict takes an address out of service because a node found it in use. Whoever has the address booked may
// well answer, and what is on offer is not taken from its client (P6): that is none. Its booking stays.
func (s *State) conflict(c Conflict) Result {
	if !c.Addr.Is4() || len(c.CHAddr) > chaddrLenMax || s.config == nil || !s.mayHold(c.Addr) {
		return refuse(NotInPool, "the address can be offered to nobody")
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
		return Result{Refusal: InUse, Lease: l, Detail: "the address is booked or on offer"}
	case !s.mayConflict(c.Addr):
		return refuse(RateLimited, "more conflicts within an hour than are believed")
	}
	s.noteDecline(c.Addr, foundInUse)
	l = lease.Lease{
		Addr: c.Addr, Client: foundInUse, Status: lease.Declined, Booked: l.Booked, Reusable: l.Reusable,
		Withheld: max(l.Withheld, s.clock.Add(s.quarantine(c.Addr, true))), Start: s.clock, Last: s.clock,
		CHAddr: c.CHAddr,
	}
	if l.CHAddr != "" {
		l.HType = htypeEthernet
	}
	s.leases.Put(l)
	return Result{Lease: l}
}

// htypeEthernet is the hardware type of who answers (RFC 1700, ARP parameters).
const htypeEthernet = 1

// mayConflict says whether one more conflict of the pool is believed.
func (s *State) mayConflict(a netip.Addr) bool {
	pool, lately := s.poolOf(a), s.declinedLately()
	var all, ofPool uint64
	for i := range lately {
		d := &lately[i]
		if d.key != foundInUse {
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

// poolOf returns the pool that a is of, or nil.
func (s *State) poolOf(a netip.Addr) *config.CompiledPool {
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return nil
	}
	pool, _ := sub.PoolOf(a)
	return pool
}

// mayHold says whether an address can be on offer to anybody.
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

// declinedLately returns what was declined within declineWindow.
func (s *State) declinedLately() []declined {
	n := 0
	for n < len(s.declines) && s.declines[n].at.Add(declineWindow) <= s.clock {
		n++
	}
	return s.declines[n:]
}

// mayDecline says whether one more decline of the client and the pool is believed: also beyond what is of
// one client or pool, if another has found the same.
func (s *State) mayDecline(a netip.Addr, k lease.Key) bool {
	another := func(d declined) bool { return d.addr == a && d.key != k }
	if s.level >= 3 && slices.ContainsFunc(s.declines, another) {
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
		if pool != nil && d.key != foundInUse && pool.Range.Contains(d.addr) {
			ofPool++
		}
	}
	return ofClient < declinesPerClient && (pool == nil || ofPool < max(1, pool.Size()/poolPerDecline))
}

// clearDeclined ends the quarantine of one address, or of all. What the address was booked for stays.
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
