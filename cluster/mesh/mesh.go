// Package mesh exchanges a node's measurements with every other member, whether or not there is a leader. It
// carries out the verdicts of package leadership, and names the causes of partial failures
// (design/health.md).
//
// The causes are only for operators, and no decision depends on them. Some calls between the nodes are
// padded, because small calls pass an MTU black hole.
//
// After a power cut, the DNS servers may be waiting for DHCP. So a node stores the last good address of each
// member in the file "addresses" of its data folder, dials that address at once, and resolves the name in the
// background.
//
// This package is a shell.
package mesh

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"port67/cluster/health"
	"port67/cluster/policy/leadership"
	"port67/internal/ratelog"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

const (
	callMax = time.Second
	// lasting is the time after which a silence or a failure of calls is reported to operators.
	lasting = leadership.Lasting
	// Every largeEvery, a call is padded to more than a jumbo frame. Large packets count as lost after
	// largeTries such calls have failed, each right after a small call that succeeded.
	largeEvery  = 5 * time.Second
	largeOctets = 10 << 10
	largeTries  = 3
	// retransmitAfter is the shortest time after which TCP repeats a lost packet.
	retransmitAfter = 200 * time.Millisecond
	// vacantEvery is the time between two verdicts while this node states a vacancy.
	vacantEvery = 4 * time.Millisecond
)

// Local holds the facts that a node knows without calling another node.
type Local struct {
	// Facts lacks Now, Self, Commits, and the contacts of the members.
	leadership.Facts
	Nodes          []storage.Node   // the records of the members
	Writing        time.Duration    // the age of the current write to the log
	TakeOverStatus *peerv1.Standing // for the other members
}

// Options connect a Mesh to its node.
type Options struct {
	Self storage.NodeID
	// Interval is the time between two verdicts. Patience and Slow are as in leadership.Judge.
	Interval, Patience, Slow time.Duration
	// RoundTrip is the round trip that the timeouts of this node allow for.
	RoundTrip time.Duration

	Gauge  *health.CommitGauge
	Dialer *Dialer
	Logger *slog.Logger

	Local  func() Local
	Client func(storage.NodeID) (peerv1.PeerClient, error)
	// Probe proposes a command without effect, so that the Gauge gets a result.
	Probe func(context.Context)
	// Rejected is called when Rejects has become true for a node.
	Rejected func()
	// Removed is called when a member answers that this node was removed. It may be nil.
	Removed func(by storage.NodeID)
	// HandOver transfers this node's leadership to the first of some nodes that is fit to lead. It calls
	// Announce first.
	HandOver func(why leadership.Reason, to []storage.NodeID) (storage.NodeID, error)
	// Stand begins an election, unless a Raft call has arrived after since. It reports whether it has.
	Stand func(since time.Time) bool
	// Stretch is told after each verdict how much longer the leader may be silent, and how long an election of
	// this node may take.
	Stretch func(silence, ballot time.Duration)
}

// Mesh is one node's part of the measurements. It is safe for concurrent use.
type Mesh struct {
	o        Options
	started  time.Time
	warnings ratelog.Limiter
	news     chan struct{} // signals that a verdict is due; capacity 1

	mu    sync.Mutex
	local Local
	own   *peerv1.Vitals // replaced, never modified
	peers map[storage.NodeID]*peer
	judge leadership.Judge
}

// peer holds what this node knows about another member.
type peer struct {
	leadership.Contact
	vitals     *peerv1.Vitals // as Said, with the parts that no verdict needs
	roundTrips health.Samples
	distance   floor

	calling    bool
	tried      time.Time // the start of the last call
	triedLarge time.Time
	largeLost  int
	stumbled   time.Time // the last small call that waited for a retransmission
}

// New returns a Mesh that does nothing until Run is called.
func New(o Options) *Mesh {
	return &Mesh{
		o: o, started: time.Now(), own: &peerv1.Vitals{}, peers: map[storage.NodeID]*peer{},
		judge: leadership.Judge{Patience: o.Patience, Slow: o.Slow},
		news:  make(chan struct{}, 1),
	}
}

// Run measures and judges until ctx is done.
func (m *Mesh) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	alone := func(running *atomic.Bool, f func()) {
		if running.CompareAndSwap(false, true) {
			wg.Go(func() { defer running.Store(false); f() })
		}
	}
	var probing, leaving atomic.Bool
	interval := m.o.Interval
	for m.wait(ctx, interval) {
		local := m.o.Local()
		v, due := m.round(local)
		interval = m.o.Interval
		if v.Tell.Vacancy.Term != 0 {
			interval = vacantEvery
		}
		for _, id := range due {
			wg.Go(func() { m.call(ctx, id) })
		}
		m.o.Stretch(v.Silence, v.Ballot)
		if v.Succeeded.Reason != "" {
			m.o.Logger.Info("this node has replaced the leader", "because", m.Because(v.Succeeded.Term))
		}
		switch {
		case v.Stand && m.o.Stand(local.Absence.Since):
			m.o.Logger.Info("the leader has closed its connections and refuses new ones, so this node stands",
				"leader", m.name(local.Leader))
		case v.Reject != "":
			m.o.Logger.Warn("a majority cannot get commands committed through the leader, and elects another one",
				"leader", m.name(v.Reject), "remedy", "dhcpctl cluster status names the cause")
			m.o.Rejected()
		case len(v.HandOver) > 0:
			alone(&leaving, func() { m.handOver(v) })
		}
		if v.Probe {
			alone(&probing, func() {
				ctx, cancel := context.WithTimeout(ctx, m.o.Patience)
				defer cancel()
				m.o.Probe(ctx)
			})
		}
	}
	return ctx.Err()
}

// JudgeNow makes Run judge the leader without waiting for the next interval.
func (m *Mesh) JudgeNow() {
	select {
	case m.news <- struct{}{}:
	default:
	}
}

// wait waits until a verdict is due. It returns false if ctx is done first.
func (m *Mesh) wait(ctx context.Context, interval time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-m.news:
	case <-wallclock.After(interval):
	}
	return true
}

// round judges the leader, publishes this node's measurements, and returns the members to call now.
func (m *Mesh) round(local Local) (v leadership.Verdict, due []storage.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	members := map[storage.NodeID]bool{}
	for _, n := range local.Nodes {
		if members[n.ID] = true; n.ID != m.o.Self && m.peers[n.ID] == nil {
			m.peers[n.ID] = &peer{}
		}
	}
	maps.DeleteFunc(m.peers, func(id storage.NodeID, _ *peer) bool { return !members[id] })
	m.local = local
	m.complete(&m.local)
	now := m.local.Now
	v = m.judge.Decide(&m.local.Facts)
	m.own = toProto(&v.Tell)
	m.own.Faults = m.faults(now)
	m.own.Standing = local.TakeOverStatus
	for id, p := range m.peers {
		if !p.calling && (v.Urgent || now.Sub(p.tried) > leadership.CalmEvery-m.o.Interval/2) {
			p.calling, p.tried = true, now
			due = append(due, id)
		}
	}
	return v, due
}

// complete adds the facts that Local lacks. The caller holds m.mu.
func (m *Mesh) complete(l *Local) {
	l.Now, l.Self = time.Now(), m.o.Self
	for i, row := range l.Members {
		if p := m.peers[row.ID]; p != nil {
			l.Members[i].Contact = p.Contact
		}
	}
	m.o.Gauge.Read(&l.Facts, l.Writing)
}

// call exchanges measurements with a member, and sometimes also checks that large packets reach it.
func (m *Mesh) call(ctx context.Context, id storage.NodeID) {
	began := time.Now()
	theirs, ok := m.exchange(ctx, id, 0)
	now := time.Now()
	large := false
	m.with(id, func(p *peer) {
		if ok && now.Sub(began) >= p.distance.least+retransmitAfter {
			p.stumbled = now
		}
		if !ok {
			p.calling = false
			p.Failed(began)
			return
		}
		p.Answered(fromProto(theirs), now)
		p.roundTrips.Add(now.Sub(began))
		p.vitals, p.RoundTrip = theirs, p.roundTrips.Median()
		p.distance.add(now.Sub(began), now)
		large = p.largeLost > 0 || now.Sub(p.triedLarge) > largeEvery
		p.calling = large
	})
	if !large {
		return
	}
	_, ok = m.exchange(ctx, id, largeOctets)
	m.with(id, func(p *peer) {
		if p.calling, p.triedLarge, p.largeLost = false, now, p.largeLost+1; ok {
			p.largeLost = 0
		}
	})
}

// exchange makes one call, and reports whether it has succeeded.
func (m *Mesh) exchange(ctx context.Context, id storage.NodeID, padding int) (*peerv1.Vitals, bool) {
	client, err := m.o.Client(id)
	if err != nil {
		return nil, false
	}
	m.mu.Lock()
	own := proto.CloneOf(m.own)
	m.mu.Unlock()
	own.Padding = make([]byte, padding)
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	theirs, err := client.Check(ctx, own)
	if status.Code(err) == codes.PermissionDenied && m.o.Removed != nil {
		m.o.Removed(id)
	}
	return theirs, err == nil
}

// Check receives the measurements of a member, and returns those of this node.
func (m *Mesh) Check(from storage.NodeID, theirs *peerv1.Vitals) *peerv1.Vitals {
	now := time.Now()
	theirs.Padding = nil
	m.with(from, func(p *peer) {
		p.vitals = theirs
		p.Asked(fromProto(theirs), now)
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.own
}

// Publish sets the take-over status that this node shows until its first round.
func (m *Mesh) Publish(s *peerv1.Standing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.own = &peerv1.Vitals{Standing: s}
}

// Calls reports whether this node's latest call to a member has just succeeded.
func (m *Mesh) Calls(id storage.NodeID) (yes bool) {
	m.with(id, func(p *peer) { yes = p.Answers(time.Now()) })
	return yes
}

// TakeOverStatus returns the latest take-over status of a member, and whether this node has just received it.
// The status is nil if there has been no contact with the member yet.
func (m *Mesh) TakeOverStatus(id storage.NodeID) (s *peerv1.Standing, current bool) {
	m.with(id, func(p *peer) {
		s = p.vitals.GetStanding()
		current = time.Since(p.Heard()) < lasting
	})
	return s, current
}

func (m *Mesh) with(id storage.NodeID, f func(*peer)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[id]; p != nil {
		f(p)
	}
}

// Heard returns the last contact with a member in either direction, or zero if there was none.
func (m *Mesh) Heard(id storage.NodeID) (at time.Time) {
	m.with(id, func(p *peer) { at = p.Heard() })
	return at
}

// Rejects reports whether this node must refuse the Raft calls of a node, so that another leader is elected.
func (m *Mesh) Rejects(id storage.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.judge.Rejects(id, time.Now())
}

func (m *Mesh) name(id storage.NodeID) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.member(id).Name
}

// member returns the record of a member. If the name is unknown, it is the ID.
func (m *Mesh) member(id storage.NodeID) storage.Node {
	out := storage.Node{ID: id}
	for _, n := range m.local.Nodes {
		if n.ID == id {
			out = n
		}
	}
	out.Name = cmp.Or(out.Name, string(id))
	return out
}
