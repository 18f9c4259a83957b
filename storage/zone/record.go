// Package zone tracks the records that the cluster has written to the zones of DNS servers, and the keys for
// these updates. The desired records are not stored, because they follow from the leases and the
// configuration (design/dns.md#names-from-leases). The leader writes the difference between the two.
//
// This package is pure.
package zone

import (
	"net/netip"

	"port67/storage/lease"
)

// Record is a name that the cluster has, or may have, written for an address to the zones of DNS servers. It
// is stored before the first update is sent, so that the next leader knows every record that may exist.
type Record struct {
	Addr   netip.Addr
	Name   string    // fully qualified, in lower case, without a trailing dot
	Client lease.Key // the owner of the name, from which the DHCID is derived

	Forward Status // of the A or AAAA record
	Reverse Status // of the PTR record
	// Refused is the reason why the name could not be written. It is 0 if the name was written, or has not
	// been tried yet.
	Refused Reason
	// Written is the cluster time of that result, or 0 if the name has not been tried yet.
	Written lease.Instant
}

// Status is the known state of one record in a zone.
type Status uint8

// The statuses. The numbers are stored in snapshots and are never reused.
const (
	Absent    Status = 0
	Uncertain Status = 1 // an update is about to be sent, or its result is unknown
	Present   Status = 2
)

// Reason is the cause for which a DNS server refuses a client's name.
type Reason uint8

// The reasons. The numbers are stored in snapshots and are never reused.
const (
	Taken  Reason = 1 // the DHCID shows that the name belongs to another client
	Static Reason = 2 // the name was not written by a DHCP server, or belongs to a static address
	Denied Reason = 3 // the server accepts updates from the cluster, but not for this name
)

// Trouble is a problem that prevents all updates of a zone.
type Trouble struct {
	Zone  string // DNS name of the zone, in lower case, without a trailing dot
	Since lease.Instant
	Why   string // the cause and the remedy, for operators
}

// Key is a secret that the cluster shares with DNS servers. It signs updates.
type Key struct {
	Name      string
	Algorithm string // such as hmac-sha256 (RFC 8945 §6); gss-tsig for Active Directory
	Secret    []byte // for gss-tsig, the keytab of Principal

	// For gss-tsig (RFC 3645): the cluster's principal, such as port67@AD.EXAMPLE.ORG, and the KDC that
	// issues its tickets.
	Principal string
	KDC       string
}
