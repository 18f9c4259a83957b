package sim

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/storage/lease"
	"port67/test/clients"
)

// machine is one network card of a DHCPv6 host or router. It requests leases in identity associations (IA),
// each of which is a client.
type machine struct {
	actor
	id      int
	hw      net.HardwareAddr
	local   netip.Addr  // its link-local address, to which answers are sent
	duid    dhcpv6.DUID // of the system that runs
	own     dhcpv6.DUID // of its first system
	ias     []*ia
	host    *machine // the machine whose card it sends from; nil if it has its own
	booting bool     // its firmware is running
	quirks6

	xid    dhcpv6.TransactionID // begins with the type of the message, for the judge
	began  time.Duration
	asked  time.Duration // when it sent its last message
	server dhcpv6.DUID
	t1, t2 time.Duration
	// renewedIn is the number of restores before its last renewal or rebinding, other than at a boot.
	renewedIn int
}

// quirks6 are a machine's deviations from RFC 9915, and its choices where the RFC allows several.
type quirks6 struct {
	renumbers  bool // its firmware uses a new IAID at each start
	reinstalls bool // starts systems that have different DUIDs
	netboots   bool // sometimes starts firmware that says so
	overstays  bool // keeps renewing a lease that has expired
	rapid      bool // requests rapid commit
	hidden     bool // its link-local address is not derived from its hardware address
	mute       bool // starts again without a DECLINE if its address is in use
	muddled    bool // names its prefix with another length when it renews
	switched   bool // is behind a switch that reports the port, but does not route (RFC 6221)
	wishes     int  // the prefix length hint of a router; 0 for none
}

// ia is an identity association, with its leases and its offers.
type ia struct {
	m       *machine
	iaid    [4]byte
	router  bool // it requests prefixes instead of addresses
	has     []heldLease
	offered []netip.Prefix
	last    netip.Prefix // its last lease
}

// heldLease is a delegated prefix, or an address as a prefix of 128 bits, with the time for which an IA may
// use it.
type heldLease struct {
	unit  netip.Prefix
	until time.Duration
}

// key returns the product's client key for the IA.
func (a *ia) key() lease.Key {
	number := uint32(a.iaid[0])<<24 | uint32(a.iaid[1])<<16 | uint32(a.iaid[2])<<8 | uint32(a.iaid[3])
	if a.router {
		return lease.PrefixesKey(number, a.m.duid.ToBytes())
	}
	return lease.AddressesKey(number, a.m.duid.ToBytes())
}

// forget drops all leases of the IA.
func (a *ia) forget() {
	a.m.c.uses.gaveUp6(a, netip.Prefix{})
	a.has = nil
}

// hasLease reports whether the machine has any lease.
func (m *machine) hasLease() bool {
	return slices.ContainsFunc(m.ias, func(a *ia) bool { return len(a.has) > 0 })
}

// hasPrefix reports whether the machine has a delegated prefix.
func (m *machine) hasPrefix() bool {
	return slices.ContainsFunc(m.ias, func(a *ia) bool { return len(a.has) > 0 && a.router })
}

// restart begins an exchange.
func (m *machine) restart(p phase) {
	if m.absent {
		return
	}
	for _, a := range m.ias {
		if !m.overstays {
			a.has = slices.DeleteFunc(a.has, func(h heldLease) bool { return h.until <= m.c.w.now })
		}
	}
	if p != selecting && p != requesting && !m.hasLease() {
		p = selecting
	}
	if p == selecting {
		for _, a := range m.ias {
			a.has = nil
		}
		if !m.plain() {
			m.nextSystem()
		}
	}
	m.begin(p)
}

// begin sends the first message of a phase.
func (m *machine) begin(p phase) {
	m.become(p)
	m.tries, m.began = 0, m.c.w.now
	v := m.c.w.chance.Uint32()
	m.xid = dhcpv6.TransactionID{byte(m.messageType()), byte(v >> 8), byte(v)}
	m.transmit()
}

// types6 is the type of the message in each phase.
var types6 = map[phase]dhcpv6.MessageType{
	selecting: dhcpv6.MessageTypeSolicit, requesting: dhcpv6.MessageTypeRequest,
	rebooting: dhcpv6.MessageTypeConfirm, renewing: dhcpv6.MessageTypeRenew,
	rebinding: dhcpv6.MessageTypeRebind,
}

// messageType returns the type of the message in the current phase. A router that boots sends a REBIND,
// because a CONFIRM is only for addresses (RFC 9915 §18.2.12).
func (m *machine) messageType() dhcpv6.MessageType {
	if m.phase == rebooting && m.hasPrefix() {
		return dhcpv6.MessageTypeRebind
	}
	return types6[m.phase]
}

// transmit sends the message of the current phase, and schedules its retransmission.
func (m *machine) transmit() {
	out := m.message(dhcpv6.MessageType(m.xid[0]))
	for _, a := range m.ias {
		switch m.phase {
		case selecting:
			switch {
			case a.last.IsValid() && m.c.w.oneIn(2):
				out.AddOption(a.option(a.last))
			case a.router && m.c.w.oneIn(4): // It names a prefix that it once had, or got from another server.
				out.AddOption(a.option(m.c.somePrefix(m.site)))
			case a.router && m.wishes > 0:
				out.AddOption(a.option(netip.PrefixFrom(netip.IPv6Unspecified(), m.wishes)))
			default:
				out.AddOption(a.option())
			}
		case requesting:
			out.AddOption(a.option(a.offered...))
		default:
			if out.MessageType != dhcpv6.MessageTypeConfirm || !a.router {
				out.AddOption(a.option(a.remembered()...))
			}
		}
	}
	if m.phase == selecting && m.rapid {
		out.AddOption(&dhcpv6.OptionGeneric{OptionCode: dhcpv6.OptionRapidCommit})
	}
	if m.phase == renewing || m.phase == rebinding {
		m.renewedIn = m.c.restores
	}
	m.tries++
	m.asked = m.c.w.now
	m.emit(out)
	m.later(m.patience(), m.timeout)
}

// patience returns the time to wait for an answer (RFC 9915 §15), or until the next phase.
func (m *machine) patience() time.Duration {
	wait := min(time.Second<<min(m.tries-1, 6), 64*time.Second) + m.c.w.between(0, 200*time.Millisecond)
	if m.phase == renewing {
		return max(time.Second, min(wait, m.t2-m.c.w.now))
	}
	return wait
}

// timeout handles a missing answer.
func (m *machine) timeout() {
	now := m.c.w.now
	switch {
	case m.phase == requesting && m.tries >= 5:
		m.restart(selecting)
	case m.phase == rebooting && now-m.began >= 11*time.Second: // It keeps its leases (RFC 9915 §18.2.3).
		m.live()
	case m.phase == renewing && now >= m.t2:
		m.restart(rebinding)
	case m.phase == rebinding && now >= m.until() && (!m.overstays || m.c.w.oneIn(4)):
		m.restart(selecting)
	default:
		m.transmit()
	}
}

// until returns the time when the machine's last lease ends.
func (m *machine) until() (last time.Duration) {
	for _, a := range m.ias {
		for _, h := range a.has {
			last = max(last, h.until)
		}
	}
	return last
}

// message returns a message of the machine.
func (m *machine) message(t dhcpv6.MessageType) *dhcpv6.Message {
	out := clients.NewMessage6(t, m.xid, m.duid, m.server)
	out.AddOption(dhcpv6.OptElapsedTime(min(m.c.w.now-m.began, 600*time.Second)))
	if m.booting {
		out.AddOption(dhcpv6.OptClientArchType(iana.EFI_X86_64))
	}
	return out
}

// units returns the addresses or prefixes of the IA.
func (a *ia) units() (out []netip.Prefix) {
	for _, h := range a.has {
		out = append(out, h.unit)
	}
	return out
}

// remembered returns the units that the IA believes it has. Some routers repeat their hint next to them.
func (a *ia) remembered() []netip.Prefix {
	out := a.units()
	if a.router && a.m.muddled {
		for i := range out {
			out[i] = netip.PrefixFrom(out[i].Addr(), out[i].Bits()+a.m.c.w.chance.IntN(5)-2)
		}
	}
	if a.router && a.m.wishes > 0 && a.m.id%2 == 0 {
		out = append(out, netip.PrefixFrom(netip.IPv6Unspecified(), a.m.wishes))
	}
	return out
}

// option returns the IA as an option that names units.
func (a *ia) option(units ...netip.Prefix) dhcpv6.Option {
	return clients.OptionIA(a.router, a.iaid, units...)
}

// emit sends a message to all nodes that serve the link. The message passes the machine's switch, if any, and
// then the relay agents of the link.
func (m *machine) emit(out *dhcpv6.Message) {
	m.c.w.note("m%-4d sends %s xid %x", m.id, out.Type(), out.TransactionID)
	var wrapped dhcpv6.DHCPv6 = out
	from, hops := m.local, 0
	relay := func(link, address netip.Addr) {
		r := &dhcpv6.RelayMessage{
			MessageType: dhcpv6.MessageTypeRelayForward, HopCount: uint8(hops), LinkAddr: link.AsSlice(),
			PeerAddr: from.AsSlice(),
		}
		if hops == 0 {
			r.AddOption(dhcpv6.OptInterfaceID(m.port()))
			if m.relayShows() {
				r.AddOption(dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, m.hw))
			}
		}
		r.AddOption(dhcpv6.OptRelayMessage(wrapped))
		wrapped, from, hops = r, address, hops+1
	}
	if m.switched {
		relay(netip.IPv6Unspecified(), netip.AddrFrom16([16]byte{0xfe, 0x80, 15: 1}))
	}
	if !m.site.giaddr.IsValid() {
		payload := wrapped.ToBytes()
		for _, n := range m.c.nodes {
			m.carryFrame(n, payload, netip.AddrPortFrom(from, 546), netip.MustParseAddr("ff02::1:2"), m.frame())
		}
		return
	}
	link := m.site.prefix6().Addr().Next()
	for range m.site.relays {
		relay(link, m.site.prefix6().Addr().Next())
		link = netip.IPv6Unspecified()
	}
	payload := wrapped.ToBytes()
	for _, i := range m.site.helpers {
		m.carry(m.c.nodes[i], payload, netip.AddrPortFrom(from, 547), m.c.nodes[i].addr6())
	}
}

// relayed reports whether a relay agent or a switch forwards the machine's messages.
func (m *machine) relayed() bool { return m.site.giaddr.IsValid() || m.switched }

// relayShows reports whether the nearest relay agent sends the machine's hardware address (RFC 6939).
func (m *machine) relayShows() bool { return m.relayed() && (m.id%3 == 0 || m.host != nil) }

// shown returns the hardware address that a node can see for the machine.
func (m *machine) shown() string {
	if m.hidden && !m.relayShows() && m.host == nil {
		return ""
	}
	return string(m.hw)
}

// hear handles an answer.
func (m *machine) hear(r *dhcpv6.Message) {
	if r.TransactionID != m.xid || m.phase == off || m.phase == bound {
		return
	}
	answers := clients.IAsOf(r)
	switch {
	case r.MessageType == dhcpv6.MessageTypeAdvertise && m.phase == selecting:
		some := false
		for _, t := range answers {
			if a := m.ia(&t); a != nil {
				a.offered = t.Granted()
				some = some || len(a.offered) > 0
			}
		}
		if some { // Otherwise it keeps soliciting (RFC 9915 §18.2.9).
			m.server = r.Options.ServerID()
			m.restart(requesting)
		}
	case r.MessageType != dhcpv6.MessageTypeReply:
	case dhcpv6.MessageType(m.xid[0]) != dhcpv6.MessageTypeConfirm:
		m.take(r.Options.ServerID(), answers)
	case r.Options.Status() != nil && r.Options.Status().StatusCode == iana.StatusNotOnLink:
		for _, a := range m.ias {
			a.forget()
		}
		m.restart(selecting)
	default:
		m.live()
	}
}

// ia returns the machine's IA that t refers to, or nil if the machine no longer has that IAID.
func (m *machine) ia(t *clients.IA) *ia {
	for _, a := range m.ias {
		if a.router == t.Router && a.iaid == t.ID {
			return a
		}
	}
	return nil
}

// take accepts a REPLY. Lifetimes start when the REPLY arrives.
func (m *machine) take(server dhcpv6.DUID, answers []clients.IA) {
	now := m.c.w.now
	span := func(told time.Duration) time.Duration { return scaled(told, -m.ppm) }
	m.server, m.t1, m.t2 = server, forever, forever
	taken := false
	for _, t := range answers {
		a := m.ia(&t)
		if a == nil {
			continue
		}
		if t.Status == iana.StatusNoBinding {
			a.forget()
		}
		if m.phase == requesting && len(a.offered) > 0 && !slices.Equal(a.offered, t.Granted()) {
			m.c.judge.snubs++
			if len(t.Granted()) == 0 {
				m.c.judge.rebuffs++
			}
			m.c.w.note("m%-4d was offered %v and gets %v", m.id, a.offered, t.Granted())
		}
		for _, l := range t.Leases {
			a.has = slices.DeleteFunc(a.has, func(h heldLease) bool { return h.unit == l.Unit })
			if l.Valid == 0 {
				m.c.uses.gaveUp6(a, l.Unit)
				continue
			}
			h := heldLease{l.Unit, now + span(l.Valid)}
			if m.c.squatted(l.Unit.Addr()) {
				m.c.w.note("m%-4d finds %v in use", m.id, l.Unit)
				a.has, taken = append(a.has, h), true
				continue
			}
			a.has, a.last = append(a.has, h), l.Unit
			m.c.w.note("m%-4d has %v for %v", m.id, l.Unit, l.Valid)
			m.t1, m.t2 = min(m.t1, now+span(t.T1)), min(m.t2, now+span(t.T2))
			m.c.uses.held6(a, h)
		}
	}
	if taken {
		m.giveBack(dhcpv6.MessageTypeDecline)
		return
	}
	if !m.hasLease() {
		m.become(off)
		m.later(m.c.w.between(time.Second, 10*time.Second), func() { m.restart(selecting) })
		return
	}
	m.live()
}

// live schedules the next action of a machine that has all its leases.
func (m *machine) live() {
	m.become(bound)
	now, until, w := m.c.w.now, m.until(), m.c.w
	switch n := w.chance.IntN(100); {
	case n < m.c.weights.renews:
		m.renewOnTime()
	case n < m.c.weights.hurries:
		m.later(w.between(0, max(time.Second, m.t1-now)), func() { m.restart(renewing) })
	case n < m.c.weights.sleeps: // It is switched off, and later boots again, in time or much too late.
		m.become(off)
		m.later(w.between(0, 2*(until-now)+time.Second), func() { m.restart(rebooting) })
	case n < m.c.weights.forgets:
		m.become(off)
		m.later(w.between(0, until-now+time.Second), func() { m.restart(selecting) })
	case n < m.c.weights.leaves:
		m.later(w.between(0, max(time.Second, until-now)), func() { m.giveBack(dhcpv6.MessageTypeRelease) })
	case n < m.c.weights.declines:
		m.giveBack(dhcpv6.MessageTypeDecline)
	case n < m.c.weights.moves:
		m.later(w.between(0, max(time.Second, until-now)), func() {
			m.site = m.c.sites[w.chance.IntN(len(m.c.sites))]
			m.restart([]phase{rebooting, selecting, rebinding}[w.chance.IntN(3)])
		})
	default: // It stays silent until all its leases have expired, and is away for a long time.
		m.become(off)
		m.later(w.between(time.Minute, 20*time.Minute), func() { m.restart(selecting) })
	}
}

// giveBack sends a RELEASE or a DECLINE for all leases of the machine. The machine stops using them at once,
// however late the message arrives. A router keeps its prefix after a DECLINE.
func (m *machine) giveBack(t dhcpv6.MessageType) {
	m.xid[0] = byte(t)
	out := m.message(t)
	for _, a := range m.ias {
		if len(a.has) > 0 {
			out.AddOption(a.option(a.units()...))
			a.forget()
		}
	}
	m.become(off)
	if t != dhcpv6.MessageTypeDecline || !m.mute {
		m.emit(out)
	}
	m.later(m.c.w.between(0, time.Minute), func() { m.restart(selecting) })
}

// prefix6 returns the IPv6 subnet of the site.
func (s *site) prefix6() netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 0, s.prefix.Addr().As4()[1]}), 64)
}

// area6 returns the range from which prefixes are delegated on this link or, after an edit, on another link.
func (s *site) area6() netip.Prefix {
	b := s.prefix6().Addr().As16()
	b[4] = 0x10
	return netip.PrefixFrom(netip.AddrFrom16(b), 56)
}

// nth6 returns address i of the range that the site's pools are taken from.
func (s *site) nth6(i int) netip.Addr {
	b := s.prefix6().Addr().As16()
	b[14], b[15] = 0x10, byte(i)
	return netip.AddrFrom16(b)
}

// addr6 returns the node's own address on the LAN.
func (n *node) addr6() netip.Addr {
	b := n.c.sites[0].prefix6().Addr().As16()
	b[15] = byte(n.index + 2)
	return netip.AddrFrom16(b)
}

// addressee6 parses an answer, and returns it with its recipient: the machine with the address to, or the
// machine to which the last relay agent forwards it. It returns nil if the answer is invalid.
func (c *cluster) addressee6(n *node, payload []byte, to netip.Addr) (*dhcpv6.Message, *machine) {
	r, err := dhcpv6.FromBytes(payload)
	for err == nil && r.IsRelay() {
		relay := r.(*dhcpv6.RelayMessage)
		to, _ = netip.AddrFromSlice(relay.PeerAddr)
		if r = relay.Options.RelayMessage(); r == nil {
			break
		}
	}
	m, ok := r.(*dhcpv6.Message)
	if err != nil || !ok {
		c.judge.broken("model: an answer of %s that cannot be read: %v", n.id, err)
		return nil, nil
	}
	for _, other := range c.machines {
		if other.local == to {
			return m, other
		}
	}
	c.judge.broken("model: an answer of %s to nobody: %v", n.id, to)
	return nil, nil
}
