// Package takeover lets the running members continue without the others (design/rooms.md#take-over).
//
// If they are exactly half of the voters, they count one absent voter as present for a few seconds. They
// elect a leader by the rules of Raft, and that leader takes the vote from the absent node. Half of the
// voters overlap every majority, so no committed entry is lost, and the other half cannot commit anything,
// unless it takes over too. All other survivors are a minority, and begin a new history from their newest
// log.
//
//	takeover.go   the command, and a voter that gives up its vote
//	node.go       what a Taker needs of its node
//	minority.go   the steps of a minority
//	claims.go     the claim, and the members that it keeps out
//	meeting.go    the verdict if two histories meet, and what follows on both sides
//	transport.go  the answers for the absent voter
//
// # Copies of a machine
//
// An image of a machine has the certificate of its node, so its claim looks like that of the member. A copy
// is judged like any other side, but three rules keep it from harming the cluster:
//
//   - A node that exchanges Raft calls with the real member dismisses the claim.
//   - A node stops only for a side that answers at the member's address.
//   - A member that has stopped gets a new membership, and causes a recovery, only if it answers there.
//
// A removed or unknown member has no such address. It causes a recovery if it has served clients apart from
// the cluster, even if it is a copy, because those clients may have addresses of the cluster's pools.
//
// The first of the three rules can mislead a node whose machine was frozen, because it believes in its quorum
// for a few seconds after it resumes. The survivors may then stop instead of this node. With four voters, it
// may instead follow them and drop entries.
//
// This package is a shell.
package takeover

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/chanlock"
	"port67/internal/feature"
	"port67/internal/humanize"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

const (
	// armedFor is the time in which the survivors must have a leader. It is shorter than the time after which
	// the absent voter can have its vote again.
	armedFor  = 8 * time.Second
	pollEvery = 20 * time.Millisecond
	// quorumLingers is the number of seconds for which a node may still believe in a quorum that it has lost.
	quorumLingers = 5
)

// Taker is one node's part in take-overs. It is safe for concurrent use.
type Taker struct {
	o      Options
	record atomic.Pointer[peerv1.TakeOverRecord] // as on the disk; replaced, never modified
	armed  atomic.Pointer[arming]                // nil unless a take-over is running
	saved  atomic.Value                          // of string: the result of covered that record covers
	wake   chan struct{}                         // capacity 1
	mu     chanlock.Mutex                        // held while record or armed change

	dismissed atomic.Uint64            // the ID of the last claim that has lost against this node
	rival     atomic.Pointer[sighting] // nil until another side has called that this node does not follow
	losing    atomic.Pointer[defeat]   // nil until this node, with a quorum, has lost against a claim
	stranger  atomic.Pointer[sighting] // nil until an unknown member has called
}

// arming describes a running take-over.
type arming struct {
	standIn storage.NodeID
	// configuration is the one for which the plan holds. If the absent nodes return and add a member, they can
	// soon have a majority without the survivors, so any change ends the take-over.
	configuration string
	until         time.Time
	terms         Terms
}

// Terms are the conditions that an arbiter adds to a take-over. The zero value adds none.
type Terms struct {
	// Automatic is true if no person has asked. Such a take-over is refused if it would begin a recovery.
	Automatic bool
	// Holds reports whether the take-over may begin and go on; nil: always.
	Holds func() bool
	// Doubt is a reason to begin a recovery, and Lasting is as in a claim.
	Doubt   string
	Lasting bool
}

func (t Terms) hold() bool { return t.Holds == nil || t.Holds() }

// New returns a Taker with the content that Save has last received.
func New(o Options, saved []byte) (*Taker, error) {
	t, record := &Taker{o: o, wake: make(chan struct{}, 1)}, new(peerv1.TakeOverRecord)
	err := proto.Unmarshal(saved, record)
	if err != nil {
		record.Reset()
	}
	t.record.Store(record)
	t.haltIfStopped()
	return t, err
}

// standsFor reports whether this node counts an absent voter as present now.
func (t *Taker) standsFor(id storage.NodeID) bool {
	a := t.armed.Load()
	return a != nil && a.standIn == id && time.Now().Before(a.until) &&
		a.configuration == t.o.Log.Configuration() && a.terms.hold()
}

// running reports whether this node counts any absent voter as present now.
func (t *Taker) running() bool {
	a := t.armed.Load()
	return a != nil && t.standsFor(a.standIn)
}

// plan returns the take-over that is possible in this node's view, and the request that describes it.
func (t *Taker) plan(ctx context.Context,
) (*redundancy.Site, redundancy.TakeOver, *peerv1.TakeOverRequest, error) {
	members, err := t.o.Members.Judged(ctx)
	if err != nil {
		return nil, redundancy.TakeOver{}, nil, fmt.Errorf("%w: %w", storage.ErrRefused, err)
	}
	site := redundancy.SiteOf(members)
	plan, why := t.assess(site)
	if t.o.Leadership.Leads() || t.o.Leadership.InTouch() {
		why = "this node serves with a majority, or has taken over already, so the cluster needs no take-over; " +
			"dhcpctl status shows what is left to do"
	}
	if name, now := t.claimant(); why == "" && now {
		why = name + " has continued without this node, and is running: repair the calls between the two"
	}
	if why != "" {
		return nil, plan, nil, fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	request := &peerv1.TakeOverRequest{Claim: t.claimFor(site, plan)}
	for i := range site.Members {
		if site.Members[i].Voter {
			request.Voters = append(request.Voters, string(site.Members[i].Node.ID))
		}
	}
	slices.Sort(request.Voters)
	return site, plan, request, nil
}

// absentIDs returns the absent members of a plan, sorted.
func absentIDs(site *redundancy.Site, plan redundancy.TakeOver) (ids []string) {
	for i := range site.Members {
		if plan.Absent.Has(i) {
			ids = append(ids, string(site.Members[i].Node.ID))
		}
	}
	slices.Sort(ids)
	return ids
}

// claimFor returns this node's claim for a plan.
func (t *Taker) claimFor(site *redundancy.Site, plan redundancy.TakeOver) *peerv1.TakeOverClaim {
	claim := t.newClaim()
	claim.Doubt = t.doubtOf(plan.Minority)
	claim.Positions = []*peerv1.HighWaterMark{t.o.Fence.Position()}
	claim.Committed, _ = t.o.Log.Committed(t.record.Load().GetCommitted())
	claim.Absent = absentIDs(site, plan)
	claimant, _ := t.claimant()
	claim.Minority = plan.Minority
	claim.Lasting = plan.Minority || claimant != "" // A sign from clients is only a guess.
	// The log may end with entries of an earlier attempt, so an absent node must judge that claim too. The new
	// claim has its own ID, because that node may have accepted the old one and committed entries since.
	old := t.Claim()
	claim.Earlier = old
	if !plan.Minority && slices.Equal(old.GetAbsent(), claim.GetAbsent()) {
		claim.LogTerm = old.GetLogTerm()
		if len(old.GetPositions()) == 0 {
			claim.Earlier = old.GetEarlier()
		}
	}
	return claim
}

// newClaim returns a claim with this node's terms that names nobody yet.
func (t *Taker) newClaim() *peerv1.TakeOverClaim {
	claim := &peerv1.TakeOverClaim{Id: rand.Uint64() | 1, Began: t.o.Service.Now().Unix()}
	claim.Term, claim.LogTerm = t.o.Log.Terms()
	return claim
}

// hasSign reports whether a claim or a client has shown that other nodes have served without this one.
func (t *Taker) hasSign() bool {
	name, _ := t.claimant()
	return name != "" || t.o.Service.ServedElsewhere()
}

// TakeOver makes the running members continue without the absent members. Every running member must see the
// same voters and the same absent members.
func (t *Taker) TakeOver(ctx context.Context, asked redundancy.TakeOverRequest, terms Terms,
) (redundancy.TakeOverResult, error) {
	site, plan, request, err := t.plan(ctx)
	if err == nil {
		err = t.addTerms(request.GetClaim(), terms)
	}
	if err == nil {
		_, err = t.askAll(ctx, site, plan, request, terms, true)
	}
	if err != nil {
		return redundancy.TakeOverResult{}, err
	}
	claim := request.GetClaim()
	out := redundancy.TakeOverResult{
		Survivors: site.Names(plan.Survivors), Absent: site.Names(plan.Absent), Withholds: claim.GetMinority(),
	}
	if served := t.o.Service.Served(); served != 0 {
		out.Served = served - quorumLingers
	}
	if why := out.Decide(asked, claim.GetDoubt(), t.o.Log.Level() >= feature.TakeOverRecovery); why != "" {
		return redundancy.TakeOverResult{}, fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	claim.Lasting = claim.GetLasting() || asked.ClosePools
	claim.Doubt = out.Doubt
	claim.Credential = asked.Credential
	if asked.ValidateOnly {
		return out, nil
	}
	newest, err := t.askAll(ctx, site, plan, request, terms, false)
	if err == nil && claim.GetMinority() {
		request.Leads = true
		_, err = t.ask(ctx, newest, request, terms)
	}
	if err == nil {
		err = t.awaitLeader(ctx, claim)
	}
	if err != nil {
		return redundancy.TakeOverResult{}, err
	}
	return out, nil
}

// awaitLeader waits until real answers confirm a leader.
func (t *Taker) awaitLeader(ctx context.Context, claim *peerv1.TakeOverClaim) error {
	patience := armedFor
	if claim.GetMinority() {
		patience = isolatedWithin
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for !t.o.Leadership.InTouch() {
		if !wallclock.Sleep(ctx, pollEvery) {
			return fmt.Errorf("%w: the running nodes do not serve after %v: run dhcpctl status, and repeat the "+
				"command on this side only", storage.ErrRefused, patience)
		}
	}
	return nil
}

// addTerms adds terms to a new claim, or returns why they forbid the take-over.
func (t *Taker) addTerms(claim *peerv1.TakeOverClaim, terms Terms) error {
	// A ticket proves that the other node has not served alone, whatever clients suggest.
	if terms.Automatic && !claim.GetMinority() {
		claimant, _ := t.claimant()
		claim.Doubt = t.o.Service.Doubt(claimant != "")
	}
	claim.Automatic = terms.Automatic
	claim.Doubt = cmp.Or(terms.Doubt, claim.GetDoubt())
	claim.Lasting = claim.GetLasting() || terms.Lasting
	if terms.Automatic && claim.GetDoubt() != "" {
		return fmt.Errorf("%w: %s", storage.ErrRefused, claim.GetDoubt())
	}
	return nil
}

// Committed returns the index up to which the log was committed when this node last saved its record.
func (t *Taker) Committed() uint64 { return t.record.Load().GetCommitted() }

// Release takes the vote from the other of two voters at its own request. This node must be the leader. The
// claim covers the case that the other node never learns of the change, and takes over later.
func (t *Taker) Release(ctx context.Context, id storage.NodeID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, other := range t.Claim().GetAbsent() { // The new claim would replace the one against this member.
		if n, _ := t.o.Members.Get(storage.NodeID(other)); storage.NodeID(other) != id && !n.Removed {
			return fmt.Errorf("%w: the vote stays while %s is absent: start that node, or remove it",
				storage.ErrRefused, cmp.Or(n.Name, other))
		}
	}
	claim := t.newClaim()
	claim.Absent, claim.Yielded = []string{string(id)}, true
	theirs, _ := t.o.Peers.TakeOverStatus(id)
	if err := t.change(func(r *peerv1.TakeOverRecord) {
		r.Claim = claim
		accept(r, theirs.GetClaim()) // This node has its vote again, so a claim against it is outdated.
	}); err != nil {
		return err
	}
	return t.o.Leadership.Demote(ctx, id)
}

// askAll sends a request to the running members, and returns the one with the newest log. The first round
// adds their claims to that of the request.
func (t *Taker) askAll(ctx context.Context, site *redundancy.Site, plan redundancy.TakeOver,
	request *peerv1.TakeOverRequest, terms Terms, validateOnly bool,
) (newest *storage.Node, err error) {
	request.ValidateOnly = validateOnly
	var newestEnd *peerv1.TakeOverClaim
	for i := range site.Members {
		n := &site.Members[i].Node
		if plan.Absent.Has(i) {
			continue
		}
		theirs, err := t.ask(ctx, n, request, terms)
		if err != nil {
			return nil, err
		}
		if order := compareLogs(theirs, newestEnd); newest == nil || order > 0 || order == 0 && newest.Witness {
			newest, newestEnd = n, theirs
		}
		c := request.GetClaim()
		c.Term = max(c.GetTerm(), theirs.GetTerm())
		c.LogTerm = max(c.GetLogTerm(), theirs.GetLogTerm())
		if validateOnly && n.ID != t.o.Self {
			addClaim(c, theirs)
		}
	}
	return newest, nil
}

// ask sends a request to one running member, and returns its own claim.
func (t *Taker) ask(ctx context.Context, n *storage.Node, request *peerv1.TakeOverRequest, terms Terms,
) (*peerv1.TakeOverClaim, error) {
	if n.ID == t.o.Self {
		return t.join(ctx, request, terms)
	}
	theirs, err := t.o.Peers.Ask(ctx, n.ID, request)
	if err != nil {
		return nil, fmt.Errorf("%w: node %s does not agree: %s", storage.ErrRefused, n.Name, err.Error())
	}
	return theirs, nil
}

// addClaim adds the claim of another survivor to c.
func addClaim(c, theirs *peerv1.TakeOverClaim) {
	c.Doubt = cmp.Or(c.GetDoubt(), theirs.GetDoubt())
	c.Earlier = cmp.Or(c.GetEarlier(), theirs.GetEarlier())
	c.Lasting = c.GetLasting() || theirs.GetLasting()
	c.Minority = c.GetMinority() || theirs.GetMinority()
	c.Committed = max(c.GetCommitted(), theirs.GetCommitted())
	c.Positions = append(c.Positions, theirs.GetPositions()...)
}

// Join makes this node take part in a take-over, if it sees the cluster as the caller does. The claim is on
// the disk before the node stands in for anybody.
func (t *Taker) Join(ctx context.Context, in *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error) {
	return t.join(ctx, in, Terms{})
}

func (t *Taker) join(ctx context.Context, in *peerv1.TakeOverRequest, terms Terms,
) (*peerv1.TakeOverClaim, error) {
	configuration := t.o.Log.Configuration()
	site, plan, own, err := t.plan(ctx)
	minority := in.GetClaim().GetMinority() || plan.Minority && in.GetValidateOnly()
	switch {
	case err != nil:
		return nil, err
	case !minority && (plan.Minority || !slices.Equal(own.GetVoters(), in.GetVoters())),
		!slices.Equal(own.GetClaim().GetAbsent(), in.GetClaim().GetAbsent()):
		return nil, fmt.Errorf("%w: it knows other members, or reaches other nodes: compare dhcpctl cluster "+
			"status on both nodes", storage.ErrRefused)
	case !terms.hold(): // A claim that leads to nothing could stop both nodes, if the other one takes over.
		return nil, fmt.Errorf("%w: the ticket has changed or run out, or this node has just had a leader, or is "+
			"leaving", storage.ErrRefused)
	case terms.Holds != nil && !minority && !proto.Equal(in.GetClaim().GetPositions()[0], t.o.Fence.Position()):
		// The other node would take the claim for that of a node which has lost data, and stop.
		return nil, fmt.Errorf("%w: the other node has answered meanwhile", storage.ErrRefused)
	case in.GetValidateOnly():
		return own.GetClaim(), nil
	case minority:
		return t.joinMinority(ctx, in)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.change(func(r *peerv1.TakeOverRecord) { r.Claim = proto.CloneOf(in.GetClaim()) }); err != nil {
		return nil, err
	}
	t.armed.Store(&arming{plan.StandIn, configuration, time.Now().Add(armedFor), terms})
	t.o.Peers.Recheck()
	t.o.Fence.Open()
	select {
	case t.wake <- struct{}{}:
	default:
	}
	t.o.Logger.Warn("taking over: the running nodes continue alone",
		"absent", humanize.List(site.Names(plan.Absent), "and"), "pools_closed_because", in.GetClaim().GetDoubt(),
		"automatic", terms.Automatic,
		"remedy", "never take over on the absent nodes as well; they join again when they are back")
	return own.GetClaim(), nil
}

// change stores a changed record. The caller holds mu.
func (t *Taker) change(edit func(*peerv1.TakeOverRecord)) error {
	next := proto.CloneOf(t.record.Load())
	edit(next)
	b, err := proto.Marshal(next)
	if err == nil {
		err = t.o.Save(b)
	}
	if err == nil {
		t.record.Store(next)
	}
	return err
}

// Run completes take-overs and keeps the record up to date, until ctx is done.
func (t *Taker) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.wake:
			t.complete(ctx)
		case <-wallclock.After(time.Second):
		}
		for _, n := range t.o.Members.Others() {
			if theirs, current := t.o.Peers.TakeOverStatus(n.ID); current {
				t.Meet(n.ID, theirs, t.o.Peers.Calls(n.ID))
				t.cover(ctx, n.ID, theirs)
			}
		}
		now, saved := t.covered(), t.Saved()
		if (!saved || t.record.Load().GetClaim() != nil) && t.review(!saved, t.overClaim(ctx)) {
			t.saved.Store(now)
		}
	}
}

// Saved reports whether the record covers the latest change of the members and of the ticket, so that this
// node could take over at once after a restart.
func (t *Taker) Saved() bool { return t.saved.Load() == t.covered() }

func (t *Taker) covered() string { return t.o.Log.Configuration() + t.o.Log.Ticket() }

// complete takes the vote from the absent voter as soon as this node leads.
func (t *Taker) complete(ctx context.Context) {
	for a := t.armed.Load(); a != nil && t.standsFor(a.standIn); a = t.armed.Load() {
		if !wallclock.Sleep(ctx, pollEvery) {
			break
		}
		if t.o.Leadership.Leads() {
			attempt, cancel := context.WithDeadline(ctx, a.until)
			_ = t.o.Leadership.Demote(attempt, a.standIn) // After an error, this or the next leader tries again.
			cancel()
		}
	}
}

// overClaim returns this node's claim if all absent members have their votes again or are removed, and
// otherwise nil. If none is removed, all have accepted the claim, so overClaim first ends its recovery,
// unless the claim is Lasting.
func (t *Taker) overClaim(ctx context.Context) *peerv1.TakeOverClaim {
	t.mu.Lock() // Release changes the claim first, and then the voters.
	claim, voters := t.record.Load().GetClaim(), t.o.Log.Voters()
	t.mu.Unlock()
	if claim == nil || !t.o.Leadership.InTouch() {
		return nil
	}
	ends := claim.GetDoubt() != "" && !claim.GetLasting()
	for _, word := range claim.GetAbsent() {
		id := storage.NodeID(word)
		if n, _ := t.o.Members.Get(id); n.Removed {
			ends = false
		} else if !voters[id] || !t.Admits(id) {
			return nil
		}
	}
	if ends && !t.o.Leadership.EndRecovery(ctx, claim.GetTerm(), claim.GetAbsent()) {
		return nil
	}
	return claim
}

// review ends the claim if it is still the one that is over, and with renew it saves what is committed. It
// reports whether the record is up to date.
func (t *Taker) review(renew bool, over *peerv1.TakeOverClaim) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running() {
		return false
	}
	t.armed.Store(nil)
	claim := t.record.Load().GetClaim()
	if claim != nil {
		t.o.Peers.Recheck()
	}
	index, settled := t.o.Log.Committed(t.record.Load().GetCommitted())
	if claim != nil && claim == over && settled {
		claim = nil
	} else if !renew || !settled {
		return settled
	}
	// After an error, the next round tries again.
	return t.change(func(r *peerv1.TakeOverRecord) { r.Committed, r.Claim = index, claim }) == nil
}
