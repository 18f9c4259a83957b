// Package microsoft reads the PowerShell exports of a Windows DHCP server: DHCPv4 scopes, exclusions,
// reservations, options and filters from Export-DhcpServer, and leases.
//
// parse.go builds a tree whose elements have source positions. import.go converts it to Kea's format, from
// which package kea builds our configuration. rest.go reports every element that the conversion has not used.
// lease.go reads the leases from a separate file, because the export does not give the time zone of their
// end times.
//
// This package is a codec.
package microsoft
