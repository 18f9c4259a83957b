package notify

import (
	"slices"
	"testing"
	"time"

	"port67/internal/test/bubble"
	adminv1 "port67/proto/admin/v1"
)

// Alarm implements alarmDescriber.
func (w *world) Alarm(subject string) *adminv1.Alarm {
	return &adminv1.Alarm{Subject: subject, Kind: "node_not_responding"}
}

// A receiver gets the fields of an alarm when the alarm begins, and again when it ends.
func TestNotifier_AlarmFields(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var got []string
		w := newWorld(t, nil)
		w.alarms = map[string]string{"node n2": "not responding"}
		w.answer = func(events []*adminv1.Event) error {
			for _, e := range events {
				got = append(got, e.GetAlarm().GetKind()+" "+e.GetText())
			}
			w.alarms = nil
			return nil
		}
		end := w.run(1)
		<-time.After(10 * time.Second)
		end()
		want := []string{"node_not_responding node n2: not responding", "node_not_responding over: node n2: not responding"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
