package notify

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/history"
	"port67/test/testenv"
)

// tooMany returns the result of the response 429, with that value of Retry-After.
func tooMany(after string) error {
	resp := &http.Response{StatusCode: 429, Status: "429 Too Many Requests", Header: http.Header{"Retry-After": {after}}}
	return judge(resp, nil, "chat.example.org", time.Now())
}

// onceEvery returns a receiver that reads one message per interval, and answers it with then.
func onceEvery(interval time.Duration, after string, then func([]*adminv1.Event) error) func([]*adminv1.Event) error {
	var last time.Time
	return func(events []*adminv1.Event) error {
		if time.Since(last) < interval {
			return tooMany(after)
		}
		last = time.Now()
		return then(events)
	}
}

func accept([]*adminv1.Event) error { return nil }

// A receiver with a rate limit gets full messages at that rate, and never counts as failing.
func TestNotifier_ARateLimitIsNoFailure(t *testing.T) {
	for _, after := range []string{"1", "0.25", ""} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, nil)
			w.answer = onceEvery(time.Second, after, accept)
			w.happen(1200, history.Bound)
			defer w.run(1)()
			<-time.After(13 * time.Second)
			if !slices.Equal(w.got, w.ids()) || w.counts[Failed] > 0 {
				t.Errorf("Retry-After %q: %d events of 1200, %v", after, len(w.got), w.counts)
			}
		})
	}
}

// A rate limit that lets nothing through becomes a failure, and does not keep a refused event from being
// skipped.
func TestNotifier_ARateLimitHidesNothing(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.happen(8, history.Bound)
		w.answer = func([]*adminv1.Event) error { return tooMany("10") }
		defer w.run(1)()
		<-time.After(limitedMax + time.Minute)
		if r := w.progress(); !strings.Contains(r.Why, "429") {
			t.Errorf("got %+v, want the response as the reason", r)
		}
		w.mu.Lock()
		w.answer = onceEvery(time.Second, "1", func(events []*adminv1.Event) error {
			if events[0].GetId() == w.ids()[0] {
				return &Trouble{Text: "400 Bad Request", Refused: true}
			}
			return nil
		})
		w.mu.Unlock()
		<-time.After(time.Hour)
		if r := w.progress(); !slices.Equal(w.got, w.ids()[1:]) || r.Why != "" {
			t.Errorf("got %v and %+v, want all events but the first", w.got, r)
		}
	})
}

// An alarm and its end arrive at once and in order, whatever holds up the other events.
func TestNotifier_AlarmsOvertake(t *testing.T) {
	onlyAlarms := func(refusal *Trouble) func(*world) {
		return func(w *world) {
			w.answer = func(events []*adminv1.Event) error {
				if slices.ContainsFunc(events, func(e *adminv1.Event) bool { return e.GetAlarm() == nil }) {
					return refusal
				}
				return nil
			}
		}
	}
	for name, prepare := range map[string]func(*world){
		"slow":           func(w *world) { w.slow = 100 * time.Millisecond },
		"rate limit":     func(w *world) { w.answer = onceEvery(10*time.Second, "10", accept) },
		"refuses leases": onlyAlarms(&Trouble{Text: "400 Bad Request", Refused: true}),
		"fails at them":  onlyAlarms(&Trouble{Text: "500 Internal Server Error"}),
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, nil)
			prepare(w)
			w.happen(2500, history.Bound)
			defer w.run(1)()
			<-time.After(70 * time.Second)
			for i, alarms := range []map[string]string{{"node n2": "not responding"}, {}} {
				w.mu.Lock()
				w.alarms = alarms
				w.mu.Unlock()
				<-time.After(12 * time.Second)
				w.mu.Lock()
				got := slices.DeleteFunc(slices.Clone(w.got), func(id string) bool { return !strings.HasPrefix(id, "alarm") })
				if len(got) != i+1 || !slices.IsSorted(got) || w.behind < time.Minute {
					t.Errorf("%s: got %v, %v behind; want %d alarms, and a backlog", name, got, w.behind, i+1)
				}
				w.mu.Unlock()
			}
		})
	}
}

// A chat gets as many events as fit into its message.
func TestChat_FillsItsMessage(t *testing.T) {
	events := slices.Repeat([]*adminv1.Event{{Text: strings.Repeat("x", 59)}}, batchMost)
	_, err := chatBody(config.FormatDiscord, events)
	var got *Trouble
	if !errors.As(err, &got) || got.fitting != discordLenMax/60 {
		t.Errorf("got %#v, want room for %d events", err, discordLenMax/60)
	}
}

// The backlog keeps growing while a receiver asks for a long delay, so that its alert can fire.
func TestNotifier_BacklogDuringALongDelay(t *testing.T) {
	for _, refusal := range []error{tooMany("3600"), &Trouble{Text: "503 Service Unavailable", After: time.Hour}} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, nil)
			w.answer = func([]*adminv1.Event) error { return refusal }
			w.happen(1, history.Bound)
			defer w.run(1)()
			<-time.After(2 * time.Minute)
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.behind < time.Minute {
				t.Errorf("%v: got a backlog of %v after two minutes", refusal, w.behind)
			}
		})
	}
}

// Proxies announce their rate limit with 503, and the connectors of Teams with 200.
func TestJudge_RateLimits(t *testing.T) {
	for _, c := range []struct {
		status      int
		after, body string
		limited     bool
	}{
		{503, "2", "", true}, {503, "", "", false}, {200, "", "1", false},
		{200, "", "Delivery failed: the endpoint returned HTTP error 429", true},
	} {
		resp := &http.Response{StatusCode: c.status, Header: http.Header{"Retry-After": {c.after}}}
		got, _ := errors.AsType[*Trouble](judge(resp, []byte(c.body), "chat", time.Now()))
		if limited := got != nil && got.Limited; limited != c.limited {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
