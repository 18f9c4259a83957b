package redundancy

import "cmp"

// Side is what a node knows of one side of the cluster when two sides meet again
// (design/rooms.md#when-two-sides-meet). Began and Served are on one clock, and 0 if they are unknown.
type Side struct {
	// Claims is true if the side has continued without the other one. The fields up to Began describe that
	// claim.
	Claims        bool
	ID            uint64
	Term, LogTerm uint64 // the highest that a survivor had before
	Careful       bool   // it has begun a recovery
	Minority      bool   // it may lack committed entries
	Began         int64
	// Unseen is true if the side could have accepted the claim of the other one, and has not.
	Unseen bool
	// Served is when it last had a quorum. In a recovery, a quorum counts only from the first lease on.
	Served int64
	// Seconds is for how long it has had such a quorum since the claim that is judged began.
	Seconds int64
	// Rebuilt is true if most of its voters have joined since its claim began. They would not stop with it.
	Rebuilt bool
	// Whole is true if the node shares its log with the claiming member, so that the claim is that of a copy.
	Whole bool
	// Running is true if the node has run since it last had a leader, so that it still renews leases.
	Running bool
}

// Conflict reports whether each side has continued without the other. That is not so if one half has accepted
// the other's claim, and has received entries afterwards. The terms alone prove nothing if a disk was set
// back.
func (s Side) Conflict(other Side) bool {
	return s.Claims && other.Claims && (s.Minority || other.Minority || s.Unseen && other.Unseen ||
		other.LogTerm <= s.Term && s.LogTerm <= other.Term)
}

// Unused reports whether s has begun a recovery, and has served no client since.
func (s Side) Unused() bool { return s.Careful && s.Served != 0 && s.Served < s.Began }

// ServedApart returns a time after which s has granted no lease, or 0 if it has granted none since its claim.
// The other side needs a recovery that has begun no earlier.
func (s Side) ServedApart() int64 {
	switch {
	case s.Unused():
		return 0
	case s.Claims && !s.Careful: // It may have failed before it could record its quorum.
		return max(s.Served, s.Began, 1)
	}
	return max(s.Served, 1)
}

// Meeting is what a node does about a claim against it.
type Meeting uint8

// The results of Meet.
const (
	Continue Meeting = iota // there is nothing to judge, or the other side judges
	Accept                  // the node follows the survivors with its log
	Outdone                 // it stops, and joins the other side as a new member
	Dismiss                 // the other side must do that
)

// Meet judges the claim of the other side against a node of s. open is true if that claim is from a take-over
// and the node has not accepted it. lost is true if the node knows that the survivors lack entries.
//
// Of two histories, only the side with the earlier claim or without one judges, so that one side continues.
// It wins if it has served for about as long since the later claim: the operator's statement was then false,
// or the take-over was abandoned.
func (s Side) Meet(other Side, open, lost bool) Meeting {
	conflict := s.Conflict(other)
	diverged := conflict || other.Minority || lost
	switch {
	case !diverged && open:
		return Accept
	case !diverged:
		return Continue
	case s.Whole:
		return Dismiss
	case conflict && cmp.Or(cmp.Compare(s.Began, other.Began), cmp.Compare(s.ID, other.ID)) > 0:
		return Continue
	case other.Rebuilt:
		return Outdone
	case s.Running && other.Unused(), s.Seconds > other.Seconds*9/10:
		return Dismiss
	}
	return Outdone
}
