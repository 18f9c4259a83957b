package server

import (
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6/wire6"
)

// Admit reports whether a datagram is within the rate limits, and counts it if it is not. The listener calls
// Admit before any other work, so Admit reads only the first octets, never waits, and keeps no reference.
func (s *Server) Admit(in Datagram) bool {
	g := glance(&in)
	s.noteBroadcast(&in, g)
	l, name := s.limits.Check(&in.Ingress, in.Heard, &g)
	if l == 0 {
		return true
	}
	s.limited(l, name, &in, &g)
	s.observer.Ended(g.Kind, outcome.RateLimited, 0)
	return false
}

// glance summarizes a DHCPv4 or DHCPv6 datagram without parsing it fully.
func glance(in *Datagram) dhcp.PacketSummary {
	if !in.Ingress.Dst.Is6() {
		return wire4.Look(in.Payload)
	}
	g := wire6.Look(in.Payload)
	if len(g.Hardware) == 0 && !wire6.Relayed(in.Payload) {
		g.Hardware = []byte(in.Ingress.Hardware)
	}
	if len(g.Hardware) == 0 { // Otherwise all such clients would count as one.
		g.Hardware = g.Client
	}
	return g
}

// admitStranger reports whether a proposal for a possibly forged client is within limits.strangers. If not,
// it counts the drop for the limit, but not the outcome.
func (s *Server) admitStranger(g dhcp.PacketSummary, in *Datagram) bool {
	ok, name := s.limits.Stranger(&in.Ingress, in.Heard, g.Relay)
	if !ok {
		s.limited(outcome.LimitStranger, name, in, &g)
	}
	return ok
}

// limited counts a message that exceeded l, and periodically logs the senders with the most drops.
func (s *Server) limited(l outcome.Limit, name uint64, in *Datagram, g *dhcp.PacketSummary) {
	s.observer.Limited(l)
	for _, t := range s.topSenders.Note(l, name, &in.Ingress, in.Heard, g) {
		s.log.Warn("messages dropped because of a limit", "limit", t.Limit.String(), "most", t.Who,
			"subnet", s.limits.SubnetOf(t.At), "dropped", t.Dropped, "dropped_in_all", t.All,
			"setting", t.Limit.Setting()+": "+s.limits.Rate(t.Limit).String(),
			"remedy", "find the sender; if its traffic is legitimate, raise "+t.Limit.Setting())
	}
}
