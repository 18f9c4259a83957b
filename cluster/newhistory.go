package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/internal/chanlock"
	"port67/internal/feature"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/lease"
)

// This file changes the log and the state of a side that continues without the entries of another side
// (design/rooms.md#a-minority).

// newHistory is what the leaders of this process have done for such a side.
type newHistory struct {
	withheld uint64 // the ID of the claim for which withhold has run; only startTerm uses it

	mu chanlock.Mutex
	// covered holds the last service of each member for which a recovery has begun. If that member's clock is
	// ahead, the recovery would otherwise begin again and again.
	covered map[string]int64

	use useSearch
}

// useSearch is the search of the log for a lease that was granted since a claim.
type useSearch struct {
	mu      sync.Mutex
	claim   uint64 // its ID
	next    uint64 // the index at which the search goes on
	foundAt int64  // seconds since 1970; 0: the log has no such lease
}

// served implements takeover.Service.Served. The record of service is written only once per second, so the
// log must confirm that a take-over is unused.
func (n *Node) served() int64 {
	served, claim := n.former.Served(), n.taker.Claim()
	if claim.GetDoubt() == "" || served >= claim.GetBegan() {
		return served
	}
	s := &n.newHistory.use
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.claim != claim.GetId() {
		s.claim, s.next, s.foundAt = claim.GetId(), 0, 0
		for _, p := range claim.GetPositions() {
			s.next = max(s.next, p.GetIndex()+1)
		}
	}
	first, _ := n.data.store.FirstIndex()
	last, _ := n.data.store.LastIndex()
	if s.foundAt == 0 && n.logHasBind(max(s.next, first), last) {
		s.foundAt = n.Time().Unix()
	}
	s.next = max(s.next, last+1)
	return max(served, s.foundAt)
}

// logHasBind reports whether an entry from first to last has a Bind.
func (n *Node) logHasBind(first, last uint64) bool {
	for c := range n.storedCommands(first, last) {
		if _, is := c.(storage.Bind); is {
			return true
		}
	}
	return false
}

// isolate implements takeover.Leadership.Isolate. The library gets the entry as if a leader had sent it,
// because a node without a vote never stands for election.
func (n *Node) isolate(ctx context.Context, term uint64, running []storage.NodeID) error {
	var members raft.Configuration
	for _, id := range running {
		server := raft.Server{ID: raft.ServerID(id), Suffrage: raft.Nonvoter}
		if id == n.id {
			server.Suffrage = raft.Voter
		}
		var err error
		if server.Address, err = n.members.ServerAddr(server.ID); err != nil {
			return fmt.Errorf("%w: %w", storage.ErrRefused, err)
		}
		members.Servers = append(members.Servers, server)
	}
	end := n.raft.end()
	term = max(term, n.raft.CurrentTerm()) + 1
	err := n.inbox.Append(ctx, &raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersionMax, Term: term, PrevLogEntry: end.Index, PrevLogTerm: end.Term,
		Entries: []*raft.Log{{
			Index: end.Index + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members),
			AppendedAt: time.Now(),
		}},
	})
	if err != nil {
		return fmt.Errorf("%w: %w: repeat the command", storage.ErrRefused, err)
	}
	return nil
}

// firstCommand returns the first command of a leader that has applied its log: a tick, unless a recovery
// begins.
func (n *Node) firstCommand(term uint64, wall int64) (first storage.Command, err error) {
	claim := n.taker.Doubted(term)
	committed := claim.GetCommitted()
	var begin storage.BeginRecovery
	var due bool
	n.replica.read(func(v storage.View) {
		begin, due = v.AfterTakeOver(claim.GetTerm(), wall)
		first = v.FirstCommand(wall)
		// An unfinished take-over may have committed entries that the absent nodes have replaced.
		for earlier := claim.GetEarlier(); earlier != nil; earlier = earlier.GetEarlier() {
			if _, unfinished := v.AfterTakeOver(earlier.GetTerm(), wall); unfinished && earlier.GetDoubt() != "" {
				committed = min(committed, earlier.GetCommitted())
			}
		}
	})
	if !due {
		return first, nil
	}
	begin.Since = max(begin.Since, n.unprovenSince(committed))
	if claim.GetMinority() && n.newHistory.withheld != claim.GetId() {
		if err := n.withhold(claim, wall); err != nil {
			return nil, err
		}
		n.newHistory.withheld = claim.GetId()
	}
	return begin, nil
}

// unprovenSince returns the time of the first command after the index committed, or 0 if that is unknown.
func (n *Node) unprovenSince(committed uint64) lease.Instant {
	applied := n.replica.position()
	for index := committed + 1; index <= applied.index; index++ {
		if entry, err := n.storedEntry(index); err != nil || len(entry.Commands) > 0 {
			return entry.At
		}
	}
	return applied.clock + 1
}

// withhold replaces the state of the only voter with one that has the precautions of a restore. A command
// cannot do that, because the log must continue above all lost indexes, which are the positions of events.
func (n *Node) withhold(claim *peerv1.TakeOverClaim, wall int64) error {
	var content bytes.Buffer
	if _, err := n.Freeze(func(storage.View) {}).WriteTo(&content); err != nil {
		return err
	}
	state, err := storage.Restore(&content)
	if err != nil {
		return err
	}
	view := storage.ViewOf(state)
	n.journal.Persisting(view.Index(), view.Clock())
	var caller [sha256.Size]byte
	copy(caller[:], claim.GetCredential())
	state.Withhold("node "+n.info.Name, caller, wall)
	content.Reset()
	if _, err := state.Freeze().WriteTo(&content); err != nil {
		return err
	}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: view.Index(), Size: int64(content.Len())}
	return n.raft.Restore(meta, &content, 0)
}

// cover implements takeover.Leadership.Cover.
//
// A recovery is named by an earlier term, so that a later take-over cannot have the same name, and skip its
// own. If the last term has been used for that, this leader first begins a new one.
func (n *Node) cover(ctx context.Context, name string, served int64) bool {
	h := &n.newHistory
	h.mu.Lock()
	defer h.mu.Unlock()
	var begin storage.BeginRecovery
	var began int64
	var unnamed bool
	n.replica.read(func(v storage.View) {
		began, _ = v.LastRecovery()
		begin, unnamed = v.AfterTakeOver(n.raft.CurrentTerm()-1, time.Now().Unix())
		begin.Since = v.Clock() + 1 // All entries of this side are committed.
	})
	switch {
	case served <= began || served == h.covered[name]:
		return true
	case n.knownLevel() < feature.TakeOverRecovery:
		n.taker.Split(name)
		return false
	case !n.leader.current().ready || !n.Serving():
		return false
	case !unnamed:
		n.inbox.Stand(time.Now())
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	if _, err := n.Propose(ctx, begin); err != nil {
		return false
	}
	h.covered[name] = served
	n.logger.Error("nodes have taken over, and both sides have served clients, so the pools close",
		"peer", name, "remedy", "run dhcpctl status, and repeat the changes that were made on the other side")
	return true
}
