package findings

import (
	"time"

	"port67/internal/storage/diskspace"
)

// syncSlow is the longest acceptable time for a durable write. Every new lease waits for such a write.
const syncSlow = 20 * time.Millisecond

// checkDisk checks the free space and the write latency of each node's data folder.
func checkDisk(f *Facts, r *Report) {
	for n := range r.nodes(f) {
		free, total, verdict := n.GetFreeBytes(), n.GetTotalBytes(), Warning
		if diskspace.Low(free, total) {
			verdict = Problem
		}
		if verdict == Problem || diskspace.Tight(free, total) {
			r.Add(verdict, "free some space: new clients get no address when most nodes run out of space",
				"%s of node %s has %d MiB free, %d %%", n.GetDataFolder(), n.GetNodeName(), free>>20, free*100/total)
		}
		if took := n.GetSyncTime().AsDuration(); took > syncSlow {
			r.examined(Warning, "use a faster disk, or find out what else writes to it: iostat -x 1",
				"a write to the disk of node %s takes %v, and every new lease waits for one", n.GetNodeName(),
				took.Round(time.Millisecond))
		}
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("%d checked, with enough space and speed", len(f.Nodes))
}
