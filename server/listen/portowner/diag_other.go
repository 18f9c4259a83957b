//go:build !linux

package portowner

// socketsFromDiag returns nil, because only Linux has udp_diag.
func socketsFromDiag(uint8) []socket { return nil }
