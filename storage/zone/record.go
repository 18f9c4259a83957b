// Package zone has what the cluster has written into the zones of DNS servers, and the keys by which it may.
// What is to stand there is not here: that follows from leases and the configuration
// (design/dns.md#names-from-leases). The difference of both is what the leader still has to write.
//
// This package is pure.
package zone

import (
	"net/netip"

	"port67/storage/lease"
)

// Record is a name that an address has, or may have, in the zones of DNS servers by the cluster's word. It is
// noted before the first update is sent, so that the next leader knows of all that may stand there.
type Record struct {
	Addr   netip.Addr
	Name   string    // with its domain, in lower case, without a dot at the end
	Client lease.Key // whose it is; the DHCID beside the name is made of this

	Forward Status // of the A or AAAA record
	Reverse Status // of the PTR record
	// Refused is why the name is not there although it is to be; 0 if it is, or was not tried yet.
	Refused Reason
	// Written is when that was found out, by cluster time; 0 if it was not tried yet.
	Written lease.Instant
}

// Status is what is known of one record in a zone.
type Status uint8

// The statuses. The numbers stand in snapshots and are never reused.
const (
	Absent    Status = 0
	Uncertain Status = 1 // an update is about to be sent, or its answer is not known
	Standing  Status = 2
)

// Reason is why a DNS server keeps a name from a client.
type Reason uint8

// The reasons. The numbers stand in snapshots and are never reused.
const (
	Taken  Reason = 1 // the name is another client's, by the DHCID beside it
	Static Reason = 2 // somebody wrote the name who is no DHCP server
	Denied Reason = 3 // the server takes names from the cluster, but not this one
)

// Trouble is why nothing can be written into a zone.
type Trouble struct {
	Zone  string // its name in the DNS, in lower case, without a dot at the end
	Since lease.Instant
	Why   string // for people: the cause, and what to do
}

// Key is a secret that the cluster shares with DNS servers. It signs updates.
type Key struct {
	Name      string
	Algorithm string // hmac-sha256 and the like (RFC 8945 §6); gss-tsig for Active Directory
	Secret    []byte // for gss-tsig the keytab of Principal

	// For gss-tsig (RFC 3645): who the cluster is, as in port67@AD.EXAMPLE.ORG, and who gives it tickets.
	Principal string
	KDC       string
}
