package server

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"port67/internal/ratelog"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/diag/explain"
)

// report4 counts the outcome of an exchange, and logs it at debug level. An outcome that needs an operator's
// attention is logged as a warning with a remedy, once a minute per cause.
func (s *Server) report4(b *buffers4) {
	q, in, o, now := &b.query, &b.in, b.outcome, s.clock.Now()
	took := now.Sub(b.began)
	s.observer.Ended(q.Type.Kind(), o, took)
	level, leftOut := s.levelOf(o, in.Ingress.Interface, q.GIAddr, now)
	ctx := context.Background()
	if !s.log.Enabled(ctx, level) {
		return
	}
	key, _ := q.ClientKey()
	attrs := []slog.Attr{
		slog.String("outcome", o.String()), slog.Int("type", int(q.Type)),
		slog.String("client", key.String()),
		slog.Uint64("xid", uint64(q.XID)), slog.Duration("took", took),
		slog.String("interface", in.Ingress.Interface), slog.String("src", in.Ingress.Src.String()),
		slog.String("giaddr", q.GIAddr.String()),
	}
	if b.err != nil {
		attrs = append(attrs, slog.String("error", b.err.Error()))
	}
	if level == slog.LevelWarn {
		attrs = append(attrs, warning(s.Explain4(ctx, *in), o)...)
		attrs = append(attrs, slog.Uint64("left_out", leftOut))
	}
	s.log.LogAttrs(ctx, level, "exchange", attrs...)
}

// levelOf returns the log level for outcome o of a message that arrived on iface through relay. If a warning
// is due, it also returns the number of warnings suppressed since the last one.
func (s *Server) levelOf(o outcome.Outcome, iface string, relay netip.Addr, now time.Time,
) (slog.Level, uint64) {
	if o.NeedsAttention() {
		place := iface + " " + relay.String()
		if leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: o.String(), Place: place}, now); due {
			return slog.LevelWarn, leftOut
		}
	}
	return slog.LevelDebug, 0
}

// report6 is report4 for DHCPv6.
func (s *Server) report6(b *buffers6) {
	q, in, o, now := &b.query, &b.in, b.outcome, s.clock.Now()
	took := now.Sub(b.began)
	s.observer.Ended(q.Type.Kind(), o, took)
	level, leftOut := s.levelOf(o, in.Ingress.Interface, q.Path(), now)
	ctx := context.Background()
	if !s.log.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{
		slog.String("outcome", o.String()), slog.String("type", q.Type.Word()),
		slog.String("client", dhcp6.Machine(q).String()), slog.Uint64("xid", uint64(q.XID)),
		slog.Duration("took", took), slog.String("interface", in.Ingress.Interface),
		slog.String("src", in.Ingress.Src.String()), slog.String("link", b.decision.Path.Link),
	}
	if len(q.Relays) > 0 {
		attrs = append(attrs, slog.String("link_address", q.Relays[len(q.Relays)-1].Link.String()))
	}
	if b.err != nil {
		attrs = append(attrs, slog.String("error", b.err.Error()))
	}
	if level == slog.LevelWarn {
		attrs = append(attrs, slog.String("why", o.Meaning()), slog.String("remedy", o.Remedy()),
			slog.Uint64("left_out", leftOut))
	}
	s.log.LogAttrs(ctx, level, "exchange", attrs...)
}

// warning returns the log attributes that explain outcome o, taken from x. If the dry run x ended in a
// different outcome, only its address and subnet are used.
func warning(x *explain.Explanation, o outcome.Outcome) []slog.Attr {
	var attrs []slog.Attr
	add := func(key, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(key, value))
		}
	}
	add("address", x.Asked())
	if sub := x.Trace.Subnet; sub != nil {
		add("subnet", sub.Prefix.String())
	}
	if x.Outcome != o {
		add("why", o.Meaning())
		add("remedy", o.Remedy())
		return attrs
	}
	add("why", x.Reason())
	add("remedy", x.Remedy())
	return attrs
}
