package server

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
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
	// offerTries is the maximum number of attempts to hold a free address when other exchanges keep taking it
	// first. After that, the pool counts as exhausted.
	offerTries = 32
)

// begin makes r the record of a datagram that is not parsed yet.
func (s *Server) begin(r *record, in *Datagram) {
	*r = record{outcome: outcome.Malformed}
	r.in = *in
	r.began = s.clock.Now()
	s.observeDelay(&r.in, r.began)
	r.roles = s.roles(r.began)
}

// outdated returns the outcome of a message that needs no decision any more, or 0.
func (s *Server) outdated(r *record) outcome.Outcome {
	if s.tooOld(&r.in) {
		return outcome.TooOld
	}
	if s.peers.Overtaken(r.exchange, r.in.Heard) {
		return outcome.HandledElsewhere
	}
	return 0
}

// decider is the working memory of an exchange of either protocol. Unlike a closure, it costs no allocation.
type decider interface {
	decide(v storage.View, classes dualClassifier)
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

// takeTurn records the verdict of the first decision. Unless no other node can have the message, or none
// would answer it, takeTurn also remembers the message for their queries and for its retransmissions.
func (s *Server) takeTurn(r *record, v turn.Verdict, p dhcp.Path, private bool,
	silence outcome.Outcome,
) {
	r.turn = v
	if !private && (silence == 0 && v.Why != turn.NoBootFiles || silence == outcome.OutOfTouch) {
		s.peers.Note(r.exchange, r.in.Heard, p)
	}
}

// bounded starts the budget of an exchange, and returns the context for its waits before the commit. Only
// waiting has a timeout: if the cluster does not respond, the remaining booking can still be sent.
func (s *Server) bounded(ctx context.Context, r *record, waits bool) (context.Context, context.CancelFunc) {
	r.deadline = s.clock.Now().Add(budget)
	if !waits { // Such an exchange avoids the timer and its shared lock.
		return ctx, func() {}
	}
	return s.clock.WithTimeout(ctx, budget)
}

// awaitTurn waits as the verdict of r demands, and returns an outcome if the exchange ends meanwhile. Other
// exchanges run during the wait.
func (s *Server) awaitTurn(ctx context.Context, r *record, p dhcp.Path) outcome.Outcome {
	if r.turn.Why == turn.NoBootFiles {
		s.speakLast(ctx, true, &r.in)
		if o := s.outdated(r); o != 0 {
			return o
		}
		// Until now this node has denied that it has the message, so that the others do not wait for it.
		if private := r.turn.First == ""; !private {
			s.peers.Note(r.exchange, r.in.Heard, p)
		}
		if len(r.turn.Ahead) == 0 {
			return 0
		}
	}
	s.standby.learn(r.exchange, &r.in, p)
	if ask := s.peers.ToAsk(p, r.turn.Ahead); len(ask) > 0 {
		s.notifier.Ask(r.exchange, ask)
	}
	s.turns.Rest()
	defer s.turns.Resume()
	if !s.peers.Await(ctx, r.exchange, r.in.Heard, p, r.turn.Ahead, r.in.stoodBy) {
		return 0
	}
	moved := s.roles(s.clock.Now()) != r.roles
	if moved && !s.peers.ReportedSince(r.exchange) && !s.anotherIsFirst(r.in) {
		return 0 // The overloaded node ahead has left the message to this node meanwhile.
	}
	return outcome.HandledElsewhere
}

// speakLast waits, if last is set, until a message is turn.Last old. Other exchanges run meanwhile.
func (s *Server) speakLast(ctx context.Context, last bool, in *Datagram) {
	if !last {
		return
	}
	s.turns.Rest()
	defer s.turns.Resume()
	s.clock.Wait(ctx, min(turn.Last, max(0, turn.Last-s.clock.Now().Sub(in.Heard))), nil)
}

// cannotBoot reports whether firmware should get its answer, and so its boot server, from another node.
func (s *Server) cannotBoot() bool { return s.boot != nil && s.boot.Broken() }

// outcomeOfError returns the outcome of a proposal that came back without a result.
func outcomeOfError(err error) outcome.Outcome {
	if errors.Is(err, storage.ErrNoLeader) || errors.Is(err, storage.ErrOverloaded) {
		return outcome.NoQuorum
	}
	return outcome.Uncertain
}

// answered records that this node has handled x, and notifies the other nodes unless x was private. offered
// is the offered address, if the other nodes should hold it.
func (s *Server) answered(x dhcp.Exchange, private bool, offered netip.Addr) {
	if !private {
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
	return lease.Seconds(age/time.Second) + dhcp.LateMin
}
