package storage

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// recovery holds what a cluster keeps after a restore or a take-over.
type recovery struct {
	// until is the time until which clients may hold addresses that this cluster does not know about. It
	// is 0 if the cluster was never restored from a backup.
	until lease.Instant
	// waits holds the addresses for which the recovery ends earlier (level 4). It is never changed in place.
	waits recoveryWaits
	// doubt is the time until which unknown clients may hold leases that are longer than any known lease.
	// Until then, an address is probed before a new client gets it (level 3).
	doubt lease.Instant
	// slowPools are the pools in which unknown clients may still use addresses after the recovery (level 3).
	slowPools []SlowPool
	// reassigned holds, in order, the addresses and the first addresses of prefixes whose reservations are
	// newer than the backup. It is kept until the recovery ends (level 3).
	reassigned []netip.Addr
	// predecessor describes the nodes that this cluster has continued without.
	predecessor predecessor
	caution     caution
	// evidence is empty except in a state that is being restored.
	evidence restoreEvidence
}

// Revive is like Prepare for a cluster that serves from wall on, so its backup is judged at once.
func (s *State) Revive(f Found, wall int64) Result {
	r := s.Prepare(f, wall)
	if r.Refusal == Granted && s.recovery.predecessor.unjudged != 0 {
		s.judgeBackup(wall)
	}
	return r
}

// Prepare turns s, the state of a backup, into the state of a new cluster with one node. It is called once,
// before the state is in a log, and sets the index to 1 (see AdvanceIndex). wall is the wall time in seconds
// since 1970, or 0 if it is unknown. The old cluster may serve until the new one starts, so the first command
// of the first leader judges the age of the backup again (View.FirstCommand).
//
// Clients may use leases that the old cluster granted after the backup. Each pool is therefore closed to new
// clients until every lease that it may have granted has ended (waits.go). The leases of the backup stay with
// their clients (restored.go). design/backups.md#restored-leases has the argument.
//
// The configuration, its history and the accounts are kept, with precautions (caution.go). The members, their
// buckets, addresses and join tokens are dropped, so the old cluster is a foreign server if it comes back. As
// in every new cluster, the feature level is that of the first node, so a recovery does not repeat the bugs
// of earlier releases.
func (s *State) Prepare(f Found, wall int64) Result {
	switch {
	case !s.founded():
		return refuse(Unfounded, "the backup contains no cluster")
	case f.ClusterID == "" || f.ClusterID == s.identity.clusterID || f.Node.ID == "" || f.Node.Removed:
		return refuse(Internal, "a restore needs a new cluster ID and a first node that is not removed")
	case f.Node.Level < s.level:
		return refuse(WrongLevel, "the backup was made by a later release")
	case f.Node.Level < feature.Restore:
		return refuse(WrongLevel, "a restore needs a node that supports feature level 4")
	}
	s.reassign(func() []netip.Addr { return nil }) // Clears the list of an earlier recovery.
	s.recovery.predecessor.members = ViewOf(s).OldMembers()
	if !s.awaitsOldClients() {
		s.recovery.predecessor.bookings = nil
	}
	s.recovery.predecessor.began, s.recovery.predecessor.tookOver = 0, 0
	s.recovery.predecessor.addMembers(s)
	s.noteBackupLevel()
	s.recovery.predecessor.progress = recoveryProgress{
		backupCluster: s.identity.clusterID, backupIndex: s.index, unusedRestore: true,
	}
	if f.Node.Level < feature.Recoveries {
		s.recovery.predecessor.progress = recoveryProgress{}
	}
	floor := s.floorAfter(wall)
	s.index, s.digestHistory = 1, digestHistory{}
	s.raiseLevel(f.Node.Level)
	s.beginCaution(floor, "init", [sha256.Size]byte{}, wall)
	if last, known := ViewOf(s).Wall(); known && s.calendar == nil { // The backup is from a lower level.
		s.noteDate(last)
	}
	s.recompile()
	s.closePools(wall)
	clock := s.useRestoreEvidence()
	s.keepBookings(s.dated.latest(wall, clock))
	s.identity = identity{
		clusterID: f.ClusterID, caCert: bytes.Clone(f.CACert), caKey: bytes.Clone(f.CAKey), uuid: s.known6.duid[2:],
	}
	s.revokeCertificates()
	s.receivers.Restart(s.receiverStart())
	s.receiversDigest.changed()
	s.noteIdentity()
	s.nodes, s.tokens, s.formers, s.declines = nil, nil, nil, nil
	s.buckets, s.epoch = [lease.Buckets]NodeID{}, 0
	if s.before(feature.FirmLeases) { // Such a node can store no predecessor.
		s.judgeBackup(wall)
		s.recovery.predecessor = predecessor{}
	}
	return s.putNode(f.Node)
}

// noteBackupLevel records the feature level of the old cluster, before a restore raises the level of s. The
// backup of a restored cluster that has never served keeps the level of the first backup.
func (s *State) noteBackupLevel() {
	s.recovery.predecessor.unjudged = cmp.Or(s.recovery.predecessor.unjudged, s.level)
}

// revokeCertificates removes all client certificates, because they are valid only for the old cluster.
func (s *State) revokeCertificates() {
	for _, t := range s.access.Tokens() {
		if t.IsCertificate() {
			s.access.Revoke(t.Hash)
		}
	}
	s.accessDigest.changed()
}

// closePools begins a recovery under the current configuration.
func (s *State) closePools(wall int64) {
	if s.config == nil {
		return
	}
	s.awaitLeases(s.longestRunning(s.config))
	s.distrustOverlapped(s.config)
	if len(s.config.NameDomains()) > 0 {
		s.raiseSerials(wall, serialStepRestored)
	}
}

// BeginRecovery is the command that closes the pools as a restore does, after a take-over whose log may lack
// leases. See View.AfterTakeOver.
type BeginRecovery struct {
	Term  uint64        // identifies the take-over; the command has no effect for the same or an earlier one
	Since lease.Instant // leases that have changed from then on may never have been committed
	Wall  int64         // seconds since 1970
}

func (BeginRecovery) command() {}

// uncommittedMax is the time before the last entry of a log in which entries may be uncommitted. A leader
// without a majority steps down long before.
const uncommittedMax lease.Instant = 60

// AfterTakeOver returns the command that a new leader commits before any other, if nodes that could not prove
// that their log was current have taken over in a term. It returns false once that command is applied. wall
// is the wall time in seconds since 1970.
func (v View) AfterTakeOver(term uint64, wall int64) (BeginRecovery, bool) {
	due := !v.s.before(feature.TakeOverRecovery) && term > v.s.recovery.predecessor.tookOver
	return BeginRecovery{Term: term, Since: v.s.clock - min(v.s.clock, uncommittedMax), Wall: wall}, due
}

// beginRecovery treats the state like a backup that is restored now. The last entries before the take-over
// may have been replaced on the other side, so their leases and reservations are uncertain.
func (s *State) beginRecovery(c BeginRecovery) Result {
	if c.Term <= s.recovery.predecessor.tookOver {
		return Result{}
	}
	s.recovery.predecessor.tookOver, s.recovery.predecessor.began = c.Term, c.Wall
	s.identity.uuid = s.known6.duid[2:]            // A snapshot has the reassigned addresses only after a UUID.
	s.reassign(func() []netip.Addr { return nil }) // Clears the list of an earlier recovery.
	s.noteTakeOver()
	s.closePools(c.Wall)
	s.awaitReplaced(c.Since)
	s.reassign(func() []netip.Addr { return s.reservedSince(c.Since) })
	for _, l := range slices.Collect(s.leases.All(netip.Addr{})) {
		if l.Last >= c.Since {
			s.distrust(l)
		}
	}
	s.keepBookings(s.dated.latest(c.Wall, s.clock))
	s.settled.changed()
	return Result{}
}

// awaitNewConfig extends the recovery for a new configuration c that may have been in force in the old
// cluster: that of init --config, or a change after a take-over, which only the other side may have stored.
func (s *State) awaitNewConfig(c *config.Compiled) {
	switch p := &s.recovery.predecessor; {
	case p.unjudged != 0 && !s.before(feature.Ceilings):
		s.awaitCeilings(s.grantsUnder(c))
	case p.progress.tookOverAt != 0 && s.awaitsOldClients():
		s.awaitCeilings(oldGrants{grantTerms: grantTermsOf(c, s.level), level: s.level, end: p.progress.tookOverAt})
	case p.tookOver != 0 && s.recovering():
		s.awaitLongerEstimates(c)
	}
}

// distrustOverlapped keeps the overlapped reservations of c from being trusted during the recovery.
func (s *State) distrustOverlapped(c *config.Compiled) {
	if s.before(feature.Ceilings) {
		return
	}
	s.reassign(func() []netip.Addr { return s.overlapped(c) })
}

// overlapped returns the reserved addresses and prefixes, under c or now, that overlap a covering prefix of
// c. Their reservations prove nothing, because the old cluster has served either the router or the hosts.
func (s *State) overlapped(c *config.Compiled) []netip.Addr {
	covering := c.CoveringPrefixes()
	if len(covering) == 0 {
		return nil
	}
	reserved := slices.Concat(c.Reassigned(nil), s.config.Reassigned(nil))
	for r := range s.reservations.All(0) {
		reserved = append(reserved, r.Address)
	}
	return slices.DeleteFunc(reserved, func(a netip.Addr) bool {
		return !slices.ContainsFunc(covering, func(p netip.Prefix) bool { return p.Contains(a) })
	})
}

// reservedSince returns the addresses whose reservations may have changed at or after an instant. The state
// does not know which reservations a revision of the configuration has changed, so all of them count.
func (s *State) reservedSince(since lease.Instant) (out []netip.Addr) {
	if s.revision > 1 && len(s.main.history) > 0 && s.configured() >= since {
		out = s.config.Reassigned(nil)
	}
	for r := range s.reservations.All(0) {
		if r.Changed.At >= since {
			out = append(out, r.Address)
		}
	}
	return out
}

// endOfLease returns the end, including the grace period, of a lease that is granted for span at the instant
// from, and is renewed as often as its booking allows.
func endOfLease(b *config.Booking, from lease.Instant, span lease.Seconds) lease.Instant {
	if span == lease.Infinite {
		return lease.Never
	}
	factor := max(uint64(b.FactorPercent), factorOne)
	return rest(from+lease.Instant(uint64(span)*factor/100), from, b)
}

// out is endOfLease for a lease that is granted now under c.
func (s *State) out(c *config.Compiled, span lease.Seconds) lease.Instant {
	return endOfLease(&c.Booking, s.clock, span)
}

// recovering reports whether clients may hold addresses that this cluster does not know about, because it was
// restored from a backup. For some addresses the recovery ends earlier: see closedUntil.
func (s *State) recovering() bool { return s.clock < s.recovery.until }

// awaitsOldClients is like recovering, but includes BOOTP clients.
func (s *State) awaitsOldClients() bool { return s.recovering() || len(ViewOf(s).SlowPools()) > 0 }

// reservedFor reports whether the address of l is reserved, and whether it is reserved for the holder of l.
func (s *State) reservedFor(l *lease.Lease) (reserved, forHolder bool) {
	if s.config == nil {
		return false, false
	}
	sub, ok := s.config.SubnetOf(l.Addr)
	if !ok {
		return false, false
	}
	r, reserved := sub.ReservationAt(l.Addr)
	holder := s.config.Holder(l)
	own, has := sub.Link.ReservationFor(&holder)
	return reserved, reserved && has && own.Is(r)
}

// isReservedForOther reports whether the address of l is reserved for a client other than its holder.
func (s *State) isReservedForOther(l *lease.Lease) bool {
	reserved, forHolder := s.reservedFor(l)
	return reserved && !forHolder
}

// certain reports whether no other client can be using address a of sub, or the prefix a/bits, under a lease
// of the cluster from which this one was restored. l is the lease of a, and is not a booking of this cluster.
func (c *linkClient) certain(sub *config.CompiledSubnet, a netip.Addr, bits uint8, l *lease.Lease) bool {
	if c.s.clock >= c.s.closedUntil(a, bits) && c.s.clock >= c.s.slowUntil(a) {
		return true
	}
	if c.mayBeAnothers(sub, l) {
		return false
	}
	if isKept(sub, l) && (c.holds(sub, l) || c.mayTakeOver(l)) {
		return true
	}
	r := c.reservation
	promised, _, ok := c.reservedUnit()
	if !ok || promised != a || len(r.Keys) == 0 && !r.OneDevice || c.s.isReassigned(a) {
		return false
	}
	// The client that had the address before it was reserved may still use it.
	if l.Restored != lease.NotRestored && l.FreeFrom() > c.s.clock {
		return c.holds(r.Subnet, l)
	}
	last, ok := c.s.leases.Get(a)
	return c.s.before(feature.ReservedFirst) || !ok || last.Withheld <= c.s.clock ||
		last.Status == lease.Declined || c.holds(r.Subnet, &last)
}

// isReassigned reports whether the old cluster may have given a to another client than the one that it is
// reserved for: the reservation is newer than the backup, or the restore has contested it.
func (s *State) isReassigned(a netip.Addr) bool {
	_, found := slices.BinarySearchFunc(s.recovery.reassigned, a, netip.Addr.Compare)
	return found
}

// reassign records the addresses that find returns as newly reserved, as long as clients may hold addresses
// that this cluster does not know about.
func (s *State) reassign(find func() []netip.Addr) {
	if s.before(feature.RecoveryProbes) {
		return
	}
	var all []netip.Addr
	if s.awaitsOldClients() {
		all = slices.Concat(s.recovery.reassigned, find())
		slices.SortFunc(all, netip.Addr.Compare)
		all = slices.Compact(all)
	}
	if len(all) != len(s.recovery.reassigned) {
		s.recovery.reassigned = all
		s.settled.changed()
	}
}

// untold is the reason why a client gets no answer during the recovery.
const untold = "the cluster was restored from a backup, and another client may use the address"
