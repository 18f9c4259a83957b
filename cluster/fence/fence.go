// Package fence keeps a node that has just started from voting and serving until the other members confirm
// that its disk has lost nothing (safety.md P15, §6). A machine that was rolled back to an old snapshot would
// otherwise vote twice in a term, or forget entries that it has acknowledged.
//
// Every node keeps HighWaterMarks: the highest log position that it has seen of each other member. A starting
// node asks all members for their marks of it (Fence.Confirm). If any mark is ahead of the node's own
// position, data is lost.
//
// The marks are written to disk once per second, because writing every acknowledgement would add a second
// sync to every ACK. Votes are rare, so they are written before they count. Reserving ranges of indexes in
// advance would be cheap too, but having less than an upper bound proves nothing.
//
// hashicorp/raft has no hook to withhold a vote, so the fence blocks all Raft connections. It opens after
// half a second with answers from a majority, because two nodes must be able to start when the third is
// permanently dead. That wait is about as long as an election, and the node keeps asking the remaining
// members.
//
// This package is a shell.
package fence

import (
	"context"
	"fmt"
	"sync"
	"time"

	"port67/cluster/policy"
	"port67/storage"
)

// askEvery is the pause between two rounds of queries while the fence is closed.
const askEvery = 20 * time.Millisecond

// Fence is closed from the start of a node until the node is known to have lost nothing, and never closes
// again.
type Fence struct {
	opened chan struct{} // closed when the fence opens
	once   sync.Once     // closes opened
}

// New returns a closed Fence.
func New() *Fence { return &Fence{opened: make(chan struct{})} }

// Open opens the fence.
func (f *Fence) Open() { f.once.Do(func() { close(f.opened) }) }

// Opened is closed when the fence opens.
func (f *Fence) Opened() <-chan struct{} { return f.opened }

// IsOpen reports whether the node may vote and serve.
func (f *Fence) IsOpen() bool {
	select {
	case <-f.opened:
		return true
	default:
		return false
	}
}

// Node is the interface of the node that Confirm checks.
type Node interface {
	// Position returns this node's log position.
	Position() policy.LogPosition
	// Startup returns this node's ID, log end and voters, and the members that it knows now.
	Startup() policy.Startup
	// AskMember asks a member for its high-water mark of this node.
	AskMember(ctx context.Context, id storage.NodeID) (Answer, error)
	// Opened is called once when the fence has opened, with the numbers of members that have and have not
	// answered.
	Opened(answered, silent int)
}

// Answer holds a member's high-water mark of the asking node, and the voters according to that member's log.
type Answer struct {
	Mark   policy.LogPosition // the high-water mark of the node that asks
	LogEnd policy.LogPosition // of the member's log
	Voters map[storage.NodeID]bool
}

// LostData is the error of a node whose disk has lost data.
type LostData struct {
	Member     storage.NodeID     // the member that reported the mark
	Remembered policy.LogPosition // that member's mark of this node
	Here       policy.LogPosition // this node's own position
}

// Error describes the loss.
func (l *LostData) Error() string {
	return fmt.Sprintf("node %s remembers position %+v of this node, but this node is at %+v",
		l.Member, l.Remembered, l.Here)
}

// Confirm asks the other members for their marks of this node, and opens the fence when policy.Startup allows
// it. Members that have not answered within timeout may be dead; Confirm keeps asking them after the fence is
// open. It returns nil when the fence is open and all have answered, LostData if a mark is ahead of this
// node, or the error of ctx.
func (f *Fence) Confirm(ctx context.Context, node Node, timeout time.Duration) error {
	c := &confirmation{fence: f, node: node, timeout: timeout, answered: map[storage.NodeID]bool{}}
	began := time.Now()
	for {
		silent := c.openIfConfirmed(time.Since(began) >= timeout)
		if len(silent) == 0 && f.IsOpen() { // The answers may name a voter that this node cannot ask yet.
			return nil
		}
		if err := c.askAll(ctx, silent); err != nil {
			return err
		}
		wait := askEvery
		if f.IsOpen() {
			wait = timeout
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		}
	}
}

// confirmation holds the state of one call of Confirm.
type confirmation struct {
	fence   *Fence
	node    Node
	timeout time.Duration

	answered map[storage.NodeID]bool // members that remember no more than this node has
	// latest is the answer with the highest log end. Its voters are used if that log is ahead of this node's
	// log.
	latest Answer
}

// openIfConfirmed opens the fence if it may open, and returns the members that have not answered yet.
func (c *confirmation) openIfConfirmed(late bool) (silent []storage.NodeID) {
	s := c.node.Startup()
	s.Answered, s.LatestEnd, s.LatestVoters, s.Late = c.answered, c.latest.LogEnd, c.latest.Voters, late
	silent = s.Silent()
	if !c.fence.IsOpen() && s.Confirmed() {
		c.fence.Open()
		c.node.Opened(len(c.answered), len(silent))
	}
	return silent
}

// askAll asks the members in parallel, and evaluates each answer as it arrives.
func (c *confirmation) askAll(ctx context.Context, ids []storage.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	type result struct {
		id     storage.NodeID
		answer Answer
		err    error
	}
	results := make(chan result, len(ids))
	for _, id := range ids {
		go func() {
			answer, err := c.node.AskMember(ctx, id)
			results <- result{id, answer, err}
		}()
	}
	for range ids {
		r := <-results
		if r.err != nil {
			continue // The member is asked again in the next round.
		}
		// Read the position after the answer: the member may just have seen what this node has written meanwhile.
		if here := c.node.Position(); r.answer.Mark.Ahead(here) {
			return &LostData{Member: r.id, Remembered: r.answer.Mark, Here: here}
		}
		c.answered[r.id] = true
		if r.answer.LogEnd.Ahead(c.latest.LogEnd) {
			c.latest = r.answer
		}
		c.openIfConfirmed(false) // Do not wait for the slowest member, which may not even vote.
	}
	return nil
}
