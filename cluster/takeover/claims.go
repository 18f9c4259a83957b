package takeover

import (
	"cmp"
	"slices"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// acceptedMax is the number of accepted claims that a node remembers.
const acceptedMax = 4

func names(c *peerv1.TakeOverClaim, id storage.NodeID) bool {
	return slices.Contains(c.GetAbsent(), string(id))
}

// Claim returns the claim that this node shows to the other members, or nil.
func (t *Taker) Claim() *peerv1.TakeOverClaim {
	c := t.record.Load().GetClaim()
	if c.GetYielded() && t.o.Log.Voters()[storage.NodeID(c.GetAbsent()[0])] {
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
	s := &peerv1.Standing{
		Claim:     t.Claim(),
		Accepted:  t.record.Load().GetAccepted(),
		Halted:    !t.o.Service.Serving(),
		Served:    t.o.Service.Served(),
		Outdone:   t.IsOutdone(),
		Dismissed: t.dismissed.Load(),
	}
	if c := s.GetClaim(); c != nil {
		s.Seconds = new(t.o.Service.Seconds(c.GetBegan()))
		s.Rebuilt = t.isRebuilt(c)
	}
	return s
}

// IsOutdone reports whether another side continues without the data of this node.
func (t *Taker) IsOutdone() bool { return t.record.Load().GetOutdoneBy() != "" }

// Stopped reports whether a take-over has ended the service of this member.
func (t *Taker) Stopped() bool { return t.record.Load().GetRival() != "" || t.IsOutdone() }

// Without reports whether this node has continued without a member, and so may have leases that it lacks.
func (t *Taker) Without(id storage.NodeID) bool { return names(t.Claim(), id) && t.Alone() }

// Alone reports whether this node has continued without some voter, or has stopped because of that.
func (t *Taker) Alone() bool {
	voters := t.o.Log.Voters()
	return t.record.Load().GetRival() != "" ||
		slices.ContainsFunc(t.Claim().GetAbsent(), func(id string) bool { return !voters[storage.NodeID(id)] })
}

// Admits reports whether this node may exchange Raft calls with a member. A member that was absent at a
// take-over must first accept the claim, because one log could overwrite committed entries of the other.
// While the take-over runs, it is not admitted at all, so that the stand-in completes a quorum only with all
// survivors. Nobody accepts the claim of a minority.
func (t *Taker) Admits(id storage.NodeID) bool {
	own := t.Claim()
	switch {
	case t.IsOutdone():
		return false
	case !names(own, id):
		return true
	case !t.o.Service.Serving():
		// It may be an old image of the only voter, whose claim the member has once accepted.
		return false
	}
	if n, _ := t.o.Members.Get(id); n.Removed { // The peer port refuses it anyway.
		return true
	}
	theirs, current := t.o.Peers.TakeOverStatus(id)
	mine, other := t.sides(id, &peerv1.Standing{Claim: own, Accepted: t.record.Load().GetAccepted()}, theirs)
	return current && !t.running() && !mine.Conflict(other) && !t.Awaits(id, theirs)
}

// IsApart reports whether the log of a member may continue another history than that of this node.
func (t *Taker) IsApart(id storage.NodeID, theirs *peerv1.Standing) bool {
	c := theirs.GetClaim()
	return theirs.GetOutdone() || names(c, t.o.Self) && t.isDismissed(c) || t.Awaits(id, theirs)
}

// Awaits reports whether a member that was absent at a take-over has yet to accept this node's claim.
func (t *Taker) Awaits(id storage.NodeID, theirs *peerv1.Standing) bool {
	own := t.Claim()
	return names(own, id) && own.GetId() != 0 && !own.GetYielded() &&
		!slices.Contains(theirs.GetAccepted(), own.GetId())
}

// knowsMore reports whether this node has entries that the survivors of a claim lacked, or those of a claim
// that it has replaced. After the earlier take-over, their positions may have passed those of this node.
func (t *Taker) knowsMore(c *peerv1.TakeOverClaim) bool {
	for ; names(c, t.o.Self) && !slices.Contains(t.record.Load().GetAccepted(), c.GetId()); c = c.GetEarlier() {
		if slices.ContainsFunc(c.GetPositions(), t.o.Fence.Lost) {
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
	for _, n := range t.o.Members.Others() {
		if s, current := t.o.Peers.TakeOverStatus(n.ID); names(s.GetClaim(), t.o.Self) {
			return t.nameOf(n.ID), current && !s.GetHalted() && t.Claim() == nil
		}
	}
	return "", false
}

// Doubted returns the claim with the highest term below limit in which members have taken over in doubt, or
// nil. It includes the claims of other members, because an absent node may return and lead before the
// recovery has begun. That cannot happen after the claim of a minority.
func (t *Taker) Doubted(limit uint64) (latest *peerv1.TakeOverClaim) {
	claims := []*peerv1.TakeOverClaim{t.Claim()}
	for _, n := range t.o.Members.Others() {
		s, _ := t.o.Peers.TakeOverStatus(n.ID)
		if c := s.GetClaim(); !t.Stopped() && !s.GetHalted() && !t.isDismissed(c) && !c.GetMinority() {
			claims = append(claims, c)
		}
	}
	for _, c := range claims {
		if c.GetDoubt() != "" && c.GetTerm() < limit && c.GetTerm() > latest.GetTerm() {
			latest = c
		}
	}
	return latest
}

// Unused reports whether this node has begun a recovery by a take-over, and has served no client since.
func (t *Taker) Unused() bool {
	mine, _ := t.sides("", t.TakeOverStatus(), nil)
	return mine.Unused()
}

func (t *Taker) nameOf(id storage.NodeID) string {
	n, _ := t.o.Members.Get(id)
	return cmp.Or(n.Name, string(id))
}
