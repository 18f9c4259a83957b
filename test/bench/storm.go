package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"port67/internal/wallclock"
)

const (
	// In a storm, new clients arrive for stormLasts, and each node may compute for stormQuota in each period.
	stormLasts, stormQuota = 15 * time.Second, 10 * time.Millisecond
	stormRenewEvery        = 100 * time.Millisecond
)

// inStorm ends the names of the subjects that are measured in storms.
const inStorm = " in a storm"

// stormRates returns the new clients per second. The last is more than ten times what a node can serve.
func stormRates() []int { return []int{4000, 12_000} }

// storms limits the nodes of a subject, and measures a storm at each rate.
func storms(ctx context.Context, name string, b *testbed, opts options) (f figures, err error) {
	if err := b.lab.Limit(stormQuota); err != nil {
		return f, err
	}
	for _, rate := range stormRates() {
		r, err := storm(ctx, b, rate, opts)
		if err != nil {
			return f, err
		}
		if f.Storms = append(f.Storms, r); opts.verbose {
			fmt.Printf("%-26s rate %6d: %v\n", name, rate, r)
		}
		if err := waitAnswers(ctx, b); err != nil { // The queues drain meanwhile.
			return f, err
		}
	}
	return f, nil
}

// stormResult holds the measurements of a storm.
type stormResult struct {
	Bound, Elections int
	// Renewal is the 90th percentile. Ready and Status are the longest times of /readyz and of dhcpctl.
	Renewal, Ready, Status time.Duration
	Unready                int // the number of calls of /readyz that failed
}

func (r stormResult) String() string {
	return fmt.Sprintf("%d bound, %d elections; renewal %v, /readyz %v (%d failed), status %v", r.Bound,
		r.Elections, r.Renewal.Round(time.Millisecond), r.Ready.Round(time.Millisecond), r.Unready,
		r.Status.Round(time.Millisecond))
}

// storm sends new clients at a rate, and meanwhile renews leases and asks the first node for its state.
func storm(ctx context.Context, b *testbed, rate int, opts options) (r stormResult, err error) {
	before, err := b.lab.Status(ctx, 1)
	if err != nil {
		return r, err
	}
	c, err := openCrowd(b)
	if err != nil {
		return r, err
	}
	during, stop := context.WithTimeout(ctx, stormLasts)
	defer stop()
	var wg sync.WaitGroup
	wg.Go(func() {
		r.Ready, r.Unready = slowest(during, time.Second, func() error { return b.nodes[0].Ready(ctx) })
	})
	wg.Go(func() {
		r.Status, _ = slowest(during, 5*time.Second, func() error { _, err := b.lab.Status(ctx, 1); return err })
	})
	opts.period = stormLasts
	profiled := profileAll(ctx, b.nodes, opts)
	err = c.run(during, rate*int(stormLasts/time.Second), rate, stormRenewEvery)
	wg.Wait()
	_ = profiled() // A node that is too busy leaves no profile.
	after, errAfter := b.lab.Status(ctx, 1)
	for i := range c.clients {
		if sent := c.clients[i].renewing; sent > 0 {
			c.renewed = append(c.renewed, stormLasts-sent)
		}
	}
	if slices.Sort(c.renewed); len(c.renewed) > 0 {
		r.Renewal = c.renewed[len(c.renewed)*9/10]
	}
	r.Bound, r.Elections = len(c.bound), int(after.Term-before.Term)
	return r, errors.Join(err, errAfter)
}

// slowest calls f at an interval until ctx is done. It returns the longest call, and the number of errors.
func slowest(ctx context.Context, every time.Duration, f func() error) (longest time.Duration, failed int) {
	for wallclock.Sleep(ctx, every) {
		began := time.Now()
		if f() != nil {
			failed++
		}
		longest = max(longest, time.Since(began))
	}
	return longest, failed
}
