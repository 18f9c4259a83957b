package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// raise books l for span from now: B = max(B, T + k·L), R = max(R, B + grace). It never lowers B or R. pool
// is nil for a reserved address.
func (s *State) raise(l *lease.Lease, span lease.Seconds, pool *config.CompiledPool) {
	if span == lease.Infinite {
		l.Booked, l.Reusable = lease.Never, lease.Never
		return
	}
	length := lease.Instant(uint64(span) * s.factor(pool) / 100)
	earned := max(lease.Instant(span), s.clock-l.Start)
	if earned < length && s.booksByTenure(pool) && s.tenthInUse(pool) {
		length = earned
	}
	l.Booked = max(l.Booked, s.clock+length)
	l.Reusable = max(l.Reusable, rest(l.Booked, s.clock, s.booking()))
}

var defaultBooking = config.DefaultBooking()

// booking returns the settings of bookings. A cluster can have imported leases before its first
// configuration.
func (s *State) booking() *config.Booking {
	if s.config == nil {
		return new(defaultBooking)
	}
	return &s.config.Booking
}

// booksByTenure reports whether the bookings in pool can depend on how long a client has stayed. They do once
// a tenth of the pool is in use (design/pools.md#length-of-a-booking). pool is nil for a reserved address.
func (s *State) booksByTenure(pool *config.CompiledPool) bool {
	return !s.before(feature.Tenure) && pool != nil && s.config.Config.Booking.FactorPercent == 0
}

func (s *State) tenthInUse(pool *config.CompiledPool) bool {
	tenth := s.sizeOf(pool) / 10
	return s.heldMost(pool) > tenth && s.held(pool) > tenth
}

// rest returns the time from which an address that is booked from now until booked may be given to another
// client. It adds a fixed grace period, the allowance for paused machines, and a share of the booking for
// clock errors.
//
// GracePermille is the maximum sum e of the rate errors of the client's clock and ours, split equally. The
// client stops after L(1+e/2) at the latest, and another client gets the address after (L+G)(1−e/2) at the
// earliest. The share must therefore be L·e/(1−e/2), which is a little more than L·e. It is rounded up.
func rest(booked, now lease.Instant, b *config.Booking) lease.Instant {
	if booked == lease.Never || b.Grace == lease.Infinite || b.Pause == lease.Infinite {
		return lease.Never
	}
	if b.GracePermille >= 2000 { // No share would be enough.
		return lease.Never
	}
	span, e := uint64(booked-now), uint64(b.GracePermille)
	share := (2*span*e + 1999 - e) / (2000 - e)
	grace := lease.Instant(share) + lease.Instant(b.Grace) + lease.Instant(b.Pause)
	if booked > lease.Never-grace {
		return lease.Never
	}
	return booked + grace
}

// The pool usage, in thousandths, at which the booking factor begins to fall, and at which it reaches 1.
const (
	factorFalls  = 600
	factorFallen = 850
	factorOne    = 100 // percent
)

// rangesCounted is the maximum number of ranges of a pool that are counted one by one.
const rangesCounted = 256

// factor returns the booking factor k in percent: the configured value while less than 60 % of the pool is in
// use, 1 at 85 % or more, and linear in between. A reserved address gets the full factor, because no other
// client competes for it.
func (s *State) factor(pool *config.CompiledPool) uint64 {
	full := max(uint64(s.booking().FactorPercent), factorOne)
	size := s.sizeOf(pool)
	if size == 0 || full == factorOne || s.heldMost(pool)*1000/size < factorFalls {
		return full
	}
	use := s.held(pool) * 1000 / size
	switch {
	case use < factorFalls:
		return full
	case use >= factorFallen:
		return factorOne
	}
	return full - (full-factorOne)*(use-factorFalls)/(factorFallen-factorFalls)
}

// sizeOf returns the number of leases that pool can hold, or 0 if pool is nil.
func (s *State) sizeOf(pool *config.CompiledPool) uint64 {
	if pool == nil {
		return 0
	}
	size, promised := pool.Size(), s.reservations.Taken()
	switch {
	case !s.reservations.Any():
	case len(pool.Ranges) > rangesCounted:
		size -= min(size, promised.Within(lease.Range(pool.Range)))
	default:
		for _, r := range pool.Ranges {
			size -= min(size, promised.Within(r))
		}
	}
	return size
}

// held returns the number of addresses in a pool that cannot be given to another client. If the pool has very
// many ranges, reserved addresses are included. The factor then falls sooner, which is safe.
func (s *State) held(pool *config.CompiledPool) uint64 {
	promised := s.reservations.Taken()
	if len(pool.Ranges) > rangesCounted {
		return s.leases.Held(lease.Range(pool.Range), pool.Length, promised)
	}
	var n uint64
	for _, r := range pool.Ranges {
		n += s.leases.Held(r, pool.Length, promised)
	}
	return n
}

// heldMost returns an upper bound on held in constant time. For most IPv6 pools, which are large, the bound
// is enough to show that they are far from full.
func (s *State) heldMost(pool *config.CompiledPool) uint64 {
	return s.leases.HeldAnywhere(pool.Range.First.Is6(), pool.Length)
}

// extend raises the booking after a renewal was answered within the booking. A refusal is harmless, because
// the answering node gave the client no more time than was booked.
func (s *State) extend(c Extend) Result {
	client := Client{
		Key: c.Key, HType: c.HType, CHAddr: c.CHAddr, Classes: c.Classes, RelayInfo: c.RelayInfo,
	}
	if r, ok := checkClient(&client); !ok {
		return r
	}
	l, ok := s.leases.Get(c.Addr)
	if !ok || l.Bits != c.Bits || s.config == nil {
		return refuse(NotHolder, "the address has no lease")
	}
	sub, ok := s.config.SubnetOf(c.Addr)
	if !ok {
		return refuse(NotInPool, "the subnet of the address was removed")
	}
	q := s.renewingClient(&client, sub.Link, l.Addr)
	if l.Status != lease.Bound || !q.holds(sub, &l) {
		return refuse(NotHolder, "the address is not bound to the client")
	}
	t := q.entitlementTo(sub, c.Addr, l.Bits)
	switch {
	case q.denied():
		return refuse(Filtered, "the client is in a class that is not served")
	case q.awaited(c.Addr):
		return refuse(InUse, awaitedWords)
	case t.reservedToOther:
		return refuse(Reserved, "reserved for another client")
	case !t.allowed:
		return refuse(NotInPool, s.whyNotOpen(c.Addr))
	}
	if a, ok := q.reservedAddress(c.Addr); ok && t.pool != nil {
		return refuse(Moved, movedTo+a.String())
	}
	e := q.effective(t)
	span := s.leaseTime(e, t, c.AskedLease)
	l.AckedTime, l.Last = min(span, s.clock.Until(l.Booked)), s.clock
	if c.OnlyEvent {
		return Result{Lease: l, AckedTime: l.AckedTime, Known: true}
	}
	if c.RelayInfo != "" {
		l.RelayInfo = c.RelayInfo
	}
	if c.VendorClass != "" {
		l.VendorClass = lease.VendorClassOf(c.VendorClass)
	}
	if l.Counted == "" {
		l.Counted = q.limitedClasses()
	}
	l.Class, l.XID = q.reservedClass(), exchange(e, c.XID)
	l.Reserved = s.marksReserved(t)
	s.stateTerms(sub, &l)
	old := l
	s.raise(&l, span, t.pool)
	s.leases.Put(l)
	return Result{Lease: l, AckedTime: l.AckedTime, Known: true, Returned: s.returns(&old, &l)}
}

// returns reports whether next continues the bound lease old after the end of its booking.
func (s *State) returns(old, next *lease.Lease) bool {
	return old.Status == lease.Bound && old.Booked <= s.clock && next.Booked > s.clock &&
		next.Start != s.clock && !s.before(feature.ReturnEvents)
}

// exchange returns the transaction ID to store in a lease: xid, or 0 if clients get no nonce with their ACK.
func exchange(e *config.Effective, xid uint32) uint32 {
	if e.NeverSend[opt4.NonceCapable] {
		return 0
	}
	return xid
}

// repeatable returns the subnet of l if a node may repeat l to its client from its own copy of the state,
// which may be outdated. A client that renews shows that it still has the address. A client that boots does
// not, so its lease must be firm. A firmware lease is never repeated, so that its mark is removed as soon as
// the booted system uses the same Key (design/clients.md#firmware-handover).
func (s *State) repeatable(l *lease.Lease, boots bool) (*config.CompiledSubnet, bool) {
	if l.Status != lease.Bound || l.Firmware || s.config == nil {
		return nil, false
	}
	sub, ok := s.config.SubnetOf(l.Addr)
	return sub, ok && (l.Restored == lease.NotRestored || isKept(sub, l)) && !(boots && s.needsLog(sub, l))
}

// shortfallMax is the maximum time by which a local renewal falls short of the lease time in a pool that
// books by stay. It saves a commit for a message that is repeated right after a grant.
const shortfallMax lease.Seconds = 60

// renewal implements View.Renewal and View.Reboot. The log must see the first grant of a lease from a backup,
// so a node repeats such a lease only if the log is unavailable. Only the log grants a lease under another
// identity.
func (s *State) renewal(v renewalQuery) (told lease.Seconds, extend, ok bool, remaining lease.Seconds) {
	l, _ := s.leases.Get(v.addr)
	sub, has := s.repeatable(&l, v.boots)
	if !has || l.Bits != v.bits {
		return 0, false, false, 0
	}
	q := s.renewingClient(v.client, sub.Link, l.Addr)
	if !q.presents(&l) || !q.holds(sub, &l) {
		return 0, false, false, 0
	}
	t := q.entitlementTo(sub, v.addr, l.Bits)
	span := s.leaseTime(q.effective(t), t, v.asked)
	left := v.upper.Until(l.Booked)
	remaining = min(span, left)
	_, moved := q.reservedAddress(v.addr)
	newOrigin := l.Reserved != s.marksReserved(t)
	switch {
	case !t.allowed || moved && t.pool != nil, l.Restored != lease.NotRestored:
		return 0, false, false, remaining
	case span == lease.Infinite:
		return remaining, newOrigin, left == lease.Infinite, remaining
	case uint64(remaining)*2 < uint64(span):
		return 0, false, false, remaining
	case span-remaining > shortfallMax && s.booksByTenure(t.pool):
		return 0, false, false, remaining // A short booking must not shorten the lease.
	}
	runsShort := uint64(left)*2 < uint64(span)*3
	return remaining, runsShort || newOrigin, true, remaining
}

type renewalQuery struct {
	addr   netip.Addr
	bits   uint8
	client *Client
	asked  lease.Seconds
	upper  lease.Instant
	boots  bool
}

// Reboot is Renewal for a client in INIT-REBOOT that names address a.
func (v View) Reboot(a netip.Addr, c *Client, asked lease.Seconds, upper lease.Instant,
) (told lease.Seconds, extend, ok bool, remaining lease.Seconds) {
	return v.s.renewal(renewalQuery{a, 0, c, asked, upper, true})
}

// RestOfBooking returns the result that a node may give client c, which boots on link, while the log is
// unavailable: the lease that was granted to the identity of c, with AckedTime = min(L, B − upper), where
// upper and L are as in Renewal. If named is valid, only that address is considered. ok is false if no time
// may be given, or less than LeaseTimeMin (safety.md §3).
func (v View) RestOfBooking(c *Client, link string, named netip.Addr, asked lease.Seconds,
	upper lease.Instant,
) (r Result, ok bool) {
	on, known := v.s.link(link)
	if !known || v.s.config.Renewals == config.RenewalsCommitted {
		return Result{}, false
	}
	if l, _ := v.s.leases.Get(named); named.IsValid() && l.Status != lease.Bound {
		return Result{}, false // Most clients that name an address are new.
	}
	q := v.s.clientOn(c, on)
	for _, l := range q.leases() {
		sub, may := v.s.repeatable(&l, true)
		if !may || !q.presents(&l) || named.IsValid() && l.Addr != named || ok && l.Last <= r.Lease.Last {
			continue
		}
		e := q.entitlementTo(sub, l.Addr, l.Bits)
		told := min(v.s.leaseTime(q.effective(e), e, asked), upper.Until(l.Booked))
		if e.allowed && !q.denied() && told >= LeaseTimeMin {
			r, ok = Result{Lease: l, AckedTime: told, Known: true}, true
		}
	}
	return r, ok
}
