// Package transport carries the calls of the Raft library between nodes. It wraps the library's network
// transport in the guards of safety.md §5 against faults of the library: G1, G2, G3, G5, G9, G11, G17, G21,
// G23, G24 and G26.
//
// # Pacing followers
//
// At moderate load almost every client has its own entry, and each entry costs a follower a sync and
// processor time. In a cluster of three, no client waits for the second follower. So the leader sends entries
// at once only to the fastest followers that complete a majority, and selects them again every second. The
// other followers get the accumulated entries every 6 ms.
//
// If a selected follower takes more than 2 ms, all followers get entries at once until it replies. The rule
// for a commit is unchanged. So is the peak rate, because entries are large at that load anyway.
//
// These alternatives are worse:
//   - Sending the other followers only committed entries: they would lag further, so clients would wait
//     longer when a selected follower fails.
//   - A fixed order of followers: the slowest machine could determine every client's delay.
//
// # Idle clusters
//
// The library keeps repeating its last call (G11), so the transport holds such a repeated call for up to 2 s.
// If a new entry arrives meanwhile, the transport answers the repeated call itself with the follower's
// earlier answer, so that the entry does not wait for a round trip. The transport does so only if the
// follower has answered within 140 ms, and this answer never counts as a confirmation of leadership.
//
// Periodic tasks run at multiples of their intervals on the wall clock, so that they share their wake-ups. So
// the health reports of all nodes arrive together every 250 ms, and one round of heartbeats confirms the
// leadership for all of them.
//
// Heartbeats are most of the remaining cost. Their interval is part of the timeout, so fewer of them would
// mean a longer failover.
//
// This package is a shell.
package transport

import (
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"port67/storage"
)

const (
	// rpcTimeout is the time limit of a call without log entries.
	rpcTimeout = 2 * time.Second
	// CallOctets is the maximum number of bytes of the log in one call. The library only counts entries, and
	// 32 large configurations would never arrive within the time limit.
	CallOctets = 4 << 20
	// linkOctets is the rate of the slowest supported link between nodes, in bytes per second. The time limit
	// of a call is rpcTimeout plus the time that its data needs on such a link (G21).
	linkOctets = 32 << 10
	// reachableEvery is the interval between two checks whether a node is reachable again.
	reachableEvery = 20 * time.Millisecond
	// askAgain is the pause after a refused pre-vote.
	askAgain = 60 * time.Millisecond
	// snapshotScale sets the time limit for sending a snapshot: one rpcTimeout per snapshotScale bytes. The
	// limit includes writing and restoring the snapshot on the receiver. A node that has not answered by then
	// is sent the snapshot again. Connections to dead nodes are closed earlier (trust.Port).
	snapshotScale = 1 << 10
	// InstallsMax is the number of times that one snapshot is sent to one node before this counts as a fault
	// (G5).
	InstallsMax = 3
)

// Guards holds a Transport's inputs from its node, and the callbacks for its observations.
type Guards struct {
	// Stuck returns for how long a write to the log has been in flight. Above SlowDisk this node makes no calls
	// (G3).
	Stuck    func() time.Duration
	SlowDisk time.Duration
	// IdleHeartbeat is the interval between two heartbeats while the log does not grow; 0: as in the library.
	IdleHeartbeat time.Duration
	// Slack returns for how long a node is expected to leave a heartbeat unanswered (G23); nil: not at all.
	Slack func(storage.NodeID) time.Duration
	// Stored returns up to which index this node's own disk has the log (G22).
	Stored func() uint64
	// Fenced reports that this node must not ask for votes yet.
	Fenced func() bool
	// StillLeads reports whether this node is still the leader in the given term and id is still a member.
	StillLeads func(id raft.ServerID, term uint64) bool
	// Voters returns the voters, including this node.
	Voters func() map[storage.NodeID]bool
	// OnInstalls is called when a node was sent the same snapshot InstallsMax times or more (G5).
	OnInstalls func(id raft.ServerID, index uint64)
	// OnAck is called when a node has acknowledged the log up to index in a term, or with index 0 the term
	// alone.
	OnAck func(id storage.NodeID, term, index uint64)
	// OnVote is called for each vote for this node. The vote counts only if OnVote returns nil.
	OnVote func(id storage.NodeID, term uint64) error
}

// Transport is the transport that the library uses: a Network with guards around each call to another node.
// From the answers it also tracks which nodes follow this node, and how far.
type Transport struct {
	Network
	guards  Guards
	pace    *pacer
	repeats repeatFilter

	mu sync.Mutex // for all below; the maps have an entry for each node that was called since the start
	// installs counts how often in a row a node was sent the same snapshot.
	installs map[raft.ServerID]installCount
	// lastContact holds the start of the latest call that each node answered as a follower of this node. It
	// never decreases.
	lastContact map[raft.ServerID]time.Time
	// acks are the latest acknowledgements of this node's log.
	acks map[raft.ServerID]Ack
	// failed holds the time at which the latest call with log entries failed. A success deletes the entry.
	failed map[raft.ServerID]time.Time
	// transferTimes holds the time that the entries of the latest call need on the slowest supported link.
	transferTimes map[raft.ServerID]time.Duration
	// beats holds the heartbeats whose answers the library has not waited for.
	beats map[raft.ServerID]*heartbeat
}

// Ack is a node's acknowledgement of this node's log.
type Ack struct {
	Began time.Time // start of the acknowledged call
	Index uint64    // of the last entry that the node has
}

// installCount counts how often a snapshot was sent to one node.
type installCount struct {
	index uint64 // of the snapshot
	count int
}

var _ Network = (*Transport)(nil)

// New returns a Transport over n.
func New(n Network, g Guards) *Transport {
	return &Transport{
		Network: n, guards: g, pace: newPace(g.Voters),
		repeats:  repeatFilter{confirmed: map[raft.ServerID]confirmation{}},
		installs: map[raft.ServerID]installCount{}, lastContact: map[raft.ServerID]time.Time{},
		acks: map[raft.ServerID]Ack{}, failed: map[raft.ServerID]time.Time{},
		transferTimes: map[raft.ServerID]time.Duration{}, beats: map[raft.ServerID]*heartbeat{},
	}
}

// SetHeartbeatHandler deliberately does nothing (G1). The fast path would run heartbeats concurrently with
// the main loop, so a deposed leader could write entries under the new term. Without a handler, heartbeats
// are treated like all other calls.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// ErrDiskStuck is the result of all calls while the disk hangs (G3). This node then looks dead to the other
// nodes, and they elect another leader.
var ErrDiskStuck = errors.New("a write to the log is taking too long; staying silent so that another " +
	"node can lead")

// ErrFenced is the result when the library wants to ask for votes before the fence is open.
var ErrFenced = errors.New("not voting until the other nodes confirm that the disk has lost nothing")

func (t *Transport) checkDisk() error {
	if t.guards.Stuck() > t.guards.SlowDisk {
		return ErrDiskStuck
	}
	return nil
}

func (t *Transport) mayVote() error {
	if t.guards.Fenced() {
		return ErrFenced
	}
	return t.checkDisk()
}

// AppendEntries is part of raft.Transport.
func (t *Transport) AppendEntries(id raft.ServerID, to raft.ServerAddress,
	args *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(args) {
		t.delayHeartbeat(id, args.Term)
	}
	if err := t.checkDisk(); err != nil {
		return err
	}
	if isHeartbeat(args) {
		return t.heartbeat(id, to, args, reply)
	}
	if err := t.waitReachable(id, args.Term); err != nil {
		return err
	}
	args.Entries = limitBatch(args.Entries) // The library continues after the last entry sent.
	// Entries that this node has not stored yet must not count as committed, whatever the library assumes
	// (G22).
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, t.guards.Stored())
	t.noteTransferTime(id, args.Entries)
	if len(args.Entries) == 0 {
		if t.hold(id, args) {
			*reply = raft.AppendEntriesResponse{Term: args.Term, LastLog: args.PrevLogEntry, Success: true}
			return nil
		}
		if err := t.checkDisk(); err != nil {
			return err
		}
		return t.callNoted(id, to, args, reply)
	}
	t.pace.begin(id)
	err := t.callNoted(id, to, args, reply)
	answered := err == nil && reply.Success
	t.pace.end(id, answered)
	if answered && len(args.Entries) < CallEntries { // A full call: the follower is catching up.
		t.pace.rest(id)
	}
	return err
}

// callNoted makes a call that is not a heartbeat, and records whether it failed.
func (t *Transport) callNoted(id raft.ServerID, to raft.ServerAddress,
	args *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	err := t.append(id, to, args, reply)
	t.noteFailed(id, err != nil)
	return err
}

// transferTime returns the time that the given number of bytes needs on the slowest supported link.
func transferTime(octets int) time.Duration { return time.Duration(octets) * time.Second / linkOctets }

func (t *Transport) noteTransferTime(id raft.ServerID, entries []*raft.Log) {
	octets := 0
	for _, e := range entries {
		octets += len(e.Data)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.transferTimes[id] = transferTime(octets)
}

// LongestTransfer returns the longest of the transferTimes to voters. A leader that makes no progress for
// this long may still be sending.
func (t *Transport) LongestTransfer(voters map[storage.NodeID]bool) (longest time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range voters {
		longest = max(longest, t.transferTimes[raft.ServerID(id)])
	}
	return longest
}

// isHeartbeat reports whether a call carries no part of the log. The library makes such calls in a separate
// goroutine and on a separate connection.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && len(args.Entries) == 0
}

// append makes a call and notes what a successful answer proves.
func (t *Transport) append(id raft.ServerID, to raft.ServerAddress,
	args *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	began := time.Now()
	err := t.Network.AppendEntries(id, to, args, reply)
	index := args.PrevLogEntry
	if n := len(args.Entries); n > 0 {
		index = args.Entries[n-1].Index
	}
	t.repeats.note(id, args, index, began, err == nil && reply.Success)
	if err == nil && reply.Success {
		t.noteContact(id, began)
		if !isHeartbeat(args) {
			t.noteAck(id, Ack{began, index})
		}
		t.guards.OnAck(storage.NodeID(id), args.Term, index)
	}
	return err
}

// limitBatch returns the entries for one call: the first entry, and as many more as fit into CallOctets.
func limitBatch(entries []*raft.Log) []*raft.Log {
	octets := 0
	for i, e := range entries {
		if octets += len(e.Data); octets > CallOctets && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

func (t *Transport) noteContact(id raft.ServerID, began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if began.After(t.lastContact[id]) {
		t.lastContact[id] = began
	}
}

// errNotFollower ends the wait for a node when this one no longer leads, or the other is no longer a member.
var errNotFollower = errors.New("no longer waiting for the node")

// waitReachable delays a call with log entries to a node that did not answer the last one, until it answers
// heartbeats (G17). Otherwise the library doubles its wait after each failed call, up to ten seconds. If the
// node is needed for the quorum, nothing would be committed for that long after its return.
func (t *Transport) waitReachable(id raft.ServerID, term uint64) error {
	t.mu.Lock()
	failed := t.failed[id]
	t.mu.Unlock()
	for !failed.IsZero() && !t.Contact(id).After(failed) {
		if !t.guards.StillLeads(id, term) {
			return errNotFollower
		}
		time.Sleep(reachableEvery)
	}
	return nil
}

func (t *Transport) noteFailed(id raft.ServerID, failed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.failed, id)
	if failed {
		t.failed[id] = time.Now()
	}
}

func (t *Transport) noteAck(id raft.ServerID, a Ack) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.acks[id] = a
}

// LastAck returns a node's latest acknowledgement, zero if there is none.
func (t *Transport) LastAck(id raft.ServerID) Ack {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.acks[id]
}

// Acknowledged reports whether all voters have acknowledged this node's log in a call that began after since.
func (t *Transport) Acknowledged(since time.Time, voters map[storage.NodeID]bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range voters {
		if !t.acks[raft.ServerID(id)].Began.After(since) {
			return false
		}
	}
	return true
}

// Contact returns the start of the latest call that the node answered as a follower of this node.
func (t *Transport) Contact(id raft.ServerID) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lastContact[id]
}

// LeadsSince reports whether a majority of voters, this node included, has followed it at some moment after
// since.
func (t *Transport) LeadsSince(since time.Time, voters map[storage.NodeID]bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := 1
	for id := range voters {
		if t.lastContact[raft.ServerID(id)].After(since) {
			count++
		}
	}
	return count > len(voters)/2
}

// RequestVote is part of raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, to raft.ServerAddress,
	args *raft.RequestVoteRequest, reply *raft.RequestVoteResponse,
) error {
	if err := t.mayVote(); err != nil {
		return err
	}
	err := pastClosed(func() error { return t.Network.RequestVote(id, to, args, reply) })
	if err == nil && reply.Granted {
		err = t.guards.OnVote(storage.NodeID(id), args.Term)
	}
	return err
}

// RequestPreVote is part of raft.WithPreVote. A voter refuses until its own timeout for the old leader has
// ended, so a refused call is repeated for a moment (G24). A node with a slow disk first gives the others
// time to stand, because two candidates that are both writing split the vote.
func (t *Transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress,
	args *raft.RequestPreVoteRequest, reply *raft.RequestPreVoteResponse,
) error {
	if own := t.slack(raft.ServerID(args.ID)); own > 0 {
		time.Sleep(own/8 + rand.N(own/2))
	}
	if err := t.mayVote(); err != nil {
		return err
	}
	for end := time.Now().Add(2*t.guards.IdleHeartbeat + t.slack(id)/4); ; time.Sleep(askAgain) {
		err := pastClosed(func() error { return t.Network.RequestPreVote(id, to, args, reply) })
		if err != nil || reply.Granted || reply.Term > args.Term || !time.Now().Before(end) {
			return err
		}
	}
}

// TimeoutNow is part of raft.Transport.
func (t *Transport) TimeoutNow(id raft.ServerID, to raft.ServerAddress,
	args *raft.TimeoutNowRequest, reply *raft.TimeoutNowResponse,
) error {
	if err := t.checkDisk(); err != nil {
		return err
	}
	return pastClosed(func() error { return t.Network.TimeoutNow(id, to, args, reply) })
}

// InstallSnapshot is part of raft.Transport. It counts the calls, because sending the same snapshot to a node
// repeatedly means that the node cannot install it (G5).
func (t *Transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress,
	args *raft.InstallSnapshotRequest, reply *raft.InstallSnapshotResponse, data io.Reader,
) error {
	if err := t.checkDisk(); err != nil {
		return err
	}
	t.countInstall(id, args.LastLogIndex)
	err := t.Network.InstallSnapshot(id, to, args, reply, data)
	if err == nil && reply.Success {
		t.guards.OnAck(storage.NodeID(id), args.Term, args.LastLogIndex)
	}
	return err
}

func (t *Transport) countInstall(id raft.ServerID, index uint64) {
	t.mu.Lock()
	n := t.installs[id]
	if n.index != index {
		n = installCount{index: index}
	}
	n.count++
	t.installs[id] = n
	t.mu.Unlock()
	if n.count >= InstallsMax {
		t.guards.OnInstalls(id, index)
	}
}
