package takeover

import (
	"context"
	"log/slog"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// Options connect a Taker to its node.
type Options struct {
	Self       storage.NodeID
	Logger     *slog.Logger
	Log        Log
	Leadership Leadership
	Members    Members
	Peers      Peers
	Fence      Fence
	Service    Service
	Save       func([]byte) error // stores the record of the Taker
}

// Log is the Raft log of the node, and the state that results from it.
type Log interface {
	// Voters returns the voters in the latest entry that changes the members.
	Voters() map[storage.NodeID]bool
	// Configuration returns that entry as a text, which differs after each change.
	Configuration() string
	// Committed returns an index that is known to be committed, given that floor is. settled is true if no later
	// entry changes the members.
	Committed(floor uint64) (index uint64, settled bool)
	// Terms returns the current term, and the term of the last entry.
	Terms() (term, logTerm uint64)
	// Ticket returns the ticket of the state.
	Ticket() string
	// Level returns the feature level, even if the node has yet to apply its log.
	Level() uint32
}

// Leadership says who leads, and makes the changes of a take-over.
type Leadership interface {
	// Leader returns the leader with which this node is in contact, or "".
	Leader() storage.NodeID
	// Leads reports whether this node leads according to Raft.
	Leads() bool
	// InTouch reports whether this node has a quorum.
	InTouch() bool
	// Follows reports whether a member has just acknowledged entries of this node.
	Follows(id storage.NodeID) bool
	// Demote takes the vote from a member.
	Demote(ctx context.Context, id storage.NodeID) error
	// Isolate appends an entry of a term above term. It leaves only the running members in Raft's
	// configuration, with this node as the only voter.
	Isolate(ctx context.Context, term uint64, running []storage.NodeID) error
	// Cover begins a recovery, unless one has begun since a member last served. It returns false if it must be
	// called again.
	Cover(ctx context.Context, name string, served int64) bool
	// EndRecovery ends the recovery of the take-over in a term, if the absent members have the state of this
	// node. It returns false if it must be called again.
	EndRecovery(ctx context.Context, term uint64, absent []string) bool
}

// Members lists the members of the cluster.
type Members interface {
	// Get returns the record of a member.
	Get(id storage.NodeID) (storage.Node, bool)
	// Others returns the other members that are not removed.
	Others() []storage.Node
	// Judged returns the members as this node sees them, or an error if it cannot judge them.
	Judged(ctx context.Context) ([]membership.Member, error)
}

// Peers are the connections to the other members.
type Peers interface {
	// TakeOverStatus is mesh.Mesh.TakeOverStatus.
	TakeOverStatus(id storage.NodeID) (s *peerv1.Standing, current bool)
	// Calls is mesh.Mesh.Calls.
	Calls(id storage.NodeID) bool
	// Ask calls Join on another member.
	Ask(ctx context.Context, id storage.NodeID, in *peerv1.TakeOverRequest) (*peerv1.TakeOverClaim, error)
	// Recheck closes the connections that Admits no longer allows.
	Recheck()
}

// Fence is the check for lost data.
type Fence interface {
	// Position returns this node's own position.
	Position() *peerv1.HighWaterMark
	// Lost reports whether a member was once ahead of a position.
	Lost(position *peerv1.HighWaterMark) bool
	// Open lets this node vote, although the absent members have not confirmed its data.
	Open()
}

// Service is the node's service to clients.
type Service interface {
	// Serving is false if the node has halted.
	Serving() bool
	// Now returns the wall time.
	Now() time.Time
	// Record brings the result of Served up to date.
	Record()
	// Served and Seconds are as in redundancy.Side.
	Served() int64
	Seconds(since int64) int64
	// Doubt is redundancy.Doubt for this node.
	Doubt(servedElsewhere bool) string
	// ServedElsewhere reports whether clients have given a sign that other nodes serve alone.
	ServedElsewhere() bool
	// Halt ends the service.
	Halt(why error)
	// Rejoin ends the service, and makes this node a new member.
	Rejoin(why error)
}
