// Package admin serves the gRPC API through which operators and programs inspect and change the cluster.
//
// It opens the listeners (server.go, web.go), authenticates and authorizes each call (auth.go), sees to its
// audit record (audit.go), and connects the services. Each subject is a package below this one, and gets
// only the parts of Cluster that it uses.
//
// # The group of the local socket
//
// The systemd unit lacks CAP_CHOWN, because that capability would give the node control over the files and
// sockets of other users. So the socket names admin.group in an access control list, which its owner may set.
// Making the node's user a member of the group is worse, because the node would get all rights of that group.
//
// # Names of subnets
//
// One interceptor replaces the names of subnets in every request with their prefixes, after authentication
// and before the service. A service therefore checks the restriction of an account on the prefix, and an
// account stores prefixes, so renaming a subnet changes no permission. A prefix, the name of a shared network
// in "link", and "global" for a reservation take precedence over a subnet with such a name.
//
// # Memory for requests
//
// The node reads at most 16 KiB of a request from an unauthenticated caller.
//
// This package is a shell.
package admin

import (
	"context"
	"time"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/activity"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/dnsnames"
	"port67/server/admin/leases"
	"port67/server/admin/members"
	"port67/server/admin/reservations"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
	"port67/storage/noquorum"
	"port67/storage/receiver"
	"port67/storage/zone"
)

// Cluster is the interface of the replicated cluster that the services use. Errors come from package storage.
// An error that wraps storage.ErrRefused, ErrNoLeader, ErrOverloaded or ErrUnknown is shown to the caller.
// The text of any other error is only logged.
type Cluster interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	// ProposeAll proposes the commands together, and returns their results in the same order. After an error,
	// the remaining commands may or may not be committed.
	ProposeAll(ctx context.Context, commands []storage.Command) ([]storage.Result, error)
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
	Status() membership.Status
	// Compare asks the members for the digests of their states at the newest log entry that this node has
	// applied, and for the feature levels that their running programs support. Members that do not reach the
	// entry within a second are omitted.
	Compare(ctx context.Context) (index uint64, digests map[storage.NodeID][32]byte,
		levels map[storage.NodeID]uint32)
	// CreateToken returns a single-use token with which a new node can join within validFor.
	CreateToken(ctx context.Context, validFor time.Duration, makers ...string) (string, error)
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
	// Upper returns an instant that is not before the current cluster time, or false if this node knows none.
	Upper() (lease.Instant, bool)
	// InTouch reports whether this node has recently heard from a leader.
	InTouch() bool
	// NoQuorumCopy returns the state from which this node serves pinned addresses without a quorum, or nil.
	NoQuorumCopy() *noquorum.Copy
	// DiskTight reports whether optional files in the data folder must not grow.
	DiskTight() bool
	// TakeOver continues the cluster with half of its voters.
	TakeOver(ctx context.Context, req redundancy.TakeOverRequest) (redundancy.TakeOverResult, error)
	members.Restarter
	members.Certificates
}

// DHCP is what the DHCP server of this node knows.
type DHCP interface {
	alarms.DHCP
	api.Explainer
	leases.Recaller
	// LastMessages returns the last messages of clients that the node id remembers, as api.LastMessages does.
	LastMessages(ctx context.Context, id storage.NodeID, q *lastseen.Query) ([]lastseen.Message, error)
	// Traffic returns the counts of messages that this node has received since it started.
	Traffic() []members.Traffic
	// Work measures this node's work for the graphs.
	Work() activity.Work
}

// Host is what the machine of this node knows, or can find out from other machines.
type Host interface {
	alarms.Host
	// Examine checks the machine.
	Examine() (members.Examination, error)
	// Leads reports whether this node leads, and so reads the reservation sources.
	Leads() bool
	// AskReport returns the result of Server.Report on another node.
	AskReport(ctx context.Context, id storage.NodeID, req *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	// CheckZone tests whether the servers of a zone accept updates that are signed with key. key is nil if the
	// cluster does not have it.
	CheckZone(ctx context.Context, z *config.Zone, key *zone.Key) []dnsnames.ZoneCheck
	// CheckKey validates a key for DNS servers without contacting them.
	CheckKey(key zone.Key) error
	// TestReceiver sends an event to a configured receiver. key is nil if the receiver has no key.
	TestReceiver(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event) error
	// Denied counts a call that fails authentication or authorization.
	Denied()
	// Missed counts a caller of WatchEvents that needs events which this node does not have.
	Missed()
}

// LoadRecords adds the reservations of a table to a private state, whose View and Apply are given, and
// returns their number. name is the file name to use in errors.
func LoadRecords(name string, file []byte, v storage.View, apply func(storage.Command) storage.Result,
) (int, error) {
	return reservations.LoadRecords(name, file, v, apply)
}
