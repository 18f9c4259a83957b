package listen

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server/dhcp4"
	"port67/server/listen/routes"
)

// This file sends the pings of probes, and reads their replies.

const (
	echoRequest = 8 // RFC 792
	echoReply   = 0
	echoLen     = 16
	icmpFilter  = 1 // ICMP_FILTER of linux/icmp.h
)

// sendEcho sends an ICMP echo request for a. It goes straight to the card, if one is given and this node has
// an address on its link.
func (p *prober) sendEcho(a netip.Addr, card string) error {
	b := make([]byte, 0, echoLen)
	b = append(b, echoRequest, 0, 0, 0)
	b = binary.BigEndian.AppendUint32(b, p.id)
	b = binary.BigEndian.AppendUint64(b, p.token)
	binary.BigEndian.PutUint16(b[2:], ^fold(sum(0, b)))
	if on := p.links.linkOf(a); on != nil && card != "" {
		return p.frameEcho(on, a, card, b)
	}
	return p.routeEcho(a, b)
}

// frameEcho sends an echo request to a card. The reply is read from the same packet socket, because this
// machine's firewall has not seen the request, and may drop the reply.
func (p *prober) frameEcho(on *link, a netip.Addr, card string, echo []byte) (err error) {
	if p.frames < 0 {
		repliesOnly := slices.Concat(require(loadByte, 9, unix.IPPROTO_ICMP), require(loadByte, ipLen, echoReply),
			[]unix.SockFilter{{Code: end, K: ipLen + echoLen}})
		if p.frames, err = openFiltered(etherTypeIPv4, repliesOnly); err != nil {
			return err
		}
		if err := p.waiter.watch(unix.EPOLL_CTL_ADD, p.frames, unix.EPOLLIN); err != nil {
			return wrapError("socket for ICMP probes", err)
		}
	}
	packet := appendIPv4(nil, on.addressNextTo(a), a, unix.IPPROTO_ICMP, dontFragment, len(echo))
	at := unix.SockaddrLinklayer{Protocol: networkOrder(etherTypeIPv4), Ifindex: on.index, Halen: 6}
	copy(at.Addr[:], card)
	if err := unix.Sendto(p.frames, append(packet, echo...), 0, &at); err != nil {
		return wrapError("ICMP probe on "+on.name, err)
	}
	return nil
}

// routeEcho sends an echo request according to the routing table. If a is not on a served link, it does so in
// each served VRF.
func (p *prober) routeEcho(a netip.Addr, echo []byte) (err error) {
	if p.icmp < 0 {
		if p.icmp, err = openICMP(); err != nil {
			return wrapError("socket for ICMP probes", err)
		}
		if err := p.waiter.watch(unix.EPOLL_CTL_ADD, p.icmp, unix.EPOLLIN); err != nil {
			return wrapError("socket for ICMP probes", err)
		}
	}
	vrfs := []int{0}
	if p.links.hasVRF {
		vrfs = p.links.servedVRFs()
		if on := p.links.linkOf(a); on != nil {
			vrfs = []int{on.vrf}
		}
	}
	err = unix.ENETUNREACH
	for _, vrf := range vrfs {
		way := routes.Way{To: a, Via: vrf}
		failed := unix.Sendmsg(p.icmp, echo, way.Control(), &unix.SockaddrInet4{Addr: a.As4()}, 0)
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

// heardEcho processes an echo reply, which includes its IP header.
func (p *prober) heardEcho(b []byte, _ unix.Sockaddr) {
	if len(b) < ipLen {
		return
	}
	header := int(b[0]&0xf) * 4
	if len(b) < header+echoLen {
		return
	}
	source := netip.AddrFrom4([4]byte(b[12:16]))
	b = b[header:]
	if b[0] != echoReply || binary.BigEndian.Uint32(b[4:]) != p.id || binary.BigEndian.Uint64(b[8:]) != p.token {
		return
	}
	for _, i := range p.byAddr[source] {
		p.echoed(i)
	}
}

// echoed records that target i has answered a ping.
func (p *prober) echoed(i int) {
	t := &p.targets[i]
	answer := &p.answers[i]
	if !t.ICMP || !answer.Asked || answer.By == dhcp4.ByICMP {
		return
	}
	if answer.Hardware == "" && t.To == "" {
		answer.Hardware = p.neighbour(t.Addr)
	}
	if p.seeksCard(t) {
		p.listener.briefARP.expectReply()
	}
	answer.InUse = true
	answer.By = dhcp4.ByICMP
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
