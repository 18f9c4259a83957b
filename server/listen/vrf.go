package listen

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"port67/server/dhcp"
)

// servesIn reports whether the VRF with an index has an interface that receives requests.
func (t *table) servesIn(vrf int) bool {
	return slices.ContainsFunc(t.sorted, func(l *link) bool { return l.vrf == vrf && (l.served || l.uplink) })
}

// servedVRFs returns the VRFs that have a served interface or an uplink; 0 is the default VRF.
func (t *table) servedVRFs() (out []int) {
	for _, l := range t.sorted {
		if (l.served || l.uplink) && !l.linkless() && !slices.Contains(out, l.vrf) {
			out = append(out, l.vrf)
		}
	}
	return out
}

// vrfFor returns the VRF whose routing table applies to a message.
func (t *table) vrfFor(to *dhcp.Dest) int {
	if to.VRF != 0 || !t.hasVRF {
		return to.VRF
	}
	for _, l := range t.sorted { // Several VRFs can have the same address.
		if l.vrf == 0 && l.has(to.Source) {
			return 0
		}
	}
	for _, l := range t.sorted {
		if l.has(to.Source) {
			return l.vrf
		}
	}
	return 0
}

// listenInVRFs adds a socket for each served VRF to the socket for all interfaces, which by default receives
// nothing from a VRF. The sockets share their port only while one of them is being bound.
func (l *Listener) listenInVRFs(t *table, all binding, unserved map[string]string) {
	e := &l.sockets
	share := func(on int) {
		for at, one := range e.open {
			if raw, _ := one.conn.SyscallConn(); at.addr == all.addr { // SyscallConn never fails.
				_ = quietControl(raw, func(fd int) error { // After an error, binding fails.
					return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, on)
				})
			}
		}
	}
	for _, vrf := range t.servedVRFs() {
		at := binding{vrf, all.addr}
		if vrf == 0 || e.open[all] == nil || e.open[at] != nil {
			continue
		}
		share(1)
		if err := l.listenOn(&socket{binding: at, name: t.byIndex[vrf].name}); err != nil {
			unserved[t.byIndex[vrf].name] = err.Error()
		}
		share(0)
	}
}

// openInVRF opens the socket of a VRF. No other program can hold the port, because the socket for all
// interfaces has it.
func openInVRF(port uint16, vrf string, addr netip.Addr) (*net.UDPConn, error) {
	conn, err := bindUDP(port, vrf, addr, true)
	if err != nil {
		return nil, wrapError(fmt.Sprintf("UDP port %d", port), err)
	}
	return conn, nil
}

// isCopy reports whether the socket for all interfaces has received a broadcast or multicast that the socket
// of a VRF receives too. That happens if net.ipv4.udp_l3mdev_accept is set.
func (l *Listener) isCopy(p *packet, from *socket) bool {
	in := &p.in.Ingress
	if in.VRF == 0 || from.index != 0 || !in.Dst.IsMulticast() && in.Dst != limitedBroadcast() {
		return false
	}
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	return l.sockets.open[binding{in.VRF, from.addr}] != nil
}
