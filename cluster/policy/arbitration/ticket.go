package arbitration

import (
	"strings"
	"time"

	"port67/storage"
)

// Bid returns the value with which a node wins a ticket. A ticket contains no hyphen.
func Bid(ticket string, node storage.NodeID) string { return ticket + "-" + string(node) }

// Bidder returns the node whose bid a stored value is, or "".
func Bidder(stored string) storage.NodeID {
	_, node, _ := strings.Cut(stored, "-")
	return storage.NodeID(node)
}

// Successor returns a ticket that replaces ticket while the pair is healthy. random is a value that has never
// been used, and all such values have the same length. The successor begins with the end of its predecessor.
//
// The arbiter gets a successor only in exchange for its predecessor, so both tickets together have one
// winner. A node can therefore bid for either, and a failure during the exchange does no harm.
func Successor(ticket, random string) string {
	return ticket[max(0, len(ticket)-len(random)):] + random
}

// Continues reports whether value is ticket, or a successor of ticket.
func Continues(value, ticket string) bool {
	half := len(value) / 2
	return value == ticket || half > 0 && Bidder(value) == "" && strings.HasSuffix(ticket, value[:half])
}

// Verdict is the meaning of a stored value for one node and one ticket.
type Verdict uint8

// The verdicts.
const (
	// Unknown means that the other node may win, or may have won. The arbiter has failed, or lacks the ticket.
	Unknown Verdict = iota
	Won
	Lost // the other node has won
)

// VerdictOf returns the meaning of the value that the arbiter holds after a bid of the node self.
func VerdictOf(self storage.NodeID, ticket, stored string) Verdict {
	if won, _, _ := strings.Cut(stored, "-"); Continues(won, ticket) {
		ticket = won
	}
	switch {
	case stored == Bid(ticket, self):
		return Won
	case stored == Bid(ticket, Bidder(stored)):
		return Lost
	}
	return Unknown
}

// Log describes the tickets in a node's log, including entries that it has not applied.
type Log struct {
	// Ticket is the latest ticket that the other node may still use, or "".
	Ticket string
	// Open is true if the latest entry about tickets is not known to be committed. The other node may then
	// follow that entry or the one before.
	Open bool
}

// Add returns the log after a further entry that sets ticket.
func (l Log) Add(ticket string, committed bool) Log {
	if !committed && ticket != "" && Continues(ticket, l.Ticket) { // A bid covers both tickets.
		return l
	}
	if ticket != "" || committed {
		l.Ticket = ticket
	}
	l.Open = !committed
	return l
}

// Has reports whether a win of ticket counts. A later entry voids it, even if that entry is not applied yet,
// unless that entry has the successor of ticket.
func (l Log) Has(ticket string) bool { return Continues(l.Ticket, ticket) && !l.Open }

// Attempt is one automatic take-over.
type Attempt struct {
	Ticket   string
	Deadline time.Duration // Judge.Deadline
}

// leaderSilentFor is the least time since a leader's last call. A leader that this node cannot call may still
// call this node, and then serves with a quorum.
const leaderSilentFor = time.Second

// Holds reports whether a node may bid, and whether it may go on with its take-over after a win. leaderless
// is the time since the node last had a leader, and leaving is true if the node is stopping or being removed.
func (a Attempt) Holds(now, leaderless time.Duration, log Log, leaving bool) bool {
	return log.Has(a.Ticket) && !leaving && leaderless >= leaderSilentFor && now <= a.Deadline
}

// Terms are the conditions for a take-over by hand.
type Terms struct {
	Wait    time.Duration // until the other node cannot take over by itself any more
	Doubt   string        // why a recovery begins; empty: the arbiter gives no reason
	Lasting bool          // the return of the other node does not end that recovery
}

// Covers reports whether a take-over on the terms t may go on if the terms would now be later.
func (t Terms) Covers(later Terms) bool {
	return later.Wait == 0 && (later.Doubt == "" || t.Doubt != "")
}

// ByHand returns the terms after a bid for the ticket of log. apart is the time since this node last had a
// leader or any contact with the other node, or since it started. other is the name of the other node.
func ByHand(log Log, verdict Verdict, apart time.Duration, other string) Terms {
	switch {
	case log.Ticket == "", verdict == Won && !log.Open:
		return Terms{}
	case verdict == Lost:
		return Terms{
			Doubt:   other + " has won the automatic take-over, and serves alone unless it is switched off",
			Lasting: true,
		}
	}
	return Terms{
		Wait:  max(0, OutlastFor-apart),
		Doubt: "the arbiter cannot rule out that " + other + " has taken over automatically",
	}
}
