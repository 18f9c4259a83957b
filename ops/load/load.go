package load

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"
)

// Options configures how the clients of a load reach the servers.
type Options struct {
	// Relays are the relay agents, each with an address of this machine. If it is empty, all clients are
	// direct.
	Relays []Relay
	// Interface is the interface of the direct clients. If it is empty, there are no direct clients.
	Interface string
	// Send replaces all sockets: it gets each message of a client, and Load.Deliver passes the replies back.
	// For a broadcast, from and to are invalid. For a relayed message, from is the agent's address, and Send
	// is called once for each server. Send must not block. Interface must be empty.
	Send func(from, to netip.Addr, payload []byte) error
	// Heard, if it is not nil, is called with each datagram from a server, after the client has received it.
	Heard func(payload []byte)
	// NoUnicast makes clients renew as they rebind, by broadcast or through their relay agent. Otherwise they
	// send from their own addresses, which the machine must treat as local.
	NoUnicast bool
	// FirstClient is the number of the first client. The number is part of the hardware address.
	FirstClient int
	// Seed varies the transaction IDs and the waiting times.
	Seed uint64
	// Checker checks the replies. If it is nil, the load creates its own.
	Checker *Checker
}

// Relay is a relay agent without a network of its own. It sends its clients' messages from GIAddr, port 67,
// to port 67 of the servers, and passes their replies back.
type Relay struct {
	GIAddr  netip.Addr
	Servers []netip.Addr
	// InTurn sends each message to the next address in Servers, instead of to all of them.
	InTurn bool
}

// Group is a set of clients that are started together.
type Group struct {
	Clients int
	// Rate is the number of clients that start per second. If it is 0, all start at once.
	Rate int
	Plan Plan
	// Habits, if not empty, are assigned to the clients in turn, instead of the plan's habits.
	Habits []Habits
	// Via lists the indexes of the relay agents that the clients use in turn. If it is empty, they use all
	// relay agents. Direct clients use none.
	Via    []int
	Direct bool
}

// Load is a set of clients with sockets and a clock.
type Load struct {
	opts    Options
	sockets *sockets
	kick    chan struct{}

	mu    sync.Mutex
	fleet *fleet
	next  int // number of the next client
}

// Open opens the sockets. Close closes them.
func Open(o Options) (*Load, error) {
	if len(o.Relays) == 0 && o.Interface == "" && o.Send == nil {
		return nil, errors.New("load: a relay agent or an interface is required")
	}
	for _, r := range o.Relays {
		if !r.GIAddr.Is4() || len(r.Servers) == 0 {
			return nil, fmt.Errorf("load: invalid relay agent %v with %d servers", r.GIAddr, len(r.Servers))
		}
	}
	if o.Checker == nil {
		o.Checker = NewChecker(time.Now())
	}
	s, err := openSockets(o)
	if err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	return &Load{
		opts: o, sockets: s, kick: make(chan struct{}, 1), fleet: newFleet(o), next: o.FirstClient,
	}, nil
}

// Close closes the sockets, which makes Run return.
func (l *Load) Close() error { return l.sockets.close() }

// Checker returns the load's Checker.
func (l *Load) Checker() *Checker { return l.opts.Checker }

// Now returns the time of the load: the duration since Checker.Start.
func (l *Load) Now() time.Duration { return time.Since(l.opts.Checker.Start) }

// Crowd is a group of clients that was added to a load.
type Crowd struct {
	load  *Load
	group *group
}

// Add starts more clients; Run may be running already.
func (l *Load) Add(g Group) *Crowd {
	l.mu.Lock()
	made := l.fleet.add(l.Now(), g, l.next)
	l.next += g.Clients
	l.mu.Unlock()
	l.wake()
	return &Crowd{load: l, group: made}
}

// wake makes Run check the timer queue again.
func (l *Load) wake() {
	select {
	case l.kick <- struct{}{}:
	default:
	}
}

// Run runs the clients until ctx ends. It returns when its goroutines have exited.
func (l *Load) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	heard := make(chan datagram, 4096)
	read := make(chan error, 1)
	go func() { read <- l.sockets.run(ctx, heard) }()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return <-read
		case err := <-read:
			return err
		case d := <-heard:
			l.hear(d)
		case <-timer.C:
		case <-l.kick:
		}
		for more := true; more; { // Handle all waiting replies first, so that a delay in this program causes no retransmissions.
			select {
			case d := <-heard:
				l.hear(d)
			default:
				more = false
			}
		}
		l.mu.Lock()
		out := l.fleet.step(l.Now())
		wait := l.fleet.next()
		l.mu.Unlock()
		l.send(out)
		if wait != never {
			timer.Reset(max(0, wait-l.Now()))
		}
	}
}

// Deliver passes a server's reply to the clients of a load that uses Options.Send. It does not keep payload.
func (l *Load) Deliver(from netip.Addr, payload []byte) {
	l.hear(datagram{from: from, payload: append([]byte(nil), payload...)})
	l.wake() // The reply may have moved the client's next timer.
}

// hear delivers a datagram to its client.
func (l *Load) hear(d datagram) {
	l.mu.Lock()
	out := l.fleet.heard(l.Now(), d.from, d.payload)
	l.mu.Unlock()
	l.send(out)
	if l.opts.Heard != nil {
		l.opts.Heard(d.payload)
	}
}

// send sends the messages. A message that the kernel refuses is lost, as on a network, and is counted in
// Report.
func (l *Load) send(parcels []outgoing) {
	for _, p := range parcels {
		if err := l.sockets.send(p); err != nil {
			l.mu.Lock()
			l.fleet.unsent++
			l.fleet.unsentWhy = err.Error()
			l.mu.Unlock()
		}
	}
}

// Report returns the current statistics of all clients.
func (l *Load) Report() Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fleet.report(l.Now(), l.fleet.groups)
}

// Report returns the current statistics of the group's clients.
func (c *Crowd) Report() Report {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	return c.load.fleet.report(c.load.Now(), []*group{c.group})
}

// Renew makes the bound clients of the group renew their leases, one after the other, at rate clients per
// second.
func (c *Crowd) Renew(rate int) {
	l := c.load
	l.mu.Lock()
	l.fleet.renew(l.Now(), c.group, rate)
	l.mu.Unlock()
	l.wake()
}

// Restart is like Renew, but the clients lose power, forget their addresses and send a DISCOVER.
func (c *Crowd) Restart(rate int) {
	l := c.load
	l.mu.Lock()
	l.fleet.restart(l.Now(), c.group, rate)
	l.mu.Unlock()
	l.wake()
}

// Bound returns the number of clients in the group that have ever been bound.
func (c *Crowd) Bound() int {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	return len(c.group.tally.bindings)
}

// Holding returns the number of clients in the group that currently hold a lease.
func (c *Crowd) Holding() int {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	return c.group.holding(c.load.Now())
}

// WaitBound waits until n clients of the group have been bound.
func (c *Crowd) WaitBound(ctx context.Context, n int) error {
	return c.wait(ctx, fmt.Sprintf("%d clients bound", n), func() bool { return c.Bound() >= n })
}

// WaitHolding waits until n clients of the group hold a lease.
func (c *Crowd) WaitHolding(ctx context.Context, n int) error {
	return c.wait(ctx, fmt.Sprintf("%d clients holding a lease", n), func() bool { return c.Holding() >= n })
}

// WaitReleased waits until n clients of the group have released their addresses.
func (c *Crowd) WaitReleased(ctx context.Context, n int) error {
	return c.wait(ctx, fmt.Sprintf("%d clients without their address", n), func() bool {
		c.load.mu.Lock()
		defer c.load.mu.Unlock()
		return c.group.tally.lost[lossRelease] >= n
	})
}

func (c *Crowd) wait(ctx context.Context, what string, done func() bool) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w\n%v", what, ctx.Err(), c.Report())
		case <-tick.C:
		}
	}
	return nil
}
