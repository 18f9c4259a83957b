package arbitration

import (
	"slices"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/membership"
)

// Outlook returns whether a cluster survives the loss of either node, or why not. reports has the last report
// of each member that has sent one, and ticket is that of the state.
func Outlook(s *membership.Status, ticket string, reports map[storage.NodeID]Report) membership.Arbiter {
	var out membership.Arbiter
	members := slices.DeleteFunc(slices.Clone(s.Members), func(m membership.Member) bool { return m.Node.Removed })
	for _, m := range members {
		out.Used = out.Used || reports[m.Node.ID].HasArbiter
		if m.Node.ID != s.Self && m.Node.ID == Bidder(reports[s.Self].Stored) && s.Leader == "" {
			out.Winner = m.Node.Name
		}
	}
	if !out.Used {
		return out
	}
	out.Obstacle = obstacle(s, members)
	out.Ready = out.Obstacle == ""
	for _, m := range members {
		r, known := reports[m.Node.ID]
		if !known || !m.Alive || len(members) != 2 {
			out.Ready = false
			continue
		}
		out.Ready = out.Ready && r.canWin(ticket)
		out.Checked = max(out.Checked, r.Age)
		if fault := r.faultFor(ticket, out.Obstacle == ""); fault != 0 {
			out.Problems = append(out.Problems, membership.ArbiterProblem{Node: m.Node.Name, Fault: fault, Detail: r.Detail})
		}
	}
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

// faultFor returns the fault of a node. Outside a whole pair, the arbiter need not hold the ticket.
func (r *Report) faultFor(ticket string, whole bool) membership.ArbiterFault {
	switch {
	case !r.HasArbiter:
		return membership.NoArbiter
	case r.Fault == 0 && whole && ticket != "" && r.covers(ticket) && r.Stored != ticket:
		return membership.OtherTicket
	}
	return r.Fault
}
