package api

import (
	"context"
	"net/netip"
	"time"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/diag/explain"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/noquorum"
)

// Cluster is the part of the cluster that every service needs. admin.Cluster describes the methods of this
// interface and of the other parts.
type Cluster interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	ProposeAll(ctx context.Context, commands []storage.Command) ([]storage.Result, error)
	Read(f func(storage.View))
	Barrier(ctx context.Context) error
	Self() storage.NodeID
	Status() membership.Status
	Compare(ctx context.Context) (index uint64, digests map[storage.NodeID][32]byte,
		levels map[storage.NodeID]uint32)
	Wall(i lease.Instant) time.Time
	Upper() (lease.Instant, bool)
	InTouch() bool
	NoQuorumCopy() *noquorum.Copy
}

// Journal is this node's record of past events.
type Journal interface {
	History(ctx context.Context, q history.Query) (history.Page, error)
	Follow(after history.Position) (next func() ([]history.Entry, error), err error)
}

// Snapshots gives copies of the state, and the log entries since an earlier copy.
type Snapshots interface {
	Freeze(f func(storage.View)) storage.Frozen
	Entries(after, last uint64, f func(index uint64, entry []byte) error) error
}

// Explainer predicts the result of a client's message. This node's DHCP server implements it.
type Explainer interface {
	Explain4(ctx context.Context, in server.Datagram) *explain.Explanation
	Explain6(ctx context.Context, in server.Datagram) *explain.OfIPv6
	// CompiledClasses returns the classes that the node has compiled, or nil.
	CompiledClasses() *classify.Set
	// Served returns the ingress of each interface on which clients are served.
	Served() []dhcp.Ingress
	// Uplinks returns the interfaces through which relay agents reach this node, each with its addresses there.
	Uplinks() map[string][]netip.Addr
	// Trouble returns the reason why this node currently answers no clients, or "" if it answers them.
	Trouble() string
}

// LastMessages returns the last messages of clients that a node remembers. The text of an error completes a
// sentence that begins with the node's name.
type LastMessages func(context.Context, storage.NodeID, *lastseen.Query) ([]lastseen.Message, error)
