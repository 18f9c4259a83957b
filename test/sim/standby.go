package sim

import (
	"context"
	"slices"
	"time"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

const (
	// reportsLoad is the first level whose release reports its load.
	reportsLoad = 4
	// In a busy world, one message is enough for a node to count as busy, and the verdict lasts for
	// busyInterval. So the leader hands clients over although a world has few of them.
	busyInterval = 4 * time.Second
	// queueMax is the longest time for which a datagram waits in the socket of a node in a busy world.
	queueMax = 40 * time.Millisecond
)

// busy reports whether the nodes of this world read their sockets late. It draws no random number.
func (c *cluster) busy() bool { return c.w.seed%2 == 0 }

// balancing returns the interval and the number of messages for the server's balancer; 0: the defaults.
func (c *cluster) balancing() (time.Duration, int) {
	if c.busy() {
		return busyInterval, 1
	}
	return 0, 0
}

// datagramID identifies a datagram that the server has copied.
type datagramID struct {
	heard   int64
	payload string
}

func idOf(in *server.Datagram) datagramID { return datagramID{in.Heard.UnixNano(), string(in.Payload)} }

// read handles a datagram as the listener does. arrived is in true time.
func (n *node) read(in server.Datagram, arrived time.Duration) {
	switch {
	case n.fence.shut && n.noQuorum.copy == nil:
	case !in.Ingress.Src.Addr().Is6() && !n.server.Admit(in):
		n.c.judge.ended(n, outcome.RateLimited)
	case n.server.StandBy(in):
		n.c.judge.stoodBy++
		if len(n.standby) == 0 {
			n.later(server.SweepEvery, n.sweep)
		}
		n.standby[idOf(&in)] = arrived
	default:
		n.serve(in, arrived)
	}
}

// sweep serves the datagrams that no other node has answered in time.
func (n *node) sweep() {
	due, more := n.server.Sweep()
	for _, in := range due {
		n.serve(in, n.standby[idOf(&in)])
	}
	if more {
		n.later(server.SweepEvery, n.sweep)
		return
	}
	clear(n.standby)
}

// serve begins the exchange of a datagram.
func (n *node) serve(in server.Datagram, arrived time.Duration) {
	serve, life := n.server.Serve4, n.life
	if in.Ingress.Src.Addr().Is6() {
		serve = n.server.Serve6
	}
	if !n.leading && n.server.Busy() && storage.ViewOf(n.state).Level() >= reportsLoad {
		n.c.judge.duringHandover++
	}
	n.tasks = slices.DeleteFunc(n.tasks, func(t *task) bool { return t.on == nil })
	t := n.c.w.begin(&exchange{heard: arrived}, func(do func()) { n.whenAwake(life, do) }, func() {
		n.c.judge.ended(n, serve(context.Background(), in))
	})
	if t.on != nil {
		n.tasks = append(n.tasks, t)
	}
}
