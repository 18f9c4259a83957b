package membership

import (
	"cmp"
	"fmt"
	"strings"

	"port67/storage"
	"port67/storage/membership/condition"
)

// RemovalRefusal returns why a member must not lose its vote now, or "" if it may. A majority of the
// remaining voters must be alive, and they must not all be witnesses.
func RemovalRefusal(members []Member, id storage.NodeID) string {
	var leaving string
	var failed []string
	left, onlyWitnesses := 0, true
	for i := range members {
		m := &members[i]
		onlyWitnesses = onlyWitnesses && (m.Node.Witness || !m.Voter || m.Node.ID == id)
		switch {
		case !m.Voter:
		case m.Node.ID == id:
			leaving = m.title()
		case m.Alive:
			left++
		default:
			left, failed = left+1, append(failed, m.title())
		}
	}
	switch alive := left - len(failed); {
	case leaving != "" && left > 0 && onlyWitnesses:
		return "without " + leaving + ", only witnesses would have a vote; first add a node that serves clients"
	case leaving == "" || alive > left/2:
		return ""
	case left == 0:
		return leaving + " is the last voter of the cluster; to shut down the cluster, stop this node"
	default:
		return fmt.Sprintf("without %s, only %d of %d voters would be alive, which is not a majority; start or "+
			"remove %s first", leaving, alive, left, strings.Join(failed, ", "))
	}
}

// title returns the name of a member, or its ID if the name is not known.
func (m *Member) title() string { return cmp.Or(m.Node.Name, string(m.Node.ID)) }

// Successor is a voter to which the leader may transfer leadership.
type Successor struct {
	ID   storage.NodeID
	Name string
	// Answers is true if the node has just acknowledged the leader's log. Health reports are not enough,
	// because a node whose disk hangs still reports that it is healthy.
	Answers bool
	Silence string // a phrase that follows "is not responding", and says for how long; may be empty
	Behind  uint64 // how many entries of the leader's log it has not acknowledged
	Trouble string // why it does not serve clients; empty if it does
	Applied uint64 // index of the last entry in its state
	DiskLow bool   // too little free space for new bindings
	Drained bool   // an operator has drained it
	// Findings are the facts and guesses about it. If Trouble is set without them, it does not serve clients.
	Findings condition.Findings
}

// behindMax is the maximum number of entries that a successor may be behind. During a transfer nothing is
// committed until the successor has caught up.
const behindMax = 128

// Unfit returns why leadership must not be transferred to a node, or nothing if it may be (safety.md G15).
func (s Successor) Unfit() string {
	switch {
	case !s.Answers:
		return "is not responding" + s.Silence
	case !condition.Of(s.Findings, s.Trouble).MayLead():
		return "does not serve: " + s.Trouble
	case s.Behind > behindMax:
		return fmt.Sprintf("is %d log entries behind; wait until it has caught up", s.Behind)
	}
	return ""
}

// TransferRefusal returns why leadership must not be transferred to the voter id, or "" if it may. If id is
// empty, any voter in others is enough.
func TransferRefusal(others []Successor, id storage.NodeID) string {
	var unfit []string
	for _, s := range others {
		if id != "" && id != s.ID {
			continue
		}
		if s.Unfit() == "" {
			return ""
		}
		unfit = append(unfit, "node "+s.Name+" "+s.Unfit())
	}
	return cmp.Or(strings.Join(unfit, ", "), "there is no other voter")
}
