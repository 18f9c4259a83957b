// Package leasequery answers relay agents and access concentrators that ask which client has which address: a
// single query in a datagram (RFC 4388, RFC 6148), a list of leases over TCP (RFC 6926), or lease changes as
// they happen (RFC 7724).
//
// Read udp.go, then bulk.go and active.go. selector.go defines the query keys, and options.go the reported
// options. The package changes nothing and does not use the log: answers come from this node's copy of the
// state (design/leasequery.md).
//
// This package is pure.
package leasequery

import (
	"net/netip"

	"port67/server/dhcp"
	"port67/storage/lease"
)

// Moment is the time at which a query is answered.
type Moment struct {
	// Cluster is an upper bound on the current cluster time, so the remaining time of a lease is never
	// overstated. Fresh is true if this node has heard from the leader recently, so that its copy of the
	// state can be trusted. Cluster is valid only if Fresh is set.
	Cluster lease.Instant
	Fresh   bool
	// Unix is this machine's wall clock in seconds. It is sent as base-time (RFC 6926 §6.2.3), and affects
	// only the time window of a query, which uses the same clock.
	Unix int64
}

// The options that this package reads or writes itself (RFC 2132, unless noted).
const (
	optSubnetMask      = 1
	optHostname        = 12
	optBroadcast       = 28
	optRequestedAddr   = 50
	optLeaseTime       = 51
	optOverload        = 52
	optMessageType     = 53
	optServerID        = 54
	optParameterList   = 55
	optMaxSize         = 57
	optT1              = 58
	optT2              = 59
	optClientID        = 61
	optRapidCommit     = 80
	optRelayInfo       = 82
	optLastTransaction = 91  // RFC 4388 §6.1
	optAssociatedIP    = 92  // RFC 4388 §6.1
	optSubnetSelection = 118 // RFC 3011
	optStatus          = 151 // this option and the following: RFC 6926 §6.2
	optBaseTime        = 152
	optStateStart      = 153
	optQueryStart      = 154
	optQueryEnd        = 155
	optState           = 156
	optDataSource      = 157
)

// identifier returns the server identifier: the local address to which the message was sent, or else this
// node's address on the link.
func identifier(in *dhcp.Ingress) (netip.Addr, bool) {
	for _, a := range [...]netip.Addr{in.Dst, in.Local} {
		if a.Is4() && !a.IsUnspecified() && !a.IsMulticast() && a.As4()[0] < 240 {
			return a, true
		}
	}
	return netip.Addr{}, false
}
