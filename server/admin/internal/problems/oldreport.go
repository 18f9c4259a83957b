package problems

import (
	"cmp"
	"slices"
	"strings"

	"port67/server/outcome"
)

// fromSubject returns the alarm that a node of release 0.4.0 reports only by subject and text. same is this
// node's alarm with that subject, and may be nil. Such a subject begins with the type of the affected object.
func (r *NodeReport) fromSubject(subject, node string, same *Alarm) *Alarm {
	a := &Alarm{Subject: subject, Text: r.Alarms[subject], SeenBy: []string{node}}
	if same != nil {
		same.Text = a.GetText()
		if k := kindOf(same); k == subnetFull || k == poolFull { // The node has refused clients.
			same.Severity = critical
		}
		return same
	}
	for _, u := range r.UnservedClients {
		place, all := cmp.Or(u.GetLink(), u.GetLinkAddress()), outcome.All()
		at := slices.IndexFunc(all, func(o outcome.Outcome) bool { return o.String() == u.GetOutcome() })
		if at >= 0 && subject == linkSubject(place, all[at]) {
			return linkAlarm(all[at], place, u, a)
		}
	}
	for _, k := range []struct {
		object string
		kind   alarmKind
	}{
		{"subnet ", subnetFull}, {"pool ", poolFull}, {"DHCP server ", foreignServer},
		{"interface ", interfaceUnserved}, {"certificate of ", certificateExpires}, {ImpairedOffers, offersUntaken},
	} {
		if name, is := strings.CutPrefix(subject, k.object); is {
			if k.kind == subnetFull {
				a.Subnet = name
			} else if k.kind != poolFull {
				a.Node = node
			}
			return k.kind.of(cmp.Or(name, node), a)
		}
	}
	return unknownKind.of(subject, a)
}
