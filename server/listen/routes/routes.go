// Package routes asks the kernel whether a reply can reach a relay agent or a client.
//
// This package is a shell.
package routes

import (
	"errors"
	"net"
	"net/netip"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The ports of DHCP servers and relay agents.
const port4, port6 = 67, 547

// Obstacles returns a coverage.Host.Obstacle. It reads the neighbours once. The kernel only finds
// a dead gateway when the node sends through it.
func Obstacles() func(from, to netip.Addr, vrf int) (why string, gateway bool) {
	dead := sync.OnceValue(unresolved)
	own := sync.OnceValue(ownAddresses)
	return func(from, to netip.Addr, vrf int) (why string, gateway bool) {
		kernel, err := Open()
		if err != nil { // A lack of descriptors says nothing about routes.
			return "", false
		}
		defer kernel.Close()
		way := Way{From: from, To: to, Via: vrf, FromPort: port4, ToPort: port4}
		if to.Is6() {
			way.FromPort, way.ToPort = port6, port6
		}
		hop, err := kernel.NextHop(way)
		if IsUnreachable(err) && from.IsValid() && !own()[from] { // A shared address has just left this node.
			way.From = netip.Addr{}
			hop, err = kernel.NextHop(way)
		}
		if IsUnreachable(err) {
			return "it has no route to " + to.String(), false
		}
		if err != nil || !dead()[hop] {
			return "", false
		}
		// The next call sees the result. Without CAP_NET_ADMIN, the next reply through hop has the same effect.
		if kernel.State(hop) == Failed {
			_ = kernel.Resolve(hop)
		}
		return "its next hop to " + to.String() + ", " + hop.Addr.String() + ", does not answer", true
	}
}

// IsUnreachable reports whether err means that no route leads to a destination. EINVAL is the error of a
// black hole.
func IsUnreachable(err error) bool {
	return errors.Is(err, unix.ENETUNREACH) || errors.Is(err, unix.EHOSTUNREACH) || errors.Is(err, unix.EINVAL)
}

// ownAddresses returns the addresses of this machine, or none if they cannot be read.
func ownAddresses() map[netip.Addr]bool {
	own := map[netip.Addr]bool{}
	list, _ := net.InterfaceAddrs()
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			own[p.Addr()] = true
		}
	}
	return own
}

// unresolved returns the neighbours that have not answered.
func unresolved() map[Hop]bool {
	out := map[Hop]bool{}
	all, _ := netlink.NeighList(0, unix.AF_UNSPEC) // Without the list, nothing is known to be dead.
	for i := range all {
		if a, ok := netip.AddrFromSlice(all[i].IP); ok && all[i].State&(unix.NUD_INCOMPLETE|unix.NUD_FAILED) != 0 {
			out[Hop{all[i].LinkIndex, a.Unmap()}] = true
		}
	}
	return out
}
