package clustertime

import (
	"testing"
	"time"

	"port67/storage/lease"
)

// hands is a Clock that the test controls.
type hands struct{ Reading }

func (h *hands) Now() Reading { return h.Reading }

func (h *hands) CheapNow() time.Time { return time.Unix(0, 0).Add(h.Wall) }

// pass advances all clocks equally.
func (h *hands) pass(d time.Duration) {
	h.Raw += d
	h.Boot += d
	h.Wall += d
}

func newHands() *hands {
	return &hands{Reading{Raw: time.Hour, Boot: 2 * time.Hour, Wall: 490_000 * time.Hour}}
}

func (t *ClusterClock) leads(tt *testing.T, applied lease.Instant) Millis {
	tt.Helper()
	now, _, ok := t.LeaderTime(applied)
	if !ok {
		tt.Fatal("does not lead")
	}
	return now
}

func TestLeaderClock_NeverFast(t *testing.T) {
	const start = lease.Genesis
	for _, c := range []struct {
		name string
		move func(*hands)
		want Millis // after start
	}{
		{"all clocks alike", func(h *hands) { h.pass(10 * time.Second) }, 10_000},
		{"wall time steps forward", func(h *hands) { h.pass(time.Second); h.Wall += time.Hour }, 1000},
		{"wall time steps back", func(h *hands) { h.pass(time.Second); h.Wall -= time.Hour }, 1000},
		{"the machine slept: raw stood still", func(h *hands) { h.Boot += time.Hour; h.Wall += time.Hour }, 0},
		{"boot is slewed to run slow", func(h *hands) { h.pass(10 * time.Second); h.Boot -= time.Second }, 9000},
		{"boot is slewed to run fast", func(h *hands) { h.pass(10 * time.Second); h.Boot += time.Second }, 10_000},
		{"a clock goes back", func(h *hands) { h.Raw -= time.Second }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHands()
			k := New(h)
			k.StartLeading(3, start, 2)
			c.move(h)
			if got := k.leads(t, start) - Of(start); got != c.want {
				t.Errorf("went on by %d ms, want %d", got, c.want)
			}
		})
	}
}

func TestLeaderClock_GoesOnFromWhatAnOperatorAdvanced(t *testing.T) {
	h := newHands()
	k := New(h)
	k.StartLeading(1, lease.Genesis, 1)
	h.pass(5 * time.Second)
	if got := k.leads(t, lease.Genesis+3600); got != Of(lease.Genesis+3600) {
		t.Errorf("lead = %d, want the clock of the state", got)
	}
	h.pass(2 * time.Second)
	if got := k.leads(t, lease.Genesis+3600); got != Of(lease.Genesis+3602) {
		t.Errorf("lead = %d, want two seconds more", got)
	}
}

func TestNewLeader_Start(t *testing.T) {
	const last = lease.Genesis + 100
	heard := Of(lease.Genesis + 1000)
	for _, c := range []struct {
		name     string
		term     uint64 // of the leader that reported the time
		lastTerm uint64 // of the entry that set the clock of the state
		passed   time.Duration
		want     Millis
	}{
		{"nothing passed", 5, 5, 0, heard},
		{"what passed counts, less ρ", 5, 5, 1000 * time.Second, heard + 995_000},
		{"a later leader has stamped: its clock may have been slower", 5, 6, time.Second, Of(last)},
		{"the state came with a snapshot: term unknown", 5, 0, time.Second, Of(last)},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHands()
			k := New(h)
			k.ObserveLeader(c.term, heard, h.Now())
			h.pass(c.passed)
			k.StartLeading(c.term+2, last, c.lastTerm)
			if got := k.leads(t, last); got != c.want {
				t.Errorf("starts at %d, want %d", got, c.want)
			}
		})
	}
	t.Run("an entry was stamped after the last word: its machine may have slept before", func(t *testing.T) {
		h := newHands()
		k := New(h)
		k.ObserveLeader(5, Of(last)+500, h.Now())
		h.pass(time.Hour)
		k.StartLeading(6, last, 5)
		if got := k.leads(t, last); got != Of(last) {
			t.Errorf("starts at %d, want the log's %d", got, Of(last))
		}
	})
	t.Run("never before the log", func(t *testing.T) {
		h := newHands()
		k := New(h)
		k.ObserveLeader(5, Of(last-50), h.Now())
		k.StartLeading(6, last, 5)
		if got := k.leads(t, last); got != Of(last) {
			t.Errorf("starts at %d, want the log's %d", got, Of(last))
		}
	})
}

// A leader with a slow clock has used that clock for its bookings throughout its term. Its successor
// continues from the last reported time, and does not extrapolate from the start of the term with its own
// clock.
func TestNewLeader_GoesOnByTheClockOfTheOneBefore_P6(t *testing.T) {
	h := newHands()
	k := New(h)
	at := Of(lease.Genesis)
	const day = 24 * time.Hour
	for range 30 {
		k.ObserveLeader(1, at, h.Now())
		h.pass(day * 1005 / 1000)
		at += Millis(day.Milliseconds() * 995 / 1000)
	}
	k.ObserveLeader(1, at, h.Now())
	k.StartLeading(2, lease.Genesis, 1)
	if got := k.leads(t, lease.Genesis); got != at {
		t.Errorf("starts %d ms after the last word of the leader before", got-at)
	}
}

func TestUpper_FromTheSendByTheFastestClock(t *testing.T) {
	const at = lease.Genesis + 500
	for _, c := range []struct {
		name string
		move func(*hands)
		min  Millis // after at
		ok   bool
	}{
		{"at once", func(*hands) {}, 0, true},
		{"10 s", func(h *hands) { h.pass(10 * time.Second) }, 10_150, true},
		{"raw runs ahead", func(h *hands) { h.pass(10 * time.Second); h.Raw += time.Second }, 11_165, true},
		{"the machine slept", func(h *hands) { h.Boot += time.Hour; h.Wall += time.Hour }, 3_654_000, true},
		{"wall time slews", func(h *hands) { h.pass(9 * time.Second); h.Wall += time.Second }, 10_150, true},
		{"wall time steps forward", func(h *hands) { h.Wall += 1001 * time.Millisecond }, 0, false},
		{"wall time steps back", func(h *hands) { h.Wall -= 1001 * time.Millisecond }, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHands()
			k := New(h)
			sent := h.Now()
			k.ObserveLeader(1, Of(at), sent)
			c.move(h)
			got, ok := k.UpperBound()
			if ok != c.ok || (ok && (got < Of(at)+c.min || got > Of(at)+c.min+cacheError+2)) {
				t.Errorf("upper = %d ms after, %v; want %d, %v", got-Of(at), ok, c.min, c.ok)
			}
		})
	}
}

func TestUpper_CountsFromTheSendNotTheAnswer(t *testing.T) {
	h := newHands()
	k := New(h)
	sent := h.Now()
	h.pass(time.Second)
	k.ObserveLeader(1, Of(lease.Genesis), sent)
	if got, _ := k.UpperBound(); got < Of(lease.Genesis+1) {
		t.Errorf("upper = %d, want at least the second that the exchange took", got-Of(lease.Genesis))
	}
}

func TestUpper_NoAnchorAtStartAndAfterAStep(t *testing.T) {
	h := newHands()
	k := New(h)
	if _, ok := k.UpperBound(); ok {
		t.Error("an anchor from nowhere")
	}
	k.ObserveLeader(1, Of(lease.Genesis), h.Now())
	h.Wall += time.Minute
	if _, ok := k.UpperBound(); ok {
		t.Error("the anchor outlived a step of wall time")
	}
	h.Wall -= time.Minute
	if _, ok := k.UpperBound(); ok {
		t.Error("the anchor came back by itself")
	}
	k.ObserveLeader(1, Of(lease.Genesis+60), h.Now())
	if _, ok := k.UpperBound(); !ok {
		t.Error("no anchor after a new exchange")
	}
}

func TestHear_TermsNeverGoBack(t *testing.T) {
	h := newHands()
	k := New(h)
	k.ObserveLeader(7, Of(lease.Genesis+100), h.Now())
	k.ObserveLeader(6, Of(lease.Genesis+10), h.Now())
	if got, _ := k.UpperBound(); got < Of(lease.Genesis+100) {
		t.Errorf("upper = %d: a deposed leader was believed", got-Of(lease.Genesis))
	}
	k.StartLeading(8, lease.Genesis, 7)
	if got := k.leads(t, lease.Genesis); got != Of(lease.Genesis+100) {
		t.Errorf("starts at %d, want what the leader of term 7 said", got-Of(lease.Genesis))
	}
}

func TestTell_TheLargestBoundUntilTheNextExchange(t *testing.T) {
	h := newHands()
	k := New(h)
	k.ObserveLeader(1, Of(lease.Genesis), h.Now())
	k.ObserveBound(Of(lease.Genesis + 30))
	k.ObserveBound(Of(lease.Genesis + 20))
	if got, _ := k.UpperBound(); got < Of(lease.Genesis+30) {
		t.Errorf("upper = %d: the larger bound was lost", got-Of(lease.Genesis))
	}
	if got, _ := k.LeaderBound(); got >= Of(lease.Genesis+20) {
		t.Errorf("own = %d: what others told is passed on as one's own", got-Of(lease.Genesis))
	}
	h.pass(time.Second)
	k.ObserveLeader(1, Of(lease.Genesis+1), h.Now())
	if got, _ := k.UpperBound(); got >= Of(lease.Genesis+20) {
		t.Errorf("upper = %d: a bound outlived an exchange that began after it", got-Of(lease.Genesis))
	}
}

func TestInTouch_ThreeSeconds(t *testing.T) {
	h := newHands()
	k := New(h)
	if k.InTouch() {
		t.Error("in touch before the first exchange")
	}
	k.ObserveLeader(1, Of(lease.Genesis), h.Now())
	h.pass(2900 * time.Millisecond)
	if !k.InTouch() {
		t.Error("not in touch after 2.9 s")
	}
	h.pass(100 * time.Millisecond)
	if k.InTouch() {
		t.Error("in touch after 3 s")
	}
}

func TestUpper_HoldsForAMomentAndNoLonger(t *testing.T) {
	h := newHands()
	k := New(h)
	k.ObserveLeader(1, Of(lease.Genesis), h.Now())
	first, _ := k.UpperBound()
	h.pass(cacheMax - 1)
	if got, _ := k.UpperBound(); got != first || got < Of(lease.Genesis)+mostElapsed(Reading{}, Reading{Raw: cacheMax}) {
		t.Errorf("upper = %d within a moment, want %d and more than has passed", got, first)
	}
	k.ObserveBound(Of(lease.Genesis + 30))
	if got, _ := k.UpperBound(); got < Of(lease.Genesis+30) {
		t.Errorf("upper = %d: what another node told was not heard at once", got-Of(lease.Genesis))
	}
	h.Wall += time.Hour // The machine slept: its monotonic clock stood still.
	h.Boot += time.Hour
	if got, _ := k.UpperBound(); got < Of(lease.Genesis+3600) {
		t.Errorf("upper = %d after an hour's sleep", got-Of(lease.Genesis))
	}
}

func TestUpper_P2_NoAnchorFromBeforeAnAdvance(t *testing.T) {
	h := newHands()
	c := New(h)
	const advanced = lease.Genesis + 600
	c.ObserveLeader(1, Of(lease.Genesis), h.Now())
	c.ObserveJump(advanced)
	h.pass(time.Hour)
	if upper, ok := c.Upper(1, advanced); ok {
		t.Errorf("got the bound %d from an anchor before the advance, want none", upper)
	}
	c.ObserveLeader(1, Of(advanced+3600), h.Now())
	if upper, ok := c.Upper(1, advanced); !ok || upper < advanced+3600 {
		t.Errorf("after the next exchange: got %d, %v, want at least %d", upper, ok, advanced+3600)
	}
}

func TestUpper_P2_NoBoundDuringTheReplay(t *testing.T) {
	h := newHands()
	c := New(h)
	c.ObserveApplied(10)
	c.ObserveLeader(1, Of(lease.Genesis), h.Now())
	c.ObserveApplied(20) // A running node may lag.
	for index, want := range map[uint64]bool{9: false, 10: true} {
		if _, ok := c.Upper(index, lease.Genesis); ok != want {
			t.Errorf("at index %d: got a bound: %v, want %v", index, ok, want)
		}
	}
}
