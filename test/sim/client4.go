package sim

import (
	"encoding/binary"
	"math/bits"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/server/dhcp"
	"port67/test/clients"
)

// site is a link with devices: the nodes' own link, or a link behind a relay agent.
type site struct {
	giaddr  netip.Addr // invalid on the LAN
	helpers []int      // nodes that the relay agent sends to
	prefix  netip.Prefix
	relays  int // the number of relay agents that DHCPv6 messages pass
}

// nth returns address i of the site's pool. It may lie after the end of the pool.
func (s *site) nth(i int) netip.Addr {
	b := s.prefix.Addr().As4()
	return netip.AddrFrom4([4]byte{b[0], b[1], byte(1 + i>>8), byte(i)})
}

// annex returns a second subnet of the link, which only some configurations have.
func (s *site) annex() netip.Prefix {
	b := s.prefix.Addr().As4()
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{b[0], b[1] + 100, 0, 0}), 16)
}

// squatted reports whether a machine without DHCP uses the address.
func (c *cluster) squatted(a netip.Addr) bool {
	return slices.ContainsFunc(c.sites, func(s *site) bool {
		return s.prefix.Contains(a) && a.Less(s.nth(c.squatters)) ||
			s.prefix6().Contains(a) && a.Less(s.nth6(c.squatters6))
	})
}

// forever is a duration that is longer than any world.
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

// actor is the common part of DHCPv4 and DHCPv6 clients.
type actor struct {
	c      *cluster
	site   *site
	ppm    int64 // the rate error of its clock; positive is fast
	absent bool  // it stays away permanently
	only   *node // the only node that its messages reach; nil if they reach all
	phase  phase
	turn   int // incremented at each change, which cancels the actions scheduled earlier
	tries  int // the messages of its exchange so far
	pacing clients.Pacing
}

// later schedules do, unless the actor changes its state first. span is measured by the actor's clock.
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
	// carried is set while the device is plugged into the port of its neighbours instead of its own.
	carried bool
	spare   bool // it has left its port to the other device there
	blank   bool // it sends a hardware address of zeros
	quirks
	booting bool // its firmware is running, not its operating system
	mocked  bool // forged messages were sent in its name
	cloned  bool // another device sends the same identifier

	xid    [4]byte
	began  time.Duration
	sent   time.Duration
	addr   netip.Addr
	server netip.Addr
	t1, t2 time.Duration
	until  time.Duration
	timers clients.Timers // of its last ACK
	// declined is the last address that it has declined, and declinedIn the exchange in which it got that.
	declined   netip.Addr
	declinedIn dhcpv4.TransactionID
	// offered is the time when it accepted the OFFER that its REQUEST answers, or 0 if it invented the offer.
	offered time.Duration
	terms   uint64 // the oldest configuration under which it got an offer in this exchange
}

// hardware returns the hardware address of device i.
func hardware(i int) net.HardwareAddr { return net.HardwareAddr{2, 0x67, 0, 0, byte(i >> 8), byte(i)} }

// circuit returns the circuit ID of the port of device i. Two devices share each port.
func circuit(i int) []byte { return []byte{'p', byte(i >> 9), byte(i >> 1)} }

// port returns the circuit ID of the port that the device is plugged into.
func (d *device) port() []byte {
	switch {
	case d.spare:
		return []byte{'s', byte(d.id >> 8), byte(d.id)}
	case d.carried:
		return circuit(d.id ^ 2)
	}
	return circuit(d.id)
}

// identity returns the DHCP identity of the device.
func (d *device) identity() string {
	if d.booting {
		return "c" + string(d.firmwareID())
	}
	if d.cid != nil && !d.bootp {
		return "c" + string(d.cid)
	}
	return "h" + string(d.hw)
}

// restart begins an exchange.
func (d *device) restart(p phase) {
	if d.absent {
		return
	}
	if p != renewing && p != rebinding && d.staysOff() {
		d.become(off)
		d.later(3*time.Second, func() { d.restart(p) })
		return
	}
	if p == rebooting && !d.addr.IsValid() {
		p = selecting
	}
	if p == selecting && d.firmware && !d.bootp {
		d.booting = d.c.w.oneIn(2)
	}
	if p == selecting && d.inventive && d.c.w.oneIn(2) {
		p = d.invent()
	}
	d.become(p)
	d.tries, d.began, d.offered, d.terms = 0, d.c.w.now, 0, 1<<63
	d.newXID()
	if p == selecting && d.asksRapid() {
		d.c.judge.discovers(d)
	}
	d.transmit()
}

func (d *device) newXID() { binary.BigEndian.PutUint32(d.xid[:], d.c.w.chance.Uint32()&0x7fffffff) }

// transmit sends the message of the current phase, and schedules its retransmission.
func (d *device) transmit() {
	m := d.message(dhcpv4.MessageTypeRequest)
	switch d.phase {
	case selecting:
		m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeDiscover))
		if d.asksRapid() {
			m.UpdateOption(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(80), nil))
		}
		if d.id%4 == 1 { // It asks whether it may use a link-local address (RFC 2563).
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
	if d.addWishes(m); d.nameless(d.phase) {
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

// asksRapid reports whether the device requests rapid commit (RFC 4039).
func (d *device) asksRapid() bool { return d.id%3 == 0 }

// nameless reports whether the device omits its identifier in the messages of a phase.
func (d *device) nameless(p phase) bool {
	if d.terse {
		return p == renewing || p == rebinding
	}
	return d.flickers && (p == selecting) == (d.id%2 == 0)
}

// patience returns the time to wait for an answer (RFC 2131 §4.1), or until the next state.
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

// timeout handles a missing answer.
func (d *device) timeout() {
	now := d.c.w.now
	switch {
	case d.phase == requesting && d.tries >= 4:
		d.restart(selecting)
	case d.phase == rebooting && d.tries >= 2:
		d.restart(selecting)
	case d.phase == renewing && now >= d.t2:
		d.restart(rebinding)
	case (d.phase == renewing || d.phase == rebinding) && now >= d.until && (!d.overstays || d.c.w.oneIn(4)):
		d.restart(selecting)
	default:
		d.transmit()
	}
}

// message returns a message of the device.
func (d *device) message(t dhcpv4.MessageType) *dhcpv4.DHCPv4 {
	m, err := dhcpv4.New(
		dhcpv4.WithTransactionID(d.xid), dhcpv4.WithHwAddr(d.chaddr()), dhcpv4.WithMessageType(t),
		dhcpv4.WithRequestedOptions(dhcpv4.OptionSubnetMask, dhcpv4.OptionRouter),
	)
	if err != nil {
		panic(err) // The simulator's inputs cannot cause this.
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

// emit sends m, either as a unicast to the device's server or to all nodes that serve the link.
func (d *device) emit(m *dhcpv4.DHCPv4, unicast bool) {
	src := netip.AddrPortFrom(netip.IPv4Unspecified(), 68)
	if d.addr.IsValid() && !m.ClientIPAddr.IsUnspecified() {
		src = netip.AddrPortFrom(d.addr, 68)
	}
	d.c.w.note("d%-4d sends %s xid %x addr %v", d.id, m.MessageType(), d.xid, d.addr)
	if unicast {
		for _, n := range d.c.nodes {
			if n.addr == d.server {
				d.carry(n, m.ToBytes(), src, n.addr)
			}
		}
		return
	}
	if !d.site.giaddr.IsValid() {
		payload := m.ToBytes()
		for _, n := range d.c.nodes {
			d.carry(n, payload, src, netip.AddrFrom4([4]byte{255, 255, 255, 255}))
		}
		return
	}
	m.GatewayIPAddr, m.HopCount = d.site.giaddr.AsSlice(), 1
	m.UpdateOption(d.relayInfo())
	payload := m.ToBytes()
	for _, i := range d.site.helpers {
		n := d.c.nodes[i]
		d.carry(n, payload, netip.AddrPortFrom(d.site.giaddr, 67), n.addr)
	}
}

// carry delivers a datagram to a node.
func (a *actor) carry(n *node, payload []byte, src netip.AddrPort, dst netip.Addr) {
	a.carryFrame(n, payload, src, dst, "")
}

// carryFrame is carry for a frame whose source address the node can see.
func (a *actor) carryFrame(n *node, payload []byte, src netip.AddrPort, dst netip.Addr, hardware string) {
	if a.only != nil && a.only != n {
		return
	}
	a.c.uses.asks(a, n)
	a.c.net.pass(outside, n.index, func() {
		in := n.ingress()
		in.Src, in.Dst, in.Hardware = src, dst, hardware
		n.hear(payload, in)
	})
}

// ingress returns the interface on which the node receives messages.
func (n *node) ingress() dhcp.Ingress {
	return dhcp.Ingress{
		IfIndex: 3, Interface: "eth0", Local: n.addr, MTU: 1500,
		Prefixes:  []netip.Prefix{netip.PrefixFrom(n.addr, 16)},
		Prefixes6: []netip.Prefix{netip.PrefixFrom(n.addr6(), 64)},
	}
}

// addressee parses a reply, and returns it with the device that has its hardware address. It returns nil if
// the reply is invalid.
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
		d, ok = c.blankWith(m.Options.Get(dhcpv4.OptionClientIdentifier))
	}
	if !ok {
		c.judge.broken("model: a reply of %s to nobody: %s", n.id, m.ClientHWAddr)
	}
	return m, c.onSharedCard(d, payload)
}

// hear handles a reply.
func (d *device) hear(m *dhcpv4.DHCPv4) {
	if m.TransactionID != d.xid || d.phase == off || d.phase == bound {
		return
	}
	addr, _ := netip.AddrFromSlice(m.YourIPAddr.To4())
	server, _ := netip.AddrFromSlice(m.ServerIdentifier().To4())
	switch t := m.MessageType(); {
	case t == dhcpv4.MessageTypeOffer && addr.IsUnspecified(): // No address is free. It keeps asking.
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
		d.c.uses.gaveUp(d)
		d.addr = netip.Addr{}
		d.become(selecting)
		d.later(d.c.w.between(time.Second, 10*time.Second), func() { d.restart(selecting) })
	}
}

// take accepts an ACK.
func (d *device) take(addr, server netip.Addr, m *dhcpv4.DHCPv4) {
	if d.findsClone(addr) {
		d.addr = addr
		d.server = server
		d.decline()
		return
	}
	from := d.sent
	if d.hasty {
		from = d.c.w.now
	}
	// If the device's clock runs slow, the true duration is longer than the lease time.
	span := func(told time.Duration) time.Duration { return scaled(told, -d.ppm) }
	told := m.IPAddressLeaseTime(0)
	if d.bootp {
		told = forever // The lease is infinite.
	}
	d.addr, d.server = addr, server
	d.timers = clients.TimersOf(m)
	d.until = from + span(told)
	d.t1, d.t2 = from+span(d.timers.T1), from+span(d.timers.T2)
	d.c.w.note("d%-4d has %v for %v from %v", d.id, addr, told, server)
	d.c.uses.held(d)
	d.become(bound)
	d.live()
}

// live schedules the next action of a bound device.
func (d *device) live() {
	now := d.c.w.now
	if d.bootp { // It is power-cycled without sending a message.
		d.later(d.c.w.between(time.Second, 10*time.Minute), func() { d.restart(selecting) })
		return
	}
	if d.fleeting() && !d.c.w.oneIn(4) {
		d.later(d.c.w.between(time.Second, 2*time.Second), d.release)
		return
	}
	if d.restless && d.c.w.oneIn(2) { // It reboots at once.
		d.later(d.c.w.between(0, time.Second), func() { d.restart(selecting) })
		return
	}
	switch n := d.c.w.chance.IntN(100); {
	case d.c.swaps && (n%4 == 0 || n >= d.c.weights.declines):
		d.later(d.c.w.between(0, max(time.Second, d.t1-now)), d.swap)
	case n < d.c.weights.renews:
		d.renewOnTime()
	case n < d.c.weights.hurries:
		d.later(d.c.w.between(0, max(time.Second, d.t1-now)), func() { d.restart(renewing) })
	case n < d.c.weights.sleeps: // It is switched off, and later boots with its old address, maybe expired.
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
			to := d.c.sites[d.c.w.chance.IntN(len(d.c.sites))]
			d.site, d.carried = to, to == d.site && !d.carried
			d.restart([]phase{rebooting, selecting, rebinding}[d.c.w.chance.IntN(3)])
		})
	default: // It stays silent until its lease has expired, and is away for a long time.
		d.become(off)
		d.later(d.c.w.between(time.Minute, 20*time.Minute), func() { d.restart(selecting) })
	}
}

// release sends a RELEASE. The device stops using the address at once, however late the message arrives.
func (d *device) release() {
	m := d.message(dhcpv4.MessageTypeRelease)
	m.ClientIPAddr = d.addr.AsSlice()
	m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	d.emit(m, true)
	if d.liar {
		d.restart(rebinding)
		return
	}
	d.c.uses.gaveUp(d)
	d.become(off)
	pause := time.Minute
	if d.fleeting() {
		pause = 100 * time.Millisecond // Its next request may overtake the RELEASE.
	}
	d.later(d.c.w.between(0, pause), func() { d.restart([]phase{rebooting, selecting}[d.c.w.chance.IntN(2)]) })
}

func (d *device) decline() {
	m := d.message(dhcpv4.MessageTypeDecline)
	m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))
	m.UpdateOption(dhcpv4.OptServerIdentifier(d.server.AsSlice()))
	d.emit(m, false)
	d.declined = d.addr
	d.declinedIn = d.xid
	if !d.liar {
		d.c.uses.gaveUp(d)
	}
	d.addr = netip.Addr{}
	d.become(off)
	d.later(d.c.w.between(10*time.Second, time.Minute), func() { d.restart(selecting) })
}

// forge sends a forged RELEASE or DECLINE for the address of a device, in the name of that device or of
// another device.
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
