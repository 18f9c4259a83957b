package node

import (
	"log/slog"
	"net"
	"net/netip"
)

// warnOfAddresses logs a warning for each listen address that this host does not have.
func warnOfAddresses(s Settings, log *slog.Logger) {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return // The warning is optional.
	}
	for _, p := range []struct{ key, address string }{
		{"peer.listen", s.PeerListen.String()}, {"admin.listen", s.AdminListen},
		{"metrics.listen", s.MetricsListen}, {"kea.listen", s.KeaListen},
	} {
		if at, err := netip.ParseAddrPort(p.address); err == nil && !HasAddress(own, at.Addr()) {
			log.Warn("this host does not have an address that the node file lists: the node is unreachable on that "+
				"address until it appears", "key", p.key, "address", at.Addr())
		}
	}
}

// HasAddress reports whether a is one of the host's addresses, or the wildcard address.
func HasAddress(own []net.Addr, a netip.Addr) bool {
	if a.IsUnspecified() {
		return true
	}
	for _, o := range own {
		if p, err := netip.ParsePrefix(o.String()); err == nil && p.Addr().Unmap() == a.Unmap().WithZone("") {
			return true
		}
	}
	return a.IsLoopback() && a.Is4() // All of 127.0.0.0/8 is local.
}
