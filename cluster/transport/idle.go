package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// holdMax is the longest delay of a repeated call.
	holdMax = 2 * time.Second
	// contactMax is the maximum age of a follower's last answer if a repeated call is omitted. The library
	// counts such a call as a contact, so a leader that is cut off can step down this much later.
	contactMax = 140 * time.Millisecond
)

// repeatFilter holds back calls that contain nothing new for a follower. The library repeats its last call
// every 10 to 20 ms, so that followers learn the commit index soon (safety.md G11), and keeps doing so after
// they know it. Heartbeats are separate calls.
type repeatFilter struct {
	mu        sync.Mutex
	newest    uint64    // index of the last entry of this node's log
	refreshed time.Time // acknowledgements of calls that began earlier are void
	hurried   time.Time // heartbeats are not delayed until one that began later is answered
	confirmed map[raft.ServerID]confirmation
	changed   chan struct{} // closed when a waiting call may have to continue; nil if none waits
}

// confirmation records that a follower has the log up to index and knows that it is committed.
type confirmation struct {
	term, index uint64
	began       time.Time // of the call
}

// note records the result of a call that began at began. index is the last entry that it covers.
func (r *repeatFilter) note(id raft.ServerID, args *raft.AppendEntriesRequest, index uint64, began time.Time,
	acknowledged bool,
) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, was := r.confirmed[id]
	switch {
	case !acknowledged && was: // The follower may have restarted, and then it does not know the commit index.
		delete(r.confirmed, id)
		r.wake()
	case acknowledged && !isHeartbeat(args) && args.LeaderCommitIndex >= index:
		r.confirmed[id] = confirmation{args.Term, index, began}
	}
}

func (r *repeatFilter) wake() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// state reports whether the follower has acknowledged the same call without entries before. If so, and if the
// log has not grown since, it also returns a channel that is closed when either may have changed.
func (r *repeatFilter) state(id raft.ServerID, args *raft.AppendEntriesRequest,
) (repeat bool, changed chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.confirmed[id]
	repeat = c.term == args.Term && c.index == args.PrevLogEntry && c.began.After(r.refreshed)
	if !repeat || r.newest != c.index {
		return repeat, nil
	}
	return true, r.changes()
}

// changes returns the channel that the next wake closes.
func (r *repeatFilter) changes() chan struct{} {
	if r.changed == nil {
		r.changed = make(chan struct{})
	}
	return r.changed
}

// hold delays a call without entries while it is a repeat. It reports whether the call can be left out, so
// that a new entry does not wait for a round trip.
func (t *Transport) hold(id raft.ServerID, args *raft.AppendEntriesRequest) (leaveOut bool) {
	timeout := time.NewTimer(holdMax)
	defer timeout.Stop()
	for {
		repeat, changed := t.repeats.state(id, args)
		switch {
		case !t.guards.StillLeads(id, args.Term):
			return repeat
		case changed == nil:
			return repeat && time.Since(t.Contact(id)) < contactMax
		}
		select {
		case <-changed:
		case <-timeout.C:
			return !t.guards.StillLeads(id, args.Term)
		}
	}
}

// delayHeartbeat waits until Guards.IdleHeartbeat after the last contact, provided that the follower has the
// whole log. Heartbeats are most of the work of an idle cluster.
func (t *Transport) delayHeartbeat(id raft.ServerID, term uint64) {
	last := t.Contact(id)
	timeout := time.NewTimer(t.guards.IdleHeartbeat - time.Since(last))
	defer timeout.Stop()
	select {
	case <-t.repeats.idle(id, term, last):
	case <-timeout.C:
	}
}

// idle returns a channel that is closed when the follower needs a heartbeat at once.
func (r *repeatFilter) idle(id raft.ServerID, term uint64, lastContact time.Time) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.confirmed[id]; c.term != term || c.index != r.newest || !lastContact.After(r.hurried) {
		now := make(chan struct{})
		close(now)
		return now
	}
	return r.changes()
}

// Hurry sends the delayed heartbeats now. Call it before a verification of leadership.
func (t *Transport) Hurry() {
	t.repeats.mu.Lock()
	defer t.repeats.mu.Unlock()
	t.repeats.hurried = time.Now()
	t.repeats.wake()
}

// Appended records that this node's log now ends at index. Without these calls, no call is held.
func (t *Transport) Appended(index uint64) {
	t.repeats.mu.Lock()
	defer t.repeats.mu.Unlock()
	t.repeats.newest = index
	t.repeats.wake()
}

// Refresh ends all holds, and makes every follower acknowledge the log once more.
func (t *Transport) Refresh() { t.HoldNothing(0) }

// HoldNothing is Refresh, and also holds no call for the time d. A transfer of leadership needs that: the
// library waits until the current call to the successor has ended, and meanwhile accepts no entry that would
// end a hold.
func (t *Transport) HoldNothing(d time.Duration) {
	t.repeats.mu.Lock()
	defer t.repeats.mu.Unlock()
	if until := time.Now().Add(d); until.After(t.repeats.refreshed) {
		t.repeats.refreshed = until
	}
	t.repeats.wake()
}
