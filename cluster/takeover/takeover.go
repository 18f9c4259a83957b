// Package takeover lets exactly half of the voters continue without the others (design/rooms.md#take-over).
//
// For a few seconds, the survivors count one absent voter as present. They elect a leader by the rules of
// Raft, and that leader takes the vote from the absent node. Half of the voters overlap every majority, so no
// committed entry is lost, and the other half cannot commit anything, unless it takes over too.
//
//	takeover.go   the command, and a voter that gives up its vote
//	claims.go     the claim, which exposes a take-over on both sides, or by a node that has lost data
//	copies.go     a take-over on a copy of a machine
//	transport.go  the answers for the absent voter
//
// # Copies of a machine
//
// An image of a machine has the certificate of its node, so its claim looks like that of the member. If a
// claim would stop a node, two facts can show that it comes from a copy:
//
//   - The claiming side has been unused since its take-over, and this node has had a quorum since then, or
//     still renews leases from its last quorum. If both sides have a claim, the claiming side has not served
//     since either claim.
//   - This node has no claim, and has a quorum that it leads or that the claiming member leads. The real
//     member would exchange no Raft calls with it.
//
// The node then ignores the copy, raises the alarm new_cluster, and tells the copy to stop.
//
// These facts can mislead a node that has entries which the claiming side lacks:
//
//   - A node whose machine was frozen believes in its quorum for a few seconds after it resumes. The
//     survivors may then stop instead of this node. With four voters, it may instead follow them and drop
//     those entries.
//   - During an election, a node has no quorum. If a copy that has served clients first calls at that moment,
//     the node stops.
//   - If a node's clock was set after its last quorum, and the claiming side is unused, either side may be
//     the one that stops.
//
// This package is a shell.
package takeover

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/chanlock"
	"port67/internal/humanize"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

const (
	// armedFor is the time in which the survivors must have a leader. It is shorter than the time after which
	// the absent voter can have its vote again.
	armedFor  = 8 * time.Second
	pollEvery = 20 * time.Millisecond
)

// Options connect a Taker to its node.
type Options struct {
	Self   storage.NodeID
	Logger *slog.Logger

	// Members returns the members as this node sees them, or an error if it cannot judge them.
	Members func(context.Context) ([]membership.Member, error)
	// Voters returns the voters in the latest entry of the log that changes the members.
	Voters func() map[storage.NodeID]bool
	// Configuration returns that entry as a text, which differs after each change.
	Configuration func() string
	// Ticket returns the ticket of the state.
	Ticket func() string
	// Committed returns an index that is known to be committed, given that floor is. settled is true if no later
	// entry changes the members.
	Committed func(floor uint64) (index uint64, settled bool)
	// Terms returns the current term, and the term of the last log entry.
	Terms func() (term, logTerm uint64)
	// Position returns this node's own position, and Lost reports whether a member was once ahead of a position.
	Position func() *peerv1.HighWaterMark
	Lost     func(*peerv1.HighWaterMark) bool
	// Doubt is redundancy.Doubt for this node. ServedElsewhere reports whether clients have given a sign that
	// other nodes serve alone, and may be nil.
	Doubt           func(servedElsewhere bool) string
	ServedElsewhere func() bool
	// Recovers reports whether the feature level lets a take-over begin a recovery.
	Recovers func() bool
	// Member returns the record of a member, and Others the other members that are not removed.
	Member func(storage.NodeID) (storage.Node, bool)
	Others func() []storage.Node
	// TakeOverStatusOf is mesh.Mesh.TakeOverStatus.
	TakeOverStatusOf func(storage.NodeID) (s *peerv1.Standing, current bool)
	// Ask calls Join on another member.
	Ask func(context.Context, storage.NodeID, *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error)

	// Leader returns the leader with which this node is in contact, or "".
	Leader func() storage.NodeID
	// EndRecovery ends the recovery of the take-over in a term, if the absent members have the state of this
	// node. It returns false if it must be called again.
	EndRecovery func(ctx context.Context, term uint64, absent []string) bool

	Leads   func() bool // according to Raft
	InTouch func() bool
	Serving func() bool
	Served  func() int64 // as in redundancy.Half
	Now     func() time.Time
	Demote  func(context.Context, storage.NodeID) error
	// Open lets this node vote, although the absent members have not confirmed its data.
	Open func()
	// Recheck closes the connections that Admits no longer allows.
	Recheck func()
	Halt    func(error)
	Save    func([]byte) error
}

// Taker is one node's part in take-overs. It is safe for concurrent use.
type Taker struct {
	o      Options
	record atomic.Pointer[peerv1.TakeOverRecord] // as on the disk; replaced, never modified
	armed  atomic.Pointer[arming]                // nil unless a take-over is running
	saved  atomic.Value                          // of string: the result of covered that record covers
	wake   chan struct{}                         // capacity 1
	mu     chanlock.Mutex                        // held while record or armed change

	dismissed atomic.Pointer[dismissal] // nil until a copy has called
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
		a.configuration == t.o.Configuration() && a.terms.hold()
}

// running reports whether this node counts any absent voter as present now.
func (t *Taker) running() bool {
	a := t.armed.Load()
	return a != nil && t.standsFor(a.standIn)
}

// plan returns the take-over that is possible in this node's view, and the request that describes it.
func (t *Taker) plan(ctx context.Context,
) (*redundancy.Site, redundancy.TakeOver, *peerv1.TakeOverRequest, error) {
	members, err := t.o.Members(ctx)
	if err != nil {
		return nil, redundancy.TakeOver{}, nil, fmt.Errorf("%w: %w", storage.ErrRefused, err)
	}
	site := redundancy.SiteOf(members)
	plan, why := site.TakeOver()
	_, settled := t.o.Committed(t.record.Load().GetCommitted())
	if why == "" && !settled && len(t.o.Voters()) > 1 { // The only voter commits what it stores.
		why = "the members were being changed when the quorum was lost, so the absent nodes may have a majority " +
			"of their own: start more nodes, or restore the cluster as docs/operations/emergency.md describes"
	}
	if why == "" && (t.o.Leads() || t.o.InTouch()) {
		why = "this node has a leader, so a majority answers, and the cluster needs no take-over"
	}
	if name, now := t.claimant(); why == "" && now {
		why = name + " has continued without this node, and is running: repair the calls between the two"
	}
	if why != "" {
		return nil, plan, nil, fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	doubt := t.Doubt()
	request := &peerv1.TakeOverRequest{Claim: t.newClaim()}
	request.Claim.Positions = []*peerv1.HighWaterMark{t.o.Position()}
	request.Claim.Doubt = doubt
	claimant, _ := t.claimant()
	request.Claim.Lasting = claimant != "" // A sign from clients is only a guess.
	for i := range site.Members {
		id := string(site.Members[i].Node.ID)
		if site.Members[i].Voter {
			request.Voters = append(request.Voters, id)
		}
		if plan.Absent.Has(i) {
			request.Claim.Absent = append(request.Claim.Absent, id)
		}
	}
	slices.Sort(request.Voters)
	slices.Sort(request.Claim.Absent)
	// The log may end with entries of an earlier attempt, so an absent node must judge that claim too. The new
	// claim has its own ID, because that node may have accepted the old one and committed entries since.
	switch old := t.Claim(); {
	case slices.Equal(old.GetAbsent(), request.Claim.GetAbsent()):
		request.Claim.LogTerm, request.Claim.Earlier = old.GetLogTerm(), old.GetEarlier()
		if len(old.GetPositions()) > 0 {
			request.Claim.Earlier = old
		}
	case old != nil && (!t.Alone() || t.running()):
		// Its leader may have taken a vote without this node's knowledge, and half of the old voters need not
		// overlap a majority of the remaining ones.
		return nil, plan, nil, fmt.Errorf("%w: this node has begun a take-over with other nodes, and does "+
			"not know how it ended: start those nodes, or restore the cluster as docs/operations/emergency.md "+
			"describes", storage.ErrRefused)
	default:
		request.Claim.Earlier = old
	}
	return site, plan, request, nil
}

// newClaim returns a claim with this node's terms that names nobody yet.
func (t *Taker) newClaim() *peerv1.TakeOverClaim {
	claim := &peerv1.TakeOverClaim{Id: rand.Uint64() | 1, Began: t.o.Now().Unix()}
	claim.Term, claim.LogTerm = t.o.Terms()
	return claim
}

// Doubt returns why a take-over by this node would have to begin a recovery, or "".
func (t *Taker) Doubt() string { return t.o.Doubt(t.hasSign()) }

// hasSign reports whether a claim or a client has shown that other nodes have served without this one.
func (t *Taker) hasSign() bool {
	name, _ := t.claimant()
	return name != "" || t.o.ServedElsewhere != nil && t.o.ServedElsewhere()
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
		err = t.askAll(ctx, site, plan, request, terms, true)
	}
	if err != nil {
		return redundancy.TakeOverResult{}, err
	}
	out := redundancy.TakeOverResult{Survivors: site.Names(plan.Survivors), Absent: site.Names(plan.Absent)}
	if why := out.Decide(asked, request.GetClaim().GetDoubt(), t.o.Recovers()); why != "" {
		return redundancy.TakeOverResult{}, fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	request.Claim.Lasting = request.GetClaim().GetLasting() || asked.ClosePools
	request.Claim.Doubt = out.Doubt
	if asked.ValidateOnly {
		return out, nil
	}
	if err := t.askAll(ctx, site, plan, request, terms, false); err != nil {
		return redundancy.TakeOverResult{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, armedFor)
	defer cancel()
	for !t.o.InTouch() { // Only real answers confirm a leader.
		if !wallclock.Sleep(ctx, pollEvery) {
			return redundancy.TakeOverResult{}, fmt.Errorf("%w: the survivors have elected no leader within %v: "+
				"run dhcpctl cluster status, and repeat the command on this side only", storage.ErrRefused, armedFor)
		}
	}
	return out, nil
}

// addTerms adds terms to a new claim, or returns why they forbid the take-over.
func (t *Taker) addTerms(claim *peerv1.TakeOverClaim, terms Terms) error {
	if terms.Automatic { // A ticket proves that the other node has not served alone, whatever clients suggest.
		claimant, _ := t.claimant()
		claim.Doubt = t.o.Doubt(claimant != "")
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
		if n, _ := t.o.Member(storage.NodeID(other)); storage.NodeID(other) != id && !n.Removed {
			return fmt.Errorf("%w: the vote stays while %s is absent: start that node, or remove it",
				storage.ErrRefused, cmp.Or(n.Name, other))
		}
	}
	claim := t.newClaim()
	claim.Absent, claim.Yielded = []string{string(id)}, true
	theirs, _ := t.o.TakeOverStatusOf(id)
	if err := t.change(func(r *peerv1.TakeOverRecord) {
		r.Claim = claim
		accept(r, theirs.GetClaim()) // This node has its vote again, so a claim against it is outdated.
	}); err != nil {
		return err
	}
	return t.o.Demote(ctx, id)
}

// askAll sends a request to the running members. The first round adds their claims to that of the request.
func (t *Taker) askAll(ctx context.Context, site *redundancy.Site, plan redundancy.TakeOver,
	request *peerv1.TakeOverRequest, terms Terms, validateOnly bool,
) (err error) {
	request.ValidateOnly = validateOnly
	for i := range site.Members {
		var theirs *peerv1.TakeOverClaim
		switch n := &site.Members[i].Node; {
		case plan.Absent.Has(i):
		case n.ID == t.o.Self:
			theirs, err = t.join(ctx, request, terms)
		default:
			if theirs, err = t.o.Ask(ctx, n.ID, request); err != nil {
				err = fmt.Errorf("%w: node %s does not agree: %s", storage.ErrRefused, n.Name, err.Error())
			}
		}
		if err != nil {
			return err
		}
		c := request.GetClaim()
		c.Term, c.LogTerm = max(c.GetTerm(), theirs.GetTerm()), max(c.GetLogTerm(), theirs.GetLogTerm())
		if validateOnly && site.Members[i].Node.ID != t.o.Self {
			c.Doubt, c.Earlier = cmp.Or(c.GetDoubt(), theirs.GetDoubt()), cmp.Or(c.GetEarlier(), theirs.GetEarlier())
			c.Lasting = c.GetLasting() || theirs.GetLasting()
			for _, p := range theirs.GetPositions() {
				if p.GetId() == string(site.Members[i].Node.ID) {
					c.Positions = append(c.Positions, p)
				}
			}
		}
	}
	return nil
}

// Join makes this node take part in a take-over, if it sees the cluster as the caller does. The claim is on
// the disk before the node stands in for anybody.
func (t *Taker) Join(ctx context.Context, in *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error) {
	return t.join(ctx, in, Terms{})
}

func (t *Taker) join(ctx context.Context, in *peerv1.TakeOverRequest, terms Terms,
) (*peerv1.TakeOverClaim, error) {
	configuration := t.o.Configuration()
	site, plan, own, err := t.plan(ctx)
	switch {
	case err != nil:
		return nil, err
	case !slices.Equal(own.GetVoters(), in.GetVoters()),
		!slices.Equal(own.GetClaim().GetAbsent(), in.GetClaim().GetAbsent()):
		return nil, fmt.Errorf("%w: it sees other voters, or reaches other nodes: compare dhcpctl cluster status "+
			"on both nodes", storage.ErrRefused)
	case !terms.hold(): // A claim that leads to nothing could stop both nodes, if the other one takes over.
		return nil, fmt.Errorf("%w: the ticket has changed or run out, or this node has just had a leader, or is "+
			"leaving", storage.ErrRefused)
	case terms.Holds != nil && !proto.Equal(in.GetClaim().GetPositions()[0], t.o.Position()):
		// The other node would take the claim for that of a node which has lost data, and stop.
		return nil, fmt.Errorf("%w: the other node has answered meanwhile", storage.ErrRefused)
	case in.GetValidateOnly():
		return own.GetClaim(), nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.change(func(r *peerv1.TakeOverRecord) { r.Claim = proto.CloneOf(in.GetClaim()) }); err != nil {
		return nil, err
	}
	t.armed.Store(&arming{plan.StandIn, configuration, time.Now().Add(armedFor), terms})
	t.o.Recheck()
	t.o.Open()
	select {
	case t.wake <- struct{}{}:
	default:
	}
	t.o.Logger.Warn("taking over: this half of the voters continues alone",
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
		for _, n := range t.o.Others() {
			if theirs, current := t.o.TakeOverStatusOf(n.ID); current {
				t.Meet(n.ID, theirs)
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

func (t *Taker) covered() string { return t.o.Configuration() + t.o.Ticket() }

// complete takes the vote from the absent voter as soon as this node leads.
func (t *Taker) complete(ctx context.Context) {
	for a := t.armed.Load(); a != nil && t.standsFor(a.standIn); a = t.armed.Load() {
		if !wallclock.Sleep(ctx, pollEvery) {
			break
		}
		if t.o.Leads() {
			attempt, cancel := context.WithDeadline(ctx, a.until)
			_ = t.o.Demote(attempt, a.standIn) // After an error, this or the next leader tries again.
			cancel()
		}
	}
}

// overClaim returns this node's claim if all absent members have their votes again or are removed, and
// otherwise nil. If none is removed, all have accepted the claim, so overClaim first ends its recovery,
// unless the claim is Lasting.
func (t *Taker) overClaim(ctx context.Context) *peerv1.TakeOverClaim {
	t.mu.Lock() // Release changes the claim first, and then the voters.
	claim, voters := t.record.Load().GetClaim(), t.o.Voters()
	t.mu.Unlock()
	if claim == nil || !t.o.InTouch() {
		return nil
	}
	ends := claim.GetDoubt() != "" && !claim.GetLasting()
	for _, word := range claim.GetAbsent() {
		id := storage.NodeID(word)
		if n, _ := t.o.Member(id); n.Removed {
			ends = false
		} else if !voters[id] || !t.Admits(id) {
			return nil
		}
	}
	if ends && !t.o.EndRecovery(ctx, claim.GetTerm(), claim.GetAbsent()) {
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
		t.o.Recheck()
	}
	index, settled := t.o.Committed(t.record.Load().GetCommitted())
	if claim != nil && claim == over && settled {
		claim = nil
	} else if !renew || !settled {
		return settled
	}
	// After an error, the next round tries again.
	return t.change(func(r *peerv1.TakeOverRecord) { r.Committed, r.Claim = index, claim }) == nil
}
