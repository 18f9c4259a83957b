package sim

import (
	"math/bits"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/server/answering"
)

// site is where devices are: the nodes' own link, or a link behind a relay agent.
type site struct {
	giaddr  netip.Addr // invalid on the LAN
	helpers []int      // nodes that the relay agent sends to
	prefix  netip.Prefix
	relays  int // through how many relay agents DHCPv6 comes from there
}

// nth returns the address i of the site's pool, or after it.
func (s *site) nth(i int) netip.Addr {
	b := s.prefix.Addr().As4()
	return netip.AddrFrom4([4]byte{b[0], b[1], byte(1 + i>>8), byte(i)})
}

// annex is a second subnet of the link, which a configuration may have or not.
func (s *site) annex() netip.Prefix {
	b := s.prefix.Addr().As4()
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{b[0], b[1] + 100, 0, 0}), 16)
}

// squatted says whether a machine that never asks uses the address.
func (c *cluster) squatted(a netip.Addr) bool {
	return slices.ContainsFunc(c.sites, func(s *site) bool {
		return s.prefix.Contains(a) && a.Less(s.nth(c.squatters)) ||
			s.prefix6().Contains(a) && a.Less(s.nth6(c.squatters6))
	})
}

// forever is a span that no world lasts.
const forever = 1 << 60

// phase is the state of a device (RFC 2131 figure 5).
type phase int

const (
	off phase = iota
	selecting
	requesting
	rebooting
	bound
	renewing
	rebinding
)

// actor is whatever is a client, of DHCPv4 or DHCPv6.
type actor struct {
	c      *cluster
	site   *site
	ppm    int64 // how much its clock runs fast
	absent bool  // for good
	phase  phase
	turn   int // counts changes: what was planned before does not happen
}

// later plans do unless the actor changes its mind before; span is in its own time.
func (a *actor) later(span time.Duration, do func()) {
	turn := a.turn
	a.c.w.after(scaled(span, -a.ppm), func() {
		if a.turn == turn {
			do()
		}
	})
}

func (a *actor) become(p phase) {
	a.phase = p
	a.turn++
}

// device is one DHCP client. Devices with the same identity are one client for DHCP.
type device struct {
	actor
	id  int
	hw  net.HardwareAddr
	cid []byte
	quirks
	booting bool // its firmware speaks, not its system
	mocked  bool // messages were sent in its name of which it knows nothing
	cloned  bool // another device shows the same identifier

	xid    [4]byte
	tries  int
	began  time.Duration
	sent   time.Duration
	addr   netip.Addr
	server netip.Addr
	t1, t2 time.Duration
	until  time.Duration
	// offered is when it took the OFFER that its REQUEST answers; 0: it invented one.
	offered time.Duration
	terms   uint64 // the oldest configuration that it was made an offer by in this exchange
}

// hardware is the hardware address of device i.
func hardware(i int) net.HardwareAddr { return net.HardwareAddr{2, 0x67, 0, 0, byte(i >> 8), byte(i)} }

// circuit is the circuit-id of the port that device i is at: two share one.
func circuit(i int) []byte { return []byte{'p', byte(i >> 9), byte(i >> 1)} }

// identity is who the device is for DHCP.
func (d *device) identity() string {
	if d.booting {
		return "c" + string(d.firmwareID())
	}
	if d.cid != nil && !d.bootp {
		return "c" + string(d.cid)
	}
	return "h" + string(d.hw)
}

// firmwareID is the identifier that the device's firmware shows.
func (d *device) firmwareID() []byte { return append([]byte{0, 'f'}, d.hw...) }

// isLike says whether the other device shows the same identifier, as cloned machines do.
func (d *device) isLike(other *device) bool {
	return d.cloned && other.cloned && string(d.cid) == string(other.cid)
}

// restart begins an exchange.
func (d *device) restart(p phase) {
	if d.absent {
		return
	}
	if p == selecting && d.firmware && !d.bootp {
		d.booting = d.c.w.oneIn(2)
	}
	if p == selecting && d.inventive && d.c.w.oneIn(2) {
		p = d.invent()
	}
	d.become(p)
	d.tries, d.began, d.offered, d.terms = 0, d.c.w.now, 0, 1<<63
	v := d.c.w.chance.Uint32() & 0x7fffffff
	d.xid = [4]byte{byte(v >> 24), byte(v >> 16), byte(v >> 8), byte(v)}
	if p == selecting && d.asksRapid() {
		d.c.judge.discovers(d)
	}
	d.transmit()
}

// transmit sends the message of the present phase and plans to do so again.
func (d *device) transmit() {
	m := d.message(dhcpv4.MessageTypeRequest)
	switch d.phase {
	case selecting:
		m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeDiscover))
		if d.asksRapid() {
			m.UpdateOption(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(80), nil))
		}
		if d.id%4 == 1 { // May it take a link-local address (RFC 2563)?
			m.UpdateOption(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(116), []byte{1}))
		}
		if d.addr.IsValid() && d.c.w.oneIn(2) {
			m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
		}
	case requesting:
		m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
		m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	case rebooting:
		m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
	case renewing, rebinding:
		m.ClientIPAddr = d.addr.AsSlice()
	default:
		return
	}
	if d.nameless(d.phase) {
		m.Options.Del(dhcpv4.OptionClientIdentifier)
	}
	if d.bootp {
		m.Options = dhcpv4.Options{}
	}
	d.tries++
	d.sent = d.c.w.now
	d.emit(m, d.phase == renewing)
	d.later(d.patience(), d.timeout)
}

// asksRapid says whether the device wants to be bound by its DISCOVER (RFC 4039).
func (d *device) asksRapid() bool { return d.id%3 == 0 }

// nameless says whether the device leaves out its identifier in the messages of a phase.
func (d *device) nameless(p phase) bool { return d.flickers && (p == selecting) == (d.id%2 == 0) }

// patience is how long to wait for an answer (RFC 2131 §4.1), or until the next state.
func (d *device) patience() time.Duration {
	wait := min(4*time.Second<<min(d.tries-1, 4), 64*time.Second) + d.c.w.between(-time.Second, time.Second)
	switch d.phase {
	case renewing:
		return max(time.Second, min(wait, d.t2-d.c.w.now))
	case rebinding:
		return max(time.Second, min(wait, d.until-d.c.w.now))
	}
	return wait
}

// timeout is what happens when nobody answers.
func (d *device) timeout() {
	now := d.c.w.now
	switch {
	case d.phase == requesting && d.tries >= 4:
		d.restart(selecting)
	case d.phase == rebooting && d.tries >= 2:
		d.restart(selecting)
	case d.phase == renewing && now >= d.t2:
		d.restart(rebinding)
	case (d.phase == renewing || d.phase == rebinding) && now >= d.until &&
		(!d.overstays || d.c.trustsRenewals() || d.c.w.oneIn(4)):
		d.restart(selecting)
	default:
		d.transmit()
	}
}

// message returns a message of the device.
func (d *device) message(t dhcpv4.MessageType) *dhcpv4.DHCPv4 {
	m, err := dhcpv4.New(
		dhcpv4.WithTransactionID(d.xid), dhcpv4.WithHwAddr(d.hw), dhcpv4.WithMessageType(t),
		dhcpv4.WithRequestedOptions(dhcpv4.OptionSubnetMask, dhcpv4.OptionRouter),
	)
	if err != nil {
		panic(err) // No input of ours can cause it.
	}
	m.NumSeconds = uint16(min((d.c.w.now-d.began)/time.Second, 0xffff))
	if d.swapped {
		m.NumSeconds = bits.ReverseBytes16(m.NumSeconds)
	}
	if d.booting {
		m.UpdateOption(dhcpv4.OptClientIdentifier(d.firmwareID()))
		m.UpdateOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00007:UNDI:003016"))
	} else if d.cid != nil {
		m.UpdateOption(dhcpv4.OptClientIdentifier(d.cid))
	}
	return m
}

// emit puts m on the wire: to its server alone, or to all that hear the link.
func (d *device) emit(m *dhcpv4.DHCPv4, unicast bool) {
	src := netip.AddrPortFrom(netip.IPv4Unspecified(), 68)
	if d.addr.IsValid() && !m.ClientIPAddr.IsUnspecified() {
		src = netip.AddrPortFrom(d.addr, 68)
	}
	d.c.w.note("d%-4d sends %s xid %x addr %v", d.id, m.MessageType(), d.xid, d.addr)
	if unicast {
		for _, n := range d.c.nodes {
			if n.addr == d.server {
				d.c.carry(n, m.ToBytes(), src, n.addr)
			}
		}
		return
	}
	if !d.site.giaddr.IsValid() {
		payload := m.ToBytes()
		for _, n := range d.c.nodes {
			d.c.carry(n, payload, src, netip.AddrFrom4([4]byte{255, 255, 255, 255}))
		}
		return
	}
	m.GatewayIPAddr, m.HopCount = d.site.giaddr.AsSlice(), 1
	m.UpdateOption(dhcpv4.OptRelayAgentInfo(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(1), circuit(d.id))))
	payload := m.ToBytes()
	for _, i := range d.site.helpers {
		n := d.c.nodes[i]
		d.c.carry(n, payload, netip.AddrPortFrom(d.site.giaddr, 67), n.addr)
	}
}

// carry brings a datagram to a node.
func (c *cluster) carry(n *node, payload []byte, src netip.AddrPort, dst netip.Addr) {
	c.net.pass(outside, n.index, func() {
		in := n.ingress()
		in.Src, in.Dst = src, dst
		n.hear(payload, in)
	})
}

// reachable says whether a node is there that hears the clients at s.
func (c *cluster) reachable(s *site) bool {
	up := func(i int) bool { return c.nodes[i].up }
	return !s.giaddr.IsValid() || slices.ContainsFunc(s.helpers, up)
}

// ingress is how messages come to the node.
func (n *node) ingress() answering.Ingress {
	return answering.Ingress{
		IfIndex: 3, Interface: "eth0", Local: n.addr, MTU: 1500,
		Prefixes:  []netip.Prefix{netip.PrefixFrom(n.addr, 16)},
		Prefixes6: []netip.Prefix{netip.PrefixFrom(n.addr6(), 64)},
	}
}

// addressee returns what a reply says, and the device with its hardware address; nil if there is something
// wrong with it.
func (c *cluster) addressee(n *node, payload []byte) (*dhcpv4.DHCPv4, *device) {
	m, err := dhcpv4.FromBytes(payload)
	if err != nil {
		c.judge.broken("model: a reply of %s that cannot be read: %v", n.id, err)
		return nil, nil
	}
	if m.TransactionID[0] == oddXID {
		return nil, nil
	}
	d, ok := c.byHW[string(m.ClientHWAddr)]
	if !ok {
		c.judge.broken("model: a reply of %s to nobody: %s", n.id, m.ClientHWAddr)
	}
	return m, d
}

// hear takes a reply.
func (d *device) hear(m *dhcpv4.DHCPv4) {
	if m.TransactionID != d.xid || d.phase == off || d.phase == bound {
		return
	}
	addr, _ := netip.AddrFromSlice(m.YourIPAddr.To4())
	server, _ := netip.AddrFromSlice(m.ServerIdentifier().To4())
	switch t := m.MessageType(); {
	case t == dhcpv4.MessageTypeOffer && addr.IsUnspecified(): // There is none for it. It goes on asking.
	case t == dhcpv4.MessageTypeOffer && d.phase == selecting:
		d.addr, d.server, d.tries, d.offered = addr, server, 0, d.c.w.now
		d.become(requesting)
		if d.c.collects == 0 {
			d.transmit()
		} else {
			d.later(d.c.w.between(0, d.c.collects), d.transmit)
		}
	case t == dhcpv4.MessageTypeAck && (d.phase != selecting || m.Options.Has(dhcpv4.GenericOptionCode(80))):
		d.take(addr, server, m)
	case t == dhcpv4.MessageTypeNone && d.bootp && d.phase == selecting:
		d.take(addr, server, m)
	case t == dhcpv4.MessageTypeNak && d.phase != selecting && !d.deaf:
		d.c.w.note("d%-4d is denied %v", d.id, d.addr)
		d.c.judge.gaveUp(d)
		d.addr = netip.Addr{}
		d.become(selecting)
		d.later(d.c.w.between(time.Second, 10*time.Second), func() { d.restart(selecting) })
	}
}

// take believes an ACK.
func (d *device) take(addr, server netip.Addr, m *dhcpv4.DHCPv4) {
	from := d.sent
	if d.hasty {
		from = d.c.w.now
	}
	// Truly longer than it counts, if its clock runs slow.
	span := func(told time.Duration) time.Duration { return scaled(told, -d.ppm) }
	told := m.IPAddressLeaseTime(0)
	if d.bootp {
		told = forever // It is told of no end.
	}
	d.addr, d.server = addr, server
	d.until = from + span(told)
	d.t1, d.t2 = from+span(m.IPAddressRenewalTime(told/2)), from+span(m.IPAddressRebindingTime(told/8*7))
	d.c.w.note("d%-4d has %v for %v from %v", d.id, addr, told, server)
	d.c.judge.held(d)
	d.become(bound)
	d.live()
}

// live is what a bound device does next.
func (d *device) live() {
	now := d.c.w.now
	if d.bootp { // It is off and on again without a word.
		d.later(d.c.w.between(time.Second, 10*time.Minute), func() { d.restart(selecting) })
		return
	}
	if d.restless && d.c.w.oneIn(2) { // It boots anew at once.
		d.later(d.c.w.between(0, time.Second), func() { d.restart(selecting) })
		return
	}
	switch n := d.c.w.chance.IntN(100); {
	case n < d.c.weights.renews:
		d.later(max(0, d.t1-now), func() { d.restart(renewing) })
	case n < d.c.weights.hurries:
		d.later(d.c.w.between(0, max(time.Second, d.t1-now)), func() { d.restart(renewing) })
	case n < d.c.weights.sleeps: // Switched off, and on again with its address in mind, in time or long after.
		d.become(off)
		d.later(d.c.w.between(0, 2*(d.until-now)+time.Second), func() { d.restart(rebooting) })
	case n < d.c.weights.forgets:
		d.become(off)
		d.later(d.c.w.between(0, d.until-now+time.Second), func() { d.restart(selecting) })
	case n < d.c.weights.leaves:
		d.later(d.c.w.between(0, max(time.Second, d.until-now)), d.release)
	case n < d.c.weights.declines:
		d.decline()
	case n < d.c.weights.moves:
		d.later(d.c.w.between(0, max(time.Second, d.until-now)), func() {
			d.site = d.c.sites[d.c.w.chance.IntN(len(d.c.sites))]
			d.restart([]phase{rebooting, selecting, rebinding}[d.c.w.chance.IntN(3)])
		})
	default: // Goes silent until its lease has ended, and is gone for long.
		d.become(off)
		d.later(d.c.w.between(time.Minute, 20*time.Minute), func() { d.restart(selecting) })
	}
}

// release gives the address back: it is not used any more from now on, however late the message.
func (d *device) release() {
	m := d.message(dhcpv4.MessageTypeRelease)
	m.ClientIPAddr = d.addr.AsSlice()
	m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	d.emit(m, true)
	if d.liar {
		d.restart(rebinding)
		return
	}
	d.c.judge.gaveUp(d)
	d.become(off)
	d.later(d.c.w.between(0, time.Minute), func() { d.restart(selecting) })
}

func (d *device) decline() {
	m := d.message(dhcpv4.MessageTypeDecline)
	m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
	m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	d.emit(m, false)
	if !d.liar {
		d.c.judge.gaveUp(d)
	}
	d.addr = netip.Addr{}
	d.become(off)
	d.later(d.c.w.between(10*time.Second, time.Minute), func() { d.restart(selecting) })
}

// forge sends a RELEASE or a DECLINE of the address of a device: in its name, of which it knows nothing, or
// in that of another.
func (d *device) forge() {
	if !d.addr.IsValid() || !d.server.IsValid() || d.c.trusting {
		return
	}
	if d.c.w.oneIn(2) {
		rogue := *d.c.devices[d.c.w.chance.IntN(len(d.c.devices))]
		rogue.addr, rogue.server, rogue.site = d.addr, d.server, d.site
		d = &rogue
	}
	t := dhcpv4.MessageTypeRelease
	if d.c.w.oneIn(4) {
		t = dhcpv4.MessageTypeDecline
	}
	m := d.message(t)
	m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	if t == dhcpv4.MessageTypeDecline {
		m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
		d.emit(m, false)
		return
	}
	m.ClientIPAddr = d.addr.AsSlice()
	d.emit(m, true)
}
