package journal

import (
	"errors"
	"math"
	"slices"
	"testing"

	"port67/storage/history"
)

// follower is a reader that follows a journal.
type follower struct {
	t    *testing.T
	next func() ([]history.Entry, error)
}

func (w *world) follow(t *testing.T, after history.Position) follower {
	t.Helper()
	next, err := w.Follow(after)
	if err != nil {
		t.Fatal(err)
	}
	return follower{t, next}
}

// positions reads all available events, and returns their positions.
func (f follower) positions() (out []history.Position) {
	f.t.Helper()
	for {
		list, err := f.next()
		if err != nil {
			f.t.Fatal(err)
		}
		if len(list) == 0 {
			return out
		}
		for _, e := range list {
			out = append(out, e.Position)
		}
	}
}

// TestFollow_FromEveryPosition: a reader that continues after any event gets all later events once and in
// order, including across segments and during writes.
func TestFollow_FromEveryPosition(t *testing.T) {
	w := newWorld(t)
	live := w.follow(t, history.Position{})
	var all, heard []history.Position
	for i := uint64(1); i <= 2000; i++ { // Enough to fill several segments.
		w.bind(2*i, 1000, 1, 2, 3)
		for n := range uint32(3) {
			all = append(all, history.Position{Index: 2 * i, Ordinal: n})
		}
		if i%97 == 0 {
			heard = append(heard, live.positions()...)
		}
	}
	if heard = append(heard, live.positions()...); !slices.Equal(heard, all) {
		t.Fatalf("heard %d events while they were written, want %d", len(heard), len(all))
	}
	if n := len(w.store.Segments()); n < 2 {
		t.Fatalf("%d segments: too few for this test", n)
	}
	for i := 0; i < len(all); i += 331 {
		if got := w.follow(t, all[i]).positions(); !slices.Equal(got, all[i+1:]) {
			t.Errorf("after %v: %d events, want %d", all[i], len(got), len(all)-i-1)
		}
	}
	between := history.Position{Index: 3, Ordinal: math.MaxUint32}
	if got := w.follow(t, between).positions(); !slices.Equal(got, all[3:]) {
		t.Errorf("after an entry without events: %d events, want %d", len(got), len(all)-3)
	}
}

// TestFollow_Missed: a gap or a deleted segment stops only the readers that have not passed it yet.
func TestFollow_Missed(t *testing.T) {
	w := newWorld(t)
	w.max = 1
	_ = w.Close()
	w.start() // This journal keeps only its newest segment.
	w.bind(1, 1000, 1)
	slow := w.follow(t, history.Position{})
	slow.positions()
	index := uint64(1)
	for w.store.Segments()[0].First.Index == 1 || len(w.store.Segments()) > 1 {
		index++
		w.bind(index, 1000, 1, 2, 3, 4, 5, 6, 7, 8)
		if err := w.store.Flush(false); err != nil {
			t.Fatal(err)
		}
	}
	for name, next := range map[string]func() error{
		"slow": func() error { _, err := slow.next(); return err },
		"late": func() error { _, err := w.Follow(history.Position{Index: 1}); return err },
	} {
		if err := next(); !errors.Is(err, history.ErrMissed) {
			t.Errorf("%s: %v, want ErrMissed", name, err)
		}
	}
	up := w.follow(t, history.Position{Index: index, Ordinal: math.MaxUint32})
	behind := w.follow(t, history.Position{Index: index})
	behind.positions()
	w.Restored(index+10, 1001) // The node caught up from a snapshot.
	for name, f := range map[string]follower{"up": up, "behind": behind} {
		if _, err := f.next(); !errors.Is(err, history.ErrMissed) {
			t.Errorf("%s: %v, want ErrMissed", name, err)
		}
	}
	after := w.follow(t, history.Position{Index: index + 10})
	w.bind(index+11, 1002, 1)
	if got := after.positions(); len(got) != 1 {
		t.Errorf("behind the gap: %v, want one event", got)
	}
}

func TestFollow_WithoutJournal(t *testing.T) {
	if _, err := (*Journal)(nil).Follow(history.Position{}); !errors.Is(err, ErrOff) {
		t.Errorf("got %v, want ErrOff", err)
	}
}

// FollowOldest starts after a snapshot or a deleted segment, and still reports a later gap.
func TestFollowOldest(t *testing.T) {
	w := newWorld(t)
	w.max = 1
	_ = w.Close()
	w.start() // This journal keeps only its newest segment.
	oldest := func() follower {
		next, err := w.FollowOldest()
		if err != nil {
			t.Fatal(err)
		}
		return follower{t, next}
	}
	w.Restored(1, 1000)
	w.bind(2, 1000, 1)
	if got := oldest().positions(); !slices.Equal(got, []history.Position{{Index: 2}}) {
		t.Errorf("after a restore: %v, want the event of entry 2", got)
	}
	index := uint64(2)
	for w.store.Segments()[0].First.Index == 1 || len(w.store.Segments()) > 1 {
		index++
		w.bind(index, 1000, 1, 2, 3, 4, 5, 6, 7, 8)
		if err := w.store.Flush(false); err != nil {
			t.Fatal(err)
		}
	}
	f, want := oldest(), history.Position{Index: w.store.Segments()[0].First.Index}
	if got := f.positions(); len(got) == 0 || got[0] != want {
		t.Errorf("after a segment was deleted: %v, want events from %v on", got, want)
	}
	w.Restored(index+10, 1001)
	if _, err := f.next(); !errors.Is(err, history.ErrMissed) {
		t.Errorf("at a later gap: %v, want ErrMissed", err)
	}
}

// A reader gets the events before a gap, and continues with the first event that the journal has after it.
func TestFollow_NamesWhereEventsContinue(t *testing.T) {
	w := newWorld(t)
	w.max = 1
	_ = w.Close()
	w.start() // This journal keeps only its newest segment.
	resume := func(err error) []history.Position {
		t.Helper()
		missed, ok := errors.AsType[*history.MissedError](err)
		if !ok {
			t.Fatalf("got %v, want a MissedError", err)
		}
		return w.follow(t, history.Position{Index: missed.Last, Ordinal: math.MaxUint32}).positions()
	}
	w.bind(1, 1000, 1)
	w.Restored(10, 1001)
	w.bind(11, 1002, 2)
	f := w.follow(t, history.Position{})
	if got, err := f.next(); len(got) != 1 || err != nil {
		t.Fatalf("before the gap: got %v, %v, want one event", got, err)
	}
	_, err := f.next()
	if got := resume(err); !slices.Equal(got, []history.Position{{Index: 11}}) {
		t.Errorf("after the gap: got %v, want the event of entry 11", got)
	}
	for index := uint64(12); w.store.Segments()[0].First.Index == 1 || len(w.store.Segments()) > 1; index++ {
		w.bind(index, 1002, 1, 2, 3, 4, 5, 6, 7, 8)
		if err := w.store.Flush(false); err != nil {
			t.Fatal(err)
		}
	}
	_, err = w.Follow(history.Position{Index: 11})
	want := history.Position{Index: w.store.Segments()[0].First.Index}
	if got := resume(err); len(got) == 0 || got[0] != want {
		t.Errorf("after a deleted segment: got %d events, want them from %v on", len(got), want)
	}
}
