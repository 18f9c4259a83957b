package alarms

import (
	"cmp"
	"context"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
)

const (
	notice   = adminv1.AlarmSeverity_ALARM_SEVERITY_NOTICE
	warning  = adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING
	critical = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
)

// victimsIn combines the waiting devices of this node with those in the reports of other nodes.
func (fi *Evaluator) victimsIn(reports map[storage.NodeID]*NodeReport) []waiting.Device {
	devices := fi.WaitingDevices()
	for _, r := range reports {
		if r != nil {
			devices = slices.Concat(devices, r.Waiting)
		}
	}
	return devices
}

// AskVictims asks all running nodes for their waiting devices.
func (fi *Evaluator) AskVictims(ctx context.Context) []waiting.Device {
	st := fi.Cluster.Status()
	return fi.victimsIn(fi.AskNode.All(ctx, &st))
}

// CountVictims returns the number of devices without an address, given the reports of the other nodes.
func (fi *Evaluator) CountVictims(reports map[storage.NodeID]*NodeReport) int {
	return len(waiting.Distinct(fi.victimsIn(reports)))
}

// victimsByCause groups the waiting devices of this node, and those that other nodes have last reported.
func (fi *Evaluator) victimsByCause() map[waiting.Cause]waiting.Group {
	var reports map[storage.NodeID]*NodeReport
	if last := fi.alarms.reports.Load(); last != nil {
		reports = *last
	}
	return waiting.ByCause(fi.victimsIn(reports))
}

// severityFor returns the severity that the waiting devices of a cause deserve.
func severityFor(g waiting.Group) adminv1.AlarmSeverity {
	switch {
	case g.IsOutage():
		return critical
	case g.IsSuspicious():
		return warning
	}
	return notice
}

// weigh gives the alarms about refused devices the devices of all nodes, because the relay agents of a link
// may reach different nodes.
func (r raised) weigh(victims map[waiting.Cause]waiting.Group) {
	for cause, g := range victims {
		a := r[linkSubject(cmp.Or(cause.Link, cause.Addr.String()), cause.Outcome)]
		if full := r["subnet "+cause.Link]; cause.Outcome == outcome.Exhausted && kindOf(full) == subnetFull {
			a = full
		}
		if a != nil && !cause.Prefixes {
			a.DeviceCount = counted(max(g.Len(), int(a.GetDeviceCount())))
			a.Severity = max(a.GetSeverity(), severityFor(g))
		}
	}
}
