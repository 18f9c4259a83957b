// Package dnsmasq reads the DHCPv4 configuration of dnsmasq (ranges, hosts, options, and tags, which become
// classes) and its leases.
//
// parse.go reads the lines of all files, and import.go collects their settings. tag.go determines which
// clients have a tag. range.go, host.go and option.go convert the settings to Kea's format, from which
// package kea builds our configuration. value.go encodes options as dnsmasq does, and lease.go reads the
// leases.
//
// This package is a codec.
package dnsmasq
