package main

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"port67/ops/load"
)

// withClients calls do with clients of package load, numbered from first. perfdhcp is unsuitable, because it
// cannot renew without binding as many new clients, and loses answers when very many arrive at once.
// withClients does nothing for DHCPv6, which package load does not support.
func withClients(ctx context.Context, b *testbed, first int, do func(context.Context, *load.Load) error) (err error) {
	if b.six {
		return nil
	}
	var servers []netip.Addr
	if server, err := netip.ParseAddr(b.target[0]); err == nil {
		servers = append(servers, server)
	} else { // The target is an interface for broadcasts.
		for _, n := range b.nodes {
			servers = append(servers, netip.MustParseAddr(n.Addr))
		}
	}
	var l *load.Load
	err = b.load.In(func() error {
		l, err = load.Open(load.Options{NoUnicast: true, FirstClient: first, Relays: []load.Relay{{
			GIAddr: b.addr, Servers: servers,
		}}})
		return err
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	ran := make(chan error, 1)
	go func() { ran <- l.Run(ctx) }()
	defer func() { cancel(); err = errors.Join(err, <-ran) }()
	return do(ctx, l)
}

// renewing measures the clean rate of renewals, and their delays at half that rate.
func renewing(ctx context.Context, name string, b *testbed, opts options, f *figures) error {
	return withClients(ctx, b, 1<<24, func(ctx context.Context, l *load.Load) error {
		clients := 6 * f.Clean
		crowd := l.Add(load.Group{Clients: clients, Rate: f.Clean * 3 / 4, Plan: load.Plan{Silent: true}})
		within, stop := context.WithTimeout(ctx, hallMax)
		defer stop()
		err := crowd.WaitBound(within, clients)
		if within.Err() != nil && ctx.Err() == nil {
			return nil // The server cannot bind enough clients.
		}
		if err != nil {
			return err
		}
		hold := func(rate int) (runResult, error) { return renew(ctx, crowd, rate) }
		found, err := ramp(name+", renewals", f.Clean, opts, hold)
		if err != nil {
			return err
		}
		half, err := sampled(b, func() (runResult, error) { return hold(found.Clean / 2) })
		f.Renewals, f.Renewal = found.Clean, delaysOf(half.ack)
		return err
	})
}

// renew makes all clients of a crowd renew once at the given rate, and waits a second for the last answers.
func renew(ctx context.Context, c *load.Crowd, rate int) (runResult, error) {
	before := c.Report()
	c.Renew(rate)
	select {
	case <-ctx.Done():
		return runResult{}, ctx.Err()
	case <-time.After(time.Duration(before.Holding)*time.Second/time.Duration(rate) + time.Second):
	}
	after := c.Report()
	sent, came := after.Requests-before.Requests, after.RenewalsAt[before.Renewals:]
	if len(came) < 2 {
		return runResult{offerDrops: 100, ackDrops: 100}, nil
	}
	return runResult{
		completed: int(float64(len(came)) / (came[len(came)-1] - came[0]).Seconds()),
		ackDrops:  100 * float64(sent-len(came)) / float64(sent),
	}, nil
}
