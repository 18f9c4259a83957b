package listen

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp4"
	"port67/server/listen/routes"
)

const (
	etherTypeARP = 0x0806
	arpLen       = 28 // length of an ARP packet for IPv4 over Ethernet (RFC 826)
	arpRequest   = 1

	echoRequest = 8 // RFC 792
	echoReply   = 0
	echoLen     = 16
	icmpFilter  = 1 // ICMP_FILTER of linux/icmp.h

	lateMax = 10_000 // about the number of packets in a full receive buffer

	// The rate and burst of brief pings to hosts on this node's links. Each ping occupies an entry of the
	// kernel's neighbour table for up to 53 s, so these pings take at most 468 of the default 1,024 entries.
	neighboursPerSecond = 4
	neighboursBurst     = 256
)

// Probe checks whether the targets are in use, with ARP and ICMP echo as each target specifies. It waits for
// answers up to the longest timeout among the targets (server.Prober). Each call opens and closes its own
// sockets, so ARP and ICMP traffic costs nothing between probes. ARP reaches only the links of served
// interfaces.
//
// On such a link, a brief ping begins with one ARP request, and is sent only if that request is answered. The
// kernel would ask three times, and would keep a neighbour entry for every new client.
func (l *Listener) Probe(ctx context.Context, targets []dhcp4.Probe) ([]server.ProbeAnswer, error) {
	return l.probe(ctx, targets, nil)
}

// probe is like Probe, but sends the ARP request for an address in hosts only to that hardware address.
func (l *Listener) probe(ctx context.Context, targets []dhcp4.Probe, hosts map[netip.Addr]net.HardwareAddr,
) ([]server.ProbeAnswer, error) {
	waiter, err := newWaiter()
	if err != nil {
		return nil, wrapError("probes", err)
	}
	p := prober{
		waiter:   waiter,
		listener: l,
		links:    l.links.now(),
		targets:  targets,
		on:       make([]*link, len(targets)),
		answers:  make([]server.ProbeAnswer, len(targets)),
		hosts:    hosts,
		byAddr:   make(map[netip.Addr]int, len(targets)),
		arp:      -1,
		icmp:     -1,
		id:       rand.Uint32(),
		token:    rand.Uint64(),
	}
	defer func() { go p.close() }() // Linux needs milliseconds to close a packet socket.
	var millis uint32
	var errs error
	for i, t := range targets {
		p.byAddr[t.Addr] = i
		millis = max(millis, t.Millis)
		if err := p.send(i, t); err != nil && errs == nil {
			errs = err
		}
	}
	p.hear(ctx, time.Now().Add(time.Duration(millis)*time.Millisecond))
	return p.answers, errs
}

// prober holds the state of one call of Probe. It belongs to one goroutine.
type prober struct {
	listener  *Listener
	links     *table
	waiter    waiter // watches the sockets
	arp, icmp int    // sockets; -1 if none is open
	id        uint32
	token     uint64 // returned in each echo reply, so that unsolicited replies are ignored
	targets   []dhcp4.Probe
	answers   []server.ProbeAnswer
	on        []*link // the link on which each target was probed with ARP, or nil
	byAddr    map[netip.Addr]int
	hosts     map[netip.Addr]net.HardwareAddr // see probe
	open      int                             // number of probed targets that have not answered
}

func (p *prober) close() {
	for _, fd := range []int{p.arp, p.icmp} {
		if fd >= 0 {
			_ = unix.Close(fd)
		}
	}
	_ = p.waiter.Close()
}

// send probes one target.
func (p *prober) send(i int, t dhcp4.Probe) error {
	if !t.Addr.Is4() {
		return nil
	}
	if t.Brief && p.links.linkOf(t.Addr) != nil {
		t.ARP = true
		t.ICMP = false // See resolved.
	}
	var arpErr, icmpErr error
	if on := p.listener.linkOf(p.links, t.Addr); t.ARP && on != nil {
		p.on[i] = on
		if arpErr = p.sendARP(on, t.Addr); arpErr == nil {
			p.answers[i].Asked = true
		}
	}
	if t.ICMP {
		if icmpErr = p.sendEcho(t.Addr); icmpErr == nil {
			p.answers[i].Asked = true
		}
	}
	if p.answers[i].Asked {
		p.open++
	}
	return errors.Join(arpErr, icmpErr)
}

// linkOf returns the served interface on whose link a lies, according to the interface's addresses or the
// configuration. It returns nil if there is none.
func (l *Listener) linkOf(t *table, a netip.Addr) *link {
	if on := t.linkOf(a); on != nil || l.opt.LinksOf == nil {
		return on
	}
	for _, name := range l.opt.LinksOf(a) {
		if on := t.named(name); on != nil && on.served && on.ethernet {
			return on
		}
	}
	return nil
}

// linkOf returns the first served interface that has an address in the prefix of a, or nil.
func (t *table) linkOf(a netip.Addr) (first *link) {
	for _, bits := range t.lengths {
		on := t.subnets[netip.PrefixFrom(a, bits).Masked()]
		if on != nil && (first == nil || on.index < first.index) {
			first = on
		}
	}
	return first
}

// sendARP sends an ARP request, with our own address as the sender if we have one on the link. A client that
// is probing the same address would treat a request without a sender address as a conflict (RFC 5227 §2.1.1).
func (p *prober) sendARP(on *link, a netip.Addr) (err error) {
	if p.arp < 0 {
		if p.arp, err = openPacket(etherTypeARP); err != nil {
			return wrapError("socket for ARP probes", err)
		}
		_ = setOptions(p.arp, nil) // The default buffer works too, but only for about 250 answers.
		if err := p.waiter.watch(unix.EPOLL_CTL_ADD, p.arp, unix.EPOLLIN); err != nil {
			return wrapError("socket for ARP probes", err)
		}
	}
	sender := netip.IPv4Unspecified()
	if host := p.hosts[a]; host != nil {
		// Older Linux bridges answer even a unicast from their table, unless it has no sender address.
		return sendARP(p.arp, on, host, sender, a)
	}
	for _, prefix := range on.prefixes {
		if prefix.Contains(a) {
			sender = prefix.Addr()
			break
		}
	}
	return sendARP(p.arp, on, nil, sender, a)
}

// sendARP sends an ARP request for target on a packet socket, to host, or as a broadcast if host is nil. If
// sender equals target, the request is an announcement.
func sendARP(socket int, on *link, host net.HardwareAddr, sender, target netip.Addr) error {
	from, to := sender.As4(), target.As4()
	b := make([]byte, 0, etherLen+arpLen)
	b = append(append(b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff), on.mac[:]...)
	copy(b, host)
	b = binary.BigEndian.AppendUint16(b, etherTypeARP)
	b = append(b, 0, 1, 8, 0, 6, 4, 0, arpRequest) // Ethernet, IPv4, address lengths
	b = append(append(b, on.mac[:]...), from[:]...)
	b = append(append(b, 0, 0, 0, 0, 0, 0), to[:]...)
	at := unix.SockaddrLinklayer{Protocol: networkOrder(etherTypeARP), Ifindex: on.index, Halen: 6}
	copy(at.Addr[:], b)
	if err := unix.Sendto(socket, b, 0, &at); err != nil {
		return wrapError("ARP on "+on.name, err)
	}
	return nil
}

// openPacket opens a packet socket for frames of that type on all interfaces.
func openPacket(etherType uint16) (int, error) {
	const kind = unix.SOCK_RAW | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	fd, err := unix.Socket(unix.AF_PACKET, kind, int(networkOrder(etherType)))
	if err != nil {
		return -1, err
	}
	return fd, nil
}

// sendEcho sends an ICMP echo request according to the routing table. If a is not on a served link, it does
// so in each served VRF.
func (p *prober) sendEcho(a netip.Addr) (err error) {
	if p.icmp < 0 {
		if p.icmp, err = openICMP(); err != nil {
			return wrapError("socket for ICMP probes", err)
		}
		if err := p.waiter.watch(unix.EPOLL_CTL_ADD, p.icmp, unix.EPOLLIN); err != nil {
			return wrapError("socket for ICMP probes", err)
		}
	}
	b := make([]byte, 0, echoLen)
	b = append(b, echoRequest, 0, 0, 0)
	b = binary.BigEndian.AppendUint32(b, p.id)
	b = binary.BigEndian.AppendUint64(b, p.token)
	binary.BigEndian.PutUint16(b[2:], ^fold(sum(0, b)))
	vrfs := []int{0}
	if p.links.hasVRF {
		if vrfs = p.links.servedVRFs(); p.links.linkOf(a) != nil {
			vrfs = []int{p.links.linkOf(a).vrf}
		}
	}
	err = unix.ENETUNREACH
	for _, vrf := range vrfs {
		way := routes.Way{To: a, Via: vrf}
		failed := unix.Sendmsg(p.icmp, b, way.Control(), &unix.SockaddrInet4{Addr: a.As4()}, 0)
		if err != nil { // One success is enough.
			err = failed
		}
	}
	if err != nil {
		return wrapError(fmt.Sprintf("ICMP probe to %v", a), err)
	}
	return nil
}

// openICMP opens a socket that receives only echo replies.
func openICMP() (int, error) {
	const kind = unix.SOCK_RAW | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	fd, err := unix.Socket(unix.AF_INET, kind, unix.IPPROTO_ICMP)
	if err != nil {
		return -1, err
	}
	mask := ^uint32(1 << echoReply)
	if err := unix.SetsockoptInt(fd, unix.SOL_RAW, icmpFilter, int(int32(mask))); err != nil {
		_ = unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// hear collects answers until all targets have answered, the deadline has passed or ctx has ended. On a busy
// machine, answers can still be waiting at the deadline, so hear reads once more.
func (p *prober) hear(ctx context.Context, deadline time.Time) {
	done := func(uintptr) bool { return p.readAll() || ctx.Err() != nil }
	if p.open == 0 || p.waiter.wait(deadline, done) != nil {
		p.readAll()
	}
}

// readAll processes up to lateMax waiting packets of each socket, and reports whether all targets have
// answered.
func (p *prober) readAll() bool {
	var octets [512]byte
	read := func(fd int, heard func([]byte, unix.Sockaddr)) {
		for count := 0; fd >= 0 && p.open > 0 && count < lateMax; count++ {
			n, from, err := unix.Recvfrom(fd, octets[:], 0)
			if err != nil {
				return
			}
			heard(octets[:n], from)
		}
	}
	read(p.arp, p.heardARP)
	read(p.icmp, p.heardEcho)
	return p.open == 0
}

// heardARP processes an ARP packet. The sender address of a reply or a request counts as in use.
func (p *prober) heardARP(b []byte, from unix.Sockaddr) {
	ingress, drop := p.links.ingressOf(from)
	if drop != "" || len(b) < etherLen+arpLen {
		return
	}
	b = b[etherLen:]
	if [6]byte(b[:6]) != [6]byte{0, 1, 8, 0, 6, 4} {
		return
	}
	hardware, a := b[8:14], netip.AddrFrom4([4]byte(b[14:18]))
	i, ok := p.byAddr[a]
	if ok && p.on[i] == ingress && [6]byte(hardware) != ingress.mac {
		p.resolved(i, string(hardware))
	}
}

// resolved records that a card has answered the ARP request for target i.
func (p *prober) resolved(i int, hardware string) {
	t := &p.targets[i]
	answer := &p.answers[i]
	if !answer.Asked || answer.InUse || answer.Hardware != "" {
		return
	}
	answer.Hardware = hardware
	if t.Brief {
		answer.Asked = p.listener.mayAddNeighbour() && p.sendEcho(t.Addr) == nil
		if !answer.Asked {
			p.open--
		}
		return
	}
	answer.InUse = true
	answer.By = "arp"
	answer.Unconfirmed = t.Wary
	if !t.Wary { // Otherwise the ping may still be answered.
		p.open--
	}
}

// mayAddNeighbour reports whether one more brief ping may go to a host on a link of this node.
func (l *Listener) mayAddNeighbour() bool {
	l.pinging.Lock()
	defer l.pinging.Unlock()
	return l.neighbours.Take(time.Now())
}

// heardEcho processes an echo reply, which includes its IP header.
func (p *prober) heardEcho(b []byte, from unix.Sockaddr) {
	at, ok := from.(*unix.SockaddrInet4)
	if !ok || len(b) < ipLen {
		return
	}
	header := int(b[0]&0xf) * 4
	if len(b) < header+echoLen {
		return
	}
	b = b[header:]
	if b[0] != echoReply || binary.BigEndian.Uint32(b[4:]) != p.id || binary.BigEndian.Uint64(b[8:]) != p.token {
		return
	}
	if i, ok := p.byAddr[netip.AddrFrom4(at.Addr)]; ok {
		p.echoed(i)
	}
}

// echoed records that target i has answered a ping.
func (p *prober) echoed(i int) {
	answer := &p.answers[i]
	if !answer.Asked || answer.InUse && !answer.Unconfirmed {
		return
	}
	if answer.Hardware == "" {
		answer.Hardware = p.neighbour(p.targets[i].Addr)
	}
	answer.InUse = true
	answer.By = "icmp"
	answer.Unconfirmed = false
	p.open--
}

// neighbour returns the hardware address of a from the kernel's neighbour table, or "" if a is behind a
// router.
func (p *prober) neighbour(a netip.Addr) string {
	on := p.listener.linkOf(p.links, a)
	if on == nil {
		return ""
	}
	list, err := netlink.NeighList(on.index, unix.AF_INET)
	if err != nil {
		return ""
	}
	for _, n := range list {
		if ip, ok := netip.AddrFromSlice(n.IP); ok && ip.Unmap() == a && len(n.HardwareAddr) == 6 {
			return string(n.HardwareAddr)
		}
	}
	return ""
}

var _ server.Prober = (*Listener)(nil)
