package server

import (
	"context"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/explain"
	"port67/storage"
)

// Explain6 is Explain4 for a DHCPv6 datagram.
func (s *Server) Explain6(ctx context.Context, in Datagram) *explain.OfIPv6 {
	x := &explain.OfIPv6{Explanation: explain.Explanation{Ingress: in.Ingress, Self: s.self}}
	in.Heard = s.clock.Now()
	b := &buffers6{record: record{in: in}}
	if x.Query, x.Err = wire6.Parse(in.Payload); x.Err != nil {
		x.Outcome = outcome.Malformed
		return x
	}
	b.query = x.Query
	x.Outcome, x.Err = s.double(&x.Explanation, exchangeOf6(s.cluster, &x.Query)).exchange6(ctx, b)
	x.Outcome, x.Turn = s.blameRecovery6(b, x.Outcome), b.turn
	if x.Decision = b.decision; x.Payload != nil {
		result := &x.Result
		if x.Command == nil {
			result = nil
		}
		x.Reply = dhcp6.MakeReply(&x.Decision, result).Message
	}
	s.reader.Read(func(v storage.View) { x.Look(v, dhcp6.Machine(&x.Query)) })
	return x
}

// Send6 implements Sender6: it records the reply.
func (r *dryRun) Send6(ctx context.Context, payload []byte, to dhcp.Dest) error {
	return r.Send4(ctx, payload, to)
}
