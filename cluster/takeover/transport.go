package takeover

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/transport"
	"port67/storage"
)

// errUnchecked is the result of a Raft call to a member that may have taken over, too.
var errUnchecked = errors.New("not calling a node that was absent at a take-over before it has reported")

// standIn is a Raft transport that answers for one absent voter during a take-over. It lies outside the
// guards of package transport, so no such answer is recorded as a real one.
type standIn struct {
	transport.Network
	t *Taker
}

// Around returns the transport that the Raft library must use.
func (t *Taker) Around(n transport.Network) transport.Network { return standIn{n, t} }

// RequestPreVote is part of raft.WithPreVote.
func (s standIn) RequestPreVote(id raft.ServerID, to raft.ServerAddress,
	args *raft.RequestPreVoteRequest, reply *raft.RequestPreVoteResponse,
) error {
	if s.t.standsFor(storage.NodeID(id)) {
		*reply = raft.RequestPreVoteResponse{Term: args.Term, Granted: true}
		return nil
	}
	return s.call(id, func() error { return s.Network.RequestPreVote(id, to, args, reply) })
}

// RequestVote is part of raft.Transport.
func (s standIn) RequestVote(id raft.ServerID, to raft.ServerAddress,
	args *raft.RequestVoteRequest, reply *raft.RequestVoteResponse,
) error {
	if s.t.standsFor(storage.NodeID(id)) {
		*reply = raft.RequestVoteResponse{Term: args.Term, Granted: true}
		return nil
	}
	return s.call(id, func() error { return s.Network.RequestVote(id, to, args, reply) })
}

// AppendEntries is part of raft.Transport.
func (s standIn) AppendEntries(id raft.ServerID, to raft.ServerAddress,
	args *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	if s.t.standsFor(storage.NodeID(id)) {
		last := args.PrevLogEntry + uint64(len(args.Entries))
		*reply = raft.AppendEntriesResponse{Term: args.Term, LastLog: last, Success: true}
		return nil
	}
	// After failed calls with entries, the library would wait for up to ten seconds (safety.md G17).
	for args.PrevLogEntry > 0 && !s.t.Admits(storage.NodeID(id)) && s.t.o.Leadership.Leads() {
		time.Sleep(pollEvery)
	}
	return s.call(id, func() error { return s.Network.AppendEntries(id, to, args, reply) })
}

// InstallSnapshot is part of raft.Transport.
func (s standIn) InstallSnapshot(id raft.ServerID, to raft.ServerAddress,
	args *raft.InstallSnapshotRequest, reply *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return s.call(id, func() error { return s.Network.InstallSnapshot(id, to, args, reply, data) })
}

// call makes a real call. Its answer does not count if a take-over has begun meanwhile.
func (s standIn) call(id raft.ServerID, send func() error) error {
	if !s.t.Admits(storage.NodeID(id)) {
		return errUnchecked
	}
	if err := send(); err != nil || s.t.Admits(storage.NodeID(id)) {
		return err
	}
	return errUnchecked
}
