package main

import (
	"context"
	"errors"
	"time"

	"port67/ops/load"
)

const (
	// hallClients is the number of clients that are powered on within one second, as after a power cut.
	hallClients = 50_000
	// hallMax is the time limit for the last client.
	hallMax = 150 * time.Second
)

// powerOnDelays holds the times from the first DISCOVER to the ACK when a whole site is powered on: the
// median, the 99th percentile and the maximum.
type powerOnDelays struct{ P50, P99, Last time.Duration }

// switchedOn measures the power-on of a site. The clients retransmit as real clients do, after 4, 8 and 16
// seconds.
func switchedOn(ctx context.Context, b *testbed) (h powerOnDelays, err error) {
	err = withClients(ctx, b, 2<<24, func(ctx context.Context, l *load.Load) error {
		crowd := l.Add(load.Group{Clients: hallClients, Rate: hallClients, Plan: load.Plan{Silent: true}})
		within, stop := context.WithTimeout(ctx, hallMax)
		defer stop()
		if err := crowd.WaitBound(within, hallClients); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		waited := crowd.Report().DORA
		at := func(permille int) time.Duration {
			if i := min(hallClients*permille/1000, hallClients-1); i < len(waited) {
				return waited[i]
			}
			return hallMax
		}
		h = powerOnDelays{at(500), at(990), at(1000)}
		return nil
	})
	return h, err
}

// withClients calls do with clients of package load, numbered from first. perfdhcp is unsuitable, because it
// never retransmits, and loses answers when very many arrive at once.
// withClients does nothing for DHCPv6, which package load does not support.
func withClients(ctx context.Context, b *testbed, first int, do func(context.Context, *load.Load) error) (err error) {
	if b.six {
		return nil
	}
	var l *load.Load
	err = b.load.In(func() error {
		l, err = load.Open(load.Options{NoUnicast: true, FirstClient: first, Relays: []load.Relay{{
			GIAddr: b.addr, Servers: b.servers(),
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
