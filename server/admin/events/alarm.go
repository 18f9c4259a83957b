package events

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
)

// reasonLenMax is the maximum length of the reason for a mute, in bytes. It fits into an audit record.
const reasonLenMax = 160

// Alarms implements AlarmService. None of its methods needs a quorum.
type Alarms struct {
	adminv1.UnimplementedAlarmServiceServer
	Evaluator *alarms.Evaluator
}

// ListAlarms returns the active alarms, with the most urgent first.
func (s *Alarms) ListAlarms(context.Context, *adminv1.ListAlarmsRequest,
) (*adminv1.ListAlarmsResponse, error) {
	return s.Evaluator.List(), nil
}

// ListAlarmHistory returns past and active alarms, and the changes of the leader.
func (s *Alarms) ListAlarmHistory(ctx context.Context, req *adminv1.ListAlarmHistoryRequest,
) (*adminv1.ListAlarmHistoryResponse, error) {
	page, next, err := api.PageOf(s.Evaluator.History(ctx, req.GetSince().AsTime()), req.GetPageToken(),
		req.GetPageSize(), func(e *adminv1.PastAlarm) string {
			a := e.GetAlarm()
			return a.GetKind() + " " + a.GetSubject() + " " + a.GetStartTime().AsTime().Format(time.RFC3339Nano)
		})
	return &adminv1.ListAlarmHistoryResponse{
		Entries: page, NextPageToken: next, Dropped: s.Evaluator.Memory.Dropped(),
	}, err
}

// MuteAlarm keeps an active alarm out of the verdict for a limited time.
func (s *Alarms) MuteAlarm(ctx context.Context, req *adminv1.MuteAlarmRequest,
) (*adminv1.MuteAlarmResponse, error) {
	duration, reason := req.GetDuration().AsDuration(), strings.Join(strings.Fields(req.GetReason()), " ")
	switch {
	case duration < time.Second || duration > alarms.MuteMax:
		return nil, api.ErrField("duration", "%v is not between 1s and 90 days", duration)
	case reason == "":
		return nil, api.ErrField("reason", "missing: say why the alarm needs no attention")
	case len(reason) > reasonLenMax:
		return nil, api.ErrField("reason", "%d bytes long, but the maximum is %d", len(reason), reasonLenMax)
	}
	a, err := pick(s.Evaluator.List().GetAlarms(), req.GetAlarm(), "active")
	if err != nil {
		return nil, err
	}
	m := s.Evaluator.NewMute(a)
	m.EndTime = timestamppb.New(time.Now().Add(duration))
	m.Reason, m.Author = reason, api.AuthorOf(ctx)
	subject := "alarm " + a.GetSubject() + " for " + duration.String() + ": " + reason
	return &adminv1.MuteAlarmResponse{Mute: m}, s.set(ctx, m, subject, req.GetValidateOnly())
}

// UnmuteAlarm ends a mute early.
func (s *Alarms) UnmuteAlarm(ctx context.Context, req *adminv1.UnmuteAlarmRequest,
) (*adminv1.UnmuteAlarmResponse, error) {
	m, err := pick(s.Evaluator.List().GetMutes(), req.GetAlarm(), "muted")
	if err != nil {
		return nil, err
	}
	ended := proto.CloneOf(m)
	ended.EndTime = &timestamppb.Timestamp{} // That is in the past on every node's clock.
	err = s.set(ctx, ended, "alarm "+m.GetSubject(), req.GetValidateOnly())
	return &adminv1.UnmuteAlarmResponse{Mute: m}, err
}

// set stores m. subject describes the change for the audit trail.
func (s *Alarms) set(ctx context.Context, m *alarms.Mute, subject string, validateOnly bool) error {
	if validateOnly {
		return nil
	}
	s.Evaluator.NoteChange(ctx, subject, "change mute")
	if err := s.Evaluator.SetMute(ctx, m); err != nil {
		return api.ErrState("DISK", "node", "the change is in force, but no node could save it: "+err.Error())
	}
	return nil
}

// pick returns the item with a subject, or the only item of a kind. state describes the items.
func pick[T interface {
	GetSubject() string
	GetKind() string
}](all []T, name, state string) (none T, _ error) {
	found := slices.DeleteFunc(slices.Clone(all), func(x T) bool { return x.GetSubject() != name })
	if len(found) == 0 {
		found = slices.DeleteFunc(slices.Clone(all), func(x T) bool { return x.GetKind() != name })
	}
	subjects := func(list []T) string {
		return humanize.Commas(list[:min(len(list), 10)], func(x T) string { return strconv.Quote(x.GetSubject()) })
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return none, api.ErrField("alarm", "%q is ambiguous: give one of %s", name, subjects(found))
	case len(all) == 0:
		return none, api.ErrNotFound("alarm", name, "not found: no alarm is "+state)
	}
	return none, api.ErrNotFound("alarm", name, "not "+state+": give one of "+subjects(all))
}
