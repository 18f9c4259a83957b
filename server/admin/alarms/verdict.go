package alarms

import (
	"cmp"
	"slices"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/delivery"
	"port67/storage/membership"
)

// verdictOf returns the highest severity of the alarms that are not muted, and its meaning.
func verdictOf(list []*Alarm) (worst adminv1.AlarmSeverity, verdict string) {
	for _, a := range list {
		worst = max(worst, weight(a))
	}
	stopsDevices := func(a *Alarm) bool {
		return weight(a) >= critical && alarmKinds[kindOf(a)].effect != losesData
	}
	switch {
	case slices.ContainsFunc(list, stopsDevices):
		return worst, "devices get no address, or a wrong one"
	case worst >= critical:
		return worst, "a node would lose its data at a restart"
	case worst == adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING:
		return worst, "the service is at risk, or incomplete"
	case slices.ContainsFunc(list, func(a *Alarm) bool { return a.GetMute() != nil }):
		return worst, "nothing needs attention, apart from muted problems"
	case len(list) > 0:
		return worst, "nothing is urgent"
	}
	return worst, "no problem is known"
}

// confirmation says how recent the evidence is that clients get addresses. at is zero if there is none.
func confirmation(at time.Time) string {
	age := max(0, time.Since(at))
	switch {
	case at.IsZero():
		return "no new client has got an address yet"
	case age > delivery.Memory*time.Millisecond:
		return "no new client is known to have got an address for " + humanize.DurationInOneUnit(age)
	}
	return "a new client got an address " + humanize.DurationInOneUnit(age) + " ago"
}

// MarginWith completes the description of the quorum with the failures that clients would notice.
func MarginWith(st *membership.Status, losses []*adminv1.Loss) string {
	margin := quorumMargin(*st)
	if st.LossesBearable < 1 || st.Leader == "" {
		return margin
	}
	var noticed []string
	rooms, allRooms := 0, true
	for _, l := range losses {
		name := cmp.Or(l.GetNode(), "room "+l.GetRoom())
		if l.GetRoom() != "" {
			rooms++
		}
		if l.GetQuorumLost() || len(l.GetSubnets()) > 0 {
			noticed, allRooms = append(noticed, name), allRooms && l.GetRoom() == ""
		}
	}
	switch {
	case len(noticed) > 0:
		return margin + ", but clients would notice the loss of " + humanize.List(noticed, "or")
	case rooms > 1 && allRooms:
		margin += ", or any one room"
	}
	return margin
}
