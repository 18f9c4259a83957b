package main

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// listenTCP listens on an address that this host may not have yet. The node must start even if an address
// appears late at boot, is a tentative IPv6 address, or is shared between hosts and currently elsewhere.
func listenTCP(network, address string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			// If the kernel does not support the option, a missing address makes Listen fail.
			if strings.HasSuffix(network, "6") {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_FREEBIND, 1)
			} else {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1)
			}
		})
	}}
	return config.Listen(context.Background(), network, address)
}

// warnOfAddresses logs a warning for each listen address that this host does not have.
func warnOfAddresses(s nodeSettings, log *slog.Logger) {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return // The warning is optional.
	}
	for _, p := range []struct{ key, address string }{
		{"peer.listen", s.PeerListen.String()}, {"admin.listen", s.AdminListen},
		{"metrics.listen", s.MetricsListen}, {"kea.listen", s.KeaListen},
	} {
		if at, err := netip.ParseAddrPort(p.address); err == nil && !has(own, at.Addr()) {
			log.Warn("this host does not have an address that the node file lists: the node is unreachable on that "+
				"address until it appears", "key", p.key, "address", at.Addr())
		}
	}
}

// has reports whether a is one of the host's addresses, or the wildcard address.
func has(own []net.Addr, a netip.Addr) bool {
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
