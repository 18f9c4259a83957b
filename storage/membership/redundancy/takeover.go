package redundancy

import (
	"fmt"
	"slices"
	"time"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/membership"
)

// TakeOver is the plan by which the running members continue without the others (design/rooms.md#take-over).
type TakeOver struct {
	Survivors, Absent Set
	// StandIn is the absent voter that the survivors count as present, until it has lost its vote.
	StandIn storage.NodeID
	// Minority is true if the survivors may lack committed entries. They then need no stand-in.
	Minority bool
}

// TakeOver returns the plan, or the reason why the running members must not continue alone.
//
// Every committed entry is on a majority of the voters, so the survivors have it if they overlap every
// majority. An absent member without a vote counts too, because it may have got its vote without their
// knowledge. A member that has halted counts as absent.
func (s *Site) TakeOver() (t TakeOver, refusal string) {
	alive := s.Where(func(m *membership.Member) bool { return m.Alive && !m.Halted })
	t.Survivors = alive & s.voters
	t.Absent = s.Where(func(m *membership.Member) bool { return !m.Alive || m.Halted })
	switch {
	case t.Survivors.Len() > s.voters.Len()/2:
		return t, "most of the nodes answer, and a majority needs no take-over; if a node has failed just now, " +
			"repeat the command"
	case alive&s.regular == 0:
		return t, "only witnesses are running, and they serve no clients. If clients can reach this machine, set " +
			"witness: off in its node file, restart the node, and run dhcpctl cluster take-over. Otherwise copy " +
			"its data folder to a machine that they reach, and run port67d init --restore with that copy"
	case t.Survivors.Len() < t.Absent.Len() || 2*t.Survivors.Len() != s.voters.Len() || t.Survivors == 0:
		t.Survivors = alive
		t.Minority = true
		return t, ""
	}
	var ids []storage.NodeID
	for i := range s.Members {
		if (t.Absent & s.voters).Has(i) {
			ids = append(ids, s.Members[i].Node.ID)
		}
	}
	t.StandIn = slices.Min(ids) // All survivors must choose the same, even if they know other names.
	return t, ""
}

// Doubt returns why a survivor cannot prove that its log is current, or "" if it can. A take-over in doubt
// begins a recovery.
//
// followed is true if the survivor's process has had a leader, and its clocks have run steadily since: only
// then have the others confirmed its disk, and only then has it heard all that happened afterwards.
// servedElsewhere is true if it has any sign that the absent nodes have served alone.
func Doubt(name string, followed, servedElsewhere bool) string {
	switch {
	case servedElsewhere:
		return name + " has seen a sign that the absent nodes have served clients without it"
	case !followed:
		return name + " has restarted or its clock was set, so its disk may be from an old image, or the absent " +
			"nodes may have served alone"
	}
	return ""
}

// Yielded returns the site after member i has given up its vote and its leadership, as one of two voters does
// before it stops.
func (s *Site) Yielded(i int) *Site {
	all := slices.Clone(s.Members)
	all[i].Voter, all[i].Leader = false, false
	return SiteOf(all)
}

// TakeOverRequest is an operator's request for a take-over.
type TakeOverRequest struct {
	ValidateOnly bool
	// ClosePools begins a recovery although the survivors have no doubt.
	ClosePools bool
	// AfterRestart states that no lease is missing. It counts only if no recovery is possible.
	AfterRestart bool
	// Credential is the hash of the caller's credential, which a minority does not withhold.
	Credential []byte
}

// TakeOverResult is the result of a take-over.
type TakeOverResult struct {
	Survivors, Absent []string
	Doubt             string // why a recovery begins; empty: none does
	// Wait is the time for which the take-over must still wait, because the absent node may take over by itself.
	Wait time.Duration
	// AbsentMayHaveWon is true if the arbiter does not rule out an automatic take-over by the absent node.
	// AbsentHasWon is also true if the arbiter confirms it.
	AbsentMayHaveWon, AbsentHasWon bool
	// Withholds is true if credentials and labels wait for a confirmation.
	Withholds bool
	// Served is when this node last had a quorum, in seconds since 1970, or 0 if that is unknown.
	Served int64
}

// Decide sets Doubt from the doubt of the survivors, or returns why the take-over is refused. recovers is
// true if the feature level lets a take-over begin a recovery.
func (c *TakeOverResult) Decide(w TakeOverRequest, doubt string, recovers bool) (refusal string) {
	if w.ClosePools && doubt == "" {
		doubt = "you have asked for it"
	}
	switch {
	case recovers:
		c.Doubt = doubt
	case w.ClosePools:
		return "a take-over cannot close the pools until the upgrade is finalized: restore the cluster from this " +
			"node's data folder instead, as docs/operations/emergency.md describes"
	case doubt != "" && !w.AfterRestart:
		return fmt.Sprintf("%s. Addresses could then be given twice, and a take-over cannot close the pools until "+
			"the upgrade is finalized: start %s instead, or restore the cluster from a data folder or a backup. "+
			"If you are sure that no disk was set back and that nobody has taken over there, repeat the command with "+
			"--after-restart", doubt, humanize.List(c.Absent, "and"))
	}
	return ""
}
