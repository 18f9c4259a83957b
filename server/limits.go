package server

import (
	"context"
	"encoding/hex"
	"log/slog"

	"port67/internal/warnings"
	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/outcome"
	"port67/server/wire4"
	"port67/server/wire6"
	"port67/storage/lease"
)

// Admit reports whether a datagram is within the rate limits, and counts it if it is not. The listener calls
// Admit before any other work, so Admit reads only the first octets, never waits, and keeps no reference.
func (s *Server) Admit(in Datagram) bool {
	g := glance(&in)
	l, name := s.limits.Check(&in.Ingress, in.Heard, &g)
	if l == 0 {
		return true
	}
	s.limited(l, name, &in, &g)
	s.observer.Ended(g.Kind, outcome.RateLimited, 0)
	return false
}

// glance summarizes a DHCPv4 or DHCPv6 datagram without parsing it fully.
func glance(in *Datagram) answering.PacketSummary {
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
func (s *Server) admitStranger(g answering.PacketSummary, in *Datagram) bool {
	ok, name := s.limits.Stranger(&in.Ingress, in.Heard, g.Relay)
	if !ok {
		s.limited(outcome.LimitStranger, name, in, &g)
	}
	return ok
}

// limited counts a message that exceeded l, and periodically logs the senders with the most drops.
func (s *Server) limited(l outcome.Limit, name uint64, in *Datagram, g *answering.PacketSummary) {
	s.observer.Limited(l)
	for _, t := range s.topSenders.Note(l, name, &in.Ingress, in.Heard, g) {
		s.log.Warn("messages dropped because of a limit", "limit", t.Limit.String(), "most", t.Who,
			"subnet", s.limits.SubnetOf(t.At), "dropped", t.Dropped, "dropped_in_all", t.All,
			"setting", t.Limit.Setting()+": "+s.limits.Rate(t.Limit).String(),
			"remedy", "find the sender; if its traffic is legitimate, raise "+t.Limit.Setting())
	}
}

// watchClones raises an alarm if several machines share the client identifier of a decision. It skips clients
// whose identity includes the hardware address, because those machines are already distinguished.
func (s *Server) watchClones(d *dhcp4.Decision, q *dhcp4.Query, in *Datagram) {
	if d.Key == "" || d.Key.IsHardware() || d.Holder != d.Key {
		return
	}
	hw, cloned := q.Hardware(), false
	switch q.Type {
	case dhcp4.Discover, dhcp4.Request:
		cloned = s.clones.Note(d.Key, d.Path.Link, q.HType, hw, in.Heard)
	case dhcp4.Decline:
		cloned = s.clones.Declined(d.Key, d.Path.Link, in.Heard)
	}
	if cloned {
		s.reportClone(d.Key, in, slog.String("hardware", hex.EncodeToString(hw)),
			slog.String("link", d.Path.Link), slog.String("giaddr", q.GIAddr.String()))
	}
}

// watchClones6 is watchClones for DHCPv6. It distinguishes machines by their link-local addresses, which are
// unique on a link. Two network cards of one machine have separate IAs.
func (s *Server) watchClones6(d *dhcp6.Decision, q *dhcp6.Query, in *Datagram) {
	from := in.Ingress.Src.Addr()
	if n := len(q.Relays); n > 0 {
		from = q.Relays[n-1].Peer
	}
	if !from.IsLinkLocalUnicast() || d.ByHardware() {
		return
	}
	for i := range d.IAs {
		key, cloned := d.IAs[i].Key, false
		switch q.Type {
		case dhcp6.Solicit, dhcp6.Request:
			b := from.As16()
			cloned = s.clones.Note(key, d.Path.Link, 0, b[:], in.Heard)
		case dhcp6.Decline:
			cloned = s.clones.Declined(key, d.Path.Link, in.Heard)
		}
		if cloned {
			s.reportClone(key, in, slog.String("from", from.String()), slog.String("link", d.Path.Link))
			return
		}
	}
}

// reportClone counts a client identifier that several machines share, and warns at most once a minute.
func (s *Server) reportClone(client lease.Key, in *Datagram, where ...slog.Attr) {
	s.observer.Irregular(outcome.ClonedClient)
	level := slog.LevelDebug
	leftOut, due := s.warnings.Due(warnings.Cause{Trouble: "cloned client", Place: client.String()}, in.Heard)
	if due {
		level = slog.LevelWarn
	}
	where = append([]slog.Attr{
		slog.Uint64("left_out", leftOut), slog.String("client", client.String()),
	}, where...)
	s.log.LogAttrs(context.Background(), level, "several machines use the same client identifier: give each "+
		"its own, or set identity.match to distinct-by-mac",
		append(where, slog.String("interface", in.Ingress.Interface))...)
}
