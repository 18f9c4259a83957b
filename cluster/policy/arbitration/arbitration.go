// Package arbitration decides when one of two nodes takes over by itself (design/rooms.md#the-arbiter).
//
// The leader stores a random ticket in an arbiter, and then commits it. A node that has lost the quorum asks
// the arbiter to replace the ticket with its own bid. Only one such swap can succeed, and its winner does the
// take-over of package takeover.
//
//	arbitration.go  what a node does next
//	ticket.go       the tickets in a log, and what a stored value means for a take-over
//	disks.go        when a partner with a slow disk counts as absent
//	outlook.go      whether the pair survives the loss of either node
//
// This package is pure.
package arbitration

import (
	"time"

	"port67/storage"
	"port67/storage/membership"
)

const (
	// The former leader, the follower, and a node without a link to clients ask after these times without a
	// quorum. The differences only choose the winner.
	leaderAsksAfter   = 3 * time.Second
	followerAsksAfter = 5 * time.Second
	detachedAsksAfter = 8 * time.Second
	// asksFor is the time after the last contact with the partner at which an automatic take-over ends.
	asksFor = 60 * time.Second
	// OutlastFor is the time without any contact after which the other node cannot take over by itself.
	OutlastFor = asksFor + 15*time.Second

	// A node checks the arbiter at checkEvery, or at retryEvery while something is wrong.
	checkEvery = time.Minute
	retryEvery = 10 * time.Second
	// AskEvery is the interval at which a node repeats a swap whose result is unknown.
	AskEvery = 500 * time.Millisecond
)

// Facts are what a node knows at one moment.
type Facts struct {
	Now        time.Duration // since any origin; it includes the time for which the machine sleeps
	HasArbiter bool
	Ticket     string // in this node's state
	Quorum     bool   // this node has a leader that a majority confirms
	Leads      bool
	Detached   bool // all interfaces that serve clients are down
	// Pair is true if this node and one other vote, and the feature level has tickets.
	Pair bool
	// Hardy is true from feature.HardyPairs on.
	Hardy bool
	// Contact is true if this node has just heard the partner, and the partner says that it hears this node.
	Contact bool
	// Claims is true from the beginning of a take-over or a clean stop of either node until both vote again.
	Claims bool
	// TookOver is true if this node is the only voter after its take-over, and Automatic if no person began it.
	TookOver, Automatic bool
	// Partner is the current report of the other node of a pair, or nil.
	Partner *Report
}

// Report is the result of a node's last check of the arbiter.
type Report struct {
	HasArbiter bool
	Checked    bool
	Ticket     string // in the node's state at that time
	Stored     string // in the arbiter
	Fault      membership.ArbiterFault
	Detail     string // the text of the error
	Age        time.Duration
	// ByHand is true while the node serves alone after a take-over by hand. Only that node knows it.
	ByHand bool
}

// canWin reports whether the node has found that it can swap ticket.
func (r *Report) canWin(ticket string) bool {
	return r.covers(ticket) && r.Fault == 0 && Continues(r.Stored, ticket) && ticket != ""
}

func (r *Report) covers(ticket string) bool { return r.Checked && r.Ticket == ticket }

// Step is what a node does next.
type Step uint8

// The steps.
const (
	Rest     Step = iota
	Check         // try the arbiter, and call Checked
	Issue         // store a new ticket, and then commit it; after a fault, call Checked
	Renew         // swap the ticket for a successor, and then commit that; after a fault, call Checked
	Withdraw      // commit that there is no ticket
	Ask           // bid for the ticket, call Asked, and take over after a win
	Spoil         // bid for the ticket and call Asked, so that the other node cannot win it any more
)

// Judge remembers what one process has seen. The zero value is that of a process that has just started.
type Judge struct {
	quorate, hadQuorum, led bool
	quorumAt                time.Duration // when it last had a quorum
	contactAt               time.Duration // when it last had a quorum, or a contact before the Deadline

	report           Report
	checkedAt, dueAt time.Duration
	mayIssue         bool // the last check has not led to an Issue yet
	// replaceAt is the earliest time for replacing the ticket, so that an arbiter that forgets each ticket
	// cannot flood the log.
	replaceAt time.Duration
	// ticket is that of the state, and renewAt the time at which it gets a successor. A partner that reads a
	// copy of the arbiter then misses the successor.
	ticket  string
	renewAt time.Duration

	decided string // a ticket that the arbiter no longer holds
	lost    string // a ticket that this node cannot win
	askAt   time.Duration
}

// Next returns the next step. Call it again after each step, until it returns Rest.
func (j *Judge) Next(f Facts) Step {
	j.observe(f)
	switch {
	case j.asks(f):
		j.askAt = f.Now + AskEvery
		return Ask
	case f.TookOver && f.Ticket != "":
		return j.afterTakeOver(f)
	case f.HasArbiter && j.checks(f):
		return Check
	case !f.Quorum || !f.Leads || f.Claims:
		return Rest
	}
	return j.asLeader(f)
}

// observe records the times that the rules count from.
func (j *Judge) observe(f Facts) {
	if f.Quorum {
		if !j.quorate && j.report.Fault == 0 {
			j.dueAt = f.Now // A bid may have changed the arbiter.
		}
		j.hadQuorum = true
		j.led = f.Leads
		j.quorumAt = f.Now
	}
	j.quorate = f.Quorum
	// After the deadline, a person may have taken over on the partner, so only a quorum begins a new minute.
	if f.Quorum || f.Hardy && f.Contact && f.Now <= j.Deadline() {
		j.contactAt = f.Now
	}
	if f.Ticket != j.ticket {
		j.ticket = f.Ticket
		j.renewAt = f.Now + checkEvery
	}
}

// MayWin reports whether the node asks the arbiter if it has no quorum, and has last found a value there.
func (j *Judge) MayWin(f Facts) bool { return j.mayAsk(f) && j.report.Stored != "" }

func (j *Judge) mayAsk(f Facts) bool {
	return f.HasArbiter && f.Pair && j.hadQuorum && f.Ticket != "" && f.Ticket != j.lost && f.Now <= j.Deadline()
}

func (j *Judge) asks(f Facts) bool {
	after := followerAsksAfter
	switch {
	case f.Detached:
		after = detachedAsksAfter
	case j.led:
		after = leaderAsksAfter
	}
	return j.mayAsk(f) && f.Now >= max(j.quorumAt+after, j.askAt)
}

// QuorumAt returns the time at which the node last had a quorum.
func (j *Judge) QuorumAt() time.Duration { return j.quorumAt }

// Deadline returns the time at which an automatic take-over ends.
func (j *Judge) Deadline() time.Duration { return j.contactAt + asksFor }

// checks reports whether a check is due. A node that is about to ask does not occupy the arbiter. Nothing
// shortens the pause after a failed check, because systemd gives up an automount that fails too often.
func (j *Judge) checks(f Facts) bool {
	if !f.Quorum && j.hadQuorum && f.Now < j.quorumAt+retryEvery {
		return false
	}
	return f.Now >= j.dueAt || j.report.Fault == 0 && !j.report.covers(f.Ticket)
}

// afterTakeOver ends the ticket, as soon as the other node cannot win it.
func (j *Judge) afterTakeOver(f Facts) Step {
	open := f.HasArbiter && !f.Automatic && f.Ticket != j.decided
	switch {
	case open && f.Now >= j.askAt:
		j.askAt = f.Now + retryEvery
		return Spoil
	case open && j.checks(f):
		return Check
	case !open && f.Leads:
		return Withdraw
	}
	return Rest
}

// asLeader keeps a ticket in the log while a node can win it. A useless ticket would only make a take-over by
// hand wait, and close the pools.
func (j *Judge) asLeader(f Facts) Step {
	wanted := f.Pair && f.HasArbiter && (f.Partner == nil || f.Partner.HasArbiter)
	switch {
	case !wanted && f.Ticket != "":
		return Withdraw
	case !wanted || f.Partner == nil:
		return Rest
	case j.report.canWin(f.Ticket) && f.Hardy && f.Now >= j.renewAt:
		j.renewAt = f.Now + checkEvery
		j.dueAt = f.Now
		return Renew
	case j.report.canWin(f.Ticket):
		return Rest
	case j.mayIssue && (f.Ticket == "" || f.Now >= j.replaceAt):
		j.mayIssue = false
		j.replaceAt = f.Now + retryEvery
		return Issue
	case f.Ticket != "" && j.report.Fault != 0 && f.Partner.covers(f.Ticket) && !f.Partner.canWin(f.Ticket):
		return Withdraw
	}
	return Rest
}

// Checked records the result of a Check, or the fault of an Issue or a Renew.
func (j *Judge) Checked(now time.Duration, r Report) {
	r.HasArbiter = true
	r.Checked = true
	j.report = r
	j.mayIssue = r.Fault == 0
	j.checkedAt = now
	j.dueAt = now + retryEvery
	if r.canWin(r.Ticket) {
		j.dueAt = now + checkEvery
	}
	if r.Fault == membership.ArbiterUnwritable { // Only a new value proves the repair.
		j.renewAt = now
	}
	if j.quorate && r.canWin(j.lost) { // The other value came from a wrong arbiter.
		j.lost = ""
	}
}

// Report returns the result of the last check.
func (j *Judge) Report(now time.Duration) Report {
	r := j.report
	r.Age = now - j.checkedAt
	return r
}

// Asked records the value that the arbiter holds after a bid of the node self, and returns its meaning.
func (j *Judge) Asked(self storage.NodeID, ticket, stored string) Verdict {
	verdict := VerdictOf(self, ticket, stored)
	j.report.Stored = stored
	if verdict != Unknown {
		j.decided = ticket
	}
	if verdict != Won && stored != "" && !Continues(stored, ticket) {
		j.lost = ticket
	}
	return verdict
}
