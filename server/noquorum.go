package server

import (
	"port67/server/dhcp4"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// noQuorumNode is the port of a Server for reservations that are served without a quorum.
type noQuorumNode interface {
	// NoQuorumCopy returns what the node serves now without a quorum, or nil.
	NoQuorumCopy() *noquorum.Copy
	// GrantedWithoutQuorum is told of each such lease. It must not block.
	GrantedWithoutQuorum(lease.Lease)
}

// decideWithoutQuorum replaces the decision of a node without a quorum if the client is served alone, or if
// neither decision has an answer: after a restart, the state that the node has applied is old or empty.
func (s *Server) decideWithoutQuorum(b *buffers4) {
	if s.noQuorum == nil || b.query.Type != dhcp4.Discover && b.query.Type != dhcp4.Request {
		return
	}
	self, usual := b.self, &b.decision
	self.NoQuorumCopy = s.noQuorum.NoQuorumCopy()
	self.Trace = nil
	if self.NoQuorumCopy == nil {
		return
	}
	v := self.NoQuorumCopy.View()
	classes, ready := s.noQuorumClasses.of(v.Config())
	for ; !ready; classes, ready = s.noQuorumClasses.of(v.Config()) {
		s.noQuorumClasses.compile(v.Config())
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
	if d.Answer.WithoutQuorum && booked.Lease.Addr == mine.Lease.Addr { // The rest of a booking may be longer.
		mine.AckedTime = max(mine.AckedTime, booked.AckedTime)
		mine.Lease.AckedTime = mine.AckedTime
	}
	if b.decision = d; s.trace != nil {
		b.noQuorumCopy = self.NoQuorumCopy
	}
}
