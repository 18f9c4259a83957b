package authz

import (
	"net"
	"net/netip"

	"port67/server/listen/ports"
)

const (
	// heldMax is the maximum number of open connections of a Bound listener, and perSourceMax is the maximum
	// per source. A browser opens one or two connections, and many browsers may share one address.
	heldMax      = 512
	perSourceMax = 128
)

// Bound limits the number of open connections of l, because anybody can connect, and the process also needs
// file descriptors for other work. Excess connections are closed immediately.
func Bound(l net.Listener) net.Listener {
	return (&ports.Bound{Most: heldMax, PerSource: perSourceMax, Source: func(c net.Conn) netip.Addr {
		from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // Without IP addresses, all are one source.
		return network(from.Addr())
	}}).Limit(l)
}
