package node

import (
	"context"
	"os"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
)

// lifecycle returns the node's components, grouped by the order in which they stop.
func (n *Node) lifecycle(manager notifier) lifecycle {
	l := lifecycle{
		agreement: component{"agreement", n.cluster.Run},
		front: []component{
			{"DHCP listener", n.listener.Run},
			{"bulk leasequery", n.bulk.Run},
			{"names", n.newNames().Run},
			{"notices", n.newNotifier().Run},
			{"admin API", n.admin.Run},
			{"boot files", n.boot.Run},
		},
		aside: []component{
			{"addresses", n.followAddresses},
			{"signs", n.forgetOldSigns},
			{"service addresses", n.holdAddresses},
			{"probing", n.probeAhead},
			{"names in zones", n.newWriter().Run},
			{"event receivers", n.newEventNotifier().Run},
			{"ready file", n.readiness.run},
			{"last messages", n.seen.run},
			{"relay agents", n.sources.Run},
		},
		leave: func(ctx context.Context) error { return n.readiness.leave(ctx, n.cluster.Leave) },
		tell:  manager.send,
		log:   n.log,
	}
	if n.pages != nil {
		l.front = append(l.front, component{"metrics", func(ctx context.Context) error {
			return n.counts.Run(ctx, n.pages)
		}})
	}
	if n.tracer != nil {
		l.aside = append(l.aside, component{"traces", n.tracer.Run})
	}
	if n.leaseLog != nil {
		l.aside = append(l.aside, component{"lease log", n.leaseLog.Run})
	}
	every, watched := watchdogEvery(os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID"), os.Getpid())
	if watched {
		l.aside = append(l.aside, component{"watchdog", func(ctx context.Context) error {
			return n.feedWatchdog(ctx, every, manager)
		}})
	}
	return l
}

// forgetOldSigns lets the server check every second whether a cut has healed.
func (n *Node) forgetOldSigns(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-wallclock.After(time.Second):
			n.server.ForgetOldSigns()
		}
	}
}

// followAddresses notifies the cluster when this host's addresses change, because they are server
// identifiers, and no client may get them.
func (n *Node) followAddresses(ctx context.Context) error {
	for {
		own := n.ownAddresses()
		var again <-chan time.Time
		if further := n.listener.FurtherAddresses(); len(further) > 0 {
			n.cluster.Read(func(v storage.View) { own = append(own, notLeased(v, further)...) })
			again = time.After(lookEvery) // The leases change without notice.
		}
		n.cluster.SetAddresses(own)
		select {
		case <-ctx.Done():
			return nil
		case <-n.listener.Changed():
		case <-again:
		}
	}
}

// probeAhead probes the addresses that this node would offer next, every second.
func (n *Node) probeAhead(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-wallclock.After(time.Second):
			if n.cluster.Serving() {
				n.server.ProbeAhead(ctx)
			}
		}
	}
}
