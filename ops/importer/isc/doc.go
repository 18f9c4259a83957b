// Package isc reads the configuration and the leases of an ISC DHCP server (dhcpd), for DHCPv4 and DHCPv6.
//
// Read import.go first. parse.go produces statements with their source positions. These are converted to
// Kea's format, from which package kea builds our configuration: scope.go collects networks, pools and hosts,
// parameter.go and option.go convert their settings, and class.go and expression.go convert classes. lease.go
// reads leases.
//
// The package opens no files itself; the caller supplies a function for that. Statements that it does not
// understand are reported as not imported, and anything that they restrict is not opened to all clients.
//
// This package is a codec.
package isc
