package cluster

import (
	"context"
	"fmt"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/force"
)

// freeAddresses is the goroutine in which the leader ends waits and deletes the leases of replaced devices,
// once every member has confirmed. The next round repeats a step that fails.
func (n *Node) freeAddresses(ctx context.Context) error {
	var sweeper force.Sweeper
	for wallclock.Sleep(ctx, wallclock.Until(n.timing.ReportInterval)) {
		if n.Leads() && n.Serving() {
			limited, cancel := context.WithTimeout(ctx, 5*leaderCallMax)
			_ = force.EndWaits(limited, everyMember{n})
			_ = sweeper.Sweep(limited, everyMember{n})
			cancel()
		} else {
			sweeper = force.Sweeper{} // It keeps a configuration in memory.
		}
	}
	return ctx.Err()
}

// everyMember implements force.Cluster for the leader.
type everyMember struct{ *Node }

// Propose is part of force.Cluster. A deletion gets an audit record, like that of an operator.
func (m everyMember) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	if d, deletes := c.(storage.DeleteLease); deletes {
		c = storage.Audited{Command: c, Origin: access.Origin{
			Author: d.Author, Source: m.info.Name, Method: "LeaseService/DeleteLease",
			Subject: fmt.Sprint("lease ", d.Addr), Wall: time.Now().Unix(),
		}}
	}
	return m.Node.Propose(ctx, c)
}

// Silent is part of force.Cluster.
func (m everyMember) Silent() (names []string) {
	for _, member := range m.Status().Members {
		if !member.Alive && !member.Node.Removed {
			names = append(names, member.Node.Name)
		}
	}
	return names
}

// Confirmed is part of force.Cluster. A member with another digest has another history.
func (m everyMember) Confirmed(ctx context.Context) (ids []storage.NodeID) {
	_, digests, _ := m.Compare(ctx)
	for id, digest := range digests {
		if digest == digests[m.id] {
			ids = append(ids, id)
		}
	}
	return ids
}
