package cluster

import (
	"context"
	"time"

	"port67/cluster/clustertime"
	"port67/internal/feature"
	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/lease"
)

// outageMin is the number of missed seconds above which a new leader calls awaitNextSecond.
const outageMin = 10

// compareCalendar reports whether the calendar lacks this leader's wall time, and by how many seconds the
// calendar is behind (design/time.md#dates).
func (n *Node) compareCalendar() (lacks bool, behind int64) {
	now, _, leading := n.clusterClock.LeaderTime(n.replica.position().clock)
	wall := time.Now().Unix()
	n.replica.read(func(v storage.View) {
		if leading && v.Level() >= feature.Dates {
			lacks = v.Calendar().Lacks(now.Floor(), wall)
			behind = v.Calendar().Behind(now.Floor(), wall)
		}
	})
	return lacks, behind
}

// awaitNextSecond waits until this leader's clock has left the second of the last entry. Otherwise records
// from before and after an outage would have the same instant, and so the same date.
func (n *Node) awaitNextSecond(ctx context.Context, last lease.Instant) {
	const margin = 10 * time.Millisecond // Cluster time may run slow.
	now, _, leading := n.clusterClock.LeaderTime(last)
	if left := clustertime.Of(last+1) - now; leading && left > 0 {
		wallclock.Sleep(ctx, time.Duration(left)*time.Millisecond+margin)
	}
}
