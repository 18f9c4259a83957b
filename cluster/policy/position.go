package policy

// LogPosition is the end of a member's log, and its last vote. The highest position that other members have
// seen of a member is its high-water mark.
//
// A member stores a term before it acknowledges an entry or votes in that term, and within a term its log
// only grows. So a member is behind its high-water mark only if it has lost data.
type LogPosition struct {
	// Index is the highest log index that was acknowledged to the leader of Term, the latest such term.
	Term, Index uint64
	// Voted is the latest term in which the member granted a vote. It may be later than Term.
	Voted uint64
}

// Merge returns the higher of two positions of one member. The log and the vote are compared separately.
func (p LogPosition) Merge(o LogPosition) LogPosition {
	voted := max(p.Voted, o.Voted)
	if o.Term > p.Term || (o.Term == p.Term && o.Index > p.Index) {
		p = o
	}
	p.Voted = voted
	return p
}

// Ahead reports whether p is ahead of the position of, in the log or in the vote. If p is a member's
// high-water mark and of is the member's own position, the member has lost data.
func (p LogPosition) Ahead(of LogPosition) bool { return of.Merge(p) != of }
