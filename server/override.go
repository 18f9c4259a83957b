package server

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
)

const (
	// overridesMax is the maximum number of addresses in an overrideTable.
	overridesMax = 16384
	// overrideMemory is the time for which an override is remembered. A node that stands by does not see the
	// override in a DISCOVER, so it relies on earlier clients.
	overrideMemory = foreignPresent
)

// overrideTable holds the server identifiers that relay agents have recently asked the cluster to use
// (RFC 5107). A client that names one of them has chosen the cluster, also if its message arrives through
// another agent, as with a pair of switches that both relay every broadcast.
type overrideTable struct {
	mu   sync.Mutex
	seen *fifomap.Map[netip.Addr, override]
}

// override holds the giaddr and the time of the last message with a server identifier override.
type override struct {
	agent netip.Addr
	heard time.Time
}

// note records the override in a message that the cluster answers, if the message has one.
func (t *overrideTable) note(b *buffers4) {
	a, ok := b.query.ServerOverride()
	if !ok || b.decision.Silence != 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.seen == nil {
		t.seen = fifomap.NewMap[netip.Addr, override](overridesMax)
	}
	t.seen.Put(a, override{b.query.GIAddr, b.in.Heard})
}

// has reports whether a is a recent override.
func (t *overrideTable) has(a netip.Addr, now time.Time) bool { return t.agentOf(a, now).IsValid() }

// agentOf returns the relay agent that has recently used the override a, or the invalid address.
func (t *overrideTable) agentOf(a netip.Addr, now time.Time) netip.Addr {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.seen != nil {
		if last, ok := t.seen.Get(a); ok && now.Sub(last.heard) < overrideMemory {
			return last.agent
		}
	}
	return netip.Addr{}
}

// namedBy returns the relay agent whose override a relayed REQUEST names, or the invalid address.
func (t *overrideTable) namedBy(b *buffers4) netip.Addr {
	if q := &b.query; q.Type == dhcp4.Request && q.Relayed() {
		if a, ok := q.ServerID(); ok {
			return t.agentOf(a, b.in.Heard)
		}
	}
	return netip.Addr{}
}

// heedOverride follows the first decision about a message. A client that names the override of another relay
// agent is answered through that agent, unless this message is the only copy. heedOverride returns an outcome
// if the exchange ends here.
func (s *Server) heedOverride(ctx context.Context, b *buffers4) outcome.Outcome {
	if s.isOnlyCopy(ctx, b) {
		if o := s.outdated(&b.record); o != 0 {
			return o
		}
		b.onlyCopy = true
		s.decide4(b, false)
	}
	if s.overrides.note(b); b.decision.Silence == outcome.OtherServer {
		if a, _ := b.query.ServerID(); a.IsGlobalUnicast() && s.overrides.has(a, b.in.Heard) {
			return outcome.HandledElsewhere
		}
	}
	return 0
}

// isOnlyCopy reports whether b was left to the copy through the relay agent that the client has named, and
// that copy does not arrive in time. Other exchanges run meanwhile (see server/dhcp4/relay.go).
func (s *Server) isOnlyCopy(ctx context.Context, b *buffers4) bool {
	if !b.otherAgent.IsValid() || b.decision.Silence != outcome.OtherServer {
		return false
	}
	other := b.exchange
	other.Relay = b.otherAgent
	if s.peers.Heard(other) {
		return false
	}
	s.turns.Rest()
	defer s.turns.Resume()
	s.clock.Wait(ctx, turn.Step, nil)
	return !s.peers.Heard(other) && !s.peers.Reported(other)
}
