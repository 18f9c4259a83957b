package main

import (
	"context"
	"slices"
	"time"

	"port67/ops/load"
)

const (
	// servedWithin is the longest time that a new client may wait while a majority is healthy (L1).
	servedWithin = 10 * time.Second
	// newcomers is the number of clients that start within the first seconds of a fault.
	newcomers = 12
	// newcomersRelay is the relay agent of a subnet with a large pool. The pool of the other clients is
	// sometimes full, and then nobody gets an address in time.
	newcomersRelay = 5
)

// sparesMajority reports whether the faults of a round leave a majority of the nodes healthy.
func (s *experiment) sparesMajority(v round, open []int) bool {
	return len(v.faults) <= (len(s.members)-1)/2 &&
		!slices.ContainsFunc(v.faults, func(f fault) bool { return !kinds[open[f.kind]].single })
}

// arrive starts new clients whose messages reach all nodes, and returns those that have a large pool. As many
// others compete for the scarce addresses, so every rule but L1 is judged for them.
func (s *experiment) arrive() *load.Crowd {
	behind := func(relay int) *load.Crowd {
		return s.load.Add(load.Group{
			Clients: newcomers, Rate: 4, Via: []int{relay},
			Plan: load.Plan{ReleaseAfter: 20 * time.Second, Habits: load.Habits{Impatient: true}},
		})
	}
	behind(0)
	return behind(newcomersRelay)
}

// servedInTime waits, while the faults last, until the clients of arrive have their addresses (L1). It
// returns the longest time that one of them has waited.
func (s *experiment) servedInTime(ctx context.Context, c *load.Crowd) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, newcomers/4*time.Second+servedWithin)
	defer cancel()
	err := c.WaitBound(ctx, newcomers)
	longest := slices.Max(append(c.Report().DORA, 0))
	if err != nil || longest > servedWithin {
		s.fail("L1: a majority is healthy, but new clients wait for longer than %v:\n%v", servedWithin, c.Report())
	}
	return longest
}
