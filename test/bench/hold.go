package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"port67/internal/wallclock"
	"port67/test/lab"
)

// hold runs a constant rate, and prints the processor time per exchange for each node. It also writes CPU and
// allocation profiles for go tool pprof to a folder.
func hold(ctx context.Context, name string, b *testbed, opts options) error {
	took, o, err := cpuPerExchange(ctx, b, opts.hold, opts)
	if err == nil {
		fmt.Printf("%s: rate %d: %s; processor time of an exchange, by node: %v\n", name, opts.hold, o, took)
	}
	return err
}

// cpuPerExchange returns each node's processor time per exchange at a rate.
func cpuPerExchange(ctx context.Context, b *testbed, rate int, opts options,
) (took []time.Duration, o runResult, err error) {
	if _, err := perfdhcp(ctx, b, rate, opts); err != nil { // Warm up.
		return nil, o, err
	}
	before, err := cpuTimes(b.nodes)
	if err != nil {
		return nil, o, err
	}
	profiled := profileAll(ctx, b.nodes, opts)
	o, err = sampled(b, func() (runResult, error) { return perfdhcp(ctx, b, rate, opts) })
	errProfile := profiled()
	after, errCPU := cpuTimes(b.nodes)
	if err = errors.Join(errProfile, err, errCPU); err != nil {
		return nil, o, err
	}
	exchanges := time.Duration(max(1, o.completed*int(opts.period/time.Second)))
	for i := range after {
		took = append(took, ((after[i] - before[i]) / exchanges).Round(time.Microsecond))
	}
	return took, o, nil
}

// idle prints the share of a core that each node uses without clients. It takes profiles afterwards, because
// profiling costs more than such a node does.
func idle(ctx context.Context, name string, b *testbed, opts options) error {
	shares, err := idleShares(ctx, b, opts.idle)
	if err != nil {
		return err
	}
	fmt.Printf("%s: without clients, %% of a core by node: %.2f\n", name, shares)
	opts.period = opts.idle
	return profileAll(ctx, b.nodes, opts)()
}

// idleShares returns the percentage of a core that each node uses. It measures the second of two periods,
// because a new cluster is still busy with its start during the first.
func idleShares(ctx context.Context, b *testbed, period time.Duration) (shares []float64, err error) {
	var before, after []time.Duration
	for range 2 {
		if !wallclock.Sleep(ctx, period) {
			return nil, ctx.Err()
		}
		before = after
		if after, err = cpuTimes(b.nodes); err != nil {
			return nil, err
		}
	}
	for i := range after {
		shares = append(shares, 100*(after[i]-before[i]).Seconds()/period.Seconds())
	}
	return shares, nil
}

func cpuTimes(nodes []*lab.Node) (all []time.Duration, err error) {
	for _, n := range nodes {
		t, err := n.CPUTime()
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// profileAll starts to profile the nodes, if opts names a folder, and returns a function that awaits the end.
func profileAll(ctx context.Context, nodes []*lab.Node, opts options) (wait func() error) {
	var all errgroup.Group
	for _, n := range nodes {
		if opts.profiles != "" {
			all.Go(func() error { return profile(ctx, n, opts) })
		}
	}
	return all.Wait
}

// profile writes NAME.cpu, which covers the time for which a rate is held, and NAME.allocs and NAME.metrics.
func profile(ctx context.Context, n *lab.Node, opts options) error {
	for _, p := range []struct{ file, name string }{
		{"cpu", fmt.Sprintf("profile?seconds=%d", int(opts.period/time.Second))}, {"allocs", "allocs"},
	} {
		text, err := n.Profile(ctx, p.name)
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
		if err := os.WriteFile(filepath.Join(opts.profiles, n.Name+"."+p.file), []byte(text), 0o600); err != nil {
			return err
		}
	}
	text, err := n.Metrics(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return os.WriteFile(filepath.Join(opts.profiles, n.Name+".metrics"), []byte(text), 0o600)
}
