package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"port67/internal/wallclock"
	"port67/test/lab"
)

const (
	// inPair is the name prefix of the pairs whose active server fails.
	inPair = "pair: "
	// pairPauseMax is the longest time in which two nodes with an arbiter may grant no new lease.
	pairPauseMax = 10 * time.Second
	pairRate     = 20 // new clients per second
	ourPair      = inPair + "two nodes and an arbiter"
)

// failingPair is a pair of servers that fails over by itself.
type failingPair struct {
	name   string
	start  func(context.Context, options) (b *testbed, active int, err error)
	within time.Duration // for which clients arrive after the fault
}

func failingPairs() []failingPair {
	return []failingPair{
		{ourPair, startArbitrated, 2 * pairPauseMax},
		{inPair + "Kea hot-standby, default", startKeaPair(keaTimers), 100 * time.Second},
		{inPair + "Kea hot-standby, tuned", startKeaPair(keaTunedTimers), 30 * time.Second},
	}
}

// measurePairs adds one failover per round of each selected pair to found.
func measurePairs(ctx context.Context, opts options, found map[string][]figures) error {
	for range opts.rounds {
		for _, p := range failingPairs() {
			if !opts.wants(subject{name: p.name}) {
				continue
			}
			pause, err := p.failOver(ctx, opts)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			if opts.verbose {
				fmt.Printf("%s: no new lease for %v\n", p.name, pause)
			}
			found[p.name] = append(found[p.name], figures{Failovers: []failoverResult{{Pause: pause}}})
		}
	}
	if pauses := pausesOf(found[ourPair], 0); len(pauses) > 0 && pauses.median() > 1000*pairPauseMax.Seconds() {
		return fmt.Errorf("%s: no new lease for %.0f ms, want at most %v", ourPair, pauses.median(), pairPauseMax)
	}
	return keep(found, opts.keep)
}

// failOver lets the machine of the active server fall silent, and returns the longest time without a new lease.
func (p failingPair) failOver(ctx context.Context, opts options) (pause time.Duration, err error) {
	b, active, err := p.start(ctx, opts)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	c, err := openCrowd(b)
	if err != nil {
		return 0, err
	}
	c.servers = nil
	for _, n := range b.lab.Nodes() {
		c.servers = append(c.servers, netip.AddrPortFrom(netip.MustParseAddr(n.Addr), 67))
	}
	lasts := faultAfter + p.within
	during, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	ran := make(chan error, 1)
	go func() { ran <- c.run(during, pairRate*int(lasts.Seconds()), pairRate, 0) }()
	wallclock.Sleep(ctx, faultAfter)
	struck := time.Now()
	_, err = b.lab.Node(active).Exec(ctx, "ip", "link", "set", "eth0", "down")
	if err := errors.Join(err, <-ran); err != nil {
		return 0, err
	}
	var acked []time.Duration
	for _, i := range c.bound {
		acked = append(acked, c.clients[i].began+c.clients[i].waited)
	}
	return longestPause(acked, struck.Sub(c.began), lasts), nil
}

// startArbitrated starts two nodes with a folder as their arbiter. The follower waits longer before it takes
// over, so the leader is the one that fails.
func startArbitrated(ctx context.Context, opts options) (b *testbed, leader int, err error) {
	folder, err := os.MkdirTemp("", "port67-arbiter-")
	if err != nil {
		return nil, 0, err
	}
	o := lab.Options{Nodes: 2, Config: config, LogLevel: "warn", NodeFile: "arbiter: {folder: " + folder + "}\n"}
	if b, err = startNodes(o, broadcast)(ctx, opts); err != nil {
		return nil, 0, errors.Join(err, os.RemoveAll(folder))
	}
	b.stop = func() error { return errors.Join(b.lab.Close(), os.RemoveAll(folder)) }
	err = lab.Poll(ctx, "a ticket", time.Minute, func(ctx context.Context) error {
		said, err := b.lab.Ctl(ctx, 1, "cluster", "status")
		if !strings.Contains(said, "survives the loss of either node") {
			return errors.Join(errors.New(said), err)
		}
		leader, err = b.lab.Leader(ctx)
		return err
	})
	if err != nil {
		return nil, 0, errors.Join(err, b.stop())
	}
	return b, leader, nil
}

// startKeaPair returns a function that starts a hot-standby pair with these timers.
func startKeaPair(timers string) func(context.Context, options) (*testbed, int, error) {
	return func(ctx context.Context, opts options) (*testbed, int, error) {
		b, err := starter(serverOptions{pair: true}, func(ctx context.Context, n *lab.Node, o serverOptions) error {
			o.timers = timers
			return startKea(ctx, n, o)
		})(ctx, opts)
		return b, 1, err
	}
}

// pairTable returns the table of the pairs.
func pairTable(found map[string][]figures) table.Writer {
	t := newTable("pair", "no new lease, ms")
	for _, p := range failingPairs() {
		if rounds := found[p.name]; len(rounds) > 0 {
			t.AppendRow(table.Row{strings.TrimPrefix(p.name, inPair), pausesOf(rounds, 0).text(0)})
		}
	}
	return t
}
