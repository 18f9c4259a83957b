package redundancy

// Half is what a node knows of one half of the cluster when the two halves meet again
// (design/rooms.md#take-over). Began and Served are on one clock, and 0 if they are unknown.
type Half struct {
	// Claims is true if the half has continued without the other one. Term, LogTerm, Careful and Began describe
	// that claim.
	Claims        bool
	Term, LogTerm uint64 // the highest that a survivor had before
	Careful       bool   // it has begun a recovery
	Began         int64
	// Unseen is true if the half could have accepted the claim of the other one, and has not.
	Unseen bool
	// Served is when it last had a quorum. In a recovery, a quorum counts only from the first lease on.
	Served int64
	// Whole is true if the node has a quorum that it leads, or that the claiming member itself leads.
	Whole bool
	// Running is true if the node has run since it last had a leader, so that it still renews leases.
	Running bool
}

// Conflict reports whether each half has continued without the other. That is not so if one half has accepted
// the other's claim, and has received entries afterwards. The terms alone prove nothing if a disk was set
// back.
func (h Half) Conflict(other Half) bool {
	return h.Claims && other.Claims &&
		(h.Unseen && other.Unseen || other.LogTerm <= h.Term && h.LogTerm <= other.Term)
}

// outlasts reports whether h has begun a recovery after the other half last served, so that the recovery
// covers all leases of that half.
func (h Half) outlasts(other Half) bool {
	return h.Careful && other.Served != 0 && max(other.Served, other.Began) < h.Began
}

// Unused reports whether h has begun a recovery, and has served no client since.
func (h Half) Unused() bool { return h.Careful && h.Served != 0 && h.Served < h.Began }

// isSpare reports whether only the other half has served since either half continued alone.
func (h Half) isSpare(other Half) bool {
	return h.Unused() && other.Served > h.Began && (!other.Claims || h.Served <= other.Began)
}

// Meeting is what a node does about a claim against it.
type Meeting uint8

// The results of Meet.
const (
	Continue Meeting = iota // there is nothing to judge, or the other half stops
	Accept                  // the node follows the survivors
	Outdone                 // it stops permanently, and keeps its entries
	Split                   // both halves stop
	Dismiss                 // the other half is a copy, and stops
	Yield                   // this half is a copy, and stops
)

// Meet judges the claim of the other half against a node of h. open is true if that claim is from a take-over
// and the node has not accepted it. lost is true if the node knows that the survivors lack entries.
func (h Half) Meet(other Half, open, lost bool) Meeting {
	switch conflict := h.Conflict(other); {
	case conflict && other.isSpare(h):
		return Dismiss
	case conflict && h.isSpare(other):
		return Yield
	case conflict && other.outlasts(h):
		return Outdone
	case conflict && !h.outlasts(other):
		return Split
	case conflict, !open:
		return Continue
	case lost && (h.Whole || h.Running && other.Unused() || other.isSpare(h)):
		return Dismiss
	case lost:
		return Outdone
	}
	return Accept
}
