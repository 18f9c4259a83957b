package main

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"port67/ops/load"
	"port67/test/lab"
)

// habits are assigned in turn to the clients that come and go.
var habits = []load.Habits{
	{},
	{Flickers: true},
	{Identity: load.AtFirst},
	{Picky: true},
	{CutAfter: 2 * time.Second},
	{Identity: load.ByIdentifier, Relies: true, Deaf: true},
	{},
	{Declines: 1},
	{CutAfter: time.Second, Remembers: true, Renumbers: true},
	{},
	{Flickers: true, Identity: load.AtFirst},
}

// startClients starts the clients. Some are behind relay agents that send to all nodes, to one node, to two
// nodes, to the nodes in turn, or twice to all nodes. Others are on the servers' link, or behind a relay
// agent if the servers are in racks. stop stops them.
func (s *experiment) startClients(ctx context.Context) (stop func() error, err error) {
	host, err := s.AddLoad(ctx)
	if err != nil {
		return nil, err
	}
	var servers []netip.Addr
	for _, m := range s.members {
		servers = append(servers, netip.MustParseAddr(m.Addr))
	}
	if s.o.racks > 0 {
		args := []string{"-i", "eth0"}
		for _, m := range s.members {
			args = append(args, m.Addr)
		}
		if _, err := s.Relay().StartRelay(ctx, args...); err != nil {
			return nil, err
		}
	}
	via := func(giaddr string, servers []netip.Addr) load.Relay {
		return load.Relay{GIAddr: netip.MustParseAddr(giaddr), Servers: servers}
	}
	if err := host.In(func() (err error) {
		s.load, err = load.Open(load.Options{
			Interface: "eth0", Seed: s.o.seed,
			Relays: []load.Relay{
				via("10.70.0.1", servers), via("10.70.0.2", slices.Concat(servers, servers)),
				via("10.70.0.3", servers[:1]), via("10.70.0.4", servers[1:3]),
				{GIAddr: netip.MustParseAddr("10.70.0.5"), Servers: servers, InTurn: true},
				via("10.70.128.1", servers), // newcomersRelay
			},
		})
		return err
	}); err != nil {
		return nil, err
	}
	if s.crowd6, err = newCrowd6(ctx, s, host); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ran, silent := make(chan error, 1), make(chan struct{})
	go func() { ran <- s.load.Run(ctx) }()
	go func() { s.crowd6.run(ctx); close(silent) }()
	s.populate()
	return func() error {
		cancel()
		<-silent
		return <-ran
	}, nil
}

// ordinaryRelays returns all relay agents except newcomersRelay, or none for direct clients.
func ordinaryRelays(direct bool) []int {
	if direct {
		return nil
	}
	return []int{0, 1, 2, 3, 4}
}

// populate adds the DHCPv4 clients.
func (s *experiment) populate() {
	// Some clients stay. The addresses of departing clients are reassigned as soon as possible.
	plan := load.Plan{RenewAfter: 4 * time.Second}
	with := func(p load.Plan, h load.Habits) load.Plan { p.Habits = h; return p }
	s.stay = []*load.Crowd{
		s.load.Add(load.Group{Clients: 80, Rate: 40, Via: []int{0, 1}, Plan: plan}),
		s.load.Add(load.Group{Clients: 40, Rate: 20, Direct: true, Plan: load.Plan{RenewAfter: 6 * time.Second}}),
		s.load.Add(load.Group{Clients: 60, Rate: 40, Via: []int{2, 3, 4}, Plan: plan}),
		s.load.Add(load.Group{Clients: 6, Rate: 2, Via: []int{0}, Plan: with(plan, load.Habits{
			Identity: load.Cloned,
		})}),
		s.load.Add(load.Group{Clients: 6, Rate: 2, Direct: true, Plan: with(plan, load.Habits{
			Identity: load.ClonedHardware, Remembers: true,
		})}),
		s.load.Add(load.Group{Clients: 12, Rate: 6, Via: []int{0, 1}, Plan: with(plan, load.Habits{
			Insists: true, Renumbers: true, Stubborn: true,
		})}),
	}
	for _, g := range []load.Group{
		{Rate: 4, Plan: load.Plan{Silent: true}},
		{Rate: 2, Plan: load.Plan{ReleaseAfter: 3 * time.Second}},
		{Rate: 1, Plan: load.Plan{RebootAfter: 4 * time.Second, ReleaseAfter: 30 * time.Second}},
		{Rate: 1, Plan: load.Plan{RebootAfter: time.Millisecond, ReleaseAfter: 5 * time.Second}},
		{Rate: 1, Plan: load.Plan{ReleaseAfter: 10 * time.Second}, Direct: true},
	} {
		g.Habits, g.Via = habits, ordinaryRelays(g.Direct)
		g.Clients = g.Rate * int((s.o.time+patience)/time.Second)
		s.load.Add(g)
	}
}

// expired counts the expired leases of permanent clients whose messages reach all nodes.
func (s *experiment) expired() (n int) {
	for _, c := range s.stay[:2] {
		n += c.Report().Expired
	}
	return n
}

// served starts new clients, and waits until they have leases.
func (s *experiment) served(ctx context.Context) error {
	for _, direct := range []bool{false, true} {
		fresh := s.load.Add(load.Group{
			Clients: 6, Direct: direct, Via: ordinaryRelays(direct),
			Plan: load.Plan{ReleaseAfter: 20 * time.Second},
		})
		if err := lab.Poll(ctx, "new clients are bound", patience, func(context.Context) error {
			// A write that hung at the time of the repair may stop its node only now, and some clients reach
			// no other node.
			if err := s.reviveAll(); err != nil {
				return err
			}
			if fresh.Bound() < 6 {
				return fmt.Errorf("not all are\n%v", fresh.Report())
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return s.crowd6.served(ctx)
}

// pauseSince returns the longest time after from in which no client received an ACK.
func (s *experiment) pauseSince(from time.Duration) time.Duration {
	r := s.load.Report()
	times := slices.Concat(r.Bindings, r.RenewalsAt)
	slices.Sort(times)
	last, longest := from, time.Duration(0)
	for _, at := range times {
		if at > from {
			longest = max(longest, at-last)
			last = at
		}
	}
	return longest
}
