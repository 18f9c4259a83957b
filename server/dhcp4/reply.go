package dhcp4

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The sizes of a reply (RFC 2131 §2, RFC 2132 §9.10): the size that every client accepts, and Ethernet's MTU.
const (
	sizeMin = 576
	sizeMax = 1500
)

// The lengths of the sname and file fields, including the final NUL.
const (
	snameLen = 64
	fileLen  = 128
)

// Reply builds the message for the client from a decision and the cluster's result. If the client gets no
// message, Reply returns the reason.
//
// r is the committed Result of the Proposal, or the Result of the Answer if the log was not used. The address
// and lease time of an ACK come only from r. The reply is built in room and is valid until room is reused.
// Options follow the client's parameter request list (RFC 2132 §9.8). The client identifier is echoed
// (RFC 6842 §3), and the relay agent information is echoed unchanged as the last option (RFC 3046 §2.1,
// §2.2).
func Reply(d *Decision, r storage.Result, room *Scratch) (Message, outcome.Outcome) {
	m, why := d.reply(r, room)
	d.trace.replied(r, &m, why)
	return m, why
}

func (d *Decision) reply(r storage.Result, room *Scratch) (Message, outcome.Outcome) {
	switch {
	case d.mode == storage.BOOTP:
		return d.bootReply(r)
	case d.Reply == 0:
		return Message{}, 0
	case d.Answer.Instead != 0:
		return d.noAddress(), 0
	}
	if r.Refusal != storage.Granted {
		if why := d.denies(r); why != 0 {
			return Message{}, why
		}
		return d.nak(r), 0
	}
	a := r.Lease.Addr
	if d.query.Type == Inform && !a.IsValid() {
		a = d.place.subnet.Prefix.Addr() // V4-193: giaddr itself may be in no subnet.
	}
	g, ok := d.grant(a, r.AckedTime)
	if !ok {
		return Message{}, outcome.Reconfigured
	}
	g.now = max(d.now, r.Lease.Last)
	m := d.header(d.Reply)
	switch {
	case d.query.Type == Inform:
		m.CIAddr = d.query.CIAddr
		if d.named.IsValid() {
			m.GIAddr = netip.IPv4Unspecified() // V4-191
		} else {
			m.Flags |= BroadcastFlag
		}
	case d.mode == storage.Renewing || d.mode == storage.Rebinding:
		m.YIAddr, m.CIAddr = a, d.query.CIAddr
	default:
		m.YIAddr = a
	}
	d.boot(&m, g.Effective)
	m.broadcast(g.AlwaysBroadcast)
	d.layOut(&m, g.Layout)
	m.Options = d.options(&m, &g, room)
	return m, 0
}

// grant holds the effective settings for a client at the address that it gets.
type grant struct {
	*config.Effective
	subnet *config.CompiledSubnet
	// reservation is the client's reservation on its link, or nil.
	reservation *config.CompiledReservation
	// unwithheld holds the settings with those that a restore withholds, or is nil if it withholds none.
	unwithheld *config.Effective
	// told is the lease time; 0 in the answer to INFORM.
	told lease.Seconds
	now  lease.Instant // as in Decision, but no earlier than the committed result
}

// grant looks up the settings for the client at a. It returns false if a is no longer in any subnet.
func (d *Decision) grant(a netip.Addr, told lease.Seconds) (grant, bool) {
	s, ok := d.Config.SubnetOf(a)
	if !ok {
		return grant{}, false
	}
	g := grant{subnet: s, told: told}
	g.reservation, _ = d.reservation(s.Link)
	pool, _ := s.PoolOf(a)
	g.Effective = d.Config.EffectiveFor(s, pool, g.reservation, d.Classes)
	d.fill(&g, a)
	if d.Reply == OfferMsg && !d.Answer.Booked {
		left := d.Answer.Result.AckedTime
		if d.Answer.afterBOOTP {
			left = min(left, g.LeaseTimeAt(0, d.Answer.use))
		}
		g.told = g.offered(d.query.asked(), left, d.Answer.use)
	}
	d.trace.granted(&g, pool)
	return g, true
}

// offered returns the lease time to offer (V4-070 … V4-074). asked is the requested time, left is the
// remaining time of the client's lease, and use is the pool's utilization. left matters only if the lease's
// expiry is to be kept (V4-071).
func (g *grant) offered(asked, left lease.Seconds, use config.Permille) lease.Seconds {
	left = min(left, g.LeaseTimeAt(lease.Infinite, use))
	if g.KeepExpiry && asked == 0 && left >= storage.LeaseTimeMin {
		return left
	}
	return g.LeaseTimeAt(asked, use)
}

// header returns a message with the fields that every reply copies from the client's (V4-041 … V4-048).
func (s *Sender) header(kind MessageType) Message {
	q, none := s.query, netip.IPv4Unspecified()
	m := Message{
		Type: kind, HType: q.HType, HLen: q.HLen, XID: q.XID, Flags: q.Flags, CHAddr: q.CHAddr,
		CIAddr: none, YIAddr: none, SIAddr: none, GIAddr: q.GIAddr, ServerID: s.serverID,
		MaxSize: q.maxSize(s.ingress), NoOverload: q.boots(),
	}
	if sub := s.place.subnet; sub != nil && len(sub.Interfaces) > 0 {
		m.OnLink = slices.Contains(sub.Interfaces, s.ingress.Interface)
	}
	if s.relay != nil {
		m.ToRelaySource = s.relay.ReplyTo == config.RelaySource
		m.ToRelayPort = s.relay.ReplyPort == config.RelaySource
	}
	return m
}

// broadcast records whether the client needs broadcast replies (W-003). A relay agent learns that from the
// broadcast bit.
func (m *Message) broadcast(always bool) {
	if m.AlwaysBroadcast = always; always && !m.GIAddr.IsUnspecified() {
		m.Flags |= BroadcastFlag
	}
}

// nak returns a NAK (RFC 2131 §4.3.2, V4-053), which carries only the server, the reason and the client's
// identity. A relayed NAK has the broadcast bit set, because the client has no usable address (V4-027).
func (d *Decision) nak(r storage.Result) Message {
	m := d.header(NAK)
	m.ToCIAddr = d.behindRouter()
	m.toHolder = (d.mode == storage.Renewing || d.mode == storage.Rebinding) && !d.Proposal.Stranger
	if d.query.Relayed() {
		m.Flags |= BroadcastFlag
	}
	m.Options = []ReplyOption{
		{Code: opt4.MessageType, Data: []byte{byte(NAK)}},
		{Code: opt4.ServerID, Data: d.serverID.AsSlice()},
		{Code: opt4.Message, Rank: 1, Data: []byte(denial(r.Refusal))},
	}
	e := d.settings()
	d.layOut(&m, e.Layout)
	m.Options = d.echo(m.Options, &m, e.EchoClientID) // V4-054
	return m
}

// boot fills in the header fields for clients that boot over the network (V4-047, V4-049). Values that are
// too long are truncated; clients that read options get the full value in an option.
func (s *Sender) boot(m *Message, e *config.Effective) {
	if e.NextServer.Is4() {
		m.SIAddr = e.NextServer
	}
	m.SName, m.File = e.ServerName, e.BootFile
	if file, ok := e.Option(opt4.BootFile); ok && m.File == "" && s.query.boots() && len(file) < fileLen {
		m.File = string(file) // W-020: old boot ROMs do not read option 67.
	}
	m.SName = m.SName[:min(len(m.SName), snameLen-1)]
	m.File = m.File[:min(len(m.File), fileLen-1)]
}

// maxSize returns the largest datagram that the client accepts and that needs no fragmentation (V4-032,
// V4-033).
func (q *Query) maxSize(in *dhcp.Ingress) int {
	b, _ := q.Options.Get(opt4.MaxSize)
	if len(b) != 2 {
		return sizeMin
	}
	most := sizeMax
	if in.MTU > 0 {
		most = min(in.MTU, sizeMax)
	}
	return max(min(int(binary.BigEndian.Uint16(b)), most), sizeMin)
}

// layOut applies the layout settings: option overloading, and the minimum and maximum size. The minimum is
// capped by the client's stated maximum and by the interface's MTU (W-036, W-037).
func (s *Sender) layOut(m *Message, l config.EffectiveLayout) {
	m.NoOverload = m.NoOverload || !l.OptionOverload
	m.MaxSize = min(m.MaxSize, int(l.MaxReplySize))
	m.MinSize = int(l.MinReplySize)
	if b, _ := s.query.Options.Get(opt4.MaxSize); len(b) == 2 {
		m.MinSize = min(m.MinSize, m.MaxSize)
	}
	if mtu := s.ingress.MTU; mtu > 0 {
		m.MinSize = min(m.MinSize, max(mtu, sizeMin))
	}
}

// boots reports whether the client is network boot firmware, which reads sname and file and little else
// (V4-036).
func (q *Query) boots() bool { return q.vendor("PXEClient") || q.vendor("HTTPClient") }

// vendor reports whether the client's vendor class begins with prefix.
func (q *Query) vendor(prefix string) bool {
	b, _ := q.Options.Get(opt4.VendorClass)
	return bytes.HasPrefix(b, []byte(prefix))
}
