package server

import (
	"slices"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/diag/lastseen"
	"port67/storage/lease"
)

// memorable reports whether an exchange that ended in o says something about a client. It does not if another
// exchange has the real outcome, or if the message is not a client's.
func memorable(o outcome.Outcome) bool {
	return o != outcome.HandledElsewhere && o != outcome.Duplicate && o != outcome.NotForServers
}

// remember4 records a parsed message as the last one of its client. A leasequery is about a client, but not
// from the client.
func (s *diagnosis) remember4(b *buffers4) {
	if s.seen != nil && memorable(b.outcome) && b.query.Type <= dhcp4.Inform {
		m := b.lastMessage(b.decision.Path.Link)
		s.seen.Record(lastseen.ClientOf4(&b.query), &m)
	}
}

// remember6 is remember4 for DHCPv6.
func (s *diagnosis) remember6(b *buffers6) {
	if s.seen != nil && memorable(b.outcome) {
		m := b.lastMessage(b.decision.Path.Link)
		m.Frame = b.in.Ingress.Hardware
		s.seen.Record(lastseen.ClientOf6(&b.query), &m)
	}
}

func (r *record) lastMessage(link string) lastseen.Message {
	in := &r.in.Ingress
	return lastseen.Message{
		Time: r.began, Outcome: r.outcome, Turn: r.turn.Why, Interface: in.Interface, Src: in.Src, Dst: in.Dst,
		Link: link, Leases: r.given, Payload: r.in.Payload,
	}
}

// given4 returns the address in a reply. told is the lease time, if the reply grants the address.
func given4(m *dhcp4.Message, told lease.Seconds) lastseen.Lease {
	switch {
	case !m.YIAddr.IsValid() || m.YIAddr.IsUnspecified():
		return lastseen.Lease{}
	case m.Type == dhcp4.OfferMsg:
		return lastseen.Lease{Addr: m.YIAddr}
	}
	return lastseen.Lease{Addr: m.YIAddr, Time: told}
}

// given6 returns the first addresses and prefixes that a reply offers or grants. It omits those that the
// client is about to leave, which have no preferred lifetime, if their IA has a replacement.
func given6(m *dhcp6.Message) (given [2]lastseen.Lease) {
	n := 0
	for i := range m.IAs {
		replaced := slices.ContainsFunc(m.IAs[i].Leases, func(l dhcp6.Lease) bool { return l.Preferred > 0 })
		for _, l := range m.IAs[i].Leases {
			if l.Valid == 0 || l.Preferred == 0 && replaced || n == len(given) {
				continue
			}
			given[n] = lastseen.Lease{Addr: l.Addr, Bits: l.Bits}
			if m.Type != dhcp6.Advertise {
				given[n].Time = lease.Seconds(l.Valid)
			}
			n++
		}
	}
	return given
}

func namesBootFile4(m *dhcp4.Message) bool {
	const bootFileName = 67 // RFC 2132 §9.5
	return m.File != "" ||
		slices.ContainsFunc(m.Options, func(o dhcp4.ReplyOption) bool { return o.Code == bootFileName })
}

func namesBootFile6(m *dhcp6.Message) bool {
	const bootFileURL = 59 // RFC 5970 §3.1
	return slices.ContainsFunc(m.Options, func(o dhcp6.Option) bool { return o.Code == bootFileURL })
}
