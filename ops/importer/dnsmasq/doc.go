// Package dnsmasq reads the DHCPv4 and DHCPv6 configuration of dnsmasq (ranges, hosts, options, and tags,
// which become classes) and its leases.
//
// parse.go reads the lines of all files, and import.go collects their settings. tag.go determines which
// clients have a tag. choice.go selects the lines that apply at a level, link.go finds the subnets that
// share a link, admit.go finds the range of a host, member.go puts hosts into classes, and name.go reads
// hosts files. range.go, host.go, option.go and boot.go convert the settings
// to Kea's format, from which package kea builds our configuration. ipv6.go, option6.go and tag6.go do the
// same for DHCPv6. value.go encodes options as dnsmasq does, rest.go reports the settings that have no
// translation, and lease.go reads the leases.
//
// Values for a tag that only dnsmasq's hosts set go into their reservations. Provisioning systems make one
// tag per machine, and a node would have to test one class per machine for each message.
//
// If a DHCPv6 client sends several vendor classes for one enterprise, a converted class tests only the first.
//
// This package is a codec.
package dnsmasq
