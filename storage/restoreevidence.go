package storage

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// restoreEvidence holds what a restore has read besides the state that it restores. The old cluster may have
// stopped in any of these other states, so the restore trusts only what they all agree on. restore evidence
// exists only until Prepare, and is in neither snapshots nor the digest.
type restoreEvidence struct {
	// future is the state after the entries that follow the restored moment; nil if there are none.
	future *State
	// gap is set if future has missed entries, so that its results may differ from those in the old cluster.
	gap bool
	// confirmed is the argument of ConfirmAhead.
	confirmed ConfirmRestore
	// earlier holds the settings before each entry that may be uncommitted. These states have no leases.
	earlier []*State
	// contested are the addresses whose reservations are not trusted.
	contested []netip.Addr
	// proposed is the last configuration in the entries that follow; nil if they have none.
	proposed *config.Compiled
	// awaited holds the longest request that foreseeRequest has seen under the configuration awaitedUnder.
	awaited      oldGrants
	awaitedUnder *config.Compiled
}

// Foresee examines an entry that follows s but will not be applied, because s is restored to an earlier
// point. Clients may hold leases that the entry granted or imported, or that were granted under a
// configuration in it, so the recovery lasts until these leases end. An address that the entry gives to
// another client becomes uncertain, even if it is reserved.
func (s *State) Foresee(e Entry) {
	h := &s.recovery.evidence
	if h.future == nil && !h.gap {
		h.future = s.clone()
		h.gap = h.future == nil
	}
	if h.future != nil {
		h.future.Apply(h.future.index+1, e)
	}
	for _, c := range e.Commands {
		s.foreseeCommand(c)
	}
}

// ForeseeGap records that entries are missing before the next entry that is passed to Foresee.
func (s *State) ForeseeGap() {
	s.Foresee(Entry{})
	s.recovery.evidence.gap = true
}

// clone returns an independent copy of s, or nil if s cannot be stored.
func (s *State) clone() *State {
	var b bytes.Buffer
	_, _ = s.Freeze().WriteTo(&b) // Restore detects an incomplete snapshot.
	out, _ := Restore(&b)
	return out
}

func (s *State) foreseeCommand(c Command) {
	switch c := Bare(c).(type) {
	case Batch:
		for _, part := range c.Commands {
			s.foreseeCommand(part)
		}
	case PutAccount:
		s.recovery.evidence.foreseeAccount(c.Account)
	case SetConfig:
		if c.Config == nil {
			return
		}
		if compiled, _, why := compile(c.Config, Level); why == "" {
			s.allowForConfig(compiled)
			s.recovery.evidence.proposed = compiled
		}
	case Bind:
		s.foreseeLease(c.Addr, c.Bits, c.Client.Key, c.AskedLease)
	case Extend:
		s.foreseeLease(c.Addr, c.Bits, c.Key, c.AskedLease)
	case TakeLease:
		s.foreseeLease(c.Addr, c.Bits, c.Client.Key, 0)
		s.closeAll(s.restOfTaken(s.clock.Add(c.Left), &c))
	case DeleteLease:
		if l, ok := s.leases.Get(c.Addr); ok && c.Force {
			s.distrust(l)
		}
	}
}

// foreseeLease extends the recovery for a lease whose client requested a lease time. After a gap the result
// of the request is unknown, so the client is assumed to have got address a.
func (s *State) foreseeLease(a netip.Addr, bits uint8, client lease.Key, asked lease.Seconds) {
	if asked != 0 {
		s.foreseeRequest(asked)
	}
	if l, _ := s.leases.Get(a); s.recovery.evidence.gap && a.IsValid() && l.Client != client {
		s.contest(a, bits)
	}
}

// foreseeRequest extends the recovery for a client that requested a lease time. All addresses wait for that
// time, as far as the restored configuration allows it anywhere. An address waits longer if the configuration
// of that moment gave more for it.
func (s *State) foreseeRequest(asked lease.Seconds) {
	var everywhere lease.Instant
	if s.config != nil {
		everywhere = s.out(s.config, min(asked, s.config.Ceilings.Highest().Asked))
		s.closeAll(everywhere)
	}
	h := &s.recovery.evidence
	inForce := h.configInForce()
	if inForce == nil || inForce == h.awaitedUnder && asked <= h.awaited.asked {
		return
	}
	if inForce != h.awaitedUnder {
		h.awaited = s.grantsUnder(inForce)
		h.awaitedUnder = inForce
	}
	h.awaited.asked = asked
	if s.out(inForce, ceilingAsOf(h.awaited.ceilings.Highest(), h.awaited.level).For(asked)) > everywhere {
		s.awaitCeilings(h.awaited)
	}
}

// configInForce returns the configuration of the old cluster after the last foreseen entry, or nil if it is
// unknown. After a gap, future refuses every configuration, so the last proposed one counts.
func (h *restoreEvidence) configInForce() *config.Compiled {
	if h.future == nil || h.gap && h.proposed != nil {
		return h.proposed
	}
	return h.future.config
}

// contest stops trusting the leases and the reservation of address a, or of the prefix a/bits.
func (s *State) contest(a netip.Addr, bits uint8) {
	for _, l := range slices.Collect(s.leases.Overlapping(a, bits)) {
		s.distrust(l)
	}
	if reserved, _ := s.reservedFor(&lease.Lease{Addr: a, Bits: bits}); reserved {
		s.recovery.evidence.contested = append(s.recovery.evidence.contested, a)
	}
}

// allowForConfig allows for the leases that the old cluster may have granted under c.
func (s *State) allowForConfig(c *config.Compiled) {
	grants := s.grantsUnder(c)
	s.awaitCeilings(grants)
	s.awaitRunning(c, s.longestRunning(c))
	if grants.level < feature.FirmLeases {
		s.distrustRevocable(c)
	}
	s.recovery.evidence.contested = slices.Concat(s.recovery.evidence.contested, c.Reassigned(s.config),
		s.overlapped(c))
}

// allowFor allows for the members, the clock and the stored reservations of another state of the old cluster.
func (s *State) allowFor(other *State) {
	s.recovery.predecessor.addMembers(other)
	s.dated = s.dated.later(other.dated)
	for _, w := range other.ended.All() {
		s.recovery.evidence.contested = append(s.recovery.evidence.contested, w.Addr)
	}
	if other.reservations.Revision == s.reservations.Revision {
		return
	}
	for r := range s.reservations.All(0) {
		o, ok := other.reservations.At(r.Address)
		if !ok || !config.FromRecord(&o).SameClient(config.FromRecord(&r)) {
			s.recovery.evidence.contested = append(s.recovery.evidence.contested, r.Address)
		}
	}
}

// allowForLeases contests each address that s has booked or reserved for one client, and future has given to
// another. It keeps the bookings of future, because only their clients can renew these addresses.
func (s *State) allowForLeases(future *State) {
	s.recovery.predecessor.bookings = nil
	for o := range future.leases.All(netip.Addr{}) {
		l, _ := s.leases.At(o.Addr, o.Bits, s.clock)
		if l.Client == o.Client && l.Booked == o.Booked && s.isFirmBooking(&l) || o.Booked == 0 {
			continue
		}
		if !s.recovery.evidence.gap && future.isFirmBooking(&o) {
			s.recovery.predecessor.bookings = append(s.recovery.predecessor.bookings, o)
		}
		// In IPv6, the systems that match one reservation are separate clients.
		_, forHolder := s.reservedFor(&o)
		if l.Client == o.Client || forHolder && o.Addr.Is4() && l.FreeFrom() <= s.clock {
			s.keepBOOTP(l, o)
			continue
		}
		s.contest(o.Addr, o.Bits)
		if o.BOOTP && o.Reusable > s.slowUntil(o.Addr) { // It had a reservation that s lacks.
			slow := SlowPool{lease.Range{First: o.Addr, Last: o.Addr}, o.Reusable}
			s.recovery.slowPools = append(s.recovery.slowPools, slow)
		}
	}
}

// keepBOOTP stores later, which the old cluster has booked after the restored moment, in place of the lease
// earlier, if later is a longer BOOTP lease. Its device never renews, and no wait covers a reserved one.
func (s *State) keepBOOTP(earlier, later lease.Lease) {
	if s.before(feature.LaterBOOTP) || !later.BOOTP || later.Status != lease.Bound ||
		later.Reusable <= earlier.Reusable {
		return
	}
	later.Start = min(later.Start, s.clock)
	later.Last = min(later.Last, s.clock)
	s.leases.Put(later)
	if s.recovery.evidence.gap {
		s.distrust(later)
	}
}

// useRestoreEvidence applies all that the restore has read besides s, and returns the latest cluster time in
// it.
func (s *State) useRestoreEvidence() (clock lease.Instant) {
	h := &s.recovery.evidence
	seen := s.config
	for _, other := range h.earlier {
		if s.allowFor(other); other.config != nil && other.config != seen {
			seen = other.config
			s.allowForConfig(seen)
		}
	}
	if clock = s.clock; h.future != nil {
		clock = h.future.clock
		s.allowFor(h.future)
		s.allowForLeases(h.future)
	}
	s.reassign(func() []netip.Addr { return h.contested })
	*h = restoreEvidence{}
	return clock
}
