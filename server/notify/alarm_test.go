package notify

import (
	"slices"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/test/testenv"
)

// Alarm implements alarmDescriber.
func (w *world) Alarm(subject string) *adminv1.Alarm {
	return &adminv1.Alarm{Subject: subject, Kind: "node_not_responding"}
}

// A receiver gets the fields of an alarm when the alarm begins, and again when it ends.
func TestNotifier_AlarmFields(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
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

// fullPool is a source with one alarm, whose text never changes.
type fullPool struct {
	*world
	severity adminv1.AlarmSeverity
}

func (*fullPool) Alarms() map[string]string { return map[string]string{"pool guests": "full"} }

func (p *fullPool) Alarm(subject string) *adminv1.Alarm {
	return &adminv1.Alarm{Subject: subject, Kind: "pool_full", Severity: p.severity, DeviceCount: new(uint32(2))}
}

func TestQueue_SendsChangesOfSeverity(t *testing.T) {
	const warning, critical = adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING, adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
	var q *queue
	pool := &fullPool{world: newWorld(t, nil)}
	progress := pool.progress()
	for i, step := range []struct {
		severity        adminv1.AlarmSeverity
		newLeader, sent bool
	}{
		{warning, true, true},
		{critical, false, true},
		{warning, false, true},
		{warning, true, false},
		{critical, true, true},
		{critical, false, false},
	} {
		if step.newLeader {
			q = newQueue(&Options{Events: pool, Follow: pool.follow}, &config.Receiver{Name: "pager"}, &progress)
		}
		pool.severity, q.alarmsAt, q.items = step.severity, time.Time{}, nil
		if sent := q.alarm(0); sent != step.sent {
			t.Errorf("step %d: sent: %t, want %t", i, sent, step.sent)
		}
		for _, one := range q.items {
			one.after(&progress)
		}
	}
}
