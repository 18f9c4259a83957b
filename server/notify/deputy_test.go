package notify

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/receiver"
	"port67/test/testenv"
)

// survivor is a node without a leader, in a world whose only member is n1.
type survivor struct {
	*world
	name  string
	began time.Time
}

func (s survivor) Alarm(subject string) *adminv1.Alarm {
	if text := s.Alarms()[subject]; text != "" {
		return &adminv1.Alarm{Subject: subject, Text: text, SeenBy: []string{s.name}, Age: durationpb.New(time.Since(s.began))}
	}
	return nil
}

// One node reports a lost quorum while it lasts, and its end, even if the receiver fails at first.
func TestDeputy(t *testing.T) {
	for name, tt := range map[string]struct {
		node  string
		lasts time.Duration
		want  []string
	}{
		"the deputy":   {"n1", time.Minute, []string{"quorum: as n1 sees it: lost", "over: quorum: as n1 sees it: lost"}},
		"another node": {"n2", time.Minute, nil},
		"a moment":     {"n1", 3 * time.Second, nil},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w, began := newWorld(t, nil), time.Now()
			var got []string
			w.alarms = map[string]string{"quorum": "lost"}
			w.answer = func(events []*adminv1.Event) error {
				if time.Since(began) < 20*time.Second {
					return &Trouble{Text: "503 Service Unavailable"}
				}
				got = append(got, events[0].GetText())
				return nil
			}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() {
				_ = New(Options{
					Leads: func() bool { return false }, Reader: w, Events: survivor{w, tt.node, began}, Observer: w,
					Connect: func(*config.Receiver, *receiver.Key) (Client, error) { return w, nil },
				}).Run(ctx)
			})
			<-time.After(tt.lasts)
			w.mu.Lock()
			during := len(got)
			w.alarms = nil
			w.mu.Unlock()
			<-time.After(time.Minute)
			cancel()
			if running.Wait(); !slices.Equal(got, tt.want) || during != len(tt.want)/2 {
				t.Errorf("%s: got %q, %d of them during the outage, want %q", name, got, during, tt.want)
			}
		})
	}
}
