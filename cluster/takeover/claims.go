package takeover

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// acceptedMax is the number of accepted claims that a node remembers.
const acceptedMax = 4

// ErrSplit is the reason why a node halts if a rival has taken over too.
var ErrSplit = errors.New("both sides have taken over")

func names(c *peerv1.TakeOverClaim, id storage.NodeID) bool {
	return slices.Contains(c.GetAbsent(), string(id))
}

// Claim returns the claim that this node shows to the other members, or nil.
func (t *Taker) Claim() *peerv1.TakeOverClaim {
	c := t.record.Load().GetClaim()
	if c.GetYielded() && t.o.Voters()[storage.NodeID(c.GetAbsent()[0])] {
		return nil // The change has failed, or is already undone.
	}
	return c
}

// Released returns the member whose vote this node has taken at that member's request, or "". It needs no
// Raft instance, so the member may have its vote again.
func (t *Taker) Released() storage.NodeID {
	if c := t.record.Load().GetClaim(); c.GetYielded() {
		return storage.NodeID(c.GetAbsent()[0])
	}
	return ""
}

// TakeOverStatus returns this node's take-over status, for the other members.
func (t *Taker) TakeOverStatus() *peerv1.Standing {
	s := &peerv1.Standing{Claim: t.Claim(), Accepted: t.record.Load().GetAccepted(), Halted: !t.o.Serving()}
	if s.GetClaim() != nil {
		s.Served = t.o.Served()
	}
	s.Copy = t.record.Load().GetCopy()
	if d := t.dismissed.Load(); d != nil {
		s.Dismissed = d.claim
	}
	return s
}

// Stopped reports whether a take-over has stopped this node permanently.
func (t *Taker) Stopped() bool {
	r := t.record.Load()
	return r.GetRival() != "" || r.GetOutdoneBy() != ""
}

// Without reports whether this node has continued without a member, and so may have leases that it lacks.
func (t *Taker) Without(id storage.NodeID) bool { return names(t.Claim(), id) && t.Alone() }

// Alone reports whether this node has continued without some voter, or has stopped because of that.
func (t *Taker) Alone() bool {
	voters := t.o.Voters()
	return t.record.Load().GetRival() != "" ||
		slices.ContainsFunc(t.Claim().GetAbsent(), func(id string) bool { return !voters[storage.NodeID(id)] })
}

// Admits reports whether this node may exchange Raft calls with a member. A member that was absent at a
// take-over must first accept the claim, because one log could overwrite committed entries of the other.
// While the take-over runs, it is not admitted at all, so that the stand-in completes a quorum only with all
// survivors.
func (t *Taker) Admits(id storage.NodeID) bool {
	own := t.Claim()
	switch {
	case t.record.Load().GetOutdoneBy() != "":
		return false
	case !names(own, id):
		return true
	case !t.o.Serving(): // It may be an old image of the only voter, whose claim the member has once accepted.
		return false
	}
	if n, _ := t.o.Member(id); n.Removed { // The peer port refuses it anyway.
		return true
	}
	theirs, current := t.o.TakeOverStatusOf(id)
	mine, other := t.halves(id, &peerv1.Standing{Claim: own, Accepted: t.record.Load().GetAccepted()}, theirs)
	return current && !t.running() && !mine.Conflict(other) && !t.Awaits(id, theirs)
}

// Awaits reports whether a member that was absent at a take-over has yet to accept this node's claim.
func (t *Taker) Awaits(id storage.NodeID, theirs *peerv1.Standing) bool {
	own := t.Claim()
	return names(own, id) && own.GetId() != 0 && !own.GetYielded() &&
		!slices.Contains(theirs.GetAccepted(), own.GetId())
}

// halves describes the take-over statuses of this node and of member id for package redundancy.
func (t *Taker) halves(id storage.NodeID, own, theirs *peerv1.Standing) (mine, other redundancy.Half) {
	half := func(s, rival *peerv1.Standing, absent storage.NodeID) redundancy.Half {
		c, against := s.GetClaim(), rival.GetClaim().GetId() // A claim stored before 0.6.0 has no ID.
		return redundancy.Half{
			Claims: names(c, absent), Term: c.GetTerm(), LogTerm: c.GetLogTerm(), Careful: c.GetDoubt() != "",
			Began: c.GetBegan(), Served: s.GetServed(),
			Unseen: against != 0 && !slices.Contains(s.GetAccepted(), against),
		}
	}
	return half(own, theirs, id), half(theirs, own, t.o.Self)
}

// judge returns what this node must do about the take-over status of a member.
func (t *Taker) judge(id storage.NodeID, theirs *peerv1.Standing) redundancy.Meeting {
	claim := theirs.GetClaim()
	switch n, _ := t.o.Member(id); {
	case n.Removed, t.Stopped():
		return redundancy.Continue
	case theirs.GetDismissed() != 0 && theirs.GetDismissed() == t.Claim().GetId():
		return redundancy.Yield
	case !names(claim, t.o.Self):
		return redundancy.Continue
	case theirs.GetCopy(), t.isDismissed(claim):
		return redundancy.Dismiss
	}
	mine, other := t.halves(id, t.TakeOverStatus(), theirs)
	leader := t.o.Leader()
	mine.Served = t.o.Served()
	mine.Whole = leader == t.o.Self || leader == id
	mine.Running = t.o.Doubt(false) == ""
	open := mine.Unseen && !claim.GetYielded()
	follows := leader != "" && !mine.Whole // Such a node has marks from after the take-over.
	return mine.Meet(other, open, open && !follows && t.knowsMore(claim))
}

// Meet judges the claim of a member against this node, and acts on the result.
func (t *Taker) Meet(id storage.NodeID, theirs *peerv1.Standing) {
	claim := theirs.GetClaim()
	switch t.judge(id, theirs) {
	case redundancy.Outdone:
		t.Outdone(t.nameOf(id))
	case redundancy.Split:
		t.Split(t.nameOf(id))
	case redundancy.Dismiss:
		t.dismiss(id, "", theirs)
	case redundancy.Yield:
		t.yield(id)
	case redundancy.Continue:
	case redundancy.Accept:
		t.mu.Lock()
		defer t.mu.Unlock()
		_ = t.change(func(r *peerv1.TakeOverRecord) { accept(r, claim) }) // After an error, it is judged again.
	}
}

// knowsMore reports whether this node has entries that the survivors of a claim lacked, or those of a claim
// that it has replaced. After the earlier take-over, their positions may have passed those of this node.
func (t *Taker) knowsMore(c *peerv1.TakeOverClaim) bool {
	for ; names(c, t.o.Self) && !slices.Contains(t.record.Load().GetAccepted(), c.GetId()); c = c.GetEarlier() {
		if slices.ContainsFunc(c.GetPositions(), t.o.Lost) {
			return true
		}
	}
	return false
}

func accept(r *peerv1.TakeOverRecord, c *peerv1.TakeOverClaim) {
	if c.GetId() != 0 {
		r.Accepted = append(r.GetAccepted()[max(0, len(r.GetAccepted())+1-acceptedMax):], c.GetId())
	}
}

// claimant returns the name of a member whose last known claim is against this node, and whether that member
// runs and serves.
func (t *Taker) claimant() (name string, now bool) {
	for _, n := range t.o.Others() {
		if s, current := t.o.TakeOverStatusOf(n.ID); names(s.GetClaim(), t.o.Self) {
			return t.nameOf(n.ID), current && !s.GetHalted() && t.Claim() == nil
		}
	}
	return "", false
}

// Doubted returns the highest term below limit in which members have taken over in doubt, or 0. It includes
// the claims of other members, because an absent node may return and lead before the recovery has begun.
func (t *Taker) Doubted(limit uint64) (term uint64) {
	claims := []*peerv1.TakeOverClaim{t.Claim()}
	for _, n := range t.o.Others() {
		if s, _ := t.o.TakeOverStatusOf(n.ID); !t.Stopped() && !s.GetHalted() && !t.isDismissed(s.GetClaim()) {
			claims = append(claims, s.GetClaim())
		}
	}
	for _, c := range claims {
		if c.GetDoubt() != "" && c.GetTerm() < limit {
			term = max(term, c.GetTerm())
		}
	}
	return term
}

// Split stops this node permanently, because a rival has taken over too.
func (t *Taker) Split(rival string) { t.stop(func(r *peerv1.TakeOverRecord) { r.Rival = rival }) }

// Outdone stops this node permanently, because a member has continued without entries that it has committed.
func (t *Taker) Outdone(by string) { t.stop(func(r *peerv1.TakeOverRecord) { r.OutdoneBy = by }) }

// stop records a reason to halt, because a restart does not undo the damage.
func (t *Taker) stop(edit func(*peerv1.TakeOverRecord)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Stopped() {
		return
	}
	if t.change(edit) != nil { // The next start finds the cause again.
		next := proto.CloneOf(t.record.Load())
		edit(next)
		t.record.Store(next)
	}
	t.haltIfStopped()
	t.o.Recheck()
}

func (t *Taker) haltIfStopped() {
	switch r := t.record.Load(); {
	case r.GetRival() != "":
		t.o.Halt(fmt.Errorf("%w, this node and %s", ErrSplit, r.GetRival()))
	case r.GetCopy():
		t.o.Halt(fmt.Errorf("a copy of this node has taken over with outdated data, while the cluster of %s was "+
			"serving: switch that copy off. If the original machine is lost, remove the node from the cluster, and "+
			"let the copy join with an empty data folder", r.GetOutdoneBy()))
	case r.GetOutdoneBy() != "":
		t.o.Halt(fmt.Errorf("%s has taken over without leases that only this node has; they stay in its data "+
			"folder. Follow \"A node has leases that the cluster lacks\" in docs/operations/two-machines.md",
			r.GetOutdoneBy()))
	}
}
