package storage

import (
	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/lease"
)

// clockMax is the maximum value of the clock. It is far beyond any real time, and far enough below Never that
// sums do not overflow.
const clockMax lease.Instant = 1 << 60

// expireMax is the maximum number of addresses that expire per command, so that a jump of the clock does not
// stall the log.
const expireMax = 4096

// collectMax is the maximum number of leases that one entry indexes after leasequery has been enabled. That
// takes about 20 ms.
const collectMax = 4096

// Apply applies one committed entry and returns the result of each of its commands. It is the only way to
// change a State, and the only place where an address is assigned.
//
// All nodes call Apply with the same entries in the same order and reach the same State, because the outcome
// depends only on s, index and e (see Digest). The clock follows e.At and never goes back.
//
// A command that cannot be carried out is not an error: it yields a Result with a Refusal and leaves
// everything as it was, except that a refused renewal may prove that two machines use an address, and that
// the next address of a client that is sent away is held.
//
// An entry whose index is not above the last one is a replay: it changes nothing, and
// its commands are refused as Internal.
func (s *State) Apply(index uint64, e Entry) []Result {
	results := make([]Result, len(e.Commands))
	if index <= s.index {
		for i := range results {
			results[i] = Result{Refusal: Internal, Detail: "the entry has already been applied", Revision: s.revision}
		}
		return results
	}
	s.index = index
	s.clock = min(max(s.clock, e.At), clockMax)
	s.prune()
	s.expireLeases()
	s.leases.Collect(collectMax)
	for i, c := range e.Commands {
		if i > 0 {
			s.expireLeases() // As often as if each command were an entry by itself.
		}
		results[i] = s.apply(c)
		s.noteNames()
		s.countMore(c)
	}
	s.digestHistory.note(index, s.Digest())
	return results
}

// expireLeases frees the addresses that have become reusable.
func (s *State) expireLeases() {
	s.leases.Advance(s.clock, expireMax)
	s.noteNames()
}

// noteNames raises the serial numbers of the zones in which a client's name was added, changed or removed.
func (s *State) noteNames() {
	for _, a := range s.leases.Renamed() {
		if sub, ok := s.config.SubnetOf(a); ok {
			s.serials.Changed(sub.Number)
		}
	}
	s.noteNameless()
}

// countMore continues to count the leases that existed before counting was enabled.
func (s *State) countMore(c Command) {
	limit := countMax
	if _, ok := c.(Tick); ok {
		limit = countTickMax
	}
	s.leases.CountMore(limit)
}

// apply carries out one command.
func (s *State) apply(c Command) Result {
	r := s.dispatch(Bare(c))
	if r.Refusal == Internal {
		s.anomalies++
	}
	if _, leads := c.(LeadZones); !leads || r.Refusal != Granted {
		r.Revision = s.revision
	}
	if a, ok := c.(Audited); ok && s.founded() {
		s.withholdFully(a.Command, &r)
		s.record(a, r)
	}
	return r
}

// record adds the outcome of a command to the audit trail. A Tick represents an operation of several commands
// that is about to begin, and a Conclude represents its end.
func (s *State) record(a Audited, r Result) {
	outcome := r.Refusal.String()
	switch c := a.Command.(type) {
	case Tick:
		outcome = "begun"
	case Conclude:
		if c.Failed {
			outcome = "failed"
		}
	}
	record := access.Record{Origin: a.Origin, Outcome: outcome, Revision: r.Revision, At: s.clock}
	record.Diff.Stored = s.diffOf(&a, &r)
	s.trail.Add(record)
}

func (s *State) dispatch(c Command) Result {
	if found, ok := c.(Found); ok {
		return s.found(found)
	}
	if !s.founded() {
		return refuse(Unfounded, "the first command of a log must create the cluster")
	}
	switch c.(type) {
	case PutNode, ReplaceNode, SetConfig, ChangeReservations:
		defer s.dropEndedLeases(s.leasedByNodes())
	}
	switch c := c.(type) {
	case Offer:
		return s.offer(c)
	case Bind:
		return s.bind(c)
	case Extend:
		if c.Booted != 0 {
			return s.claimName(c)
		}
		return s.extend(c)
	case Release:
		return s.release(c)
	case Decline:
		return s.decline(c)
	case Conflict:
		return s.conflict(c)
	case Tick, Conclude:
		return Result{}
	case SetConfig:
		return s.setConfig(c)
	case NoteFile:
		return s.noteFile(c)
	case SetTicket:
		return s.setTicket(c)
	case DeleteLease:
		return s.deleteLease(c)
	case ReleaseLease:
		return s.releaseLease(c)
	case TakeLease:
		return s.takeLease(c)
	case ClearDeclined:
		return s.clearDeclined(c)
	case AdvanceTime:
		return s.advanceTime(c)
	case EndRecovery:
		return s.endRecovery(c)
	case BeginRecovery:
		return s.beginRecovery(c)
	case ForgetOldMembers:
		return s.forgetOldMembers()
	case ConfirmRestore:
		return s.confirmRestore(c)
	case EndWaits:
		return s.endWaits(c)
	case Batch:
		return s.batch(c)
	case SetBuckets:
		return s.setBuckets(c)
	case PutNode:
		return s.putNode(c.Node)
	case RemoveNode:
		if i, known := s.findNode(c.ID); known && c.Sought && !s.nodes[i].Removed {
			s.recovery.predecessor.addMember(s, s.nodes[i])
		}
		return s.removeNode(c.ID)
	case ReplaceNode:
		return s.replaceNode(c)
	case DrainNode:
		return s.drainNode(c)
	case AddToken:
		return s.addToken(c)
	case UseToken:
		return s.useToken(c)
	case PutAccount, DeleteAccount, AddAPIToken, RevokeAPIToken:
		return s.changeAccess(c)
	case LeadZones, NoteRecords, PutZoneKey, DeleteZoneKey, RetryNames:
		return s.changeZones(c)
	case ChangeReservations:
		return s.changeReservations(c)
	case NoteReceivers, PutReceiverKey, DeleteReceiverKey, ResumeReceiver:
		return s.changeReceivers(c)
	case NoteSource, PauseSource, PutSourceKey:
		return s.changeSource(c)
	case NoteSync:
		return s.noteSync(c)
	case ChangeAuthority:
		return s.changeAuthority(c)
	case SetLevel:
		return s.setLevel(c.Level)
	case Checkpoint:
		s.digestHistory.compare(c.Index, c.Digest)
		s.notePredecessor(c.Wall)
		s.refreshSerials(c.Wall)
		s.noteWall(c.Wall)
		s.noteDate(c.Wall)
		return Result{}
	}
	return refuse(Internal, "unknown kind of command")
}

func refuse(r Refusal, detail string) Result { return Result{Refusal: r, Detail: detail} }

// declineWindow is the time for which a DHCPDECLINE counts against its client and its pool. declinesKept is
// the time for which it is remembered, which is longer because other clients can confirm the conflict only
// after the quarantine.
const (
	declineWindow lease.Seconds = 3600
	declinesKept  lease.Seconds = 86400
)

// prune removes the declines, tokens, former server identifiers and waits that have expired.
func (s *State) prune() {
	kept := declinesKept
	if s.before(feature.Declines) {
		kept = declineWindow
	}
	n := 0
	for n < len(s.declines) && s.declines[n].at.Add(kept) <= s.clock {
		n++
	}
	s.declines = s.declines[n:]
	s.pruneTokens()
	pruneAccess := s.access.PruneLate
	if s.before(feature.ExpiredTokens) {
		pruneAccess = s.access.Prune
	}
	if pruneAccess(s.clock) {
		s.accessDigest.changed()
	}
	s.pruneFormers()
	s.pruneEnded()
}

// advanceTime advances the clock because an operator states that all devices were off for c.By.
func (s *State) advanceTime(c AdvanceTime) Result {
	if c.By == lease.Infinite {
		return refuse(Internal, "cluster time cannot advance by an infinite duration")
	}
	from := s.clock
	s.clock = min(s.clock.Add(c.By), clockMax)
	s.calendar = s.calendar.Skip(from, s.clock)
	s.settled.changed()
	s.dated.advance(c.By)
	s.prune()
	s.expireLeases()
	return Result{}
}

// NextDue returns the next time at which a Tick is needed, because an address becomes reusable, or a token or
// a wait ends. While an index is incomplete, a Tick is due at once. The result is false if nothing will ever
// be due.
func (v View) NextDue() (lease.Instant, bool) {
	if v.s.leases.Collecting() || v.s.leases.Uncounted() {
		return v.s.clock, true
	}
	at, ok := v.s.leases.NextDue()
	if t, waits := v.s.ended.Due(); waits && (!ok || t < at) {
		at, ok = t, true
	}
	for i := range v.s.tokens {
		if t := v.s.tokens[i].Expires; !ok || t < at {
			at, ok = t, true
		}
	}
	return at, ok
}
