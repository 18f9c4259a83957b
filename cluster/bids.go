package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/policy/arbitration"
	"port67/cluster/takeover"
	"port67/internal/feature"
	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// takeOver bids for a ticket, and takes over after a win. After a failure, the judge asks again.
func (t *tickets) takeOver(ctx context.Context, attempt arbitration.Attempt) {
	t.bidding.Lock()
	defer t.bidding.Unlock()
	n := t.n
	terms := takeover.Terms{Automatic: true, Holds: func() bool { return t.holds(attempt) }}
	if _, err := n.taker.TakeOver(ctx, redundancy.TakeOverRequest{ValidateOnly: true}, terms); err != nil {
		n.perMinute.Warn("no automatic take-over", "error", err, "remedy", "run dhcpctl status")
		return
	}
	switch t.bid(ctx, attempt.Ticket) {
	case arbitration.Unknown:
	case arbitration.Lost:
		n.logger.Warn("the other node has won the automatic take-over, so this node only renews leases",
			"peer", t.otherName(), "remedy", "repair the connection between the nodes; do not take over here")
	case arbitration.Won:
		if _, err := n.taker.TakeOver(ctx, redundancy.TakeOverRequest{}, terms); err != nil {
			n.perMinute.Warn("no automatic take-over", "error", err, "remedy", "run dhcpctl status")
		}
	}
}

// holds is Attempt.Holds with the current facts.
func (t *tickets) holds(attempt arbitration.Attempt) bool {
	leaving := t.n.restarts.stopping.Load() || t.n.drainCause(t.n.id) == storage.DrainForRemoval
	return attempt.Holds(t.now(), t.leaderless(), t.inLog(), leaving)
}

// mayTakeOver reports whether this node has no quorum, and can still take over by itself.
func (t *tickets) mayTakeOver() bool {
	f := t.facts()
	judge := t.shown.Load()
	if f.Quorum || !judge.MayWin(f) || !t.n.hasFollowed() {
		return false
	}
	partner, _ := t.partner()
	theirs, _ := t.n.mesh.TakeOverStatus(partner)
	return theirs.GetClaim() == nil && t.holds(arbitration.Attempt{Ticket: f.Ticket, Deadline: judge.Deadline()})
}

// bid tries to win a ticket, or its successor.
func (t *tickets) bid(ctx context.Context, ticket string) (verdict arbitration.Verdict) {
	stored, err := t.arbiter.Swap(ctx, ticket, arbitration.Bid(ticket, t.n.id))
	if err == nil && stored != ticket && arbitration.Continues(stored, ticket) {
		stored, err = t.arbiter.Swap(ctx, stored, arbitration.Bid(stored, t.n.id))
	}
	if err != nil {
		t.n.perMinute.Warn("the arbiter cannot decide about a take-over", "error", err,
			"remedy", "repair the arbiter, and run dhcpctl cluster status")
		return arbitration.Unknown
	}
	t.withJudge(func(j *arbitration.Judge) { verdict = j.Asked(t.n.id, ticket, stored) })
	return verdict
}

// takeOverByHand does an operator's take-over, so that the other node cannot take over by itself afterwards.
func (t *tickets) takeOverByHand(ctx context.Context, request redundancy.TakeOverRequest,
) (redundancy.TakeOverResult, error) {
	trial := request
	trial.ValidateOnly = true
	for {
		if _, err := t.n.taker.TakeOver(ctx, trial, takeover.Terms{}); err != nil {
			return redundancy.TakeOverResult{}, err
		}
		result, err := t.tryByHand(ctx, request)
		if err != nil || result.Wait == 0 || request.ValidateOnly {
			return result, err
		}
		if !wallclock.Sleep(ctx, min(result.Wait, arbitration.AskEvery)) {
			return redundancy.TakeOverResult{}, fmt.Errorf("%w: %s may still take over automatically, and the "+
				"arbiter does not decide: switch that node off, and repeat the command in %v", storage.ErrRefused,
				t.otherName(), result.Wait.Truncate(time.Second)+time.Second)
		}
	}
}

// tryByHand takes over, unless the result has a time to wait. A dry run only checks the arbiter.
func (t *tickets) tryByHand(ctx context.Context, request redundancy.TakeOverRequest,
) (redundancy.TakeOverResult, error) {
	log := t.inLog()
	verdict := arbitration.Unknown
	switch {
	case log.Ticket == "" || t.arbiter == nil:
	case request.ValidateOnly:
		stored, _, err := t.arbiter.Check(ctx)
		if arbitration.Continues(stored, log.Ticket) && err == nil {
			stored = arbitration.Bid(log.Ticket, t.n.id)
		}
		verdict = arbitration.VerdictOf(t.n.id, log.Ticket, stored)
	default:
		verdict = t.bid(ctx, log.Ticket)
	}
	other := t.otherName()
	byHand := arbitration.ByHand(log, verdict, t.apart(), other)
	terms := takeover.Terms{Doubt: byHand.Doubt, Lasting: byHand.Lasting}
	if byHand.Wait == 0 && (log.Ticket != "" || t.arbiter != nil) { // The line may heal for a moment.
		terms.Holds = func() bool {
			now, counts := t.inLog(), verdict
			if !arbitration.Continues(now.Ticket, log.Ticket) {
				counts = arbitration.Unknown
			}
			return byHand.Covers(arbitration.ByHand(now, counts, t.apart(), other))
		}
	}
	request.ValidateOnly = request.ValidateOnly || byHand.Wait > 0
	t.bidding.Lock()
	defer t.bidding.Unlock()
	result, err := t.n.taker.TakeOver(ctx, request, terms)
	result.Wait = byHand.Wait
	result.AbsentMayHaveWon = byHand.Doubt != ""
	result.AbsentHasWon = verdict == arbitration.Lost
	return result, err
}

// leaderless returns the time since this node last followed or led, or since it started.
func (t *tickets) leaderless() time.Duration {
	return min(time.Since(t.started), time.Since(t.n.raft.LastContact()))
}

// apart returns the time since this node last had a leader, or any contact with a partner that could take
// over. That partner's minute for asking has begun no later.
func (t *tickets) apart() time.Duration {
	apart := t.leaderless()
	for _, m := range t.n.members.Others() {
		if theirs, _ := t.n.mesh.TakeOverStatus(m.ID); !theirs.GetHalted() {
			apart = min(apart, time.Since(t.n.mesh.Heard(m.ID)))
		}
	}
	return apart
}

// inLog returns the tickets in this node's log. An unreadable entry may be one that withdraws the ticket.
func (t *tickets) inLog() (log arbitration.Log) {
	n := t.n
	var applied uint64
	n.Read(func(v storage.View) {
		applied = v.Index()
		log.Ticket = v.Ticket()
	})
	if n.knownLevel() < feature.Tickets {
		return log
	}
	committed := max(n.taker.Committed(), n.raft.CommitIndex())
	t.scanning.Lock()
	defer t.scanning.Unlock()
	err := t.scanned.extend(n, applied)
	for _, e := range t.scanned.entries {
		if e.index > applied {
			log = log.Add(e.ticket, e.index <= committed)
		}
	}
	log.Open = log.Open || err != nil
	return log
}

// logScan remembers the tickets in the entries after from, up to last. A take-over asks for them at every
// Raft call, and a node that has just started has applied none of its log.
type logScan struct {
	from, last, lastTerm uint64
	entries              []ticketEntry
}

type ticketEntry struct {
	index  uint64
	ticket string
}

// extend makes s cover all entries after applied.
func (s *logScan) extend(n *Node, applied uint64) error {
	var l raft.Log
	if applied < s.from || applied >= s.last || n.data.store.GetLog(s.last, &l) != nil || l.Term != s.lastTerm {
		*s = logScan{from: applied, last: applied}
	}
	last, err := n.data.store.LastIndex()
	if err != nil || last <= s.last {
		return err
	}
	// The term is read first, so that the next call notices if a leader replaces entries meanwhile.
	if err := n.data.store.GetLog(last, &l); err != nil {
		return err
	}
	var found []ticketEntry
	for index := s.last + 1; index <= last; index++ {
		entry, err := n.storedEntry(index)
		if err != nil {
			return err
		}
		for _, c := range entry.Commands {
			if set, ok := storage.Bare(c).(storage.SetTicket); ok {
				found = append(found, ticketEntry{index, set.Ticket})
			}
		}
	}
	*s = logScan{from: s.from, last: last, lastTerm: l.Term, entries: append(s.entries, found...)}
	return nil
}
