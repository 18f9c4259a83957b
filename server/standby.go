package server

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/internal/ratelog"
	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage"
)

const (
	// SweepEvery is the interval at which the caller of StandBy calls Sweep while messages are pending.
	SweepEvery = 25 * time.Millisecond
	// standbyMax and standbyOctetsMax bound the number and the size of pending messages.
	standbyMax, standbyOctetsMax = 32_768, 1500
	originsMax                   = 4096
)

// standby holds the messages that other nodes should answer. It only saves work: a message that it does not
// hold, or that no node answers in time, goes through Begin4 or Begin6.
type standby struct {
	mu      sync.Mutex
	paths   *fifomap.Map[origin, dhcp.Path] // from the last full decision to wait
	pending []*pendingMessage               // oldest first
	unused  sync.Pool                       // of *pendingMessage

	// The values at the last sweep. Only Sweep uses them.
	roles    roles
	silences uint64
}

// origin is the part of a Path that is known without a decision.
type origin struct {
	relay   netip.Addr
	ifIndex int
	family  dhcp.Family
}

// roles is the input from the cluster that decides which node answers first.
type roles struct {
	leader   storage.NodeID
	handover dhcp.Handover
}

// same reports whether the same node answers first for a bucket under r and under other.
func (r roles) same(other roles, bucket uint8) bool {
	return r.leader == other.leader && r.handover.Has(bucket) == other.handover.Has(bucket)
}

// pendingMessage is a message that the node first should answer, according to roles.
type pendingMessage struct {
	in       Datagram
	exchange dhcp.Exchange
	bucket   uint8
	path     dhcp.Path
	roles    roles
	first    storage.NodeID
	payload  []byte // memory for in.Payload
	peers    peersOf
}

// peersOf binds the node's Peers to one exchange, because WaitsFor does not know the exchange of its message.
type peersOf struct {
	*exchange.Peers
	x *dhcp.Exchange
}

// Previous implements dhcp.Peers.
func (p *peersOf) Previous(dhcp.Exchange) dhcp.Previous { return p.Peers.Previous(*p.x) }

// StandBy reports whether another node should answer the datagram. In this case the server keeps a copy until
// Sweep counts it or returns it; otherwise the caller serves the datagram. StandBy reads only the header
// and the identifiers, and does not wait.
func (s *Server) StandBy(in Datagram) bool {
	if !s.standby.open() || len(in.Payload) > standbyOctetsMax {
		return false
	}
	m, now := s.standby.unused.Get().(*pendingMessage), s.clock.Now()
	m.in, m.roles = in, s.roles(now)
	progress := exchange.Due
	if s.assign(m); m.first != "" && s.time.InTouch() {
		progress = s.peers.StandBy(m.exchange, in.Heard, m.path, m.first)
	}
	switch progress {
	case exchange.Due:
		s.standby.unused.Put(m)
		return false
	case exchange.Answered:
		s.count(m, outcome.HandledElsewhere)
	case exchange.Repeated:
		s.count(m, outcome.Duplicate)
	case exchange.Pending:
		m.payload = append(m.payload[:0], in.Payload...)
		m.in.Payload = m.payload
		s.standby.add(m)
	}
	s.observeDelay(&in, now)
	return true
}

// Sweep counts the pending messages that other nodes have answered, and returns those that the caller has to
// serve now. more reports whether any message is still pending. Calls of Sweep must not overlap.
//
// Sweep usually examines a message once, when the first node has had its time. It also examines the
// messages whose first node may have changed, and all messages if a node has turned out to be silent.
func (s *Server) Sweep() (due []Datagram, more bool) {
	b, now := &s.standby, s.clock.Now()
	current, silences := s.roles(now), s.peers.Silences()
	silenced := silences != b.silences
	all := current != b.roles || silenced
	b.roles, b.silences = current, silences
	var kept []*pendingMessage
	for _, m := range b.take(all, now) {
		moved := !m.roles.same(current, m.bucket)
		if !moved && !silenced && m.young(now) {
			kept = append(kept, m)
			continue
		}
		if moved { // The former first node may have left the message to this node.
			m.roles = current
			s.assign(m)
		}
		switch s.peers.Progress(m.exchange, m.in.Heard, m.path, m.first, now) {
		case exchange.Pending:
			kept = append(kept, m)
		case exchange.Answered, exchange.Repeated:
			s.count(m, outcome.HandledElsewhere)
		case exchange.Due:
			m.in.stoodBy = max(1, now.Sub(m.in.Heard))
			due = append(due, m.in)
		}
	}
	return due, b.putBack(kept)
}

// anotherIsFirst reports whether another node should answer a datagram under the current roles.
func (s *Server) anotherIsFirst(in Datagram) bool {
	m := s.standby.unused.Get().(*pendingMessage)
	defer s.standby.unused.Put(m)
	m.in = in
	m.roles = s.roles(s.clock.Now())
	s.assign(m)
	return m.first != ""
}

// count ends a message that this node does not serve.
func (s *Server) count(m *pendingMessage, o outcome.Outcome) {
	s.observer.Ended(m.exchange.Kind, o, 0)
	s.standby.unused.Put(m)
}

// assign sets the exchange, the path and the first node of m. first is empty unless another node should
// answer.
func (s *Server) assign(m *pendingMessage) {
	m.first = ""
	handover := s.pauses.Handover(m.in.Heard, m.roles.handover)
	m.peers = peersOf{s.peers, &m.exchange}
	turn := dhcp.Turn{Node: s.self, Leader: m.roles.leader, Peers: &m.peers, Handover: handover}
	if m.in.Ingress.Dst.Is6() {
		b := s.buffers6.Get().(*buffers6)
		defer s.buffers6.Put(b)
		if wire6.Skim(&b.query, m.in.Payload) && s.standby.locate(m, exchangeOf6(s.cluster, &b.query)) {
			m.bucket = dhcp6.Machine(&b.query).Bucket()
			s.reader.Read(func(v storage.View) { m.first = dhcp6.WaitsFor(v, &b.query, &m.in.Ingress, m.path, turn) })
		}
		return
	}
	b := s.buffers.Get().(*buffers4)
	defer s.buffers.Put(b)
	if !wire4.Skim(&b.query, m.in.Payload) {
		return
	}
	if key, _ := b.query.ClientKey(); s.standby.locate(m, exchangeOf(s.cluster, &b.query, key)) {
		m.bucket = key.Bucket()
		s.reader.Read(func(v storage.View) { m.first = dhcp4.WaitsFor(v, &b.query, &m.in.Ingress, m.path, turn) })
	}
}

// locate sets the exchange and the path of m, and reports whether the path is known.
func (b *standby) locate(m *pendingMessage, x dhcp.Exchange) (known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m.exchange = x
	m.path, known = b.paths.Get(originOf(x, &m.in))
	return known
}

// open reports whether any path is known, and whether there is room for another message.
func (b *standby) open() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.paths.Len() > 0 && len(b.pending) < standbyMax
}

func (b *standby) add(m *pendingMessage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pending = append(b.pending, m)
}

// young reports whether the first node has not had its time yet. After the clock was set back, a message can
// be from the future, and is not young.
func (m *pendingMessage) young(now time.Time) bool {
	age := now.Sub(m.in.Heard)
	return age >= 0 && age < turn.Step
}

// take removes all messages, or those before the first young one.
func (b *standby) take(all bool, now time.Time) []*pendingMessage {
	b.mu.Lock()
	defer b.mu.Unlock()
	end := slices.IndexFunc(b.pending, func(m *pendingMessage) bool { return m.young(now) })
	if all || end < 0 {
		end = len(b.pending)
	}
	taken := b.pending[:end:end]
	b.pending = b.pending[end:]
	return taken
}

// putBack returns messages from take to the front, and reports whether any message is pending.
func (b *standby) putBack(kept []*pendingMessage) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(kept) > 0 {
		b.pending = append(kept, b.pending...)
	}
	return len(b.pending) > 0
}

// learn records the path that a full decision has found for messages with the origin of x.
func (b *standby) learn(x dhcp.Exchange, in *Datagram, p dhcp.Path) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.paths.Put(originOf(x, in), p)
}

func originOf(x dhcp.Exchange, in *Datagram) origin {
	return origin{x.Relay, in.Ingress.IfIndex, x.Kind.Family}
}

func (s *Server) roles(now time.Time) roles {
	leader := s.time.Leader()
	return roles{leader, s.balancer.Handover(leader, now)}
}

// noteServing records among how many nodes a leader can share its clients.
func (s *Server) noteServing(v storage.View) {
	serving, _ := v.Serving()
	s.balancer.SetServing(len(serving))
	s.canHandOver.Store(dhcp.CanHandOver(v))
}

// observeDelay records how long a datagram has waited in this node's queues. StandBy has done so already for
// a datagram that comes from Sweep.
func (s *Server) observeDelay(in *Datagram, now time.Time) {
	if in.stoodBy > 0 || !s.canHandOver.Load() {
		return
	}
	if !s.balancer.Observe(s.time.Leader(), in.Heard.Add(in.Paused), now) {
		return
	}
	if leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: "busy"}, now); due {
		s.log.Info("the leader is busy, so its followers answer a share of the new clients",
			"delay", s.balancer.Load().Delay, "left_out", leftOut)
	}
}

// Busy reports whether the leader is so busy that it hands clients over.
func (s *Server) Busy() bool { return s.roles(s.clock.Now()).handover > 0 }

// Queues reports whether the leader is busy, and messages have lately waited for the processor of any node.
func (s *Server) Queues() bool { return s.balancer.Queues(s.time.Leader(), s.clock.Now()) }

// backlogMax is the wait for the log beyond which a busy cluster begins no more exchanges.
const backlogMax = 300 * time.Millisecond

// Congested reports whether new exchanges should stay queued. If proposals wait for more than a second, the
// other nodes make the same proposals, and soon none is committed in time.
func (s *Server) Congested() bool { return s.backlog.Age(s.clock.Now()) > backlogMax && s.Busy() }

// Load returns this node's load, which is sent with each batch of notices.
func (s *Server) Load() exchange.Load { return s.balancer.Load() }

// LoadOf records the load that another node has sent.
func (s *Server) LoadOf(from storage.NodeID, l exchange.Load) {
	s.balancer.Reported(from, l, s.clock.Now())
	s.peers.Queued(from, l.Delay)
}
