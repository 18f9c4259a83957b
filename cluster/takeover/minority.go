package takeover

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/feature"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// isolatedWithin is the time in which a minority must serve. Its leader first applies its log, and writes a
// snapshot.
const isolatedWithin = 25 * time.Second

// isUnsure reports whether half of the voters that this node knows need not overlap every majority.
func (t *Taker) isUnsure(absent []string) bool {
	old := t.Claim()
	_, settled := t.o.Log.Committed(t.record.Load().GetCommitted())
	switch {
	case old.GetMinority(): // The absent members may have a history of their own.
		return true
	case !settled && len(t.o.Log.Voters()) > 1: // The only voter commits what it stores.
		return true
	}
	// The leader of an unfinished take-over with other nodes may have taken a vote unnoticed.
	return old != nil && !slices.Equal(old.GetAbsent(), absent) && (!t.Alone() || t.running())
}

// NoteStranger records that a node is running that has a valid certificate, but is not known as a member.
func (t *Taker) NoteStranger(id storage.NodeID) {
	t.stranger.Store(&sighting{id: id, heard: time.Now()})
}

// hearsStranger reports whether such a node is running.
func (t *Taker) hearsStranger() bool {
	s := t.stranger.Load()
	if !s.isRecent() {
		return false
	}
	_, known := t.o.Members.Get(s.id)
	return !known
}

// Forecast returns why a take-over by the members of a site without a quorum would begin a recovery. If they
// cannot take over, obstacle says why, and what to do.
func (t *Taker) Forecast(site *redundancy.Site) (doubt, obstacle string) {
	plan, why := t.assess(site)
	if !t.o.Service.Serving() && !t.hearsStranger() {
		why = t.nameOf(t.o.Self) + " has stopped serving, and its data may be incomplete. Run dhcpctl status on " +
			"another node. If no other node can start, " + restoreAdvice
	}
	return t.doubtOf(plan.Minority), why
}

// assess returns the take-over by the running members of a site, and why it is impossible, or "".
func (t *Taker) assess(site *redundancy.Site) (plan redundancy.TakeOver, obstacle string) {
	plan, why := site.TakeOver()
	plan.Minority = plan.Minority || t.isUnsure(absentIDs(site, plan))
	return plan, cmp.Or(why, t.obstacle(plan.Minority))
}

// doubtOf returns why a take-over by this node would have to begin a recovery, or "".
func (t *Taker) doubtOf(minority bool) string {
	if minority {
		return "the absent nodes may have served without " + t.nameOf(t.o.Self)
	}
	return t.o.Service.Doubt(t.hasSign())
}

// restoreAdvice is the way back if no node can take over.
const restoreAdvice = "create a new cluster with port67d init --restore, as \"No node starts\" describes"

func (t *Taker) obstacle(minority bool) string {
	self := t.nameOf(t.o.Self)
	switch {
	case t.hearsStranger():
		return "a member that " + self + " does not know is running, so the cluster has continued without " + self +
			". On that member's machine, follow dhcpctl status. Then run dhcpctl cluster remove " + self +
			" and dhcpctl cluster token there, stop " + self + ", move its data aside, and join with the token"
	case minority && t.o.Log.Level() < feature.Minorities:
		return "the upgrade to release 1.3.0 is not finalized, and these nodes may lack leases. If you cannot " +
			"start the other nodes, switch their machines off, and " + restoreAdvice
	}
	return ""
}

// compareLogs compares the log ends in the claims of two single nodes. b may be nil.
func compareLogs(a, b *peerv1.TakeOverClaim) int {
	index := func(c *peerv1.TakeOverClaim) uint64 {
		if len(c.GetPositions()) == 0 {
			return 0
		}
		return c.GetPositions()[0].GetIndex()
	}
	return cmp.Or(cmp.Compare(a.GetLogTerm(), b.GetLogTerm()), cmp.Compare(index(a), index(b)))
}

// joinMinority stores the claim of a minority, which ends all Raft calls with the absent members. It returns
// the end of the log after that. If the request says that this node leads, it becomes the only voter.
func (t *Taker) joinMinority(ctx context.Context, in *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.armed.Store(nil)
	if err := t.change(func(r *peerv1.TakeOverRecord) { r.Claim = proto.CloneOf(in.GetClaim()) }); err != nil {
		return nil, err
	}
	t.o.Peers.Recheck()
	t.o.Fence.Open()
	end := t.newClaim()
	end.Positions = []*peerv1.HighWaterMark{t.o.Fence.Position()}
	if !in.GetLeads() {
		return end, nil
	}
	var running []storage.NodeID
	for _, p := range in.GetClaim().GetPositions() {
		running = append(running, storage.NodeID(p.GetId()))
	}
	t.o.Logger.Warn("taking over: the running nodes continue with the data of this node",
		"pools_closed_because", in.GetClaim().GetDoubt(),
		"remedy", "start the absent nodes only with a connection to this node; they then join by themselves")
	return end, t.o.Leadership.Isolate(ctx, in.GetClaim().GetTerm(), running)
}

// JudgesStrangers reports whether this node leads a minority. Its data may be so old that it does not know
// all absent members, so it shows its claim to unknown members too.
func (t *Taker) JudgesStrangers() bool { return t.Claim().GetMinority() && t.o.Leadership.Leads() }

// StatusFor returns TakeOverStatus for a member. If that member is unknown, the claim of a minority names it.
func (t *Taker) StatusFor(id storage.NodeID) *peerv1.Standing {
	s := t.TakeOverStatus()
	if _, known := t.o.Members.Get(id); !known && s.GetClaim().GetMinority() {
		s.Claim = proto.CloneOf(s.GetClaim())
		s.Claim.Absent = append(s.Claim.Absent, string(id))
	}
	return s
}

// DropVoidClaim withdraws the claim of a single survivor whose log has not changed, because the power failed
// during the command. The absent members would otherwise give up their data for a side that does not exist.
func (t *Taker) DropVoidClaim() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.record.Load().GetClaim()
	if _, logTerm := t.o.Log.Terms(); !c.GetMinority() || len(c.GetPositions()) > 1 || logTerm > c.GetTerm() {
		return nil
	}
	return t.change(func(r *peerv1.TakeOverRecord) { r.Claim = c.GetEarlier() })
}
