package notify

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/storagetest"
	"port67/test/testenv"
)

// world is a cluster whose journal the test writes, and one receiver.
type world struct {
	t  *testing.T
	mu sync.Mutex

	state   *storagetest.NoQuorum
	leader  int
	journal []history.Record
	expired []*adminv1.Event
	alarms  map[string]string

	slow   time.Duration // delay per event
	got    []string      // event IDs in order of arrival
	answer func(events []*adminv1.Event) error
	counts map[string]int
	behind time.Duration
	notes  int
	log    *slog.Logger // may be nil
}

func newWorld(t *testing.T, change func(*config.Receiver)) *world {
	w := &world{t: t, state: storagetest.New(), leader: 1, counts: map[string]int{}}
	r := config.Receiver{Name: "ipam", URL: "https://ipam.example.org/"}
	if change != nil {
		change(&r)
	}
	if err := w.state.Found("c", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	w.configure(r)
	return w
}

func (w *world) configure(r config.Receiver) {
	w.t.Helper()
	var now uint64
	w.Read(func(v storage.View) { now = v.Revision() })
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.state.Must(storage.SetConfig{Expected: now, Config: &config.Config{Receivers: []config.Receiver{r}}}); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) Read(f func(storage.View)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state.Read(f)
}

func (w *world) Propose(_ context.Context, c storage.Command) (storage.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notes++
	return w.state.Apply(c), nil
}

// happen appends lease events to the journal, one per entry.
func (w *world) happen(n int, what history.EventKind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range n {
		w.state.Apply(storage.Tick{})
		w.journal = append(w.journal, history.Record{Entry: history.Entry{
			Position: history.Position{Index: w.state.Index}, Wall: time.Now().Unix(),
			Event: history.Event{What: what, Addr: netip.MustParseAddr("10.67.1.5")},
		}})
	}
}

// follow returns two records per call, so that reading takes many calls.
func (w *world) follow(after history.Position) func() ([]history.Record, error) {
	return func() (out []history.Record, err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		next := sort.Search(len(w.journal), func(i int) bool { return after.Before(w.journal[i].Position) })
		out = append(out, w.journal[next:min(next+2, len(w.journal))]...)
		if len(out) > 0 {
			after = out[len(out)-1].Position
		}
		return out, nil
	}
}

func (w *world) Describe(e *history.Entry) *adminv1.Event {
	return &adminv1.Event{
		Id: fmt.Sprint(e.Index), Kind: adminv1.EventKind_EVENT_KIND_LEASE, Time: timestamppb.New(time.Unix(e.Wall, 0)),
	}
}

func (w *world) Expired(_ context.Context, after lease.Instant) (out []*adminv1.Event, until lease.Instant, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	out, w.expired = w.expired, nil
	return out, after + 1, w.state.Index
}

func (w *world) Alarms() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.alarms
}

func (w *world) EventsTold(_, result string, count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[result] += count
}

func (w *world) EventsBehind(_ string, behind time.Duration, _ bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.behind = behind
}

func (w *world) Close() {}

func (w *world) Send(_ context.Context, events []*adminv1.Event) error {
	takes := w.slow * time.Duration(len(events))
	<-time.After(min(takes, sendMax))
	w.mu.Lock()
	defer w.mu.Unlock()
	if takes > sendMax {
		w.counts["late"]++
		return &Trouble{Text: "did not answer in time"}
	}
	if w.answer != nil {
		if err := w.answer(events); err != nil {
			return err
		}
	}
	for _, e := range events {
		w.got = append(w.got, e.GetId())
	}
	return nil
}

// run starts a node and returns a function that stops it.
func (w *world) run(node int) (end func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	n := New(Options{
		Leads:  func() bool { w.mu.Lock(); defer w.mu.Unlock(); return w.leader == node },
		Reader: w, Proposer: w, Follow: w.follow, Events: w, Observer: w, Log: w.log,
		Connect: func(*config.Receiver, *receiver.Key) (Client, error) { return w, nil },
	})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := n.Run(ctx); err != nil {
			w.t.Error(err)
		}
	}()
	return func() { cancel(); <-ended }
}

func (w *world) progress() (r receiver.Receiver) {
	w.Read(func(v storage.View) { r = v.Receivers()[0] })
	return r
}

// ids returns the IDs of all events in the journal.
func (w *world) ids() (out []string) {
	for _, r := range w.journal {
		out = append(out, fmt.Sprint(r.Index))
	}
	return out
}

// first returns the IDs in the order of their first arrival.
func first(got []string) (out []string) {
	for _, id := range got {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// A receiver gets all events in order across a change of leader. Events that the first leader delivered after
// its last note may be repeated.
func TestNotifier_GoesOnWithTheNextLeader(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		defer w.run(1)()
		defer w.run(2)()
		failing := 0
		w.answer = func(events []*adminv1.Event) error {
			if failing++; failing%7 == 0 { // The events arrive, but the answer is lost.
				for _, e := range events {
					w.got = append(w.got, e.GetId())
				}
				return &Trouble{Text: "no answer"}
			}
			return nil
		}
		for round := range 40 {
			w.happen(round*3, history.Bound)
			<-time.After(700 * time.Millisecond)
			if round%13 == 12 {
				w.mu.Lock()
				w.leader = 3 - w.leader
				w.mu.Unlock()
			}
		}
		<-time.After(time.Minute)
		if got := first(w.got); !slices.Equal(got, w.ids()) {
			t.Errorf("%d events of %d, or in another order", len(got), len(w.journal))
		}
		if r := w.progress(); r.Index != w.journal[len(w.journal)-1].Index || r.Why != "" || r.Dropped != 0 {
			t.Errorf("noted %+v, the last event is %s", r, w.ids()[len(w.journal)-1])
		}
		if w.notes > 60 {
			t.Errorf("%d notes in a minute and a half", w.notes)
		}
		notes := w.notes
		<-time.After(time.Hour)
		if w.notes != notes {
			t.Errorf("%d notes in an hour in which nothing happened", w.notes-notes)
		}
	})
}

// An event that the receiver refuses is skipped and counted if the receiver accepts others. If it accepts
// none, nothing is skipped.
func TestNotifier_ARefusedEventHoldsUpNobody(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.happen(50, history.Bound)
		bad, all := w.ids()[20], true
		w.answer = func(events []*adminv1.Event) error {
			if all || slices.ContainsFunc(events, func(e *adminv1.Event) bool { return e.GetId() == bad }) {
				return &Trouble{Text: "400 Bad Request", Refused: true}
			}
			return nil
		}
		defer w.run(1)()
		<-time.After(time.Minute)
		if r := w.progress(); len(w.got) > 0 || r.Dropped > 0 || !strings.Contains(r.Why, "400") {
			t.Fatalf("refuses all: %d events, %+v", len(w.got), r)
		}
		w.mu.Lock()
		all = false
		w.mu.Unlock()
		<-time.After(2 * time.Minute)
		want := slices.DeleteFunc(w.ids(), func(id string) bool { return id == bad })
		if r := w.progress(); !slices.Equal(w.got, want) || r.Dropped != 1 || r.Why != "" || w.counts[Refused] != 1 {
			t.Errorf("refuses %s: got %v, %+v, %v", bad, w.got, r, w.counts)
		}
	})
}

// A receiver that needs a second per event gets batches that it can finish in time. Otherwise it would get
// the same batch forever.
func TestNotifier_ASlowReceiverGetsFewerTogether(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.slow = time.Second
		w.happen(300, history.Bound)
		defer w.run(1)()
		<-time.After(10 * time.Minute)
		if !slices.Equal(w.got, w.ids()) || w.counts["late"] > 5 {
			t.Errorf("%d events of %d, %d attempts took too long", len(w.got), len(w.journal), w.counts["late"])
		}
	})
}

// A receiver that wants no more events gets none until an operator resumes it, and then gets all that it has
// missed.
func TestNotifier_StopsWhenTheReceiverIsGone(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		asked, gone := 0, true
		w.answer = func([]*adminv1.Event) error {
			if asked++; gone {
				return &Trouble{Text: "410 Gone", Gone: true}
			}
			return nil
		}
		defer w.run(1)()
		w.happen(3, history.Bound)
		<-time.After(time.Hour)
		// The alert depends on behind.
		if r := w.progress(); asked != 1 || !r.Stopped || w.behind < 50*time.Minute {
			t.Fatalf("asked %d times, %+v, behind by %v", asked, r, w.behind)
		}
		w.mu.Lock()
		gone = false
		w.mu.Unlock()
		if _, err := w.Propose(t.Context(), storage.ResumeReceiver{Receiver: "ipam"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if r := w.progress(); !slices.Equal(w.got, w.ids()) || r.Stopped || r.Why != "" {
			t.Errorf("resumed: got %v, %+v", w.got, r)
		}
	})
}

// The log recommends a test after an ordinary failure. After 410 Gone, only resuming restarts the delivery.
func TestNotifier_LogsTheRemedy(t *testing.T) {
	const test, resume = "dhcpctl receiver test ipam", "dhcpctl receiver resume ipam"
	down, gone := &Trouble{Text: "503 Service Unavailable"}, &Trouble{Text: "410 Gone", Gone: true}
	for _, c := range []struct {
		name    string
		answers []*Trouble // the last one repeats
		want    []string   // the command of each warning
	}{
		{"down", []*Trouble{down}, []string{test}},
		{"gone", []*Trouble{gone}, []string{resume}},
		{"down, then gone", []*Trouble{down, gone}, []string{test, resume}},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			var log strings.Builder
			w, attempts := newWorld(t, nil), 0
			w.log = slog.New(slog.NewTextHandler(&log, nil))
			w.answer = func([]*adminv1.Event) error {
				attempts++
				return c.answers[min(attempts, len(c.answers))-1]
			}
			end := w.run(1)
			w.happen(1, history.Bound)
			<-time.After(time.Minute)
			end()
			if got := regexp.MustCompile(`dhcpctl [^"]*`).FindAllString(log.String(), -1); !slices.Equal(got, c.want) {
				t.Errorf("%s: the log recommends %q, want %q", c.name, got, c.want)
			}
		})
	}
}

// Gaps are reported and counted. Each alarm begins and ends once, even across a change of leader. Expired
// leases are reported in order, and unwanted events are not sent.
func TestNotifier_WhatStandsInNoEntry(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.happen(2, history.Renewed)
		w.journal = append(w.journal, history.Record{
			Entry: history.Entry{Position: history.Position{Index: w.state.Index + 1}}, Gap: &history.Gap{From: 1, To: 9, Reason: history.Disk},
		})
		w.state.Index++
		w.alarms = map[string]string{"node n2": "not heard from"}
		end := w.run(1)
		<-time.After(10 * time.Second)
		end()
		w.mu.Lock()
		w.leader, w.alarms = 2, map[string]string{}
		w.expired = []*adminv1.Event{{Id: "expired", Lease: &adminv1.LeaseEvent{Address: "10.67.1.5"}}}
		w.mu.Unlock()
		defer w.run(2)()
		<-time.After(10 * time.Second)
		w.happen(1, history.Bound)
		<-time.After(10 * time.Second)
		last := w.ids()[len(w.journal)-1]
		var kinds []string
		for _, id := range w.got {
			kind, _, _ := strings.Cut(id, "-")
			kinds = append(kinds, kind)
		}
		// The end of the alarm and of the lease are not in the log, so either may come first.
		slices.Sort(kinds[2:4])
		if want := []string{"alarm", "gap", "alarm", "expired", last}; !slices.Equal(kinds, want) {
			t.Errorf("got %v, want %v", w.got, want)
		}
		if r := w.progress(); r.Dropped != 1 || w.counts[Lost] != 1 || len(r.Alarms) != 0 || r.Place.Alarms != 2 {
			t.Errorf("%+v, %v", r, w.counts)
		}
	})
}
