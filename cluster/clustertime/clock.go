// Package clustertime keeps cluster time on one node (safety.md §2). The leader knows it exactly, other nodes
// know bounds of it. The package reads the machine's clocks through Clock and sends nothing: package cluster
// passes in what other nodes report.
//
// This package is a spine.
package clustertime

import (
	"sync"
	"time"

	"port67/storage/lease"
)

// Reading holds the values of all clocks of a machine at one moment. Only differences between readings of one
// run are meaningful.
type Reading struct {
	Raw  time.Duration // neither stepped nor slewed; stops while the machine sleeps
	Boot time.Duration // slewed, but not stepped; keeps running while the machine sleeps
	Wall time.Duration // may be set to any value
}

// Clock reads the clocks of a machine.
type Clock interface {
	Now() Reading
	// CheapNow returns wall and monotonic time without a system call. Use it only to detect that very little
	// time has passed since an earlier CheapNow, because monotonic time stops while the machine sleeps, and
	// wall time can be set.
	CheapNow() time.Time
}

// Millis is a cluster time in milliseconds. It is finer than lease.Instant, so that values are rounded only
// once, at the end, and in the safe direction.
type Millis int64

// Of returns the moment at which second i begins.
func Of(i lease.Instant) Millis {
	const most = lease.Instant(1<<63-1) / 1000
	return Millis(min(i, most)) * 1000
}

// Floor returns the last whole second not after m.
func (m Millis) Floor() lease.Instant { return lease.Instant(m / 1000) }

// Ceil returns the first whole second not before m.
func (m Millis) Ceil() lease.Instant { return lease.Instant((m + 999) / 1000) }

const (
	// driftPermille is ρ, the maximum error of a clock's rate (safety.md, words).
	driftPermille = 5
	// stepMax is the maximum shift of wall time against the boot clock. A larger shift invalidates the
	// anchor.
	stepMax = time.Second
	// contactMax is the maximum age of the last exchange with the leader at which a node still makes offers
	// (safety.md §3).
	contactMax = 3 * time.Second
	// cacheMax is the time for which a computed bound is reused. Now costs three system calls, and each
	// client message needs the bound several times.
	cacheMax = 10 * time.Millisecond
	// cacheError is added to a bound because the bound may be cacheMax old. It exceeds the advance of the
	// fastest clock in that time.
	cacheError = 2 * Millis(cacheMax/time.Millisecond)
)

// leastElapsed returns the minimum time that can have passed from a to b. Cluster time advances by this
// amount, because it may run slow but never fast (safety.md §2).
func leastElapsed(a, b Reading) Millis {
	return Millis(max(0, min(b.Raw-a.Raw, b.Boot-a.Boot)) / time.Millisecond)
}

// mostElapsed returns the maximum time that can have passed from a to b: the largest difference of any clock,
// plus 3ρ.
func mostElapsed(a, b Reading) Millis {
	d := max(0, b.Raw-a.Raw, b.Boot-a.Boot, b.Wall-a.Wall)
	d += d / 1000 * (3 * driftPermille)
	return Millis((d+time.Millisecond-1)/time.Millisecond) + 1
}

// mark pairs a cluster time with a reading of this machine's clocks.
type mark struct {
	set  bool
	term uint64 // of the leader that reported the time
	time Millis
	at   Reading
}

// ClusterClock is cluster time on one node. It is exact while this node is the leader; otherwise only bounds
// are known.
//
// The leader's time advances with the slowest of its machine's clocks. From each exchange with a leader, a
// node derives two bounds. If the node becomes leader, its clock starts at the lower bound, so that no lease
// expires early. It uses the upper bound to answer renewals itself, so that no client gets more time than the
// log has booked.
type ClusterClock struct {
	clock Clock

	mu      sync.Mutex
	leading bool
	// base is the starting point of this node's clock as leader. It is valid while leading is true.
	base mark
	// heard is the last time received from a leader, at the moment of receipt. Cluster time is not earlier.
	heard mark
	// anchor is the same time, at the moment when the request was sent. Cluster time is at most anchor plus
	// the maximum time that can have passed since. The term of anchor never decreases.
	anchor mark
	// peerBound is the highest upper bound that another node reported since anchor.
	peerBound mark
	// jumped is the clock of the state after the last entry that may have made the leader's clock jump.
	jumped Millis
	// required is the index that a leader had applied at the first exchange since this node started.
	required uint64
	// cached is the last result of answer. Every new mark clears it.
	cached cachedBounds
}

// cachedBounds holds the results of UpperBound and InTouch, which are reused until cacheMax after at.
type cachedBounds struct {
	set     bool
	at      time.Time
	bound   Millis
	ok      bool
	inTouch bool
	// outdated means that the anchor may be from before a jump. required is as in ClusterClock.
	outdated bool
	required uint64
}

// New returns a ClusterClock without any bound.
func New(c Clock) *ClusterClock { return &ClusterClock{clock: c} }

// StartLeading starts the leader's clock. last is the clock of the state, and lastTerm is the term of the
// entry that set it, or 0 if unknown. A time received from a leader is used only if neither that leader nor a
// later one has stamped an entry since. That leader's clock may have been slower, or its machine suspended,
// and its bookings must not be judged by a faster clock.
func (t *ClusterClock) StartLeading(term uint64, last lease.Instant, lastTerm uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	start := Of(last)
	if t.heard.set && lastTerm != 0 && t.heard.term >= lastTerm && t.heard.time >= Of(last+1) {
		passed := leastElapsed(t.heard.at, now)
		start = max(start, t.heard.time+passed-(passed*driftPermille+999)/1000)
	}
	t.leading, t.cached = true, cachedBounds{}
	t.base = mark{set: true, term: term, time: start, at: now}
}

// StopLeading stops the leader's clock.
func (t *ClusterClock) StopLeading() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leading = false
}

// LeaderTime returns the leader's time and term, or false if this node is not the leader. applied is the
// clock of the state. If an operator has advanced it beyond the leader's clock, the leader's clock continues
// from there.
func (t *ClusterClock) LeaderTime(applied lease.Instant) (now Millis, term uint64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leading {
		return 0, 0, false
	}
	r := t.clock.Now()
	now = t.base.time + leastElapsed(t.base.at, r)
	if m := Of(applied); m > now {
		t.base.time, t.base.at, now = m, r, m
	}
	return now, t.base.term, true
}

// ObserveLeader records the time that the leader of term had at some moment between sent and now. The leader
// must have confirmed its leadership after reading that time. Reports from older leaders are ignored.
func (t *ClusterClock) ObserveLeader(term uint64, at Millis, sent Reading) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	t.cached = cachedBounds{}
	if term < t.heard.term || term < t.anchor.term {
		return
	}
	if !t.heard.set || term > t.heard.term || at >= t.heard.time { // The newest leader wins, even if slower.
		t.heard = mark{set: true, term: term, time: at, at: now}
	}
	if t.anchor.set && t.anchor.term == term && sent.Boot < t.anchor.at.Boot {
		return // An exchange that began later has already been recorded.
	}
	t.anchor = mark{set: true, term: term, time: at, at: sent}
	if t.peerBound.set && t.peerBound.at.Boot < sent.Boot {
		t.peerBound = mark{}
	}
}

// ObserveBound records the upper bound that another node has reported.
func (t *ClusterClock) ObserveBound(bound Millis) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	t.cached = cachedBounds{}
	if !t.peerBound.set || bound > t.peerBound.time+mostElapsed(t.peerBound.at, now) {
		t.peerBound = mark{set: true, time: bound, at: now}
	}
}

// UpperBound returns a moment that cluster time has certainly not passed, or false if there is no anchor. The
// anchor is lost when wall time and boot time drift apart, because one of the clocks is then wrong and it is
// unknown which.
func (t *ClusterClock) UpperBound() (Millis, bool) {
	m := t.answer()
	return m.bound, m.ok
}

// ObserveApplied records the index that a leader has applied. Call it before ObserveLeader. Only the first
// index since the start of this node counts.
func (t *ClusterClock) ObserveApplied(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.required == 0 {
		t.required, t.cached = index, cachedBounds{}
	}
}

// ObserveJump tells the clock that cluster time may have jumped to clock: by an operator's advance, or by a
// snapshot that may contain one. Upper then ignores what the leader said before that time.
func (t *ClusterClock) ObserveJump(clock lease.Instant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.jumped, t.cached = max(t.jumped, Of(clock)), cachedBounds{}
}

// Upper returns the upper bound with which a node may answer from its own state, which has applied the log
// up to index and has the given clock. It returns false in two more cases than UpperBound:
//   - The anchor is from before a jump.
//   - The node is still replaying its log after a start. Its state may then have a booking that was broken
//     with its consent before the start.
func (t *ClusterClock) Upper(index uint64, clock lease.Instant) (lease.Instant, bool) {
	m := t.answer()
	return max(m.bound.Ceil(), clock), m.ok && !m.outdated && index >= m.required
}

// answer returns bounds that are valid now and for another cacheMax.
func (t *ClusterClock) answer() cachedBounds {
	t.mu.Lock()
	defer t.mu.Unlock()
	cheap := t.clock.CheapNow()
	if m := &t.cached; m.set && brief(cheap.Sub(m.at)) && brief(cheap.Round(0).Sub(m.at)) {
		return *m
	}
	now := t.clock.Now()
	m := cachedBounds{set: true, at: cheap, outdated: t.anchor.time < t.jumped, required: t.required}
	m.bound, m.ok = t.boundAt(now)
	if m.ok && t.peerBound.set {
		m.bound = max(m.bound, t.peerBound.time+mostElapsed(t.peerBound.at, now))
	}
	m.bound += cacheError
	m.inTouch = t.anchor.set && mostElapsed(t.anchor.at, now)+cacheError <= Millis(contactMax/time.Millisecond)
	t.cached = m
	return m
}

func brief(d time.Duration) bool { return d >= 0 && d < cacheMax }

// LeaderBound returns the upper bound from this node's own exchange with a leader, without those of other
// nodes.
func (t *ClusterClock) LeaderBound() (Millis, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.boundAt(t.clock.Now())
}

func (t *ClusterClock) boundAt(now Reading) (Millis, bool) {
	if t.anchor.set {
		moved := (now.Wall - now.Boot) - (t.anchor.at.Wall - t.anchor.at.Boot)
		if moved > stepMax || moved < -stepMax {
			t.anchor.set = false
		}
	}
	if !t.anchor.set {
		return 0, false
	}
	return t.anchor.time + mostElapsed(t.anchor.at, now), true
}

// InTouch reports whether the last contact with the leader was within contactMax.
func (t *ClusterClock) InTouch() bool { return t.answer().inTouch }
