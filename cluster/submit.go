package cluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
)

// expireEvery is the interval at which submissions are compared with their deadlines. One timer for all of
// them costs less than a timer for each.
const expireEvery = 50 * time.Millisecond

// submission is a proposal for which no goroutine waits.
type submission struct {
	proposal
	proposer        *proposer
	asked, deadline time.Time
	store           func(storage.Result, error)
	ended           atomic.Bool
}

// Submit is like Propose for a small command, but returns at once. It calls store exactly once, with the
// result or with an error of Propose. That happens at the latest shortly after ctx has ended, the time within
// has passed, or this node has stopped. store must not block, because other proposals wait for it.
func (n *Node) Submit(ctx context.Context, c storage.Command, within time.Duration,
	store func(storage.Result, error),
) {
	pr := n.proposer
	if _, beyond := storage.Beyond(c, pr.level()); beyond { // Propose asks the leader for the current level.
		go func() {
			ctx, cancel := context.WithTimeout(ctx, within)
			defer cancel()
			store(n.Propose(ctx, c))
		}()
		return
	}
	s := &submission{proposer: pr, asked: time.Now(), store: store}
	s.deadline = s.asked.Add(within)
	s.command = c
	s.ctx = ctx
	s.submitted = s
	if s.isOverdue(s.asked) || !pr.submissions.add(s) {
		store(storage.Result{}, storage.ErrNoLeader)
		return
	}
	pr.gauge.Asked(s.asked)
	if !pr.push(&s.proposal) && s.ended.CompareAndSwap(false, true) { // To the gauge, this is no answer.
		store(storage.Result{}, storage.ErrOverloaded)
	}
}

// isOverdue reports whether the caller no longer waits for s.
func (s *submission) isOverdue(now time.Time) bool {
	return !now.Before(s.deadline) || s.ctx.Err() != nil
}

// finish passes on the first outcome of s, and ignores a later one.
func (s *submission) finish(r storage.Result, err error) {
	if s.ended.CompareAndSwap(false, true) {
		s.proposer.noteAnswer(s.asked, err)
		s.store(r, err)
	}
}

// submissionList holds the submissions that may have no result yet.
type submissionList struct {
	mu       sync.Mutex
	open     []*submission
	closed   bool          // the node has stopped
	nonEmpty chan struct{} // signals the first submission in open; capacity 1
}

// add lists s. It returns false if the node has stopped.
func (l *submissionList) add(s *submission) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.open = append(l.open, s)
	if len(l.open) == 1 {
		select {
		case l.nonEmpty <- struct{}{}:
		default:
		}
	}
	return true
}

// expire is the goroutine that ends the submissions whose time is over, and all others when ctx ends.
func (l *submissionList) expire(ctx context.Context) error {
	for ctx.Err() == nil {
		select {
		case <-l.nonEmpty:
		case <-ctx.Done():
		}
		for more := true; more; {
			stopping := !wallclock.Sleep(ctx, expireEvery)
			more = l.sweep(stopping)
		}
	}
	l.sweep(true)
	return ctx.Err()
}

// sweep forgets the submissions that have ended, ends those that are overdue, and reports whether any is
// left. If stopping is set, all are overdue, and the list accepts no more.
func (l *submissionList) sweep(stopping bool) (more bool) {
	now := time.Now()
	var overdue []*submission
	l.mu.Lock()
	l.closed = l.closed || stopping
	l.open = slices.DeleteFunc(l.open, func(s *submission) bool {
		if s.ended.Load() {
			return true
		}
		isOverdue := stopping || s.isOverdue(now)
		if isOverdue {
			overdue = append(overdue, s)
		}
		return isOverdue
	})
	more = len(l.open) > 0
	l.mu.Unlock()
	for _, s := range overdue {
		s.finish(storage.Result{}, s.abandon())
	}
	return more
}
