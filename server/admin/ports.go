// Package admin serves the gRPC API through which operators and programs inspect and change the cluster.
//
// It opens the listeners (server.go, web.go), authenticates and authorizes each call (auth.go), sees to its
// audit record (audit.go), and connects the services. Each subject is a package below this one, and gets
// only the parts of Cluster that it uses.
//
// This package is a shell.
package admin

import (
	"context"
	"time"

	"port67/server/admin/reservations"
	"port67/storage"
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
	Status() membership.Status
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

// Types of the parts below internal. Their comments are at their definitions.
// LoadRecords adds the reservations of a table to a private state, whose View and Apply are given, and
// returns their number. name is the file name to use in errors.
func LoadRecords(name string, file []byte, v storage.View, apply func(storage.Command) storage.Result,
) (int, error) {
	return reservations.LoadRecords(name, file, v, apply)
}
