package main

import (
	"net/netip"
	"strings"
)

// bracketed returns fd67::5:6701 as [fd67::5]:6701, and other values unchanged. Manifests append a port to
// the address of the host, and cannot add brackets only for IPv6. Use it only where the port is required.
func bracketed(v string) string {
	host, port, _ := strings.CutLast(v, ":")
	if a, err := netip.ParseAddr(host); err == nil && a.Is6() {
		return "[" + host + "]:" + port
	}
	return v
}
