package checks

import (
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
)

// checkScripts reports the reservations with a value that a boot script refuses, with a secret, or with the
// address of a router. All nodes have the same reservations, so one node's list is enough.
func checkScripts(f *Facts, r *Report) {
	alarmed := slices.ContainsFunc(f.Status.GetProblems().GetAlarms(), func(a *adminv1.Alarm) bool {
		return a.GetKind() == alarmid.ScriptRefused
	})
	for _, n := range f.Nodes {
		for _, v := range n.GetRefusedValues() {
			if alarmed && v.GetKind() == "boot" {
				continue
			}
			r.Add(Warning, v.GetRemedy(), "%s %s", v.GetSubject(), v.GetText())
		}
		if len(r.Findings) > 0 {
			return
		}
	}
}
