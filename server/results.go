package server

import (
	"encoding/binary"
	"slices"
	"time"

	"port67/internal/feature"
	"port67/internal/server/results"
	"port67/server/answering"
	"port67/server/dhcp6"
	"port67/server/outcome"
	"port67/server/wire6"
	"port67/storage"
	"port67/storage/lease"
)

// broadcastTable records the sources of broadcasts. Note must not block, or keep its arguments' slices.
// Other programs can implement this interface, so it must not change.
type broadcastTable interface {
	Note(answering.Ingress, answering.PacketSummary, time.Time)
}

// resultTable is a broadcastTable that also records whether clients get addresses. hearing.Table documents
// the methods. They take values, because a pointer would move each message to the heap.
type resultTable interface {
	CompareWith(elsewhere func(answering.Exchange) bool)
	Arrived(answering.Ingress, answering.PacketSummary, results.Question, time.Time)
	Asked(answering.Ingress, answering.PacketSummary, results.Question, time.Time)
	Answered(answering.Ingress, answering.PacketSummary, results.Answer, time.Time)
	Stuck(time.Time) (clients uint64, since time.Duration)
}

// seeks reports whether a message is of a kind that a client without an address sends to all servers. It
// makes a DHCPv6 relay agent without a link-address known by its source.
func seeks(in *Datagram, g *answering.PacketSummary) bool {
	if in.Ingress.Dst.Is6() && wire6.Relayed(in.Payload) && !g.Relay.IsGlobalUnicast() {
		g.Relay = in.Ingress.Src.Addr()
	}
	return g.Purpose == answering.Discover || g.Purpose == answering.Request
}

// questionOf reads the header of a message that seeks. DHCPv6 clients need no more than the type, because
// they repeat a request until it is answered.
func questionOf(in *Datagram, g *answering.PacketSummary) results.Question {
	const xidAt, secsAt = 4, 8 // RFC 2131 §2
	q := results.Question{Request: g.Purpose == answering.Request}
	if !in.Ingress.Dst.Is6() {
		q.XID = binary.BigEndian.Uint32(in.Payload[xidAt:])
		q.Trying = int64(binary.BigEndian.Uint16(in.Payload[secsAt:])) * 1000
	}
	return q
}

// noteBroadcast records a message that has reached this node.
func (s *Server) noteBroadcast(in *Datagram, g answering.PacketSummary) {
	if !seeks(in, &g) {
		return
	}
	if g.Purpose == answering.Discover {
		path := results.Path{Relay: g.Relay}
		if g.Relay.IsUnspecified() || g.Relay.IsLinkLocalUnicast() {
			path.IfIndex = in.Ingress.IfIndex
		}
		s.pauses.Note(path, in.Heard, s.takesTurns)
	}
	if s.results != nil {
		s.results.Asked(in.Ingress, g, questionOf(in, &g), in.Heard)
	} else if s.broadcasts != nil {
		s.broadcasts.Note(in.Ingress, g, in.Heard)
	}
}

func (s *Server) takesTurns() (yes bool) {
	s.reader.Read(func(v storage.View) { yes = v.Level() >= feature.Turns })
	return yes
}

// handover returns the buckets that followers answer for a message.
func (s *Server) handover(leader storage.NodeID, in *Datagram, now time.Time) answering.Handover {
	return s.pauses.Handover(in.Heard, s.balancer.Handover(leader, now))
}

// Arrived records a datagram that a packet socket has seen in front of the machine's firewall. The caller
// waits until Admit has had the datagram, unless the firewall has dropped it.
func (s *Server) Arrived(in Datagram) {
	g := glance(&in)
	if s.results == nil || !seeks(&in, &g) {
		return
	}
	q := questionOf(&in, &g)
	if in.Ingress.Dst.Is6() {
		b := s.buffers6.Get().(*buffers6)
		defer s.buffers6.Put(b)
		if wire6.Skim(&b.query, in.Payload) {
			q.Trying = int64(b.query.Elapsed()) * 10
		}
	}
	s.results.Arrived(in.Ingress, g, q, in.Heard)
}

// noteResult4 records the answer of a DHCPv4 exchange.
func (s *diagnosis) noteResult4(b *buffers4) {
	if q, o := &b.query, b.outcome; s.results != nil && o != outcome.HandledElsewhere {
		a := results.Answer{Exchange: b.exchange, Firmware: q.Firmware()}
		a.XID, a.Trying = q.XID, int64(q.Secs)*1000
		if id, names := q.ServerID(); names && o != outcome.OtherServer {
			a.Named = id == b.in.Ingress.Local || id == b.in.Ingress.Dst && !slices.Contains(b.in.Ingress.Loopback, id)
			a.Named = a.Named && b.decision.Config != nil && !b.decision.Config.IsSharedIdentifier(id)
		}
		s.noteResult(&b.record, &a, func() lease.Key { return b.decision.Key })
	}
}

// noteResult6 is noteResult4 for DHCPv6.
func (s *diagnosis) noteResult6(b *buffers6) {
	if q := &b.query; s.results != nil && b.outcome != outcome.HandledElsewhere && q.Type != dhcp6.Confirm {
		a := results.Answer{Exchange: b.exchange, Firmware: q.Firmware()}
		a.Trying = int64(q.Elapsed()) * 10
		s.noteResult(&b.record, &a, func() lease.Key { return dhcp6.Machine(q) })
	}
}

// noteResult completes a and records it. It calls client only for the rare client that has asked before.
func (s *diagnosis) noteResult(r *record, a *results.Answer, client func() lease.Key) {
	in, o := &r.in, r.outcome
	switch failure := sendError(r.err); {
	case o == outcome.Offered:
		a.Kind = results.Offer
	case o == outcome.Acknowledged, o == outcome.Renewed, o == outcome.RenewedWithoutQuorum,
		o == outcome.ServedAlone:
		a.Kind = results.Ack
	case failure != nil && failure.Fault == outcome.Firewalled:
		a.Kind = results.NotSent
	case failure != nil:
		a.Kind = results.Unroutable
	case o == outcome.Duplicate:
		return
	default:
		a.Kind = results.Nothing
	}
	g := glance(in) // The table knows the client and its path by the summary, which a full parse may not match.
	if seeks(in, &g) {
		a.Request = g.Purpose == answering.Request
		a.Known = a.Kind == results.Offer && a.Trying >= results.Retrying && s.hasLease(client())
		s.results.Answered(in.Ingress, g, *a, s.clock.Now())
	}
}

func (s *diagnosis) hasLease(client lease.Key) (yes bool) {
	s.reader.Read(func(v storage.View) {
		yes = slices.ContainsFunc(v.Held(client), func(l lease.Lease) bool { return l.Status == lease.Bound })
	})
	return yes
}

// UntakenOffers returns the number of clients that keep asking although this node answers them, and for how
// long enough of them have done so to prove a fault. It returns zeros otherwise.
func (s *Server) UntakenOffers() (offers uint64, since time.Duration) {
	if s.results == nil {
		return 0, 0
	}
	return s.results.Stuck(s.clock.Now())
}
