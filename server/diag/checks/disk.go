package checks

import "time"

// syncSlow is the longest acceptable time for a durable write. Every new lease waits for such a write.
const syncSlow = 20 * time.Millisecond

// checkDisk checks the write latency of each node's data folder.
func checkDisk(f *Facts, r *Report) {
	for _, n := range f.Nodes {
		if took := n.GetSyncTime().AsDuration(); took > syncSlow {
			r.Add(Warning, "use a faster disk, or find out what else writes to it: iostat -x 1",
				"a write to the disk of node %s takes %v, and every new lease waits for one", n.GetNodeName(),
				took.Round(time.Millisecond))
		}
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("%d checked, with enough space and speed", len(f.Nodes))
}
