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

// Foresee looks at an entry that comes after s and is not to be applied, because s is restored as it was
// before. Leases that were granted in it, by a configuration in it, or taken in from another server, are out:
// the recovery that follows lasts until they end. A booking that the entry may have ended early is uncertain.
func (s *State) Foresee(e Entry) {
	for _, c := range e.Commands {
		switch c := Bare(c).(type) {
		case Joint:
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

// Revive makes s, the state of a backup, that of a new cluster of one. It is done once, to a state that is
// in no log yet, which begins at index 1. wall is wall time in seconds since 1970, 0 if it is unknown.
//
// What the old cluster granted after the backup is not known, and clients use it. So each pool is closed to
// new clients until every lease has ended that it may have given (waits.go). The leases of the backup stay
// with their clients (restored.go). safety.md §6 has the argument.
//
// Configuration, its history and accounts stay as they were. The members, their buckets, addresses and
// tokens are the old cluster's: should that come back, it is a stranger. The feature level is that of the
// first node, as in every new cluster: a recovery does not repeat what earlier releases did wrong.
func (s *State) Revive(f Found, wall int64) Result {
	switch {
	case !s.founded():
		return refuse(Unfounded, "the backup is that of no cluster")
	case f.ClusterID == "" || f.ClusterID == s.identity.clusterID || f.Node.ID == "" || f.Node.Removed:
		return refuse(Internal, "reviving wants a cluster of another name and a living first node")
	case f.Node.Level < s.level:
		return refuse(WrongLevel, "the backup is of a later release")
	case f.Node.Level < restoreLevel:
		return refuse(WrongLevel, "a restore needs a node that reads feature level 4")
	}
	s.index, s.digestHistory, s.level = 1, digestHistory{}, f.Node.Level
	s.reassign(func() []netip.Addr { return nil }) // Forgets those of an earlier recovery.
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
	s.dated = dated{}
	s.noteWall(wall)
	return s.putNode(f.Node)
}

// foreseeLease notes a lease whose client asked for a time.
func (s *State) foreseeLease(asked lease.Seconds) {
	if s.config == nil || asked == 0 {
		return
	}
	s.closeAll(s.out(s.config, min(asked, s.config.LongestLease())))
}

// out returns the moment at which a lease has ended that is granted now for span, by c, and renewed as often
// as its booking allows; the grace included.
func (s *State) out(c *config.Compiled, span lease.Seconds) lease.Instant {
	if span == lease.Infinite {
		return lease.Never
	}
	factor := max(uint64(c.Booking.FactorPercent), factorOne)
	return rest(s.clock+lease.Instant(uint64(span)*factor/100), s.clock, &c.Booking)
}

// recovering reports whether clients may hold addresses of which this cluster knows nothing, because it was
// restored from a backup. For some addresses that ends earlier: see closedUntil.
func (s *State) recovering() bool { return s.clock < s.recovery }

// isPromisedAway says whether the address of l is reserved to another than who has it.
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

// certain reports whether no other client can be using address a of sub, or the prefix of that length that
// begins there, by a lease of the cluster that this one was restored from. l is what is known of a; it is not
// a booking of this cluster.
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

// isReassigned says whether the backup had no such reservation of a: the old cluster may have given the
// address to anybody after it.
func (s *State) isReassigned(a netip.Addr) bool {
	_, found := slices.BinarySearchFunc(s.reassigned, a, netip.Addr.Compare)
	return found
}

// reassign notes which addresses are reserved otherwise from now on, as find returns them, while clients may
// hold addresses that this cluster does not know of.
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

// untold is why a client is not told anything while the cluster is recovering.
const untold = "the cluster was restored from a backup, and another client may use the address"

// endRecovery ends the recovery on the word of an operator who knows that no client uses an address that this
// cluster does not know of, or who takes the risk. The leases from the backup stay with their clients.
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
