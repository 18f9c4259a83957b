package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/ops/load"
)

// loadFlags holds the flags of the load command.
type loadFlags struct {
	clientLocation
	load.Group
	hold, wait time.Duration
}

// loadCommand returns the command that simulates many clients.
func loadCommand(inv *invocation.Invocation) *cobra.Command {
	var p loadFlags
	c := &cobra.Command{
		Use:   "load",
		Short: "Simulate many clients, and measure how long they wait",
		Long: `Simulate many DHCP clients, to test the performance of the cluster. Each client gets a
lease, keeps it for the duration given with --hold, and releases it. The report shows
how long clients waited, how many messages were retransmitted, and whether two clients
got the same address.

Use a separate subnet with a short lease time: released addresses stay booked for their
clients, so the test may exhaust the pools. The clients have the hardware addresses
02:67:00:00:00:00 and up.

The clients are on the link of --interface, or behind a simulated relay agent: see
dhcpctl probe. The limits in the configuration also apply to the simulated clients. The
exit code is 1 if a client was not served, or if two clients got the same address.`,
		Example: `  dhcpctl load --relay 10.99.0.1 --dhcp-server 10.67.0.2,10.67.0.3 --clients 5000 --rate 1000
  dhcpctl load --interface eth1 --clients 200 --hold 1m --renew 10s`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return runLoad(inv, c, &p) },
	}
	f := c.Flags()
	p.clientLocation.flags(f)
	f.IntVar(&p.Clients, "clients", 1000, "number of clients")
	f.IntVar(&p.Rate, "rate", 100, "start this many clients per second; 0: all at once")
	f.DurationVar(&p.hold, "hold", time.Second, "how long each client keeps its lease")
	f.DurationVar(&p.Plan.RenewAfter, "renew", 0, "how often each client renews (default: the server's "+
		"renewal time)")
	f.DurationVar(&p.wait, "wait", 30*time.Second, "how long to wait for clients that are not served")
	f.BoolVarP(&inv.Yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// runLoad runs the simulated clients, and prints the report.
func runLoad(inv *invocation.Invocation, c *cobra.Command, p *loadFlags) error {
	link, agent, err := p.clientLocation.complete(c)
	if err != nil {
		return err
	}
	if p.Clients < 1 || p.Clients > 1<<24 || p.Rate < 0 || p.hold <= 0 {
		return cli.Usagef(c, "--clients must be from 1 to %d, --rate must not be negative, and --hold must "+
			"be more than 0", 1<<24)
	}
	err = inv.Confirm(c, "This uses %d addresses until their leases expire. Continue?", p.Clients)
	if err != nil {
		return err
	}
	o := load.Options{Interface: link, NoUnicast: true}
	if link == "" {
		o.Relays = []load.Relay{agent}
	}
	p.Plan.ReleaseAfter = p.hold
	ctx, stop := untilStopped(c)
	defer stop()
	rep, err := play(ctx, o, p)
	if err != nil {
		return err
	}
	err = inv.ShowFields([]output.Field{
		{Name: "clients", Value: rep.Clients}, {Name: "bound", Value: rep.Bound},
		{Name: "renewals", Value: rep.Renewals},
		{Name: "refused", Value: rep.Refused}, {Name: "gave_up", Value: rep.GaveUp},
		{Name: "expired", Value: rep.Expired},
		{Name: "median_microseconds", Value: rep.Quantile(500).Microseconds()},
		{Name: "p99_microseconds", Value: rep.Quantile(990).Microseconds()},
		{Name: "longest_microseconds", Value: rep.Quantile(1000).Microseconds()},
		{Name: "addresses_with_two_clients", Value: len(rep.Violations)},
	}, func(bool) error {
		_, err := fmt.Fprintf(inv.Out, "%vclients by how long they waited:\n%s", rep, rep.Histogram())
		return err
	})
	switch {
	case err != nil:
		return err
	case len(rep.Violations) > 0:
		return fmt.Errorf("addresses with two clients: %d, first %v", len(rep.Violations), rep.Violations[0])
	case rep.Bound < rep.Clients:
		return fmt.Errorf("%d of %d clients were not served: run dhcpctl doctor to find out why",
			rep.Clients-rep.Bound, rep.Clients)
	}
	return nil
}

// play runs the clients until all have released their addresses or the time limit is reached.
func play(ctx context.Context, o load.Options, p *loadFlags) (rep load.Report, err error) {
	l, err := load.Open(o)
	if err != nil {
		return rep, err
	}
	most := p.hold + p.wait
	if p.Rate > 0 {
		most += time.Duration(p.Clients) * time.Second / time.Duration(p.Rate)
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	ran := make(chan error, 1)
	go func() { ran <- l.Run(ctx) }()
	all := l.Add(p.Group)
	if all.WaitBound(ctx, p.Clients) == nil {
		_ = all.WaitReleased(ctx, p.Clients)
	}
	rep = all.Report()
	cancel()
	return rep, errors.Join(<-ran, l.Close())
}
