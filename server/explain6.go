package server

import (
	"context"
	"log/slog"

	"port67/server/answering"
	"port67/server/dhcp6"
	"port67/server/explanation"
	"port67/server/outcome"
	"port67/server/wire6"
	"port67/storage"
)

// Explain6 is Explain4 for a DHCPv6 datagram.
func (s *Server) Explain6(ctx context.Context, in Datagram) *explanation.OfIPv6 {
	x := &explanation.OfIPv6{Explanation: explanation.Explanation{Ingress: in.Ingress, Self: s.self}}
	in.Heard = s.clock.Now()
	b := &buffers6{in: in}
	if x.Query, x.Err = wire6.Parse(in.Payload); x.Err != nil {
		x.Outcome = outcome.Malformed
		return x
	}
	b.query = x.Query
	r := &dryRun{clock: s.clock, reader: s.reader, x: &x.Explanation}
	double := New(Options{
		Self: s.self, Cluster: s.cluster, Reader: s.reader, Proposer: r, Timekeeper: s.time, Notifier: r,
		Sender: r, Sender6: r, Observer: r, Clock: r, Logger: slog.New(slog.DiscardHandler),
		MessagesMax: 1, WatchedMax: 1, // Tables for many messages would take most of the time.
	})
	double.classes, double.offers = s.classes, s.offers.Copy()
	key := dhcp6.Machine(&x.Query)
	double.peers = s.peers.Copy(answering.ExchangeOf(s.cluster, key, x.Query.Type.Kind(), x.Query.XID,
		x.Query.Path()), r)
	x.Outcome, x.Err = double.exchange6(ctx, b)
	x.Outcome = s.blameRecovery6(b, x.Outcome)
	if x.Decision = b.decision; x.Payload != nil {
		result := &x.Result
		if x.Command == nil {
			result = nil
		}
		x.Reply = dhcp6.MakeReply(&x.Decision, result).Message
	}
	s.reader.Read(func(v storage.View) { x.Look(v, key) })
	return x
}

// Send6 implements Sender6: it records the reply.
func (r *dryRun) Send6(ctx context.Context, payload []byte, to answering.Dest) error {
	return r.Send4(ctx, payload, to)
}
