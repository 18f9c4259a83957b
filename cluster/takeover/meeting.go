package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

const (
	// heardFor is the time for which a node counts as running after its last call.
	heardFor = 10 * time.Second
	// appealFor is the time for which a node with a quorum waits before it gives up. Another node of its side
	// may have served for longer, and then dismisses the claim for all of them.
	appealFor = 3 * time.Second
)

// ErrSplit is the reason why a node halts if a rival has served too, and no recovery can begin.
var ErrSplit = errors.New("both sides have taken over")

// sighting is the last call of a node that does not share this node's history.
type sighting struct {
	id    storage.NodeID
	host  string // from which it has called; empty if that is unknown
	heard time.Time
}

func (s *sighting) isRecent() bool { return s != nil && time.Since(s.heard) <= heardFor }

// defeat says since when this node has lost against a claim.
type defeat struct {
	claim uint64
	since time.Time
}

// sideOf describes a claim and the take-over status of its node for package redundancy.
func sideOf(c *peerv1.TakeOverClaim, s *peerv1.Standing) redundancy.Side {
	seconds := max(0, s.GetServed()-c.GetBegan()) // A node of release 1.2.0 does not count them.
	if s != nil && s.Seconds != nil {
		seconds = s.GetSeconds()
	}
	return redundancy.Side{
		Claims: c != nil, ID: c.GetId(), Term: c.GetTerm(), LogTerm: c.GetLogTerm(), Careful: c.GetDoubt() != "",
		Minority: c.GetMinority(), Began: c.GetBegan(), Served: s.GetServed(), Seconds: seconds,
		Rebuilt: s.GetRebuilt(),
	}
}

// sides describes this node and member id, as each stands towards the other.
func (t *Taker) sides(id storage.NodeID, own, theirs *peerv1.Standing) (mine, other redundancy.Side) {
	describe := func(s, rival *peerv1.Standing, absent storage.NodeID) redundancy.Side {
		side := sideOf(s.GetClaim(), s)
		side.Claims = names(s.GetClaim(), absent)
		against := rival.GetClaim().GetId() // A claim stored before 0.6.0 has no ID.
		side.Unseen = against != 0 && !slices.Contains(s.GetAccepted(), against)
		return side
	}
	return describe(own, theirs, id), describe(theirs, own, t.o.Self)
}

// isRebuilt reports whether most of this node's voters have joined since its claim began.
func (t *Taker) isRebuilt(c *peerv1.TakeOverClaim) bool {
	voters, joined := t.o.Log.Voters(), 0
	for id := range voters {
		survived := func(p *peerv1.HighWaterMark) bool { return p.GetId() == string(id) }
		if id != t.o.Self && !names(c, id) && !slices.ContainsFunc(c.GetPositions(), survived) {
			joined++
		}
	}
	return joined > len(voters)/2
}

// judge returns what this node must do about the take-over status of a member.
func (t *Taker) judge(id storage.NodeID, theirs *peerv1.Standing) redundancy.Meeting {
	if n, _ := t.o.Members.Get(id); n.Removed || t.Stopped() || theirs.GetOutdone() || theirs.GetCopy() {
		return redundancy.Continue
	}
	verdict := t.judgeClaim(id, theirs)
	if lost := theirs.GetDismissed(); verdict != redundancy.Dismiss && lost != 0 && lost == t.Claim().GetId() {
		return redundancy.Outdone
	}
	return verdict
}

func (t *Taker) judgeClaim(id storage.NodeID, theirs *peerv1.Standing) redundancy.Meeting {
	claim := theirs.GetClaim()
	switch {
	case !names(claim, t.o.Self):
		return redundancy.Continue
	case t.isDismissed(claim):
		return redundancy.Dismiss
	}
	mine, other := t.sides(id, t.StatusFor(id), theirs)
	leader := t.o.Leadership.Leader()
	mine.Seconds = t.o.Service.Seconds(claim.GetBegan())
	mine.Whole = leader == id || leader == t.o.Self && t.o.Leadership.Follows(id)
	mine.Running = t.o.Service.Serving() && t.o.Service.Doubt(false) == ""
	open := mine.Unseen && !claim.GetYielded()
	follows := leader != "" && leader != id && leader != t.o.Self // It has marks from after the take-over.
	return mine.Meet(other, open, open && !follows && t.knowsMore(claim))
}

// isDismissed reports whether c has lost against this node, or against another member.
func (t *Taker) isDismissed(c *peerv1.TakeOverClaim) bool {
	dismisses := func(n storage.Node) bool {
		s, current := t.o.Peers.TakeOverStatus(n.ID)
		return current && !s.GetOutdone() && s.GetDismissed() == c.GetId()
	}
	return c.GetId() != 0 &&
		(t.dismissed.Load() == c.GetId() || slices.ContainsFunc(t.o.Members.Others(), dismisses))
}

// Meet judges the take-over status of a member, and acts on the result. answers is true if a node answers at
// the member's address.
func (t *Taker) Meet(id storage.NodeID, theirs *peerv1.Standing, answers bool) {
	claim := theirs.GetClaim()
	switch verdict := t.judge(id, theirs); {
	case verdict == redundancy.Dismiss:
		t.dismissed.Store(claim.GetId())
	case verdict == redundancy.Outdone && !answers:
		t.rival.Store(&sighting{id: id, heard: time.Now()})
	case verdict == redundancy.Outdone && !t.appeals(claim):
		t.Outdone(t.nameOf(id))
	case verdict == redundancy.Accept:
		t.mu.Lock()
		defer t.mu.Unlock()
		_ = t.change(func(r *peerv1.TakeOverRecord) { accept(r, claim) }) // After an error, it is judged again.
	}
}

// appeals reports whether this node, which has lost against c, still waits for the verdicts of its side.
func (t *Taker) appeals(c *peerv1.TakeOverClaim) bool {
	if c == nil || !t.o.Leadership.InTouch() || len(t.o.Log.Voters()) == 1 {
		return false
	}
	if d := t.losing.Load(); d != nil && d.claim == c.GetId() {
		return time.Since(d.since) < appealFor
	}
	t.losing.Store(&defeat{c.GetId(), time.Now()})
	return true
}

// Dismisses judges the take-over status in a call from host, and reports whether the caller's side has lost.
// Such a caller may be a copy of member id, so its call says nothing about that member.
func (t *Taker) Dismisses(id storage.NodeID, host string, theirs *peerv1.Standing) bool {
	dismissed := t.judge(id, theirs) == redundancy.Dismiss
	if dismissed {
		t.dismissed.Store(theirs.GetClaim().GetId())
	}
	lost := dismissed || theirs.GetOutdone() || theirs.GetCopy()
	if lost && names(theirs.GetClaim(), t.o.Self) {
		t.rival.Store(&sighting{id, host, time.Now()})
	}
	return lost
}

// Rival describes a running node that has taken over, and does not become a member again, or returns "".
func (t *Taker) Rival() string {
	s := t.rival.Load()
	if !s.isRecent() || t.Stopped() {
		return ""
	}
	n, _ := t.o.Members.Get(s.id)
	if theirs, _ := t.o.Peers.TakeOverStatus(s.id); n.Removed || theirs.GetOutdone() {
		return ""
	}
	name := t.nameOf(s.id)
	return "a machine at " + cmp.Or(s.host, "an unknown address") + " has taken over as node " + name +
		" beside this cluster: if it is a copy, switch it off, and otherwise let this node call " + name
}

// cover reports whether a recovery covers the leases that a stopped member has granted without this node. If
// none does, the leader begins one.
func (t *Taker) cover(ctx context.Context, id storage.NodeID, theirs *peerv1.Standing) bool {
	mine, other := t.sides(id, t.TakeOverStatus(), theirs)
	apart := mine.Claims || other.Claims || !t.o.Log.Voters()[id]
	// A node of an earlier release only halts.
	hasLost := theirs.GetOutdone() && apart || theirs.GetHalted() && mine.Conflict(other)
	served := ServedApart(theirs)
	if mine.Claims && theirs.GetServed() > mine.Began || !mine.Claims && !t.o.Log.Voters()[id] {
		served = max(served, theirs.GetServed()) // It may have served without this side before its own claim.
	}
	return !hasLost || served == 0 || t.o.Leadership.InTouch() && t.o.Leadership.Cover(ctx, t.nameOf(id), served)
}

// ServedApart is redundancy.Side.ServedApart for the first claim that a node still has.
func ServedApart(s *peerv1.Standing) int64 {
	first := s.GetClaim()
	for first.GetEarlier() != nil {
		first = first.GetEarlier()
	}
	return sideOf(first, s).ServedApart()
}

// MayReplace reports whether a member that is outdone can get a new membership now. It must answer at its
// address, and a recovery must cover its leases.
func (t *Taker) MayReplace(ctx context.Context, id storage.NodeID) bool {
	theirs, current := t.o.Peers.TakeOverStatus(id)
	return current && theirs.GetOutdone() && t.cover(ctx, id, theirs)
}

// Split stops this node permanently, because a rival has served too, and no recovery can begin.
func (t *Taker) Split(rival string) { t.stop(func(r *peerv1.TakeOverRecord) { r.Rival = rival }) }

// Outdone makes this node a new member, because the side of another member continues without its data.
func (t *Taker) Outdone(by string) { t.stop(func(r *peerv1.TakeOverRecord) { r.OutdoneBy = by }) }

// stop records a reason to halt, because a restart does not undo the damage.
func (t *Taker) stop(edit func(*peerv1.TakeOverRecord)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Stopped() {
		return
	}
	t.o.Service.Record()       // The first status that reports the stop must have the last service too.
	if t.change(edit) != nil { // The next start finds the cause again.
		next := proto.CloneOf(t.record.Load())
		edit(next)
		t.record.Store(next)
	}
	t.haltIfStopped()
	t.o.Peers.Recheck()
}

func (t *Taker) haltIfStopped() {
	switch r := t.record.Load(); {
	case r.GetRival() != "":
		t.o.Service.Halt(fmt.Errorf("%w, this node and %s", ErrSplit, r.GetRival()))
	case r.GetOutdoneBy() != "":
		t.o.Service.Rejoin(fmt.Errorf(
			"nodes have taken over, and the side of %s continues without the data of this node", r.GetOutdoneBy()))
	}
}
