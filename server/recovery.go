package server

import (
	"slices"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/storage"
	"port67/storage/config"
)

// blameRecovery corrects the outcome of an exchange that found no address, if a pool for the client is closed
// by a recovery. Apply refuses such a client as if the pool were exhausted. delegates selects the kinds of
// pools that the client has asked for: false for addresses, and true for prefixes.
func (s *Server) blameRecovery(o outcome.Outcome, link string, classes []string, delegates ...bool,
) outcome.Outcome {
	if o != outcome.Exhausted && o != outcome.ExhaustedTold {
		return o
	}
	closed := false
	s.reader.Read(func(v storage.View) {
		l, ok := v.Config().Link(link)
		closed = ok && slices.ContainsFunc(l.Subnets, func(sub *config.CompiledSubnet) bool {
			return slices.Contains(delegates, sub.Delegates) && sub.Open(classes) &&
				slices.ContainsFunc(sub.Pools, func(p *config.CompiledPool) bool {
					return v.ClosedUntil(p) != 0 && p.Open(classes)
				})
		})
	})
	switch {
	case !closed:
		return o
	case o == outcome.Exhausted:
		return outcome.Recovering
	}
	return outcome.RecoveringTold
}

// blameRecovery4 is blameRecovery for a DHCPv4 exchange.
func (s *Server) blameRecovery4(b *buffers4, o outcome.Outcome) outcome.Outcome {
	return s.blameRecovery(o, b.decision.Path.Link, b.decision.Classes, false)
}

// blameRecovery6 is blameRecovery for a DHCPv6 exchange. It also corrects the reason for a missing prefix.
func (s *Server) blameRecovery6(b *buffers6, o outcome.Outcome) outcome.Outcome {
	q, d := &b.query, &b.decision
	b.noPrefix = s.blameRecovery(b.noPrefix, d.Path.Link, d.Classes, true)
	return s.blameRecovery(o, d.Path.Link, d.Classes, q.Has(dhcp6.IAPD), !q.Has(dhcp6.IANA))
}
