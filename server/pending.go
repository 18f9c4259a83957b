package server

import (
	"context"
	"time"

	"port67/server/dhcp/outcome"
	"port67/storage"
)

// Pending is an exchange that waits for the result of its proposal. No goroutine belongs to it meanwhile, so
// one goroutine can finish all exchanges of a log entry in a row, with its stack in the processor's cache.
//
// The caller submits the Proposal to the cluster, and then calls Store and Finish, once each. Until Finish
// returns, the exchange uses the payload of its datagram, and a retransmission counts as a duplicate.
type Pending interface {
	// Proposal returns the command, and the time for which the exchange may still wait for its result.
	Proposal() (c storage.Command, within time.Duration)
	// Store records the result, or an error of Proposer.Propose. It does not block, and any goroutine may
	// call it.
	Store(storage.Result, error)
	// Finish runs the remaining steps, and returns the outcome.
	Finish(context.Context) outcome.Outcome
}

// Begin is the type of Begin4 and Begin6. It returns the outcome if the exchange has ended, and otherwise a
// Pending.
type Begin func(context.Context, Datagram) (outcome.Outcome, Pending)

// proposal is the part of an exchange that connects the steps before the commit with the steps after it.
type proposal struct {
	server   *Server
	prepared bool      // the first steps have ended without an outcome, and the exchange is still in progress
	deadline time.Time // of all waits
	command  storage.Command
	proposed time.Time
	answer   storage.Result
	failure  error
}

// leaveUnlessPrepared closes an exchange that has ended or panicked before its commit.
func (s *Server) leaveUnlessPrepared(r *record) {
	if !r.prepared {
		s.inProgress.Leave(r.exchange)
	}
}

// suspend reports whether the exchange has to wait for the log.
func (s *Server) suspend(p *proposal) bool {
	if p.command == nil {
		return false
	}
	p.server = s
	p.proposed = s.clock.Now()
	s.backlog.Enter(p.proposed)
	return true
}

// Proposal implements Pending.
func (p *proposal) Proposal() (storage.Command, time.Duration) {
	return p.command, min(budget, p.deadline.Sub(p.proposed))
}

// Store implements Pending.
func (p *proposal) Store(r storage.Result, err error) {
	p.server.backlog.Leave(p.proposed)
	p.answer = r
	p.failure = err
}

// Serve4 runs a whole DHCPv4 exchange in the caller's goroutine, and returns its outcome.
func (s *Server) Serve4(ctx context.Context, in Datagram) outcome.Outcome {
	return s.serve(ctx, s.Begin4, in)
}

// Serve6 is Serve4 for DHCPv6.
func (s *Server) Serve6(ctx context.Context, in Datagram) outcome.Outcome {
	return s.serve(ctx, s.Begin6, in)
}

func (s *Server) serve(ctx context.Context, begin Begin, in Datagram) outcome.Outcome {
	o, p := begin(ctx, in)
	if p == nil {
		return o
	}
	s.commit(ctx, p)
	return p.Finish(ctx)
}

// commit passes the proposal of p to the Proposer, and stores the result.
func (s *Server) commit(ctx context.Context, p Pending) {
	c, within := p.Proposal()
	ctx, cancel := s.clock.WithTimeout(ctx, within)
	defer cancel()
	p.Store(s.proposer.Propose(ctx, c))
}
