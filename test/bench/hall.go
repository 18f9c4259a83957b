package main

import (
	"context"
	"time"
)

const (
	// hallClients is the number of clients that are powered on within one second, as after a power cut.
	hallClients = 50_000
	// hallMax is the time limit for the last client.
	hallMax = time.Minute
)

// switchedOn returns the longest wait of a client when a whole site is powered on, at most hallMax. perfdhcp
// is unsuitable, because it never retransmits.
func switchedOn(ctx context.Context, b *testbed) (longest time.Duration, err error) {
	c, err := openCrowd(b)
	if err != nil {
		return 0, err
	}
	within, stop := context.WithTimeout(ctx, hallMax)
	defer stop()
	if err := c.run(within, hallClients, hallClients, 0); err != nil || len(c.bound) < hallClients {
		return hallMax, err
	}
	for i := range c.clients {
		longest = max(longest, c.clients[i].waited)
	}
	return longest, nil
}
