package events

import (
	"context"
	"math"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/history"
	"port67/storage/lease"
)

// EventSource converts events of the log into messages of EventService, for the configured receivers.
type EventSource struct{ Events *Service }

// Describe converts an event of the log.
func (t *EventSource) Describe(e *history.Entry) *adminv1.Event { return t.Events.describe(e) }

// Alarms returns the active alarms by subject. The caller must not modify the map.
func (t *EventSource) Alarms() map[string]string { return t.Events.Evaluator.AlarmsNow().Texts }

// Alarm returns all fields of the active alarm with the subject, or nil.
func (t *EventSource) Alarm(subject string) *adminv1.Alarm {
	return t.Events.Evaluator.AlarmsNow().Alarm(subject)
}

// Expired returns events for the leases whose booking ended after the given instant. until is the end of the
// covered period, and index is the last log entry that was applied before the scan.
func (t *EventSource) Expired(ctx context.Context, after lease.Instant,
) (out []*adminv1.Event, until lease.Instant, index uint64) {
	now := t.Events.now()
	for l := range t.Events.lapsed(ctx, &api.LeaseFilter{}, after, now.expired) {
		entry := t.Events.expired(&l)
		out = append(out, t.Events.describe(&entry))
	}
	if ctx.Err() != nil || len(out) > 0 && !t.stillLeads(ctx) {
		return nil, 0, math.MaxUint64
	}
	return out, now.expired, now.Index
}

// stillLeads reports whether a majority confirms that this node leads. A leader that was paused may have
// been replaced, and its successor may have extended the bookings.
func (t *EventSource) stillLeads(ctx context.Context) bool {
	return t.Events.Barrier(ctx) == nil && t.Events.Cluster.Status().Leader == t.Events.Cluster.Self()
}
