package server

import (
	"port67/server/dhcp4"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// loneNode is the port of a Server for reservations that are served without a quorum.
type loneNode interface {
	// Alone returns what the node serves now without a quorum, or nil.
	Alone() *noquorum.Copy
	// GrantedAlone is told of each such lease. It must not block.
	GrantedAlone(lease.Lease)
}

// decideAlone replaces the decision of a node without a quorum if the client is served alone, or if neither
// decision has an answer: after a restart, the state that the node has applied is old or empty.
func (s *Server) decideAlone(b *buffers4) {
	if s.lone == nil || b.query.Type != dhcp4.Discover && b.query.Type != dhcp4.Request {
		return
	}
	self, usual := b.self, &b.decision
	if self.Alone, self.Trace = s.lone.Alone(), nil; self.Alone == nil {
		return
	}
	v := self.Alone.View()
	classes, ready := s.loneClasses.of(v.Config())
	for ; !ready; classes, ready = s.loneClasses.of(v.Config()) {
		s.loneClasses.compile(v.Config())
	}
	self.Classes = classes
	d := dhcp4.Decide(v, &b.query, &b.in.Ingress, &self)
	if usual.Silence == 0 && (d.Silence != 0 || d.Proposal.Command != nil) {
		return
	}
	if self.Trace = s.trace; s.trace != nil {
		d = dhcp4.Decide(v, &b.query, &b.in.Ingress, &self)
	}
	mine, booked := &d.Answer.Result, &usual.Answer.Result
	if d.Answer.Alone && booked.Lease.Addr == mine.Lease.Addr { // The rest of a booking may be longer.
		mine.Told = max(mine.Told, booked.Told)
		mine.Lease.Told = mine.Told
	}
	if b.decision = d; s.trace != nil {
		b.loneCopy = self.Alone
	}
}
