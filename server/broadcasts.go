package server

import (
	"encoding/binary"
	"errors"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/delivery"
	"port67/server/diag/waiting"
	"port67/storage"
)

// broadcastTable records the sources of broadcasts, and whether their clients get addresses. coverage.Table
// documents the methods, which must not block or keep their arguments' slices. They take values, because a
// pointer would move each message to the heap.
type broadcastTable interface {
	SweepWith(sweep func())
	Shown(map[delivery.Origin]*delivery.Evidence)
	Arrived(in dhcp.Ingress, g dhcp.PacketSummary, retransmits bool, at time.Time)
	Asked(dhcp.Ingress, dhcp.PacketSummary, time.Time)
	Answered(delivery.Origin, delivery.Kind, time.Time)
}

// seeks reports whether a message is of a kind that a client without an address sends to all servers. It
// makes a DHCPv6 relay agent without a link-address known by its source.
func seeks(in *Datagram, g *dhcp.PacketSummary) bool {
	if in.Ingress.Dst.Is6() && wire6.Relayed(in.Payload) && !g.Relay.IsGlobalUnicast() {
		g.Relay = in.Ingress.Src.Addr()
	}
	return g.Purpose == dhcp.Discover || g.Purpose == dhcp.Request
}

// noteBroadcast records a message that has reached this node.
func (s *Server) noteBroadcast(in *Datagram, g dhcp.PacketSummary) {
	if !seeks(in, &g) {
		return
	}
	if g.Purpose == dhcp.Discover {
		path := delivery.Path{Relay: g.Relay}
		if g.Relay.IsUnspecified() || g.Relay.IsLinkLocalUnicast() {
			path.IfIndex = in.Ingress.IfIndex
		}
		s.pauses.Note(path, in.Heard)
	}
	if s.broadcasts != nil {
		s.broadcasts.Asked(in.Ingress, g, in.Heard)
	}
}

// handover returns the buckets that followers answer for a message.
func (s *Server) handover(leader storage.NodeID, in *Datagram, now time.Time) dhcp.Handover {
	return s.pauses.Handover(in.Heard, s.balancer.Handover(leader, now))
}

// Arrived records a datagram that a packet socket has seen in front of the machine's firewall. The caller
// waits until Admit has had the datagram, unless the firewall has dropped it.
func (s *Server) Arrived(in Datagram) {
	g := glance(&in)
	if s.broadcasts != nil && seeks(&in, &g) {
		s.broadcasts.Arrived(in.Ingress, g, s.retransmits(&in), in.Heard)
	}
}

// retransmits reports whether a message that seeks says that its client has asked before.
func (s *Server) retransmits(in *Datagram) bool {
	const secsAt, secsMin = 8, 3 // RFC 2131 §2
	if !in.Ingress.Dst.Is6() {
		return binary.BigEndian.Uint16(in.Payload[secsAt:]) >= secsMin
	}
	b := s.buffers6.Get().(*buffers6)
	defer s.buffers6.Put(b)
	return wire6.Skim(&b.query, in.Payload) && b.query.Elapsed()/100 >= secsMin
}

// noteReply records what has become of the reply to a message that seeks.
func (s *diagnosis) noteReply(r *waiting.Record, at time.Time) {
	switch failure, failed := errors.AsType[*outcome.SendError](r.Err); {
	case r.Outcome == outcome.Offered:
		s.broadcasts.Answered(r.Origin, delivery.Offer, at)
	case waiting.Grants(r.Outcome):
		s.broadcasts.Answered(r.Origin, delivery.Ack, at)
	case failed && failure.Fault == outcome.Firewalled:
		s.broadcasts.Answered(r.Origin, delivery.NotSent, at)
	case failed:
		s.broadcasts.Answered(r.Origin, delivery.Unroutable, at)
	}
}
