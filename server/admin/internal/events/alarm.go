package events

import (
	"context"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/problems"
)

// Alarms implements AlarmService.
type Alarms struct {
	adminv1.UnimplementedAlarmServiceServer
	Finder *problems.Finder
}

// ListAlarms returns the active alarms, with the most urgent first. It needs no quorum.
func (s *Alarms) ListAlarms(context.Context, *adminv1.ListAlarmsRequest,
) (*adminv1.ListAlarmsResponse, error) {
	return &adminv1.ListAlarmsResponse{Alarms: s.Finder.RankedAlarms()}, nil
}
