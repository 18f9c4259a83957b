package alarms

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// explains reports whether a problem of kind k accounts for a problem of the kind other.
func (k alarmKind) explains(other alarmKind) bool {
	switch other {
	case offersLost, offersUntaken, devicesStuck:
		return k >= quorumLost && k <= logUnapplied
	case logUnapplied:
		return k == quorumLost || k == noLeader
	case noLeader, commitsStalled, nodeTrouble:
		return k == callsFail || k == diskSlow && other != nodeTrouble || k == disksFull && other == commitsStalled
	case noMargin:
		return k == nodeNotResponding || k == nodeTrouble || k == callsFail || k == nodeDrained ||
			k == arbiterFailing
	}
	return false
}

// explain links each alarm to the most urgent alarm that explains it. The alarms about replies only guess why
// clients keep asking, so a known cause replaces them, and counts their devices.
func (r raised) explain() {
	list := slices.SortedFunc(maps.Values(r), byUrgency)
	causes := map[alarmKind]int{} // There may be thousands of alarms, but they have few kinds.
	for _, a := range list {
		k := kindOf(a)
		at, known := causes[k]
		if !known {
			at = slices.IndexFunc(list, func(c *Alarm) bool { return kindOf(c).explains(k) })
			causes[k] = at
		}
		switch {
		case at < 0:
		case k == offersLost || k == offersUntaken || k == devicesStuck:
			list[at].DeviceCount = counted(int(max(list[at].GetDeviceCount(), a.GetDeviceCount())))
			delete(r, a.GetSubject())
		case k == logUnapplied:
			a.Cause = list[at].GetSubject()
		case k == nodeTrouble:
			a.Cause = list[at].GetSubject()
			a.Remedy = list[at].GetRemedy() + "; if that does not help, " + a.GetRemedy()
		default:
			a.Cause, a.Remedy = list[at].GetSubject(), list[at].GetRemedy()
		}
	}
}

// weight returns the severity with which a counts for the verdict.
func weight(a *Alarm) adminv1.AlarmSeverity {
	if a.GetMute() != nil {
		return adminv1.AlarmSeverity_ALARM_SEVERITY_UNSPECIFIED
	}
	return a.GetSeverity()
}

// byUrgency compares alarms so that the more urgent comes first.
func byUrgency(a, b *Alarm) int {
	reach := func(a *Alarm) effect { return min(alarmKinds[kindOf(a)].effect, stopsSome) }
	if by := cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(reach(a), reach(b))); by != 0 {
		return by
	}
	byDevices := cmp.Compare(b.GetDeviceCount(), a.GetDeviceCount())
	if reach(a) == stopsAll { // These alarms concern the same devices.
		byDevices = 0
	}
	return cmp.Or(byDevices, cmp.Compare(kindOf(a), kindOf(b)), strings.Compare(a.GetSubject(), b.GetSubject()))
}

// ranked returns the alarms with the most urgent first, except that a cause moves up to stand above its first
// consequence, and its other consequences follow.
func (r raised) ranked() (out []*Alarm) {
	list, consequences, placed := slices.SortedFunc(maps.Values(r), byUrgency), map[string][]*Alarm{}, raised{}
	for _, a := range list {
		consequences[a.GetCause()] = append(consequences[a.GetCause()], a)
	}
	var place func(a *Alarm)
	place = func(a *Alarm) {
		if cause := r[a.GetCause()]; cause != nil && placed[a.GetCause()] == nil {
			place(cause)
		} else if placed[a.GetSubject()] == nil {
			placed[a.GetSubject()], out = a, append(out, a)
			for _, next := range consequences[a.GetSubject()] {
				place(next)
			}
		}
	}
	for _, a := range list {
		place(a)
	}
	return out
}
