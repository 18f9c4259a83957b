package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"port67/ops/load"
	"port67/test/lab"
)

// takeOverName selects the run of this file with the flag -only.
const takeOverName = "take-over"

// pairConfig has a pool that is too small for new clients to miss the lost leases by chance.
const pairConfig = `lease: {default: 16s, min: 10s, max: 16s}
booking: {factor: 1, grace: 10s + 1%, pause: 1s}
subnets:
  - prefix: 10.70.0.0/17
    pools:
      - range: 10.70.1.1-10.70.1.100
`

// pair is a cluster of two nodes, whose operator follows the advice of dhcpctl.
type pair struct {
	*lab.Lab
	*eventLog
	load *load.Load
}

// playPair plays the run of two nodes with that name. No address may have two clients (P1), and new clients
// must be served again.
func playPair(ctx context.Context, o options, name string) error {
	p := &pair{eventLog: newEventLog(os.Stdout)}
	p.say("two nodes; to repeat: go run ./test/chaos -only %s -seed %d -time %v", name, o.seed, o.time)
	faults := p.outages
	if name == arbiterName {
		faults = func(ctx context.Context) error { return p.arbitrate(ctx, o) }
	}
	l, err := lab.New(ctx, o.withPrograms(lab.Options{
		Nodes: 2, Config: pairConfig, Patience: patience, Log: p, OwnSignals: true, LogLevel: "debug",
		Arbiter: name == arbiterName,
	}))
	if err != nil {
		return err
	}
	p.Lab = l
	if err = p.play(ctx, faults); err != nil && ctx.Err() == nil {
		err = errors.Join(err, keepLogs(l, filepath.Join(o.logs, name)))
	}
	return errors.Join(err, l.Close())
}

// play starts the load, plays the faults, and checks the replies to clients. The first relay agent sends to
// both nodes, and each of the others to one node.
func (p *pair) play(ctx context.Context, faults func(context.Context) error) error {
	host, err := p.AddLoad(ctx)
	if err != nil {
		return err
	}
	relays := []load.Relay{{GIAddr: netip.MustParseAddr("10.70.0.1")}}
	for i, n := range p.Nodes() {
		server := netip.MustParseAddr(n.Addr)
		relays[0].Servers = append(relays[0].Servers, server)
		relays = append(relays, load.Relay{GIAddr: relays[i].GIAddr.Next(), Servers: []netip.Addr{server}})
	}
	if err := host.In(func() (err error) {
		p.load, err = load.Open(load.Options{Interface: "eth0", Relays: relays})
		return err
	}); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ran := make(chan error, 1)
	go func() { ran <- p.load.Run(running) }()
	err = faults(ctx)
	stop()
	err = errors.Join(err, <-ran)
	k := p.load.Checker()
	for _, v := range k.Violations() {
		err = errors.Join(err, fmt.Errorf("P1: %v", v))
	}
	p.say("%d ACKs checked; addresses held by two clients at once: %d", k.ACKs(), len(k.Violations()))
	return err
}

// outages lets one of two nodes take over twice: after the other has failed, and from an old image of its
// disk after both have failed.
func (p *pair) outages(ctx context.Context) error {
	first, second := p.Node(1), p.Node(2)
	image := filepath.Join(first.Dir, "image")
	stays, sleeps := load.Plan{RenewAfter: 4 * time.Second, Hurries: true}, load.Plan{Silent: true}
	return inOrder(
		p.arrive(ctx, 10, stays, patience),
		func() error { return pass(ctx, 2*time.Second) }, // The node saves that its list of voters is committed.
		first.Stop, // The image is that of a running machine.
		func() error { return os.CopyFS(image, os.DirFS(first.Data())) },
		first.Cont,
		p.arrive(ctx, 10, stays, patience),
		second.Kill,
		p.takeOver(ctx),
		p.arrive(ctx, 10, stays, 10*time.Second), // This log is current, so the pool stays open.
		second.Start,
		func() error { return p.WaitVoters(ctx, 1, 2) },
		p.arrive(ctx, 30, sleeps, patience),
		func() error { return pass(ctx, 2*time.Second) }, // The second node saves its marks of the first.
		first.Kill, second.Kill,
		func() error { return empty(first.Data()) },
		func() error { return os.CopyFS(first.Data(), os.DirFS(image)) },
		first.Start,
		p.takeOver(ctx, "--after-restart"), // Earlier releases ask for this flag, and its statement is true.
		second.Start,
		func() error { // Clients that wait ask ever more rarely, so others keep arriving.
			p.load.Add(load.Group{Clients: 30, Via: []int{0}, Plan: stays})
			late := p.load.Add(load.Group{Clients: int(patience / time.Second), Rate: 1, Via: []int{0}, Plan: sleeps})
			return p.served(ctx, late, 2, patience)
		},
		func() error {
			if !strings.Contains(second.Log(), "continues without the data of this node") {
				return fmt.Errorf("%s has not reported that %s lacks its leases", second.Name, first.Name)
			}
			return nil
		})
}

// takeOver returns the step that repeats the command on the first node until the command succeeds.
func (p *pair) takeOver(ctx context.Context, flags ...string) func() error {
	return func() error {
		return lab.Poll(ctx, "the take-over", patience, func(ctx context.Context) error {
			said, err := p.Ctl(ctx, 1, append([]string{"cluster", "take-over", "--yes"}, flags...)...)
			fmt.Fprint(p, said)
			return err
		})
	}
}

// arrive returns the step that starts new clients, and waits until all have had a lease.
func (p *pair) arrive(ctx context.Context, clients int, plan load.Plan, limit time.Duration) func() error {
	return func() error {
		return p.served(ctx, p.load.Add(load.Group{Clients: clients, Via: []int{0}, Plan: plan}), clients, limit)
	}
}

// served waits until n clients of a crowd have had a lease.
func (p *pair) served(ctx context.Context, crowd *load.Crowd, n int, limit time.Duration) error {
	began := p.now()
	within, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := crowd.WaitBound(within, n); err != nil {
		return fmt.Errorf("L1: new clients: %w", err)
	}
	p.say("new clients are served after %.1f s", (p.now() - began).Seconds())
	return nil
}
