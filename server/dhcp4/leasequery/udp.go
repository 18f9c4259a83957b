package leasequery

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

const (
	// relatedMax is the maximum number of a client's other addresses in one option.
	relatedMax = 63
	// foundMax is the maximum number of bound leases of one remote-id that are searched for the newest one.
	foundMax = 4096
	// The size limits of a reply, which are the same as for other replies (RFC 2132 §9.10).
	sizeMin = 576
	sizeMax = 1500
)

// defaultOptions lists the options, in addition to the client identifier, for a requester that sends no
// parameter request list (RFC 4388 §6.4.2). The client's other addresses are sent only on request.
var defaultOptions = []byte{opt4.LeaseTime, opt4.T1, opt4.T2, opt4.LastTransaction, opt4.RelayInfo}

// Answer returns the reply to the DHCPLEASEQUERY q and its destination. The destination is always port 67 at
// giaddr (RFC 4388 §6.4.3), so an attacker who forges a requester's query gets no answer.
//
//	not allowed, or no single key          no reply (LQ-001, LQ-002, LQ-007)
//	by address: in no subnet               DHCPLEASEUNKNOWN (LQ-003)
//	by address: no client may hold it      DHCPLEASEUNASSIGNED
//	by client or remote-id: none is held   DHCPLEASEUNKNOWN (LQ-004)
//	else                                   DHCPLEASEACTIVE, with the options of LQ-005
//
// Every node that receives the query answers it, because the requester chose the nodes and all answers are
// the same. A node whose copy of the state may be stale does not answer (LQ-011), because a wrong
// DHCPLEASEUNASSIGNED cuts a client off.
func Answer(view storage.View, q *dhcp4.Query, in *dhcp.Ingress, at Moment,
) (m dhcp4.Message, to dhcp.Dest, why outcome.Outcome) {
	c := view.Config()
	s, one := selectorOf(q)
	sid, named := identifier(in)
	switch {
	case !q.Relayed():
		return m, to, outcome.LeaseQueryNotRelayed
	case c == nil || !c.MayQueryLeases(q.GIAddr):
		return m, to, outcome.LeaseQueryNotAllowed
	case !one:
		return m, to, outcome.LeaseQueryUnclear
	case !named:
		return m, to, outcome.NoIdentifier
	case !at.Fresh:
		return m, to, outcome.OutOfTouch
	}
	found, ok := s.candidates(view, foundMax)
	if !ok {
		return m, to, outcome.LeaseQueryNotReady
	}
	f := latest(found, at)
	f.config = c
	m = header(q, sid)
	b := builder{report: &f}
	list, listed := q.Options.Get(opt4.ParameterList)
	if !listed || len(list) == 0 {
		list = defaultOptions
	}
	switch _, ours := c.SubnetOf(s.addr); {
	case f.active():
		m.Type, m.CIAddr = dhcp4.LeaseActive, f.Addr
	case s.addr.IsValid() && ours:
		m.Type, m.CIAddr = dhcp4.LeaseUnassigned, s.addr
	default:
		m.Type, m.CIAddr = dhcp4.LeaseUnknown, q.CIAddr
		m.HType, m.HLen, m.CHAddr = q.HType, q.HLen, q.CHAddr
	}
	b.put(opt4.MessageType, dhcp4.RankKeep, []byte{byte(m.Type)})
	b.put(opt4.ServerID, dhcp4.RankKeep, sid.AsSlice())
	if m.Type == dhcp4.LeaseActive { // The other types have no further options (RFC 4388 §6.4.2).
		b.client(&m)
		b.wanted(list)
	}
	if info, _ := q.Options.Get(opt4.RelayInfo); len(info) > 0 {
		b.put(opt4.RelayInfo, dhcp4.RankKeep, info) // LQ-006, unless the stored option was requested.
	}
	m.Options = b.list
	to = dhcp.Dest{Kind: dhcp.DestRouted, Addr: q.GIAddr, Port: dhcp4.ServerPort, Source: sid}
	return m, to, outcome.LeaseQueryAnswered
}

// header returns a reply to q without a type.
func header(q *dhcp4.Query, sid netip.Addr) dhcp4.Message {
	none := netip.IPv4Unspecified()
	size := sizeMin
	if b, _ := q.Options.Get(opt4.MaxSize); len(b) == 2 {
		size = min(max(int(binary.BigEndian.Uint16(b)), sizeMin), sizeMax)
	}
	return dhcp4.Message{
		XID: q.XID, Flags: q.Flags, CIAddr: none, YIAddr: none, SIAddr: none, GIAddr: q.GIAddr, ServerID: sid,
		MaxSize: size, NoOverload: true,
	}
}

// latest returns the active lease whose client was seen most recently, with the other active leases as
// related (RFC 4388 §6.4.1). If no lease is active, it returns the most recently used lease, or an empty
// fact.
func latest(found []lease.Lease, at Moment) leaseReport {
	slices.SortStableFunc(found, func(a, b lease.Lease) int { return cmp.Compare(b.Last, a.Last) })
	var best leaseReport
	for i := range found {
		f := leaseReport{Lease: found[i], at: at, known: true}
		switch {
		case !best.known || f.active() && !best.active():
			best = f
		case f.active() && len(best.related) < relatedMax:
			best.related = append(best.related, f.Addr)
		}
	}
	best.at = at
	return best
}
