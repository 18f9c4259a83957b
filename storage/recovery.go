package storage

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// restoreLevel is the feature level from which the bookings in a backup still hold after a restore.
const restoreLevel = 4

// Foresee examines an entry that follows s but will not be applied, because s is restored to an earlier
// point. Clients may hold leases that the entry granted or imported, or that were granted under a
// configuration in it, so the recovery lasts until these leases end. A booking that the entry may have ended
// early becomes uncertain.
func (s *State) Foresee(e Entry) {
	for _, c := range e.Commands {
		switch c := Bare(c).(type) {
		case Batch:
			s.Foresee(Entry{Commands: c.Commands})
		case SetConfig:
			if c.Config == nil {
				continue
			}
			if compiled, _, why := compile(c.Config, s.level); why == "" {
				s.awaitLeases(compiled)
				s.distrustTransferable(compiled)
			}
		case Bind:
			s.foreseeLease(c.AskedLease)
		case Extend:
			s.foreseeLease(c.AskedLease)
		case TakeLease:
			if s.config != nil {
				s.closeAll(s.restOfTaken(s.clock.Add(c.Left), &c))
			}
		case DeleteLease:
			if l, ok := s.leases.Get(c.Addr); ok && c.Force {
				s.distrust(l)
			}
		case AdvanceTime:
			s.dated.advance(c.By)
		}
	}
}

// Revive turns s, the state of a backup, into the state of a new cluster with one node. It is called once,
// before the state is in a log, and the new log begins at index 1. wall is the wall time in seconds since
// 1970, or 0 if it is unknown.
//
// Clients may use leases that the old cluster granted after the backup. Each pool is therefore closed to new
// clients until every lease that it may have granted has ended (waits.go). The leases of the backup stay with
// their clients (restored.go). safety.md §6 has the argument.
//
// The configuration, its history and the accounts are kept. The members, their buckets, addresses and join
// tokens are dropped, so the old cluster is a foreign server if it comes back. As in every new cluster, the
// feature level is that of the first node, so a recovery does not repeat the bugs of earlier releases.
func (s *State) Revive(f Found, wall int64) Result {
	switch {
	case !s.founded():
		return refuse(Unfounded, "the backup contains no cluster")
	case f.ClusterID == "" || f.ClusterID == s.identity.clusterID || f.Node.ID == "" || f.Node.Removed:
		return refuse(Internal, "a restore needs a new cluster ID and a first node that is not removed")
	case f.Node.Level < s.level:
		return refuse(WrongLevel, "the backup was made by a later release")
	case f.Node.Level < restoreLevel:
		return refuse(WrongLevel, "a restore needs a node that supports feature level 4")
	}
	s.index, s.digestHistory = 1, digestHistory{}
	s.raiseLevel(f.Node.Level)
	s.reassign(func() []netip.Addr { return nil }) // Clears the list of an earlier recovery.
	s.recompile()
	s.identity = identity{f.ClusterID, bytes.Clone(f.CACert), bytes.Clone(f.CAKey), s.known6.duid[2:]}
	s.receivers.Restart(s.receiverStart())
	s.receiversDigest.changed()
	s.noteIdentity()
	s.nodes, s.tokens, s.formers, s.declines = nil, nil, nil, nil
	s.buckets, s.epoch = [lease.Buckets]NodeID{}, 0
	if s.config != nil {
		s.awaitLeases(s.config)
		s.keepBookings(s.dated.latest(wall, s.clock))
		if len(s.config.NameDomains()) > 0 {
			s.serials.Begin(wall)
		}
	}
	s.dated = clockAnchor{}
	s.noteWall(wall)
	return s.putNode(f.Node)
}

// foreseeLease extends the recovery for a lease whose client requested a lease time.
func (s *State) foreseeLease(asked lease.Seconds) {
	if s.config == nil || asked == 0 {
		return
	}
	s.closeAll(s.out(s.config, min(asked, s.config.LongestLease())))
}

// out returns the end, including the grace period, of a lease that is granted now for span under c and is
// renewed as often as its booking allows.
func (s *State) out(c *config.Compiled, span lease.Seconds) lease.Instant {
	if span == lease.Infinite {
		return lease.Never
	}
	factor := max(uint64(c.Booking.FactorPercent), factorOne)
	return rest(s.clock+lease.Instant(uint64(span)*factor/100), s.clock, &c.Booking)
}

// recovering reports whether clients may hold addresses that this cluster does not know about, because it was
// restored from a backup. For some addresses the recovery ends earlier: see closedUntil.
func (s *State) recovering() bool { return s.clock < s.recovery }

// isPromisedAway reports whether the address of l is reserved for a client other than its holder.
func (s *State) isPromisedAway(l *lease.Lease) bool {
	if s.config == nil {
		return false
	}
	sub, ok := s.config.SubnetOf(l.Addr)
	if !ok {
		return false
	}
	r, promised := sub.ReservationAt(l.Addr)
	holder := s.config.Holder(l)
	own, has := sub.Link.ReservationFor(&holder)
	return promised && !(has && own.Is(r))
}

// certain reports whether no other client can be using address a of sub, or the prefix a/bits, under a lease
// of the cluster from which this one was restored. l is the lease of a, and is not a booking of this cluster.
func (c *linkClient) certain(sub *config.CompiledSubnet, a netip.Addr, bits uint8, l *lease.Lease) bool {
	if c.s.clock >= c.s.closedUntil(a, bits) && c.s.clock >= c.s.slowUntil(a) {
		return true
	}
	if isKept(sub, l) && (c.holds(sub, l) || c.mayTakeOver(l)) {
		return true
	}
	r := c.reservation
	promised, _, ok := c.promised()
	if !ok || promised != a || len(r.Keys) == 0 && !r.OneDevice || c.s.isReassigned(a) {
		return false
	}
	// The client that had the address before it was reserved may still use it.
	if l.Restored != lease.NotRestored && l.FreeFrom() > c.s.clock {
		return c.holds(r.Subnet, l)
	}
	last, ok := c.s.leases.Get(a)
	return c.s.level < 2 || !ok || last.Withheld <= c.s.clock || last.Status == lease.Declined ||
		c.holds(r.Subnet, &last)
}

// isReassigned reports whether the reservation of a is newer than the backup. The old cluster may then have
// given the address to any client after the backup.
func (s *State) isReassigned(a netip.Addr) bool {
	_, found := slices.BinarySearchFunc(s.reassigned, a, netip.Addr.Compare)
	return found
}

// reassign records the addresses that find returns as newly reserved, as long as clients may hold addresses
// that this cluster does not know about.
func (s *State) reassign(find func() []netip.Addr) {
	var all []netip.Addr
	if s.recovering() || len(ViewOf(s).SlowPools()) > 0 {
		all = slices.Concat(s.reassigned, find())
		slices.SortFunc(all, netip.Addr.Compare)
		all = slices.Compact(all)
	}
	if s.level >= 3 && len(all) != len(s.reassigned) {
		s.reassigned = all
		s.settled.changed()
	}
}

// untold is the reason why a client gets no answer during the recovery.
const untold = "the cluster was restored from a backup, and another client may use the address"

// endRecovery ends the recovery at the request of an operator who knows that no client uses an address that
// this cluster does not know about, or who accepts the risk. The leases from the backup stay with their
// clients.
func (s *State) endRecovery(c EndRecovery) Result {
	s.recovery, s.waits = 0, nil
	for _, p := range s.slowPools {
		s.doubt = max(s.doubt, p.Until)
	}
	s.slowPools, s.reassigned = nil, nil
	if !c.Probe {
		s.doubt = 0
	}
	s.settled.changed()
	return Result{}
}
