// Package leasequery answers relay agents and access concentrators that ask which client has which address: a
// single query in a datagram (RFC 4388, RFC 6148), a list of leases over TCP (RFC 6926), or lease changes as
// they happen (RFC 7724).
//
// Read udp.go, then bulk.go and active.go. selector.go defines the query keys, and options.go the reported
// options. The package changes nothing and does not use the log: answers come from this node's copy of the
// state.
//
// # Queries
//
// Access concentrators pass or block traffic by the answer to a leasequery, so no answer is better than a
// wrong one.
//
// Every node that receives a query answers at once. The requester has chosen which nodes to ask, and their
// answers are equal, so taking turns would only add delay. After 3 s without contact to the leader, a node
// ignores datagrams and ends queries on connections. RFC 4388 cannot express doubt, a wrong
// DHCPLEASEUNASSIGNED cuts a client off, and a quiet active query would suggest that nothing changes. The
// data in an answer can thus be 3 s older than its base-time, plus the node's replication lag.
//
// The remaining time counts to the end of the booking, because a local renewal may have told the client that
// much. T1, T2, the time of the last transaction and the query window follow the log, so they ignore local
// renewals.
//
// A query by client or remote ID without an active lease gets DHCPLEASEUNKNOWN, because DHCPLEASEUNASSIGNED
// describes addresses.
//
// Option 61 is always included, because it identifies the client.
//
// The options in an answer come from the configuration. Only the classes "known" and "unknown" apply, because
// the client's message is not available. The codes 91, 92, 151 to 157 and 221 never carry a configured value.
//
// VPN identifiers (RFC 6607) are not supported.
//
// # Access
//
// Leases show who is where, so only listed requesters (prefixes of at most a /8) may ask. A datagram is
// authorised by its giaddr and answered to that address, so a forger learns nothing. A connection is
// authorised by its source address, again for each page.
//
// TLS does not identify requesters, although RFC 7724 §8.1 requires that: certificates would be a second
// access list, and the cluster's authority issues none to requesters. The node's own certificate names it by
// a URI, so requesters cannot verify a host name. Data between DHCPTLS and the handshake closes the
// connection, so that nobody can inject a query there.
//
// # Index
//
// Scanning all leases for each datagram would let anybody who forges giaddr stall a node. So leases are
// indexed by hardware address, remote ID and relay ID, but only while a requester is listed, because the
// index costs memory. It is not part of snapshots, digests or the log. It is built in steps, and queries that
// need it get no answer until it is complete.
//
// # Bulk queries
//
// A bulk query reads 256 leases at a time by ascending address, under a short read lock, after the requester
// has read the previous page. A lease that changes after its page appears in the window of the next query.
// Addresses that never had a lease are omitted, contrary to RFC 6926 §8.2, because a /16 would produce 65,000
// empty messages.
//
// # Active queries
//
// Apply writes the changed addresses into a ring of 65,536 entries. Each query reads from its own position,
// and reports the current state of each address. So Apply never waits for a requester, a slow requester uses
// no extra memory, and rapid changes merge into one update. A query covers all leases, because a requester
// can filter them itself.
//
// Expiry has no log entry. So one shared scan finds expired leases, and then pauses for twenty times its
// duration, at least one second. An index by end of booking would cost memory and time in every renewal, for
// few users.
//
// Catch-up uses the pages of a bulk query, because every lease records its last change. The query follows the
// ring from before the first page, so no change is lost in between. It starts 5 s early, because the
// requester's previous node may have lagged by 3 s. Only the journal knows deleted leases. If the journal
// does not cover the whole period, for example in a new cluster, the node sends DataMissing and no past
// changes (RFC 7724 §7.4.1). The requester would mistake an incomplete list of past changes for new changes.
// Imported leases keep their original times, so catch-up misses them.
//
// RFC 7724 names two final messages. The node sends DHCPLEASEQUERYSTATUS and closes the connection, because
// §8 specifies servers, while §7.1 only lists what requesters may receive. A requester that stops reading is
// disconnected after 300 s, because neither RFC allows less than the default of BULK_LQ_DATA_TIMEOUT.
//
// "dhcpctl lease watch" does not use the ring, because it also shows offers and filters by a lease's previous
// state.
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
