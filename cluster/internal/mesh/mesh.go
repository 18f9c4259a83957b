// Package mesh judges the leader by its results, and names the causes of partial failures. Each node measures
// its own commit path (Gauge), and exchanges its measurements with every other member, whether or not there
// is a leader (design/health.md).
//
// A wrong judgement costs an election. It cannot affect an address, because this package only refuses Raft
// calls and asks for transfers of leadership.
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

	"port67/internal/beat"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

const (
	// calmEvery is the interval between two calls to a member while no node has doubts, and between two
	// probes that measure a slow disk or leader.
	calmEvery = time.Second
	callMax   = time.Second
	// lasting is the time after which a silence or a failure of calls is reported to operators.
	lasting = 3 * time.Second
	// Every largeEvery, a call is padded to more than a jumbo frame. Large packets count as lost after
	// largeTries such calls have failed, each right after a small call that succeeded.
	largeEvery  = 5 * time.Second
	largeOctets = 10 << 10
	largeTries  = 3
	// retransmitAfter is the shortest time after which TCP repeats a lost packet.
	retransmitAfter = 200 * time.Millisecond
)

// Local holds the facts that a node knows without calling another node.
type Local struct {
	Leader storage.NodeID // according to Raft; empty: none
	Term   uint64
	Voters map[storage.NodeID]bool
	// Members includes this node.
	Members []storage.Node
	// Sending is the time that this leader's current entries need on the slowest supported link.
	Sending time.Duration
	Writing time.Duration // the age of the current write to the log
	Busy    bool          // the cluster is short of processor time
	// Unfit holds the voters that report a trouble or a nearly full disk to this leader.
	Unfit    map[storage.NodeID]bool
	Standing *peerv1.Standing // for the other members
}

// Options connect a Mesh to its node.
type Options struct {
	Self storage.NodeID
	// Interval is the time between two judgements. Patience is the time without a result after which a
	// follower wants another leader. Slow is the duration of an entry or a sync that clients notice.
	Interval, Patience, Slow time.Duration
	// RoundTrip is the round trip that the timeouts of this node allow for.
	RoundTrip time.Duration

	Gauge  *Gauge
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
	// HandOver transfers this node's leadership.
	HandOver func(to storage.NodeID) error
	// Stretch is told after each judgement how much longer the leader may be silent, and how long an election of
	// this node may take.
	Stretch func(silence, ballot time.Duration)
}

// Mesh is one node's part of the measurements. It is safe for concurrent use.
type Mesh struct {
	o       Options
	started time.Time
	probing atomic.Bool // a probe or a transfer is running

	mu    sync.Mutex
	local Local
	own   *peerv1.Vitals // replaced, never modified
	peers map[storage.NodeID]*peer
	judge judge
}

// peer holds what this node knows about another member.
type peer struct {
	vitals *peerv1.Vitals // the latest from the member; nil for an earlier release
	// called is this node's last successful call, and calledBy the last call from the member.
	called, calledBy time.Time
	heardSince       time.Time // since when there is contact in some direction
	roundTrips       samples
	distance         floor

	calling      bool
	tried        time.Time // the start of the last call
	failingSince time.Time // zero if the last call succeeded
	triedLarge   time.Time
	largeLost    int
	stumbled     time.Time // the last small call that waited for a retransmission
}

// heard returns the last contact in either direction.
func (p *peer) heard() time.Time { return later(p.called, p.calledBy) }

// settled reports whether the member has been in contact for some seconds, and still is.
func (p *peer) settled(now time.Time) bool {
	return now.Sub(p.heard()) < lasting && p.heard().Sub(p.heardSince) > lasting
}

// answers reports whether the latest call to the member has just succeeded.
func (p *peer) answers(now time.Time) bool {
	return now.Sub(p.called) < fresh && p.failingSince.IsZero()
}

// linked reports whether calls succeed in both directions.
func (p *peer) linked(now time.Time) bool { return p.answers(now) && now.Sub(p.calledBy) < fresh }

func (p *peer) hear(v *peerv1.Vitals, now time.Time) {
	if now.Sub(p.heard()) > lasting {
		p.heardSince = now
	}
	p.vitals = v
}

// New returns a Mesh that does nothing until Run is called.
func New(o Options) *Mesh {
	return &Mesh{o: o, started: time.Now(), own: &peerv1.Vitals{}, peers: map[storage.NodeID]*peer{}}
}

// Run measures and judges until ctx is done.
func (m *Mesh) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	for beat.Wait(ctx, m.o.Interval) {
		v, due := m.round(m.o.Local(), time.Now())
		for _, id := range due {
			wg.Go(func() { m.call(ctx, id) })
		}
		m.o.Stretch(v.silence, v.ballot)
		if v.reject != "" {
			m.o.Logger.Warn("a majority cannot get commands committed through the leader, and elects another one",
				"leader", m.name(v.reject), "remedy", "dhcpctl cluster status names the cause")
			m.o.Rejected()
		}
		if (v.probe || v.handOver != "") && m.probing.CompareAndSwap(false, true) {
			wg.Go(func() {
				defer m.probing.Store(false)
				m.act(ctx, v)
			})
		}
	}
	return ctx.Err()
}

// act hands the leadership over, or else probes the commit path.
func (m *Mesh) act(ctx context.Context, v verdict) {
	if v.handOver == "" {
		ctx, cancel := context.WithTimeout(ctx, m.o.Patience)
		defer cancel()
		m.o.Probe(ctx)
		return
	}
	m.mu.Lock()
	m.judge.noteHandOver(time.Now())
	m.mu.Unlock()
	if v.calm {
		m.o.Logger.Info("another node is the better leader, and takes over", "to", m.name(v.handOver))
	} else {
		m.o.Logger.Warn("another node would be a much faster or better connected leader, and takes over",
			"to", m.name(v.handOver), "commit_time", v.entry, "remedy", "check the disk and the network of this node")
	}
	if err := m.o.HandOver(v.handOver); err != nil {
		m.o.Logger.Info("the leadership was not handed over", "error", err)
	}
}

// round judges the leader, publishes this node's measurements, and returns the members to call now.
func (m *Mesh) round(local Local, now time.Time) (v verdict, due []storage.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.local = local
	members := map[storage.NodeID]bool{}
	for _, n := range local.Members {
		if members[n.ID] = true; n.ID != m.o.Self && m.peers[n.ID] == nil {
			m.peers[n.ID] = &peer{}
		}
	}
	maps.DeleteFunc(m.peers, func(id storage.NodeID, _ *peer) bool { return !members[id] })
	v = m.decide(now)
	for id, p := range m.peers {
		if !p.calling && (v.urgent || now.Sub(p.tried) > calmEvery-m.o.Interval/2) {
			p.calling, p.tried = true, now
			due = append(due, id)
		}
	}
	return v, due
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
			if p.calling = false; p.failingSince.IsZero() {
				p.failingSince = began
			}
			return
		}
		p.hear(theirs, now)
		p.called, p.failingSince = now, time.Time{}
		p.roundTrips.add(now.Sub(began))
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

// exchange makes one call. A node of an earlier release proves the connection, and returns no measurements.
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
	return theirs, err == nil || status.Code(err) == codes.Unimplemented
}

// Check receives the measurements of a member, and returns those of this node.
func (m *Mesh) Check(from storage.NodeID, theirs *peerv1.Vitals) *peerv1.Vitals {
	now := time.Now()
	theirs.Padding = nil
	m.with(from, func(p *peer) {
		p.hear(theirs, now)
		p.calledBy = now
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.own
}

// Publish sets the standing that this node shows until its first round.
func (m *Mesh) Publish(s *peerv1.Standing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.own = &peerv1.Vitals{Standing: s, Claim: s.GetClaim()}
}

// Reported records a health report from a member. A node of an earlier release makes no other calls: it
// reports to its leader, and to all members if that fails.
func (m *Mesh) Reported(from storage.NodeID) {
	m.with(from, func(p *peer) {
		if now := time.Now(); p.vitals == nil {
			p.hear(nil, now)
			p.calledBy = now
		}
	})
}

// Calls reports whether this node's latest call to a member has just succeeded.
func (m *Mesh) Calls(id storage.NodeID) (yes bool) {
	m.with(id, func(p *peer) { yes = p.answers(time.Now()) })
	return yes
}

// Standing returns the latest standing of a member, and whether this node has just received it. For a release
// before 0.6.0, earlier is true, and the standing has only a claim.
func (m *Mesh) Standing(id storage.NodeID) (s *peerv1.Standing, earlier, current bool) {
	m.with(id, func(p *peer) {
		last := p.heard()
		if p.vitals == nil { // Only the answer to a call proves an earlier release.
			last = p.called
		}
		if s, current = p.vitals.GetStanding(), time.Since(last) < lasting; s == nil {
			s, earlier = &peerv1.Standing{Claim: p.vitals.GetClaim()}, true
		}
	})
	return s, earlier, current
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
	m.with(id, func(p *peer) { at = p.heard() })
	return at
}

// Rejects reports whether this node must refuse the Raft calls of a node, so that another leader is elected.
func (m *Mesh) Rejects(id storage.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.judge.rejected == id && time.Now().Before(m.judge.rejectedUntil)
}

func (m *Mesh) name(id storage.NodeID) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.member(id).Name
}

// member returns the record of a member. If the name is unknown, it is the ID.
func (m *Mesh) member(id storage.NodeID) storage.Node {
	out := storage.Node{ID: id}
	for _, n := range m.local.Members {
		if n.ID == id {
			out = n
		}
	}
	out.Name = cmp.Or(out.Name, string(id))
	return out
}
