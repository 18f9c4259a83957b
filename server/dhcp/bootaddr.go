package dhcp

import (
	"net/netip"
	"slices"
)

// BootAddr returns the address from which a client fetches boot files from this node, or an invalid address.
// A transfer must stay on one node, so shared addresses do not qualify, and loopback addresses, which may be
// anycast addresses, come last (design/boot.md#the-address-of-the-node). dst is the destination of a unicast
// message, and client is the client's address; both may be invalid.
func (in *Ingress) BootAddr(six bool, dst, client netip.Addr, shared func(netip.Addr) bool) netip.Addr {
	prefixes := in.Prefixes
	if six {
		prefixes = in.Prefixes6
	}
	list := make([]netip.Addr, 0, 8)
	if !slices.Contains(in.Loopback, dst) {
		list = append(list, dst)
	}
	near := func(p netip.Prefix) bool { return p.Addr() == in.Local && p.Contains(client) }
	if !slices.ContainsFunc(prefixes, near) {
		for _, p := range prefixes {
			if p.Contains(client) {
				list = append(list, p.Addr())
			}
		}
	}
	list = append(list, in.Local)
	for _, p := range prefixes {
		list = append(list, p.Addr())
	}
	for _, a := range append(list, dst, in.Elsewhere) {
		if a.IsGlobalUnicast() && a.Is6() == six && !shared(a) {
			return a
		}
	}
	return netip.Addr{}
}
