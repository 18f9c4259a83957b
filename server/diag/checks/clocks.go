package checks

import (
	"cmp"
	"time"
)

// clocksApart is the maximum difference between system clocks. Leases do not depend on these clocks, but
// certificates, log timestamps and the history do.
const clocksApart = 5 * time.Second

// checkClocks compares the wall clocks of the nodes.
func checkClocks(f *Facts, r *Report) {
	if f.Local != nil && !f.Local.ClockSynchronised {
		r.Add(Warning, "run a time service, such as chrony or systemd-timesyncd",
			"the clock of this machine is not synchronised")
	}
	for _, n := range f.Nodes {
		if apart := n.Ahead.Abs() - n.Vague; apart > clocksApart {
			r.Add(Warning, "run a time service on every node", "the clock of node %s differs from that of %s "+
				"by %v",
				n.GetNodeName(), cmp.Or(f.Here, "this machine"), n.Ahead.Round(time.Millisecond))
		}
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("%d compared, none differs", len(f.Nodes))
}
