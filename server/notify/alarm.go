package notify

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
)

// AlarmEvent returns the event that reports a.
func AlarmEvent(a *adminv1.Alarm) *adminv1.Event {
	text := a.GetSubject() + ": " + a.GetText()
	if a.GetOver() {
		text = "over: " + text
	}
	if m := a.GetMute(); m != nil {
		text += " (muted by " + m.GetAuthor() + ": " + m.GetReason() + ")"
	}
	return &adminv1.Event{
		Kind: adminv1.EventKind_EVENT_KIND_ALARM, Time: timestamppb.Now(), Text: text, Alarm: a,
	}
}

// Cleared returns a copy of a that says that the alarm is over, and how long it has lasted.
func Cleared(a *adminv1.Alarm) *adminv1.Alarm {
	a = proto.CloneOf(a)
	if a.Over, a.DeviceCount = true, nil; a.GetStartTime() != nil {
		a.Age = durationpb.New(max(time.Since(a.GetStartTime().AsTime()), 0))
	}
	return a
}

// describeAlarm returns the alarm with the subject and the text, with all fields that the source knows.
func (q *queue) describeAlarm(subject, text string) *adminv1.Alarm {
	if a := q.opt.Events.Alarm(subject); a != nil {
		a.Text = text
		return a
	}
	return &adminv1.Alarm{Subject: subject, Text: text}
}
