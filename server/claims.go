package server

import (
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/lease"
)

// claimName4 claims the DNS name of a client that has booted, if the exchange has ended in outcome o.
func (s *Server) claimName4(b *buffers4, o outcome.Outcome) {
	d := &b.decision
	granted := o == outcome.Acknowledged || o == outcome.Renewed || o == outcome.RenewedWithoutQuorum ||
		o == outcome.AnsweredByBOOTP
	if !granted || !d.Boots() || len(d.Config.NameDomains()) == 0 || b.query.Unnamed() {
		return
	}
	committed := &b.result
	if o == outcome.RenewedWithoutQuorum || d.Proposal.Command == nil {
		committed = &storage.Result{}
	}
	s.claimName(b.result.Lease.Addr, "", committed, false)
}

// claimNames6 is claimName4 for the addresses that reply m grants or confirms.
func (s *Server) claimNames6(b *buffers6, m *dhcp6.ReplyResult) {
	q := &b.query
	d := &b.decision
	if m.Type != dhcp6.Reply || !q.Boots() || len(d.Config.NameDomains()) == 0 || q.Unnamed() {
		return
	}
	claim := func(iaid uint32, leases []dhcp6.Lease) {
		for _, l := range leases[:min(len(leases), claimsPerIA)] {
			if l.Bits == 0 && (l.Valid > 0 || q.Type == dhcp6.Confirm) {
				s.claimName(l.Addr, lease.AddressesKey(iaid, q.ClientID), &b.result, len(leases) > 1)
			}
		}
	}
	for i := range m.IAs {
		claim(m.IAs[i].IAID, m.IAs[i].Leases)
	}
	if m.Outcome == outcome.Confirmed {
		for i := range q.IAs {
			claim(q.IAs[i].IAID, q.IAs[i].Leases)
		}
	}
}

// claimsPerIA is the maximum number of addresses of one IA that are examined. No client holds more on a link.
const claimsPerIA = 3

// claimName queues a claim for the lease of a, if its name is contested. Unless holder is empty, the lease
// must be that client's. r is the cluster's result, or the zero Result. If the client has several addresses,
// it has not returned to one that it has left. The reply has been sent, so it never waits for the name
// (design/dns.md#clients-that-return).
func (s *Server) claimName(a netip.Addr, holder lease.Key, r *storage.Result, several bool) {
	l, committed := committedLease(r, a)
	if committed && l.Start == l.Last {
		return // A new lease is the latest claim.
	}
	upper, anchored := s.time.Upper()
	var booted lease.Instant
	s.reader.Read(func(v storage.View) {
		if !committed {
			l, _ = v.Lease(a)
		}
		if (holder == "" || l.Client == holder) && !(several && l.Moved) && names.Contested(v, &l) {
			booted = dhcp.Present(v, upper, anchored)
		}
	})
	if booted != 0 {
		s.proposer.Extend(storage.Extend{Addr: a, Key: l.Client, Booted: max(booted, l.Last)})
	}
}

// committedLease returns the lease of a from r or its parts. This node's state may not have that lease yet.
func committedLease(r *storage.Result, a netip.Addr) (lease.Lease, bool) {
	for i := range r.Parts {
		if l, ok := committedLease(&r.Parts[i], a); ok {
			return l, true
		}
	}
	return r.Lease, r.Lease.Addr == a && r.Lease.Status == lease.Bound
}
