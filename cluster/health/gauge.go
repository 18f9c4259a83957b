package health

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/cluster/policy/leadership"
)

// This file measures a node's commit path: whether the leader answers, whether commands are committed,
// and how long that takes (design/health.md#the-commit-path). Times are arguments, so that the simulator can
// use a CommitGauge, too.

// failsAfter is the time without a result after which a node no longer counts on its commit path.
const failsAfter = leadership.Lasting

// CommitGauge holds the measurements. The zero CommitGauge is ready to use, also concurrently.
type CommitGauge struct {
	fails atomic.Bool

	mu       sync.Mutex
	reached  time.Time     // the last confirmed answer of the leader that this node follows
	returned time.Time     // the first such answer after the leader was silent
	waiting  time.Time     // the first proposal since the last result; zero: none
	sending  time.Duration // the allowance for a large entry on its way
	result   time.Time     // the last result of a proposal of this node
	// moved is the last sign that the log moves, and sent the first command for the log after it. Unlike
	// waiting and result, they include the commands of other nodes, and no refusal by this node ends a wait.
	sent, moved time.Time
	led         bool    // this process has committed an entry as leader
	commits     Samples // from this node's proposal to its result
	entries     Samples // of this node's entries in its current leadership
	syncs       Samples
}

// Reached records that the leader has answered, and that a majority has confirmed its leadership.
func (g *CommitGauge) Reached(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.reached) > failsAfter {
		g.returned = now
	}
	g.reached = now
	g.judge(now)
}

// Asked records a proposal of this node.
func (g *CommitGauge) Asked(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting.IsZero() {
		g.waiting = now
	}
}

// Answered records that the leader has committed or refused a proposal.
func (g *CommitGauge) Answered(asked, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting, g.result = time.Time{}, now
	g.commits.Add(now.Sub(asked))
	g.judge(now)
}

// Led records that this leader has committed an entry. Its time counts only if it had an ordinary size.
func (g *CommitGauge) Led(took time.Duration, ordinary bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.led = true; ordinary {
		g.entries.Add(took)
	}
}

// Sent records that commands are on their way to the log, or wait for a leader.
func (g *CommitGauge) Sent(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.sent.After(g.moved) {
		g.sent = now
	}
}

// Moved records that this node has applied an entry, or that the leader has answered forwarded commands.
func (g *CommitGauge) Moved(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.moved = now
}

// Synced records the duration of a write to the log.
func (g *CommitGauge) Synced(took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.syncs.Add(took)
}

// Fails reports whether this node has been unable to get a command committed for some seconds.
func (g *CommitGauge) Fails() bool { return g.fails.Load() }

// CommitProgress describes the commits that a node has seen.
type CommitProgress struct {
	// Waiting is the time for which a proposal has been waiting without any commit, or 0 if none waits.
	Waiting time.Duration
	// Stuck is the time for which this node's proposals have had no result, although its leader answers.
	Stuck time.Duration
	Idle  time.Duration // since the last commit
	Usual time.Duration // from a proposal of this node to its result; 0: unknown
	Led   bool          // this process has committed an entry as leader
}

// Progress returns the current values.
func (g *CommitGauge) Progress(now time.Time) CommitProgress {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := CommitProgress{Idle: now.Sub(g.moved), Usual: g.commits.Median(), Led: g.led}
	if g.sent.After(g.moved) {
		p.Waiting = now.Sub(g.sent)
	}
	if !g.waiting.IsZero() && now.Sub(g.reached) <= failsAfter {
		p.Stuck = max(0, min(now.Sub(g.waiting), now.Sub(g.returned))-g.sending)
	}
	return p
}

func (g *CommitGauge) judge(now time.Time) { g.fails.Store(g.failing(now) > failsAfter+g.sending) }

// failing returns for how long the leader has not answered, or a proposal has had no result.
func (g *CommitGauge) failing(now time.Time) time.Duration {
	if !g.waiting.IsZero() && g.waiting.Before(g.reached) {
		return now.Sub(g.waiting)
	}
	return now.Sub(g.reached)
}

// Read sets f.Commits, for which it needs the other facts. writing is the age of the current write to the
// log.
func (g *CommitGauge) Read(f *leadership.Facts, writing time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reached.IsZero() { // The node has just started.
		g.reached = f.Now
	}
	g.sending = f.Allowance()
	g.judge(f.Now)
	if f.Leader != f.Self {
		g.entries = Samples{}
	}
	c := &f.Commits
	*c = leadership.Commits{
		Failing: g.failing(f.Now), Result: g.result, Sync: g.syncs.Median(), Entry: g.entries.Median(),
	}
	c.Slowest = max(c.Sync, c.Entry, g.syncs[0], g.entries[0])
	if writing > leadership.CalmEvery { // A write that hangs is never measured.
		c.Sync = max(c.Sync, writing)
	}
	if !g.waiting.IsZero() {
		c.Waiting = f.Now.Sub(g.waiting)
	}
}

// Samples holds the latest measurements of a duration, newest first.
type Samples [5]time.Duration

// Add adds a measurement, and forgets the oldest.
func (s *Samples) Add(d time.Duration) {
	copy(s[1:], s[:])
	s[0] = d
}

// Median counts missing measurements as 0, so one or two outliers never decide.
func (s *Samples) Median() time.Duration {
	sorted := *s
	slices.Sort(sorted[:])
	return sorted[len(sorted)/2]
}
