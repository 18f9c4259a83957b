package listen

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
)

// showHeard passes a datagram to the running captures. p keeps the message, so that the outcome can be added
// later.
func (l *Listener) showHeard(p *packet) {
	p.shown = nil
	if !l.opt.Tap.Open() {
		return
	}
	in := &p.in.Ingress
	p.shown = l.opt.Tap.Show(tap.Message{
		At: p.in.Heard, Interface: in.Interface, Src: in.Src, Dst: netip.AddrPortFrom(in.Dst, l.portFor(in.Dst)),
		Payload: p.in.Payload, Hardware: []byte(in.Hardware),
	})
}

// showOverheard captures the reply of another server. payload is the UDP payload of the IP packet.
func (l *Listener) showOverheard(iface string, packet, payload []byte) {
	if !l.opt.Tap.Open() {
		return
	}
	ports := packet[int(packet[0]&0xf)*4:]
	end := func(addr, port []byte) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(addr)), binary.BigEndian.Uint16(port))
	}
	l.opt.Tap.Show(tap.Message{
		At: time.Now(), Interface: iface, Payload: payload,
		Src: end(packet[12:16], ports), Dst: end(packet[16:20], ports[2:]),
	}).End("overheard", "The reply of another server.")
}

// showSent captures a reply just before it is sent, so that it precedes the client's next message.
func (l *Listener) showSent(payload []byte, to *dhcp.Dest) *tap.Message {
	if !l.opt.Tap.Open() {
		return nil
	}
	source := to.Source
	if to.Addr.Is6() && (to.Addr.IsLinkLocalUnicast() || !l.links.now().local[source]) {
		source = sourceFor(to)
	}
	m := tap.Message{
		At: time.Now(), Sent: true, Payload: payload,
		Src: netip.AddrPortFrom(source, l.portFor(to.Addr)), Dst: netip.AddrPortFrom(to.Addr, to.Port),
	}
	for _, out := range l.links.now().sorted { // A routed reply gets the interface of its source address.
		if out.index == to.IfIndex || to.IfIndex == 0 && out.has(source) {
			m.Interface = out.name
		}
		if out.index == to.IfIndex && to.Addr.Is6() {
			l.reading.Lock() // It guards senders.
			m.Hardware = []byte(l.senders6.hardware(out, to.Addr))
			l.reading.Unlock()
		}
	}
	return l.opt.Tap.Show(m)
}

// sourceFor returns the source address that the kernel selects for an IPv6 destination, or :: if it is
// unreachable.
func sourceFor(to *dhcp.Dest) netip.Addr {
	at := net.UDPAddr{IP: to.Addr.AsSlice(), Port: int(to.Port)}
	if to.Addr.IsLinkLocalUnicast() {
		at.Zone = strconv.Itoa(to.IfIndex)
	}
	conn, err := net.DialUDP("udp6", nil, &at)
	if err != nil {
		return netip.IPv6Unspecified()
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().WithZone("")
}

// has reports whether a is an address of the interface.
func (l *link) has(a netip.Addr) bool {
	is := func(p netip.Prefix) bool { return p.Addr() == a }
	return slices.ContainsFunc(l.prefixes, is) || slices.ContainsFunc(l.prefixes6, is)
}

// endExchange adds the outcome of an exchange to its captured message.
func endExchange(m *tap.Message, o outcome.Outcome) {
	if m != nil {
		m.End(o.String(), o.Meaning())
	}
}

// endSending adds the result of sending to a captured reply.
func endSending(m *tap.Message, err error) {
	switch {
	case m == nil:
	case err != nil:
		m.End("not_sent", err.Error())
	default:
		m.End("", "")
	}
}
