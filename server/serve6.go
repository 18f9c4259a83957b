package server

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage"
)

// The ports of DHCPv6 (RFC 9915 §7.2).
const (
	clientPort6 = 546
	serverPort6 = 547
)

// Begin6 is Begin4 for DHCPv6. It answers no leasequery, probes no address, and does not handle relay agents
// that override the server identifier.
func (s *Server) Begin6(ctx context.Context, in Datagram) (outcome.Outcome, Pending) {
	b := s.buffers6.Get().(*buffers6) // Not returned to the pool after a panic.
	s.begin(&b.record, &in)
	b.decision = dhcp6.Decision{}
	b.noPrefix = 0
	b.err = wire6.ParseInto(&b.query, in.Payload)
	if b.err != nil {
		return s.end6(b), nil
	}
	b.outcome = s.prepare6(ctx, b)
	if s.suspend(&b.proposal) {
		return 0, b
	}
	return s.finish6(ctx, b), nil
}

// Finish implements Pending.
func (b *buffers6) Finish(ctx context.Context) outcome.Outcome { return b.server.finish6(ctx, b) }

// finish6 is finish4 for DHCPv6.
func (s *Server) finish6(ctx context.Context, b *buffers6) outcome.Outcome {
	s.resume6(ctx, b)
	s.observe6(b)
	return s.end6(b)
}

// resume6 is resume4 for DHCPv6.
func (s *Server) resume6(ctx context.Context, b *buffers6) {
	if b.prepared {
		b.outcome, b.err = s.conclude6(ctx, b)
	}
	b.outcome = s.blameRecovery6(b, b.outcome)
}

// end6 is end4 for DHCPv6.
func (s *Server) end6(b *buffers6) outcome.Outcome {
	s.report6(b)
	o := b.outcome
	s.buffers6.Put(b)
	return o
}

// buffers6 is buffers4 for DHCPv6.
type buffers6 struct {
	record
	query    dhcp6.Query
	self     dhcp6.NodeFacts
	decision dhcp6.Decision
	room     dhcp6.Scratch
	payload  []byte          // of the reply
	noPrefix outcome.Outcome // as in dhcp6.ReplyResult
}

// prepare6 is prepare4 for DHCPv6.
func (s *Server) prepare6(ctx context.Context, b *buffers6) outcome.Outcome {
	query := &b.query
	in := &b.in
	decision := &b.decision
	b.exchange = exchangeOf6(s.cluster, query)
	if o := s.inProgress.Enter(b.exchange); o != 0 {
		return o
	}
	defer s.leaveUnlessPrepared(&b.record)
	if o := s.outdated(&b.record); o != 0 {
		return o
	}
	s.decide6(b, false, false)
	s.takeTurn(&b.record, decision.Turn, decision.Path, decision.Private, decision.Silence)
	if decision.Silence != 0 {
		return decision.Silence
	}
	waiting, cancel := s.bounded(ctx, &b.record, b.turn.Waits())
	defer cancel()
	if b.turn.Waits() {
		if o := s.awaitTurn(waiting, &b.record, decision.Path); o != 0 {
			return o
		}
		s.decide6(b, true, false)
		if decision.Silence != 0 {
			return decision.Silence
		}
	}
	if o := s.limitStranger6(b); o != 0 {
		return o
	}
	s.speakLast(ctx, decision.Last, in)
	if s.tooOld(in) {
		return outcome.TooOld
	}
	s.watchClones6(decision, query, in)
	b.command = decision.Command
	b.prepared = true
	return 0
}

// conclude6 is conclude4 for DHCPv6.
func (s *Server) conclude6(ctx context.Context, b *buffers6) (outcome.Outcome, error) {
	defer s.inProgress.Leave(b.exchange)
	result, o, err := s.settle6(b)
	if err != nil {
		return o, err
	}
	if s.tooOld(&b.in) {
		return outcome.TooOld, nil
	}
	return s.reply6(ctx, b, result, o)
}

// limitStranger6 is limitStranger for DHCPv6.
func (s *Server) limitStranger6(b *buffers6) outcome.Outcome {
	d := &b.decision
	if !d.Stranger || d.Command == nil || s.admitStranger(glance(&b.in), &b.in) {
		return 0
	}
	if d.Rapid {
		if s.decide6(b, true, true); d.Silence != 0 || d.Command == nil {
			return d.Silence
		}
	}
	return outcome.RateLimited
}

// decide6 makes the decision under the state's read lock, and holds the addresses to be offered. waited is
// true if this node has already waited for the nodes ahead of it. offerOnly forbids a rapid commit.
func (s *Server) decide6(b *buffers6, waited, offerOnly bool) {
	self := &b.self
	*self = dhcp6.NodeFacts{
		Node: s.self, Exchange: b.exchange, InTouch: s.time.InTouch(), Leader: s.time.Leader(),
		Waited: waited, CannotBoot: s.cannotBoot(), Peers: s.peers, OfferOnly: offerOnly, Room: &b.room,
	}
	if !self.InTouch {
		self.Peers = s.peersWithoutQuorum(&b.record, waited)
	}
	self.Upper, self.Anchored = s.time.Upper()
	for range offerTries {
		now := s.clock.Now()
		self.Late, self.Handover = late(now.Sub(b.in.Heard)), s.handover(self.Leader, &b.in, now)
		offers := s.offers.At(now, b.exchange)
		self.Offers = offers
		s.look(b, offers)
		offers.Return()
		if s.hold6(&b.decision, now) {
			return
		}
	}
	b.decision = dhcp6.Decision{Silence: outcome.Exhausted}
}

func (b *buffers6) decide(v storage.View, classes dualClassifier) {
	b.self.Classes = classes
	b.decision = dhcp6.Decide(v, &b.query, &b.in.Ingress, &b.self)
}

// hold6 holds the addresses that d offers from this node's share. It returns false if another exchange took
// one of them first, so that the caller must decide again.
func (s *Server) hold6(d *dhcp6.Decision, now time.Time) bool {
	for i := range d.IAs {
		if a := &d.IAs[i]; a.Hold {
			client := exchange.Client{Key: a.Key, Link: d.Path.Link}
			if !s.offers.Hold(client, d.Offer(&a.Results[0].Lease), a.Firm, now) {
				return false
			}
		}
	}
	return true
}

// settle6 returns the cluster's result, or nil if the reply is not based on a commit. With an error, the
// exchange ends here in the returned outcome. Otherwise a non-zero outcome overrides the reply's.
func (s *Server) settle6(b *buffers6) (*storage.Result, outcome.Outcome, error) {
	d := &b.decision
	if d.Command == nil {
		for i := range d.IAs {
			for _, extend := range d.IAs[i].Extend {
				s.proposer.Extend(extend)
			}
		}
		return nil, 0, nil
	}
	if err := b.failure; err != nil {
		if d.WithoutCluster() {
			return nil, outcome.RenewedWithoutQuorum, nil
		}
		return nil, outcomeOfError(err), err // No commit, no answer. The client retransmits.
	}
	b.result = b.answer
	now := s.clock.Now()
	for i := range d.IAs {
		a := &d.IAs[i]
		client := exchange.Client{Key: a.Key, Link: d.Path.Link}
		parts := a.PartOf(&b.result)
		for j := range parts {
			switch r := &parts[j]; {
			case r.Refusal != storage.Granted || !r.Lease.Addr.IsValid():
			case d.Reply == dhcp6.Advertise:
				s.offers.Hold(client, d.Offer(&r.Lease), true, now)
			default:
				s.offers.Settle(client, r, now)
			}
		}
	}
	return &b.result, 0, nil
}

// reply6 builds and sends the reply, if the client gets one, and then notifies the other nodes. o is the
// outcome if it is already known, otherwise 0.
func (s *Server) reply6(ctx context.Context, b *buffers6, result *storage.Result, o outcome.Outcome,
) (outcome.Outcome, error) {
	m := dhcp6.MakeReply(&b.decision, result, &b.room)
	o = cmp.Or(o, m.Outcome)
	if m.Type != 0 {
		b.payload = wire6.Encode(&m.Message, b.payload[:0])
		if err := s.sender6.Send6(ctx, b.payload, destination6(&b.query, &b.in.Ingress)); err != nil {
			return outcome.SendFailed, err
		}
		b.given, b.noPrefix = given6(&m.Message), m.NoPrefix
		b.bootFile = namesBootFile6(&m.Message)
	}
	// Unlike in DHCPv4, other nodes are not told the offered address (design/dhcpv6.md#identity-associations).
	// If another client takes that address, the REPLY simply carries a different one, whereas a NAK would make
	// the client start over.
	s.answered(b.exchange, b.decision.Private, netip.Addr{})
	s.claimNames6(b, &m)
	return o, nil
}

// destination6 returns the destination of a reply: the sender of the message, on the standard port regardless
// of a client's source port (V6-015, V6-096). A relay agent can ask for replies on its source port
// (RFC 8357).
func destination6(q *dhcp6.Query, in *dhcp.Ingress) dhcp.Dest {
	to := dhcp.Dest{
		Kind: dhcp.DestRouted, Addr: in.Src.Addr(), Port: clientPort6, IfIndex: in.IfIndex,
	}
	if !in.Dst.IsMulticast() {
		to.Source = in.Dst
	}
	if len(q.Relays) > 0 {
		if to.Port = serverPort6; q.RelayPort() {
			to.Port = in.Src.Port()
		}
	}
	return in.Back(to)
}

// exchangeOf6 returns the Exchange that identifies message q.
func exchangeOf6(cluster string, q *dhcp6.Query) dhcp.Exchange {
	return dhcp.ExchangeOf(cluster, dhcp6.Machine(q), q.Type.Kind(), q.XID, q.Path())
}
