// Package admin is the gRPC services through which operators and programs see and change the cluster.
//
// A call passes auth.go, which says who calls and whether it may, and comes to the service that it is for.
// All services share backend.go: reading the state, proposing a command, pages.
//
//	server.go web.go                  the ports on which calls come, by gRPC and by HTTP
//	auth.go access.go audit.go        who calls; accounts and tokens; what was changed by whom
//	loginlink.go                      addresses that log a browser in once
//	backend.go status.go ports.go     what services share; errors as callers see them; what a node offers
//	unit.go leasefilter.go            addresses and delegated prefixes; which leases a caller looks for
//	lease.go history.go importlease.go renew.go  leases: now, in the past, from another server, renewed at once
//	subnet.go usage.go forecast.go    subnets, how full they were, and when they will be full
//	subnetdraft.go subnetedit.go      the text of the configuration with another subnet or pool
//	reservation.go reservationkey.go  reservations, and how callers name them
//	record.go recordwords.go          those that stand beside the configuration, and what became of them
//	importsheet.go sheetrow.go        those that come from a spreadsheet
//	name.go zone.go                   names in the DNS; zones of DNS servers, and the keys to them
//	config.go overwrite.go            the configuration; what a text would undo of others
//	revisionwords.go                  what each revision changed
//	cluster.go upgrade.go backup.go   nodes, feature levels, backups and what follows a restore
//	impairments.go                    what clients notice while every node calls itself well
//	event.go eventwords.go watch.go   what happens, as it happens; messages as they are captured
//	receiver.go teller.go             who is told what happens by the cluster itself, and in which words
//	explain.go explain6.go            what would come of a message; explainmessage.go makes it
//	device.go devicemessages.go       all that belongs to one device, and what it sends
//	doctor.go                         what keeps the cluster from serving clients
//	others.go                         calls to other nodes in the name of the caller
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
)

// Cluster is what the services need of the nodes' agreement. Errors are those of package storage; one that
// wraps storage.ErrRefused, ErrNoLeader, ErrOverloaded or ErrUnknown is shown to the caller, the text of
// any other stays in the log.
type Cluster interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	Read(f func(storage.View))
	// Freeze returns the state as it is now, after lending it to f.
	Freeze(f func(storage.View)) storage.Frozen
	// Entries lends f the entries of the log after one index and up to another, as they are stored, oldest
	// first. This node remembers its digests after both.
	Entries(after, last uint64, f func(index uint64, entry []byte) error) error
	// Barrier returns when everything committed before the call is applied here.
	Barrier(ctx context.Context) error
	Self() storage.NodeID
	// Status is this node's knowledge of all members; it does not fail without a quorum.
	Status() ClusterStatus
	// Compare has the members say where they stand right after the newest log entry that this node has
	// applied: the digests of their states, and the feature levels that the programs read which run now. Who
	// does not come so far within a second is missing.
	Compare(ctx context.Context) (index uint64, digests map[storage.NodeID][32]byte,
		levels map[storage.NodeID]uint32)
	// CreateToken returns a single-use token with which one new node can join for that long.
	CreateToken(ctx context.Context, validFor time.Duration) (string, error)
	// SignAccount signs a certificate by which callers are an account for so long: csr is in DER, what it
	// returns in PEM.
	SignAccount(csr []byte, account string, validFor time.Duration) ([]byte, error)
	// RemoveNode ends a membership: Raft configuration first, then the replicated record.
	RemoveNode(ctx context.Context, id storage.NodeID) error
	// Transfer hands leadership to id, or to the most up-to-date follower if id is empty.
	Transfer(ctx context.Context, id storage.NodeID) error
	// Drain moves a node's buckets, and leadership if it has it, to the others; or gives them back.
	Drain(ctx context.Context, id storage.NodeID, drained bool) error
	// History answers from this node's journal what happened to leases; it needs no quorum.
	History(ctx context.Context, q history.Query) (history.Page, error)
	// Follow returns a function that returns what happened after a position, as this node's journal has it:
	// oldest first, some of it at each call, and nothing when there is no more yet. An error that wraps
	// history.ErrMissed says that not all of it is known here.
	Follow(after history.Position) (next func() ([]history.Entry, error), err error)
	// Wall translates an instant of cluster time into wall time, for people.
	Wall(i lease.Instant) time.Time
}

// ForeignServer is a DHCP server of others that this node has noticed.
type ForeignServer struct {
	Addr, Source, Offered netip.Addr // Source and Offered may be invalid
	Hardware              string     // raw octets
	Interface             string
	LastReply             string // its type in words; empty if none was heard
	Heard, Named          uint64
	First, Last           time.Time
	Known                 bool // the configuration names it
}

// ZoneCheck is what a DNS server says to updates of a zone.
type ZoneCheck struct {
	Server config.ZoneServer
	Err    error // why it takes none, and what to do; nil: names can be written
}

// Traffic is how many messages of a type ended in a way.
type Traffic struct {
	Type, Outcome string
	Messages      uint64
}

// Examination is what a node finds of its machine.
type Examination struct {
	DataFolder         string
	FreeBytes          uint64
	TotalBytes         uint64
	SyncTime           time.Duration
	CertificateExpires time.Time
	// Time is that of the machine's wall clock, read last: who asked compares it with when the answer comes.
	Time time.Time
}

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus struct {
	ClusterID    string
	Self         storage.NodeID
	Leader       storage.NodeID // empty: none known
	Term         uint64
	CommitIndex  uint64
	AppliedIndex uint64
	Digest       [32]byte // of the state at AppliedIndex
	Clock        lease.Instant
	Level        uint32
	BucketEpoch  uint64
	Revision     uint64
	// LossesBearable is how many more voters can die before the quorum is gone; -1: it is gone now.
	LossesBearable int
	// CommitWait is for how long nothing was committed although somebody asked this node.
	CommitWait time.Duration
	// Unapplied is the number of entries that were in the log when the node started, and that it has not
	// applied yet.
	Unapplied uint64
	Members   []MemberStatus
}

// MemberStatus is one member as a node sees it.
type MemberStatus struct {
	Node     storage.Node
	Voter    bool
	Leader   bool
	Alive    bool          // heard from within the last 3 s
	LastSeen time.Duration // since; 0 for oneself
	Lag      uint64        // entries behind the leader; 0 if unknown
	Buckets  int
	// Answered is the number of leases that it has granted or renewed in the last ten minutes; nil: unknown.
	Answered *uint64
	// Trouble is why a node does not serve, in words; empty if all is well.
	Trouble string
}
