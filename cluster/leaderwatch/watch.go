// Package leaderwatch finds out why a leader has stopped calling this node: its process has ended, or its
// machine accepts no connection. Package leadership decides what follows
// (design/health.md#a-leader-that-is-gone).
//
// This package is a shell.
package leaderwatch

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"syscall"
	"time"

	"port67/cluster/policy/leadership"
	"port67/internal/wallclock"
	"port67/storage"
)

const (
	// The kernel closes the sockets of a process one by one, so the port of a leader can still accept a
	// connection after its other connections have ended. A node then dials again, at most redials times. It
	// waits for redialAfter, and twice as long each further time.
	redials, redialAfter = 5, time.Millisecond
	// dialSteps is the number of steps in which the time of a dial is counted.
	dialSteps = 10
)

// Leader is the leader according to the Raft library.
type Leader struct {
	ID    storage.NodeID // empty if this node follows no other node
	Term  uint64
	Heard time.Time // when this node has last accepted a call of any leader, or has given its vote
}

// Options connect a Watch to its node.
type Options struct {
	Inbox *Inbox
	// Silence is the usual time without contact after which a follower begins an election.
	Silence time.Duration
	Leader  func() Leader
	// Dial opens a TCP connection to a member, and closes it.
	Dial func(context.Context, storage.NodeID) error
	// Found is called when Absence has a new result.
	Found func()
}

// Watch dials the leader when its connections end, or when it falls silent. It is safe for concurrent use.
type Watch struct {
	o Options

	mu    sync.Mutex
	found leadership.Absence
}

// New returns a Watch that does nothing until Run is called.
func New(o Options) *Watch { return &Watch{o: o} }

// Absence returns what this node has found out about its last leader. It is zero as soon as this node follows
// a leader again, so it remains only on the node that has taken over.
func (w *Watch) Absence() leadership.Absence {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.o.Leader().Heard.After(w.found.Since) {
		return leadership.Absence{}
	}
	return w.found
}

// Run watches the leader until ctx is done.
func (w *Watch) Run(ctx context.Context) error {
	var examined time.Time // the last contact before the latest silence that has caused a dial
	for {
		leader := w.o.Leader()
		wait := w.o.Silence/2 - time.Since(leader.Heard)
		if wait <= 0 && leader.ID != "" && !leader.Heard.Equal(examined) {
			examined = leader.Heard
			w.examineSilence(ctx, leader)
			continue
		}
		if wait <= 0 {
			wait = w.o.Silence / 2
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-w.o.Inbox.hungUp:
			w.examineHangUp(ctx)
		case <-time.After(wait):
		}
	}
}

// examineHangUp finds out whether the leader's process has ended: the leader has no Raft connection to this
// node, and its machine refuses a new connection. A firewall can cause the same.
func (w *Watch) examineHangUp(ctx context.Context) {
	leader := w.o.Leader()
	if leader.ID == "" || w.o.Inbox.connected(leader.ID) {
		return
	}
	since := time.Now()
	err := w.dial(ctx, leader.ID)
	for i := range redials {
		open := err == nil || errors.Is(err, syscall.ECONNRESET)
		if !open || !wallclock.Sleep(ctx, redialAfter<<i) || w.o.Inbox.connected(leader.ID) {
			break
		}
		err = w.dial(ctx, leader.ID)
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		w.report(leadership.Absence{Leader: leader.ID, Term: leader.Term, Since: since, Ended: true})
	}
}

// examineSilence finds out whether the machine of a silent leader accepts a connection. The kernel does that
// even for a process that gets no processor time. An absence is reported when the usual timeout has ended.
func (w *Watch) examineSilence(ctx context.Context, leader Leader) {
	since := time.Now()
	if w.Absence().Ended || w.dial(ctx, leader.ID) == nil {
		return
	}
	time.AfterFunc(w.o.Silence-time.Since(leader.Heard), func() {
		if w.Absence() == (leadership.Absence{}) {
			w.report(leadership.Absence{Leader: leader.ID, Term: leader.Term, Since: since})
		}
	})
}

// dial is Options.Dial for about half of the timeout. It counts that time in steps, and lets the other
// goroutines run after each step. So a node that lacks processor time itself waits longer, and does not miss
// a connection that its kernel has already established.
func (w *Watch) dial(ctx context.Context, id storage.NodeID) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for range dialSteps {
			if !wallclock.Sleep(ctx, w.o.Silence/2/dialSteps) {
				return
			}
			runtime.Gosched()
		}
	}()
	return w.o.Dial(ctx, id)
}

func (w *Watch) report(a leadership.Absence) {
	w.mu.Lock()
	w.found = a
	w.mu.Unlock()
	w.o.Found()
}
