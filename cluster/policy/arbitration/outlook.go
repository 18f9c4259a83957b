package arbitration

import (
	"strings"
	"unicode"

	"port67/internal/feature"
	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// detailMax is the maximum length of the text of an error in bytes. A command may print anything.
const detailMax = 200

// Outlook returns whether a cluster survives the loss of either node, or why not. reports has the last report
// of each member that has sent one, and ticket is that of the state.
func Outlook(s *membership.Status, ticket string, reports map[storage.NodeID]Report) membership.Arbiter {
	var out membership.Arbiter
	members := redundancy.SiteOf(s.Members).Members
	own := reports[s.Self]
	for _, m := range members {
		out.Used = out.Used || reports[m.Node.ID].HasArbiter
		if m.Node.ID != s.Self && m.Node.ID == Bidder(own.Stored) && (s.Leader == "" || own.ByHand) {
			out.Winner = m.Node.Name
		}
	}
	if !out.Used {
		return out
	}
	out.Obstacle = obstacle(s, members)
	if out.Winner != "" && own.ByHand {
		out.Obstacle = out.Winner + " has won the automatic take-over, and serves too unless it is switched off"
	}
	whole := out.Obstacle == ""
	for _, m := range members {
		r, known := reports[m.Node.ID]
		if !known || !m.Alive || len(members) != 2 {
			continue
		}
		checked := r.standsFor(ticket)
		if whole && r.canWin(checked) {
			out.CanWin = append(out.CanWin, m.Node.ID)
		}
		out.Checked = max(out.Checked, r.Age)
		if fault := r.faultFor(checked, whole); fault != 0 {
			problem := membership.ArbiterProblem{Node: m.Node.Name, Fault: fault, Detail: shortLine(r.Detail)}
			out.Problems = append(out.Problems, problem)
		}
	}
	out.Ready = len(out.CanWin) == 2
	if !out.Ready && out.Obstacle == "" && len(out.Problems) == 0 {
		out.Obstacle = "the nodes are still agreeing on a ticket"
	}
	return out
}

// obstacle returns why the members cannot use an arbiter now, or "".
func obstacle(s *membership.Status, members []membership.Member) string {
	if len(members) != 2 {
		return "an arbiter works only for exactly two members"
	}
	for _, m := range members {
		switch {
		case !m.Alive:
			return m.Node.Name + " is not responding"
		case m.Halted:
			return m.Node.Name + " does not serve"
		case !m.Voter && m.DiskLow:
			return m.Node.Name + " has no vote while its disk is nearly full"
		case !m.Voter:
			return m.Node.Name + " has no vote yet"
		case m.Node.Witness:
			return m.Node.Name + " is a witness, which cannot serve alone"
		}
	}
	switch {
	case s.Leader == "":
		return "there is no leader"
	case s.Level < feature.Tickets:
		return "the upgrade is not finalized"
	}
	return ""
}

// standsFor returns the ticket by which a report is judged. Reports and the log travel separately, so a
// report may be one successor behind or ahead for a moment, which must not make the status flicker.
func (r *Report) standsFor(ticket string) string {
	if Continues(ticket, r.Ticket) || Continues(r.Ticket, ticket) {
		return r.Ticket
	}
	return ticket
}

// faultFor returns the fault of a node. Outside a whole pair, the arbiter need not hold the ticket.
func (r *Report) faultFor(ticket string, whole bool) membership.ArbiterFault {
	switch {
	case !r.HasArbiter:
		return membership.NoArbiter
	case r.Fault == 0 && whole && ticket != "" && r.covers(ticket) && !Continues(r.Stored, ticket):
		return membership.OtherTicket
	}
	return r.Fault
}

// shortLine returns the beginning of a text as one line of printable characters.
func shortLine(text string) string {
	text = strings.ToValidUTF8(humanize.Abbreviate(text, detailMax), "?")
	words := strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) })
	return strings.Join(words, " ")
}
