// Package dhcp holds what DHCPv4 and DHCPv6 share: which node answers a message, how the answer is routed,
// the timers T1 and T2, and host names.
//
// This package is pure.
package dhcp
