// Package admin implements the gRPC services through which operators and programs inspect and change the
// cluster.
//
// auth.go authenticates and authorizes each call before it reaches its service. All services use backend.go
// to read the state, propose commands and split lists into pages.
//
//	server.go web.go                  the listeners for gRPC and HTTP
//	auth.go access.go audit.go        authentication; accounts and logins; the audit trail
//	apitoken.go loginlink.go          API tokens; single-use login links for browsers
//	backend.go status.go ports.go     shared helpers; gRPC errors; the interface to the node
//	unit.go leasefilter.go            addresses and delegated prefixes; lease filters
//	lease.go history.go importlease.go renew.go  leases: current state, history, import, forced renewal
//	leaseorder.go leaseend.go         sorted lists of leases with totals; the end of a lease
//	subnet.go usage.go forecast.go    subnets, their usage history, and usage forecasts
//	subnetdraft.go                    edits to subnets and pools in the configuration text
//	subnetoption.go                   the DHCP options of those edits
//	reservation.go reservationkey.go  reservations, and the keys that identify them
//	reservationfield.go               parsing and searching the fields of a reservation
//	record.go recordwords.go          reservations outside the configuration file; their audit subjects
//	recordlist.go recordguard.go      listing those reservations; expected revisions
//	importsheet.go sheetrow.go        import of reservations from a spreadsheet
//	tablerecords.go                   the same for a private state, without a cluster
//	name.go zone.go                   DNS names; zones on DNS servers, and their keys
//	config.go overwrite.go            the configuration; protection of other users' changes
//	revisionwords.go auditwords.go    descriptions of each revision's changes, and of audit records
//	cluster.go upgrade.go backup.go   nodes, feature levels, backups, and recovery after a restore
//	consent.go                        changes that need every member
//	members.go                        changes to nodes, and their dry runs
//	serviceaddress.go                 service addresses that other software manages
//	outlook.go rooms.go               what clients would notice after a failure; relay agents, take-over
//	quorum.go                         descriptions of the quorum
//	shared.go                         addresses that several machines use: findings, alarms and remedies
//	impairments.go                    problems that affect clients although all nodes look healthy
//	unserved.go                       links whose clients get no address: texts and alarms
//	nodereport.go                     problems that only one node can see, and their way to the other nodes
//	configrehearsal.go                the clients that would notice a change of the configuration
//	configwarnings.go                 plausible mistakes in a change of the configuration
//	event.go eventwords.go watch.go   streams of events, leases and captured messages
//	receiver.go teller.go             event receivers, and the events that are sent to them
//	explain.go explain6.go            the predicted result of a message, which explainmessage.go builds
//	device.go devicemessages.go       the leases, reservations and messages of one device
//	deviceadvice.go                   what to do about a device
//	lastmessage.go lastwords.go       the last messages of clients on all nodes; their summaries
//	explainrecall.go leaseend.go      their use in explanations, and for the ends of leases
//	doctor.go                         checks for problems that keep clients from being served
//	others.go                         calls to other nodes on behalf of the caller
//
// This package is a shell.
package admin

import (
	"context"
	"net/netip"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/membership"
)

// Cluster is the interface of the replicated cluster that the services use. Errors come from package storage.
// An error that wraps storage.ErrRefused, ErrNoLeader, ErrOverloaded or ErrUnknown is shown to the caller.
// The text of any other error is only logged.
type Cluster interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	Read(f func(storage.View))
	// Freeze calls f with the state locked, and returns a snapshot of the same state.
	Freeze(f func(storage.View)) storage.Frozen
	// Entries passes the stored log entries in the range (after, last] to f, oldest first. f must not retain
	// them. This node must still have its digests for both indexes.
	Entries(after, last uint64, f func(index uint64, entry []byte) error) error
	// Barrier returns when everything committed before the call is applied here.
	Barrier(ctx context.Context) error
	Self() storage.NodeID
	// Status returns this node's view of all members. It needs no quorum.
	Status() ClusterStatus
	// Compare asks the members for the digests of their states at the newest log entry that this node has
	// applied, and for the feature levels that their running programs support. Members that do not reach the
	// entry within a second are omitted.
	Compare(ctx context.Context) (index uint64, digests map[storage.NodeID][32]byte,
		levels map[storage.NodeID]uint32)
	// CreateToken returns a single-use token with which a new node can join within validFor.
	CreateToken(ctx context.Context, validFor time.Duration) (string, error)
	// SignAccount issues a client certificate for an account. csr is in DER, and the result is in PEM.
	SignAccount(csr []byte, account string, validFor time.Duration) ([]byte, error)
	// RemoveNode removes a member, first from the Raft configuration and then from the replicated state.
	RemoveNode(ctx context.Context, id storage.NodeID) error
	// Transfer hands leadership to id, or to the most up-to-date follower if id is empty.
	Transfer(ctx context.Context, id storage.NodeID) error
	// Drain moves a node's buckets, and its leadership if it leads, to the other nodes. If drained is false,
	// the node gets buckets again.
	Drain(ctx context.Context, id storage.NodeID, drained bool) error
	// History returns lease events from this node's journal. It needs no quorum.
	History(ctx context.Context, q history.Query) (history.Page, error)
	// Follow returns a function that reads this node's journal after a position. Each call returns the next
	// batch of events, oldest first, or nothing if there are no new events. An error that wraps
	// history.ErrMissed means that the journal lacks some of the events.
	Follow(after history.Position) (next func() ([]history.Entry, error), err error)
	// Wall converts an instant of cluster time to wall time, for display.
	Wall(i lease.Instant) time.Time
}

// ForeignServer is a DHCP server outside the cluster that this node has detected.
type ForeignServer struct {
	Addr, Source, Offered netip.Addr // Source and Offered may be invalid
	Hardware              string     // raw octets
	Interface             string
	LastReply             string // message type; empty if no reply was received
	Heard, Named          uint64
	First, Last           time.Time
	Known                 bool // listed in the configuration
}

// ZoneCheck is the result of testing whether a DNS server accepts updates for a zone.
type ZoneCheck struct {
	Server config.ZoneServer
	Err    error // why updates are refused, and what to do; nil if they are accepted
}

// Traffic counts the messages of one type with one outcome.
type Traffic struct {
	Type, Outcome string
	Messages      uint64
}

// Examination is the condition of a node's machine.
type Examination struct {
	DataFolder         string
	FreeBytes          uint64
	TotalBytes         uint64
	SyncTime           time.Duration
	CertificateExpires time.Time
	// Time is the machine's system time. It is read last, because the caller compares it with the arrival time
	// of the answer.
	Time time.Time
}

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus = membership.Status

// MemberStatus is one member as a node sees it.
type MemberStatus = membership.Member
