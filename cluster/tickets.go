package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"port67/cluster/arbiter"
	"port67/cluster/policy/arbitration"
	"port67/internal/chanlock"
	"port67/internal/feature"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
)

// tickets is a node's part in automatic take-overs. Package arbitration decides. This file keeps the ticket
// while there is a quorum, and bids.go uses it when the quorum is lost.
type tickets struct {
	n       *Node
	arbiter *arbiter.Client // nil if the node file names none
	started time.Time
	// detached is Options.Detached.
	detached func() bool

	// issuing is held while this node commits a ticket, and while it takes a vote away. Only release holds it
	// during a call to the arbiter, for at most a second.
	issuing chanlock.Mutex
	// bidding is held during a take-over, so that a person and this node do not begin two.
	bidding chanlock.Mutex

	scanning sync.Mutex
	scanned  logScan

	mu    sync.Mutex
	judge arbitration.Judge
	// shown is the judge at the end of the last round, so that no status shows a ticket that is half replaced.
	shown atomic.Pointer[arbitration.Judge]
}

func newTickets(n *Node, o Options) *tickets {
	t := &tickets{n: n, started: time.Now(), detached: o.Detached}
	if o.Arbiter != nil {
		t.arbiter = arbiter.NewClient(o.Arbiter, n.cluster)
	}
	t.shown.Store(new(arbitration.Judge))
	return t
}

// ticket returns the ticket of the state.
func (n *Node) ticket() (ticket string) {
	n.Read(func(v storage.View) { ticket = v.Ticket() })
	return ticket
}

// withJudge calls f with the judge.
func (t *tickets) withJudge(f func(*arbitration.Judge)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f(&t.judge)
}

func (t *tickets) now() time.Duration { return t.n.machineClock.Now().Boot }

// noQuorumFor returns the time since this node last had a quorum.
func (t *tickets) noQuorumFor() (d time.Duration) {
	t.withJudge(func(j *arbitration.Judge) { d = t.now() - j.QuorumAt() })
	return d
}

// run is the goroutine that takes the steps of the judge.
func (t *tickets) run(ctx context.Context) error {
	interval := t.n.timing.ReportInterval
	if t.arbiter == nil { // Such a node only withdraws a ticket.
		interval = time.Second
	}
	for wallclock.Wait(ctx, interval) {
		for ctx.Err() == nil && t.step(ctx) {
		}
		t.withJudge(func(j *arbitration.Judge) { t.shown.Store(new(*j)) })
	}
	return ctx.Err()
}

// step takes one step, and reports whether another may follow at once.
func (t *tickets) step(ctx context.Context) bool {
	facts := t.facts()
	var step arbitration.Step
	var judge arbitration.Judge
	t.withJudge(func(j *arbitration.Judge) {
		step = j.Next(facts)
		judge = *j
	})
	switch step {
	case arbitration.Rest:
	case arbitration.Check:
		stored, fault, err := t.arbiter.Check(ctx)
		t.checked(facts.Ticket, stored, fault, err)
		return true
	case arbitration.Issue:
		return t.issue(ctx, facts.Ticket, judge.Report(facts.Now).Stored)
	case arbitration.Renew:
		t.renew(ctx, facts.Ticket)
		return true
	case arbitration.Withdraw:
		return t.withdraw(ctx, facts.TookOver && facts.Automatic) == nil
	case arbitration.Ask:
		t.takeOver(ctx, arbitration.Attempt{Ticket: facts.Ticket, Deadline: judge.Deadline()})
	case arbitration.Spoil:
		t.bid(ctx, facts.Ticket)
	}
	return false
}

func (t *tickets) facts() arbitration.Facts {
	n := t.n
	f := arbitration.Facts{Now: t.now(), HasArbiter: t.arbiter != nil, Ticket: n.ticket()}
	f.Quorum = n.Leader() != "" && n.clusterClock.InTouch()
	if !f.HasArbiter && f.Ticket == "" {
		return f
	}
	f.Leads = n.Leads() && n.Serving()
	f.Detached = t.detached != nil && t.detached()
	claim := n.taker.Claim()
	f.Claims = claim != nil
	f.TookOver = claim != nil && !claim.GetYielded() && len(n.members.Voters()) == 1
	f.Automatic = claim.GetAutomatic()
	partner, isPair := t.partner()
	f.Pair = isPair
	if !isPair {
		return f
	}
	f.Hardy = n.replica.level() >= feature.HardyPairs
	f.Contact = n.mesh.Mutual(partner)
	if theirs, current := n.mesh.TakeOverStatus(partner); current && theirs != nil {
		f.Partner = new(reportFromProto(theirs.GetArbiter()))
		f.Claims = f.Claims || theirs.GetClaim() != nil
	}
	return f
}

// partner returns the other voter, if there are exactly two, and the feature level has tickets.
func (t *tickets) partner() (partner storage.NodeID, ok bool) {
	voters := t.n.members.Voters()
	if len(voters) != 2 || !voters[t.n.id] || t.n.replica.level() < feature.Tickets {
		return "", false
	}
	for id := range voters {
		if id != t.n.id {
			partner = id
		}
	}
	return partner, true
}

// checked passes the result of a check to the judge.
func (t *tickets) checked(ticket, stored string, fault membership.ArbiterFault, err error) {
	r := arbitration.Report{Ticket: ticket, Stored: stored, Fault: fault}
	if err != nil {
		r.Detail = err.Error()
	}
	t.withJudge(func(j *arbitration.Judge) { j.Checked(t.now(), r) })
}

// issue replaces the value stored with a new ticket, and then commits that ticket. current is the ticket of
// the state. issue reports whether it has committed another.
func (t *tickets) issue(ctx context.Context, current, stored string) bool {
	ticket := arbiter.NewTicket()
	return t.store(ctx, current, stored, ticket) == ticket && t.commitTicket(ctx, ticket)
}

// renew replaces the ticket of the state with a successor. If an earlier attempt has left a successor in the
// arbiter, renew commits that one.
func (t *tickets) renew(ctx context.Context, current string) {
	after := t.store(ctx, current, current, arbitration.Successor(current, arbiter.NewTicket()))
	if arbitration.Continues(after, current) {
		t.commitTicket(ctx, after)
	}
}

// store swaps the value stored for ticket, and returns the arbiter's value, or "" after a fault.
func (t *tickets) store(ctx context.Context, current, stored, ticket string) string {
	after, err := t.arbiter.Swap(ctx, stored, ticket)
	if err == nil && after == stored {
		err = errors.New("it has kept its value after a correct swap")
	}
	if err != nil {
		t.checked(current, stored, membership.ArbiterUnwritable, err)
		return ""
	}
	return after
}

// commitTicket commits a ticket that the arbiter holds, and reports whether it has.
func (t *tickets) commitTicket(ctx context.Context, ticket string) bool {
	t.issuing.Lock()
	defer t.issuing.Unlock()
	_, isPair := t.partner()
	return isPair && t.commit(ctx, storage.SetTicket{Ticket: ticket}) == nil
}

// withdraw commits that there is no ticket. After an automatic take-over, the entry records that too.
func (t *tickets) withdraw(ctx context.Context, tookOver bool) error {
	n := t.n
	if !tookOver {
		return t.commit(ctx, storage.SetTicket{})
	}
	claim := n.taker.Claim()
	return t.commit(ctx, storage.Audited{
		Command: storage.SetTicket{TookOver: storage.TakeOver{Node: n.id, Wall: claim.GetBegan()}},
		Origin: access.Origin{
			Author:  "node " + n.info.Name,
			Method:  "Cluster/AutomaticTakeOver",
			Wall:    time.Now().Unix(),
			Subject: "the cluster without " + t.otherName(),
		},
	})
}

// commit commits c if this node leads. c is never forwarded, so entries about tickets keep their order.
func (t *tickets) commit(ctx context.Context, c storage.Command) error {
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	p, err := t.n.proposer.enqueue(ctx, c, true)
	if err != nil {
		return err
	}
	r, err := t.n.proposer.await(p)
	if err == nil && r.Refusal != storage.Granted {
		err = fmt.Errorf("%w: ticket: %s", storage.ErrRefused, r.Detail)
	}
	return err
}

// without calls change, which may take the vote from the other of two voters, when that node has stored that
// there is no ticket. The leader commits such a change alone, so the other node may never learn of it.
func (t *tickets) without(ctx context.Context, change func() error) error {
	if _, isPair := t.partner(); !isPair {
		return change()
	}
	t.issuing.Lock()
	defer t.issuing.Unlock()
	if t.arbiter != nil || t.n.ticket() != "" {
		if err := t.withdraw(ctx, false); err != nil {
			return err
		}
	}
	return change()
}

// otherName returns the name of the other member of a pair.
func (t *tickets) otherName() string {
	for _, m := range t.n.members.Others() {
		return t.n.members.Name(m.ID)
	}
	return "the other node"
}

// report returns this node's report for the other members, or nil if it has no arbiter.
func (t *tickets) report() *peerv1.ArbiterCheck {
	if t.arbiter == nil {
		return nil
	}
	r := t.shown.Load().Report(t.now())
	return &peerv1.ArbiterCheck{
		Checked:   r.Checked,
		Ticket:    r.Ticket,
		Stored:    []byte(r.Stored),
		Fault:     uint32(r.Fault),
		Detail:    []byte(r.Detail),
		AgeMillis: r.Age.Milliseconds(),
	}
}

func reportFromProto(m *peerv1.ArbiterCheck) arbitration.Report {
	return arbitration.Report{
		HasArbiter: m != nil,
		Checked:    m.GetChecked(),
		Ticket:     m.GetTicket(),
		Stored:     string(m.GetStored()),
		Fault:      membership.ArbiterFault(m.GetFault()),
		Detail:     string(m.GetDetail()),
		Age:        time.Duration(m.GetAgeMillis()) * time.Millisecond,
	}
}

// outlook returns what the status s says about the arbiter.
func (t *tickets) outlook(s *membership.Status) membership.Arbiter {
	n := t.n
	own := reportFromProto(t.report())
	claim := n.taker.Claim()
	own.ByHand = claim != nil && !claim.GetYielded() && !claim.GetAutomatic() && n.taker.Alone()
	reports := map[storage.NodeID]arbitration.Report{n.id: own}
	for _, m := range n.members.Others() {
		if theirs, _ := n.mesh.TakeOverStatus(m.ID); theirs != nil {
			reports[m.ID] = reportFromProto(theirs.GetArbiter())
		}
	}
	var ticket string
	var last storage.TakeOver
	n.Read(func(v storage.View) {
		ticket = v.Ticket()
		last = v.LastTakeOver()
	})
	out := arbitration.Outlook(s, ticket, reports)
	out.Asks = t.mayTakeOver()
	if last.Node != "" && s.Leader != "" && !own.ByHand {
		out.TookOver = n.members.Name(last.Node)
		out.TookOverAt = time.Unix(last.Wall, 0)
	}
	return out
}
