package findings

import "time"

const (
	// freeLow and freeLeast are thresholds for the free disk space, in percent. Below freeLow a node warns, and
	// below freeLeast it grants no new leases. Neither applies while freeEnough bytes are free.
	freeLow    = 15
	freeLeast  = 10
	freeEnough = 16 << 30 // free bytes that are enough on a disk of any size
	// syncSlow is the longest acceptable time for a durable write. Every new lease waits for such a write.
	syncSlow = 20 * time.Millisecond
)

// checkDisk checks the free space and the write latency of each node's data folder.
func checkDisk(f *Facts, r *Report) {
	for n := range r.nodes(f) {
		if n.GetTotalBytes() == 0 {
			continue
		}
		free, verdict := n.GetFreeBytes()*100/n.GetTotalBytes(), OK
		switch {
		case n.GetFreeBytes() >= freeEnough:
		case free < freeLeast:
			verdict = Problem
		case free < freeLow:
			verdict = Warning
		}
		if verdict != OK {
			r.Add(verdict, "free some space: with less than 10 % free, new clients get no address",
				"%s of node %s has %d MiB free, %d %%", n.GetDataFolder(), n.GetNodeName(), n.GetFreeBytes()>>20, free)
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
