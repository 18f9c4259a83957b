package server

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/exchange"
	"port67/server/lastseen"
	"port67/server/outcome"
	"port67/server/wire4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// ageMax is the age beyond which a packet is neither proposed nor answered (safety.md P11).
	ageMax = 10 * time.Second
	// budget is the maximum time that an exchange may wait. It ends before the client's first retransmission
	// (RFC 2131 §4.1).
	budget = 2500 * time.Millisecond
	// lastTurn is the time after which a node without a quorum answers a message that other nodes may have
	// received. A majority answers sooner, even if its first node is silent.
	lastTurn = 2 * exchange.TakeoverStep
	// offerTries is the maximum number of attempts to hold a free address when other exchanges keep taking it
	// first. After that, the pool counts as exhausted.
	offerTries = 32
)

// Serve4 handles one DHCPv4 or BOOTP datagram, sends the reply and returns the outcome. It also reports the
// outcome to the observer and the debug log.
//
// Serve4 runs in the caller's goroutine and starts no other, holds no lock while it waits, and reads only the
// server's clock, so that both the listener and the simulator can call it. It keeps no reference to
// in.Payload.
func (s *Server) Serve4(ctx context.Context, in Datagram) outcome.Outcome {
	began := s.clock.Now()
	s.observeDelay(&in, began)
	b := s.buffers.Get().(*buffers4) // Not returned to the pool after a panic.
	b.in = in
	o, err := outcome.Malformed, wire4.ParseInto(&b.query, in.Payload)
	if err == nil {
		if b.query.Broken > 0 {
			s.observer.Ignored(b.query.Broken)
		}
		b.decision.Path.Link, b.given = "", lastseen.Lease{} // The exchange may end before it sets them.
		b.otherAgent, b.onlyCopy, b.decision.Silence = s.overrides.namedBy(b), false, 0
		o, err = s.exchange4(ctx, b)
		o = s.blameRecovery4(b, o)
		s.remember4(b, began, o)
		s.noteResult4(b, o, err)
		s.noteRival(b.exchange.Client, accepts4(&b.query), o, in.Heard)
	}
	o = s.ended(&b.query, in, began, o, err)
	s.countUnserved4(b, o, err)
	s.buffers.Put(b)
	return o
}

// buffers4 holds the working memory of one exchange. It is reused, so no reference to it may be kept.
type buffers4 struct {
	in       Datagram
	query    dhcp4.Query
	exchange answering.Exchange
	self     dhcp4.Self
	decision dhcp4.Decision
	room     dhcp4.Room
	payload  []byte         // of the reply
	given    lastseen.Lease // in the reply

	otherAgent netip.Addr // result of overrideTable.namedBy
	onlyCopy   bool       // as in dhcp4.Self
}

// exchange4 runs all steps from a parsed message to its reply. The error is only for logs and explanations.
func (s *Server) exchange4(ctx context.Context, b *buffers4) (outcome.Outcome, error) {
	query, in, decision := &b.query, &b.in, &b.decision
	if query.Type == dhcp4.LeaseQuery {
		return s.leaseQuery4(ctx, query, *in)
	}
	key, _ := query.ClientKey()
	b.exchange = exchangeOf(s.cluster, query, key)
	if o := s.inProgress.Enter(b.exchange); o != 0 {
		return o, nil
	}
	defer s.inProgress.Leave(b.exchange)
	s.speakLast(ctx, s.cannotBoot() && query.Firmware(), in)
	if o := s.outdated(b.exchange, in); o != 0 {
		return o, nil
	}
	if s.decide4(b, false); s.isOnlyCopy(ctx, b) {
		if o := s.outdated(b.exchange, in); o != 0 {
			return o, nil
		}
		b.onlyCopy = true
		s.decide4(b, false)
	}
	s.noteDecision4(b)
	if decision.Silence != 0 {
		if decision.Silence == outcome.OtherServer {
			return s.overhearNamed(query, in), nil
		}
		return decision.Silence, nil
	}
	// Only waiting has a timeout: if the cluster does not respond, the remaining booking can still be sent.
	waiting := ctx
	if decision.Waits() { // Other exchanges avoid the timer and its shared lock.
		bounded, cancel := s.clock.WithTimeout(ctx, budget)
		defer cancel()
		waiting = bounded
	}
	if len(decision.Ahead) > 0 {
		if s.awaitAhead(waiting, b.exchange, in, decision.Path, decision.Ahead) {
			return outcome.HandledElsewhere, nil
		}
		s.decide4(b, true)
		if decision.Silence != 0 {
			return decision.Silence, nil
		}
	}
	if o := s.limitStranger(b); o != 0 {
		return o, nil
	}
	if o := s.probe4(waiting, b); o != 0 {
		return o, nil
	}
	s.speakLast(ctx, decision.Last, in)
	if s.tooOld(in) { // It may have waited for other nodes, or for a probe.
		return outcome.TooOld, nil
	}
	result, o, err := s.commit4(waiting, decision)
	if err != nil {
		return o, err
	}
	if s.tooOld(in) {
		return outcome.TooOld, nil
	}
	return s.reply4(ctx, b, result, o)
}

// outdated returns the outcome of a message that needs no decision any more, or 0.
func (s *Server) outdated(x answering.Exchange, in *Datagram) outcome.Outcome {
	if s.tooOld(in) {
		return outcome.TooOld
	}
	if s.peers.Overtaken(x, in.Heard) {
		return outcome.HandledElsewhere
	}
	return 0
}

// noteDecision4 records the parts of a first decision on which other exchanges depend, and its irregularity.
func (s *Server) noteDecision4(b *buffers4) {
	d := &b.decision
	s.watchClones(d, &b.query, &b.in)
	if d.Irregular != 0 {
		s.observer.Irregular(d.Irregular)
	}
	if !d.Private && (d.Silence == 0 || d.Silence == outcome.OutOfTouch) {
		s.peers.Note(b.exchange, b.in.Heard, d.Path) // No other node receives a private message.
	}
	s.overrides.note(b)
}

// decide4 makes the decision under the state's read lock, and holds the address to be offered. waited is true
// if this node has already waited for the nodes ahead of it.
func (s *Server) decide4(b *buffers4, waited bool) {
	self := &b.self
	*self = dhcp4.Self{
		Node: s.self, Exchange: b.exchange, InTouch: s.time.InTouch(), Leader: s.time.Leader(),
		Waited: waited, OnlyCopy: b.onlyCopy, Peers: s.peers, Trace: s.trace,
	}
	self.Upper, self.Anchored = s.time.Upper()
	if s.probes.port != nil {
		self.Probes = s.probes
	}
	d := &b.decision
	for range offerTries {
		now := s.clock.Now()
		self.Late, self.Handover = late(now.Sub(b.in.Heard)), s.handover(self.Leader, &b.in, now)
		offers := s.offers.At(now, b.exchange)
		self.Offers = offers
		s.look(b, offers)
		offers.Return()
		s.reportClassErrors(d.Key, d.ClassErrors)
		client := exchange.Client{Key: d.Holder, Link: d.Path.Link}
		switch {
		case d.Silence == outcome.OtherServer && d.Drop && !b.otherAgent.IsValid():
			s.offers.Drop(client, b.exchange)
		case d.Silence == 0 && d.Answer.Hold:
			a := d.Answer.Result.Lease.Addr
			if !s.offers.Hold(client, d.Offer(a), d.Answer.Firm || offers.OfferedByPeer(a), now) {
				*d = dhcp4.Decision{Silence: outcome.Exhausted}
				continue // Another exchange of this node was faster: look for another address.
			}
		}
		break
	}
}

// decider is the working memory of an exchange of either protocol. Unlike a closure, it costs no allocation.
type decider interface {
	decide(v storage.View, classes dualClassifier)
}

func (b *buffers4) decide(v storage.View, classes dualClassifier) {
	b.self.Classes = classes
	b.decision = dhcp4.Decide(v, &b.query, &b.in.Ingress, &b.self)
}

// look lets b decide on the current state. If the configuration is new to this node, look compiles its class
// expressions first.
func (s *Server) look(b decider, offers *exchange.OffersAt) {
	for {
		var missing *config.Compiled
		s.reader.Read(func(v storage.View) {
			classes, ok := s.classes.of(v.Config())
			if !ok {
				missing = v.Config()
				return
			}
			s.limits.Follow(v.Config())
			s.noteServing(v)
			if offers.Behind {
				s.offers.Applied(v)
			}
			b.decide(v, classes)
		})
		if missing == nil {
			return
		}
		s.classes.compile(missing)
	}
}

// reportClassErrors counts and logs the class tests that failed for a client.
func (s *Server) reportClassErrors(client lease.Key, errs []error) {
	if len(errs) > 0 {
		s.observer.ClassErrors(len(errs))
		s.log.Debug("class tests failed", "client", client.String(), "errors", errors.Join(errs...))
	}
}

// limitStranger applies limits.strangers to a proposal for a client that may be forged. It returns
// RateLimited, or 0 if the exchange continues. Over the limit, a rapid commit becomes an OFFER if that needs
// no proposal.
func (s *Server) limitStranger(b *buffers4) outcome.Outcome {
	d := &b.decision
	if !d.Proposal.Stranger || s.admitStranger(answering.PacketSummary{Relay: relayOf(&b.query)}, &b.in) {
		return 0
	}
	if d.Proposal.Rapid {
		if d.WithoutRapidCommit(); d.Proposal.Command == nil {
			return 0
		}
	}
	if d.Answer.Hold { // Otherwise a flood would hold the addresses that the limit protects.
		s.offers.Drop(exchange.Client{Key: d.Holder, Link: d.Path.Link}, b.exchange)
	}
	return outcome.RateLimited
}

// commit4 proposes the decision's command, if it has one. It returns the result and the outcome that a reply
// will have. With an error, the exchange ends here in the returned outcome.
func (s *Server) commit4(ctx context.Context, d *dhcp4.Decision) (storage.Result, outcome.Outcome, error) {
	if d.Proposal.Command == nil {
		if d.Answer.Booked {
			return d.Answer.Result, outcome.RenewedWithoutQuorum, nil
		}
		if d.Answer.Extend != nil {
			s.proposer.Extend(*d.Answer.Extend)
		}
		return d.Answer.Result, outcome.Renewed, nil
	}
	result, err := s.propose(ctx, d.Proposal.Command)
	switch {
	case err == nil:
		client := exchange.Client{Key: d.Holder, Link: d.Path.Link}
		switch {
		case result.Refusal != storage.Granted:
		case d.Reply == dhcp4.OfferMsg:
			s.offers.Hold(client, d.Offer(result.Lease.Addr), true, s.clock.Now())
		case d.Drop || d.Proposal.Stranger:
			s.offers.Settle(client, &result, s.clock.Now())
		}
		return result, outcome.Acknowledged, nil
	case d.Proposal.Fallback:
		return d.Answer.Result, outcome.RenewedWithoutQuorum, nil
	}
	return storage.Result{}, outcomeOfError(err), err // No commit, no answer. The client retransmits.
}

// propose submits c to the cluster, and lets other exchanges run while it waits.
func (s *Server) propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	s.turns.Rest()
	defer s.turns.Resume(true)
	began := s.clock.Now()
	s.backlog.Enter(began)
	defer s.backlog.Leave(began)
	return s.proposer.Propose(ctx, c)
}

// awaitAhead waits for the nodes ahead and reports whether one answered. Other exchanges run meanwhile.
func (s *Server) awaitAhead(ctx context.Context, x answering.Exchange, in *Datagram, p answering.Path,
	ahead []storage.NodeID,
) bool {
	s.standby.learn(x, in, p)
	if ask := s.peers.ToAsk(p, ahead); len(ask) > 0 {
		s.notifier.Ask(x, ask)
	}
	s.turns.Rest()
	defer s.turns.Resume(false)
	return s.peers.AwaitRest(ctx, x, in.Heard, p, ahead, in.stoodBy)
}

// speakLast waits, if last is set, until a message is lastTurn old. Other exchanges run meanwhile.
func (s *Server) speakLast(ctx context.Context, last bool, in *Datagram) {
	if !last {
		return
	}
	s.turns.Rest()
	defer s.turns.Resume(false)
	s.clock.Wait(ctx, min(lastTurn, max(0, lastTurn-s.clock.Now().Sub(in.Heard))), nil)
}

// cannotBoot reports whether firmware should get its answer, and so its boot server, from another node.
func (s *Server) cannotBoot() bool { return s.boot != nil && s.boot.Broken() }

// reply4 builds and sends the reply, if the client gets one, and then notifies the other nodes. o is the
// outcome if the reply is an ACK.
func (s *Server) reply4(ctx context.Context, b *buffers4, result storage.Result, o outcome.Outcome,
) (outcome.Outcome, error) {
	s.watchGrant(&result, b.decision.Path.Link, &b.in)
	query, d := &b.query, &b.decision
	m, silence := dhcp4.Reply(d, result, &b.room)
	switch {
	case silence != 0:
		o = silence
	case query.Type == dhcp4.Release || query.Type == dhcp4.Decline:
		o = outcomeOfLeaving(query.Type, result.Refusal)
	default:
		if err := s.send4(ctx, b, &m, dhcp4.Destination(query, &m, &b.in.Ingress)); err != nil {
			return outcome.SendFailed, err
		}
		o, b.given = outcomeOfReply(query, d, &m, o), given4(&m, result.Told)
	}
	var offered netip.Addr
	if o == outcome.Offered {
		offered = m.YIAddr
	}
	s.answered(b.exchange, d, offered)
	return o, nil
}

// send4 encodes a reply and sends it.
func (s *Server) send4(ctx context.Context, b *buffers4, m *dhcp4.Message, to answering.Dest) error {
	var dropped []uint8
	b.payload, dropped = wire4.Encode(*m, b.payload[:0])
	if len(dropped) > 0 {
		s.noteOmitted(b, m, dropped)
	}
	return s.sender.Send4(ctx, b.payload, b.in.Ingress.Back(to))
}

// answered records that this node has handled x, and notifies the nodes that may also have received x.
// offered is the offered address if the reply was an OFFER.
func (s *Server) answered(x answering.Exchange, d *dhcp4.Decision, offered netip.Addr) {
	if !d.Private {
		s.peers.Answered(x)
		s.notifier.Handled(x, offered)
	}
}

// tooOld reports whether a packet is older than ageMax, or has a time in the future because the clock was set
// back.
func (s *Server) tooOld(in *Datagram) bool {
	age := s.clock.Now().Sub(in.Heard)
	return age < 0 || age > ageMax
}

// promptly is the time within which a message is handled, unless the node was paused or is very busy.
const promptly = 100 * time.Millisecond

// late returns the age of a message in seconds, or 0 if the age is less than the constant promptly. The
// result is up to three seconds too high and never too low, because cluster time is counted in whole seconds
// and nodes know only a bound on that time.
func late(age time.Duration) lease.Seconds {
	if age < promptly {
		return 0
	}
	return lease.Seconds(age/time.Second) + answering.LateMin
}

// outcomeOfReply returns the outcome of a message that was answered with m. ack is the outcome if the request
// was granted.
func outcomeOfReply(q *dhcp4.Query, d *dhcp4.Decision, m *dhcp4.Message, ack outcome.Outcome,
) outcome.Outcome {
	switch {
	case q.Type == 0:
		return outcome.AnsweredByBOOTP
	case m.Type == dhcp4.NAK:
		return outcome.Denied
	case d.Answer.Instead == dhcp4.IPv6Only:
		return outcome.AddressNotNeeded
	case d.Answer.Instead == dhcp4.AutoConfigure:
		return d.Lack(outcome.ExhaustedTold, outcome.NoOpenPoolTold)
	case m.Type == dhcp4.OfferMsg:
		return outcome.Offered
	case q.Type == dhcp4.Inform:
		return outcome.Informed
	}
	return ack
}

// outcomeOfLeaving returns the outcome of a RELEASE or DECLINE, given the cluster's result r. Neither message
// gets a reply.
func outcomeOfLeaving(t dhcp4.MessageType, r storage.Refusal) outcome.Outcome {
	switch r {
	case storage.Granted:
		if t == dhcp4.Release {
			return outcome.Released
		}
		return outcome.Declined
	case storage.NotHolder, storage.NoSuchLease:
		return outcome.NotHolder
	case storage.RateLimited:
		return outcome.TooManyDeclines // V4-175
	}
	return outcome.RefusedUnheard
}

// outcomeOfError returns the outcome of a proposal that came back without a result.
func outcomeOfError(err error) outcome.Outcome {
	if errors.Is(err, storage.ErrNoLeader) || errors.Is(err, storage.ErrOverloaded) {
		return outcome.NoQuorum
	}
	return outcome.Uncertain
}

// exchangeOf returns the Exchange that identifies message q of client k.
func exchangeOf(cluster string, q *dhcp4.Query, k lease.Key) answering.Exchange {
	return answering.ExchangeOf(cluster, k, q.Type.Kind(), q.XID, relayOf(q))
}

// relayOf returns the relay agent that q came through, 0.0.0.0 if there is none.
func relayOf(q *dhcp4.Query) netip.Addr {
	if q.Relayed() {
		return q.GIAddr
	}
	return netip.IPv4Unspecified()
}
