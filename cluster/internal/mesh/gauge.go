package mesh

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// failsAfter is the time without a result after which a node no longer counts on its commit path.
const failsAfter = 3 * time.Second

// Gauge measures this node's commit path: whether the leader answers, whether commands are committed, and
// how long that takes. The zero Gauge is ready to use.
type Gauge struct {
	fails atomic.Bool

	mu       sync.Mutex
	reached  time.Time     // the last confirmed answer of the leader that this node follows
	returned time.Time     // the first such answer after the leader was silent
	waiting  time.Time     // the first proposal since the last result; zero: none
	sending  time.Duration // the allowance for a large entry on its way
	result   time.Time     // the last result of a proposal
	commits  samples       // from this node's proposal to its result
	entries  samples       // of this node's entries in its current leadership
	syncs    samples
}

// Reached records that the leader has answered, and that a majority has confirmed its leadership.
func (g *Gauge) Reached() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if now.Sub(g.reached) > failsAfter {
		g.returned = now
	}
	g.reached = now
	g.judge(now)
}

// Asked records a proposal, and returns the argument for Answered.
func (g *Gauge) Asked() time.Time {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting.IsZero() {
		g.waiting = now
	}
	return now
}

// Answered records that the leader has committed or refused a proposal.
func (g *Gauge) Answered(asked time.Time) {
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting, g.result = time.Time{}, now
	g.commits.add(now.Sub(asked))
	g.judge(now)
}

// Led records the time that an entry of ordinary size took while this node led.
func (g *Gauge) Led(took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.entries.add(took)
}

// Synced records the duration of a write to the log.
func (g *Gauge) Synced(took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.syncs.add(took)
}

// Fails reports whether this node has been unable to get a command committed for some seconds.
func (g *Gauge) Fails() bool { return g.fails.Load() }

// CommitTime returns the usual time from a proposal of this node to its result, or 0 if it is unknown.
func (g *Gauge) CommitTime() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.commits.median()
}

// Stuck returns for how long this node's proposals have had no result, although its leader answers.
func (g *Gauge) Stuck() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting.IsZero() || time.Since(g.reached) > failsAfter {
		return 0
	}
	return max(0, time.Since(later(g.waiting, g.returned))-g.sending)
}

func (g *Gauge) judge(now time.Time) { g.fails.Store(g.failing(now) > failsAfter+g.sending) }

// failing returns for how long the leader has not answered, or a proposal has had no result.
func (g *Gauge) failing(now time.Time) time.Duration {
	if !g.waiting.IsZero() && g.waiting.Before(g.reached) {
		return now.Sub(g.waiting)
	}
	return now.Sub(g.reached)
}

// reading holds the values of a Gauge at one moment.
type reading struct {
	failing, waiting time.Duration
	result           time.Time
	sync, entry      time.Duration // the usual durations
	slowest          time.Duration // of these and of the latest measurements
}

// read returns the current values. leads is false unless this node leads, and sending is the allowance for
// the leader's current entries.
func (g *Gauge) read(now time.Time, leads bool, sending time.Duration) reading {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reached.IsZero() { // The node has just started.
		g.reached = now
	}
	g.sending = sending
	g.judge(now)
	if !leads {
		g.entries = samples{}
	}
	r := reading{failing: g.failing(now), result: g.result, sync: g.syncs.median(), entry: g.entries.median()}
	r.slowest = max(r.sync, r.entry, g.syncs.last[0], g.entries.last[0])
	if !g.waiting.IsZero() {
		r.waiting = now.Sub(g.waiting)
	}
	return r
}

// samples holds the latest measurements of a duration, newest first.
type samples struct{ last [5]time.Duration }

func (s *samples) add(d time.Duration) {
	copy(s.last[1:], s.last[:])
	s.last[0] = d
}

// median counts missing measurements as 0, so one or two outliers never decide.
func (s *samples) median() time.Duration {
	sorted := s.last
	slices.Sort(sorted[:])
	return sorted[len(sorted)/2]
}

// erratic reports whether at least two measurements exceed the smallest by the time of a retransmission.
func (s *samples) erratic() bool {
	sorted := s.last
	slices.Sort(sorted[:])
	return sorted[0] > 0 && sorted[len(sorted)-2]-sorted[0] >= retransmitAfter
}

// floor is the shortest of the recent measurements of a duration. Load only lengthens a round trip, so its
// floor is the distance.
type floor struct {
	least, before time.Duration // in this period and in the previous one; 0: none
	since         time.Time
}

const floorPeriod = 15 * time.Second

func (f *floor) add(d time.Duration, now time.Time) {
	if now.Sub(f.since) > floorPeriod {
		f.least, f.before, f.since = d, f.least, now
	}
	f.least = min(f.least, d)
}

// value returns 0 until a whole period has been measured.
func (f *floor) value() time.Duration { return min(f.least, f.before) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
