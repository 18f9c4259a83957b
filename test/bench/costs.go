package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// costsSubject is the name of the subject whose costs are measured.
const costsSubject = "costs of three nodes"

const (
	costRate  = 3000 // new clients per second, for the processor time
	applyRate = 300  // new clients per second, while the large configuration is applied
)

// cost is one row of the table of costs.
type cost struct {
	What  string
	Value float64
}

// costs measures an idle cluster, a client, a large configuration, and a client with that configuration.
func costs(ctx context.Context, b *testbed, opts options) (f figures, err error) {
	add := func(what string, value float64) { f.Costs = append(f.Costs, cost{what, value}) }
	perClient := func(with string) error {
		took, _, err := cpuPerExchange(ctx, b, costRate, opts)
		if slices.Sort(took); err == nil {
			add("leader, µs per client"+with, float64(took[2].Microseconds()))
			add("follower, µs per client"+with, float64((took[0]+took[1]).Microseconds())/2)
		}
		return err
	}
	shares, err := idleShares(ctx, b, 8*time.Second)
	if err != nil {
		return f, err
	}
	add("idle cluster, % of a core", shares[0]+shares[1]+shares[2])
	if err := perClient(""); err != nil {
		return f, err
	}
	took, longest, err := applyLarge(ctx, b)
	if err != nil {
		return f, err
	}
	peak, err := peakMiB(b.nodes[0].PID())
	add("config apply of 6 MiB, s", took.Seconds())
	add("peak memory of that node, MiB", peak)
	add("longest wait of a new client meanwhile, ms", float64(longest.Milliseconds()))
	return f, errors.Join(err, perClient(", with that configuration"))
}

// largeConfig returns config with 5,000 classes, 5,000 more subnets and 50,000 reservations.
func largeConfig() string {
	var subnets, classes strings.Builder
	for i := range 5000 {
		net := fmt.Sprintf("10.%d.%d", 128+i>>8, i&0xff)
		fmt.Fprintf(&classes, "  - name: room-%d\n    test: pkt.hardware == \"02:67:00:00:%02x:%02x\"\n",
			i, i>>8, i&0xff)
		fmt.Fprintf(&subnets, "  - prefix: %[1]s.0/24\n    options:\n      routers: [%[1]s.1]\n"+
			"      domain-name: room-%[2]d.example.org\n    pools:\n      - range: %[1]s.100-%[1]s.199\n"+
			"        classes: [room-%[2]d]\n    reservations:\n", net, i)
		for j := range 10 {
			fmt.Fprintf(&subnets, "      - hardware: 02:68:%02x:%02x:00:%02x\n        address: %s.%d\n"+
				"        hostname: host-%d-%d\n", i>>8, i&0xff, j, net, 10+j, i, j)
		}
	}
	return config + subnets.String() + "classes:\n" + classes.String()
}

// applyLarge applies largeConfig through the first node while new clients arrive. It returns the time of the
// command, and the longest wait of a client.
func applyLarge(ctx context.Context, b *testbed) (took, longest time.Duration, err error) {
	file := filepath.Join(b.lab.Dir(), "large.yaml")
	if err := os.WriteFile(file, []byte(largeConfig()), 0o600); err != nil {
		return 0, 0, err
	}
	const compiling = 5 * time.Second // The followers compile the configuration later.
	return amongClients(ctx, b, applyRate, compiling, func(*crowd) error {
		_, err := b.lab.Ctl(ctx, 1, "config", "apply", "--yes", file)
		return err
	})
}

// arrivalsMax is the longest time for which amongClients starts new clients.
const arrivalsMax = 2 * time.Minute

// amongClients calls action while new clients arrive at a rate, and lets them arrive for the duration linger
// afterwards. It returns the time of action, and the longest wait of a client.
func amongClients(ctx context.Context, b *testbed, rate int, linger time.Duration, action func(*crowd) error,
) (took, longest time.Duration, err error) {
	c, err := openCrowd(b)
	if err != nil {
		return 0, 0, err
	}
	during, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	go func() {
		began := time.Now()
		err := action(c)
		took = time.Since(began)
		time.AfterFunc(linger, stop)
		done <- err
	}()
	err = errors.Join(c.run(during, rate*int(arrivalsMax.Seconds()), rate, 0), <-done)
	for i := range c.clients {
		client := &c.clients[i]
		if longest = max(longest, client.waited); client.state != confirms && client.tries > 0 {
			longest = max(longest, time.Since(c.began)-client.began)
		}
	}
	return took, longest, err
}

// peakMiB returns the largest resident size that a process has had.
func peakMiB(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	var kib float64
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &kib)
	return kib / 1024, err
}
