package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"port67/client/failover"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// leaseWatch returns the command that shows lease changes as they happen.
func leaseWatch(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.WatchLeasesRequest{}
	var count int
	var family string
	c := &cobra.Command{
		Use:   "watch",
		Short: "Show lease changes as they happen",
		Long: `Show lease changes as they happen, one per line, until you press Ctrl-C. -o json prints
one object per line. Each line shows a lease that was added, changed or removed.

If the node fails or is cut off, this command ends with exit code 3. dhcpctl events
continues with another node instead, and shows more kinds of events.`,
		Example: "  dhcpctl lease watch --subnet 10.67.0.0/16\n  dhcpctl lease watch -o json | jq .lease.address",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return cli.Usagef(c, "--count %d: must not be negative", count)
			}
			var err error
			if req.Family, err = parseFamily(c, family); err != nil {
				return err
			}
			ctx, stop := untilStopped(c)
			defer stop()
			stream, err := inv.API(c).WatchLeases(ctx, req)
			if err == nil {
				err = watchLeases(inv, stream, count)
			}
			if ctx.Err() != nil || errors.Is(err, io.EOF) {
				return nil
			}
			if errors.Is(err, failover.ErrLeft) { // A watch has no position, so it cannot continue without a gap.
				fmt.Fprintln(inv.Err, "dhcpctl: the node has lost its quorum, so changes are missing: repeat the "+
					"command to watch another node, or use dhcpctl events, which misses nothing")
				return invocation.Exit(invocation.ExitUnreachable)
			}
			return err
		},
	}
	c.Flags().StringVar(&req.Subnet, "subnet", "", "only addresses in this subnet or prefix")
	c.Flags().StringVar(&req.Search, "search", "", "only leases that contain this text")
	c.Flags().StringVar(&req.Client, "client", "", "only leases of this machine or client")
	familyFlag(c, &family)
	c.Flags().IntVar(&count, "count", 0, "stop after this many changes (default never)")
	return c
}

// untilStopped returns the context for a command that runs until Ctrl-C or SIGTERM.
func untilStopped(c *cobra.Command) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
}

// watchLeases prints changes from the stream. It stops after the given number of changes; 0 means no limit.
func watchLeases(inv *invocation.Invocation, stream grpc.ServerStreamingClient[adminv1.WatchLeasesResponse],
	changes int) error {
	// If the server refuses the watch, it sends no headers, and the first Recv returns the error.
	if md, err := stream.Header(); err == nil && md != nil && inv.Format != "json" && inv.Format != "yaml" {
		err := watchLine(inv, "TIME", "CHANGE", "ADDRESS", "STATUS", "HARDWARE", "BOOKED-UNTIL", "HOSTNAME")
		if err != nil {
			return err
		}
	}
	for n := 0; changes == 0 || n < changes; n++ {
		resp, err := stream.Recv()
		if err != nil {
			return err
		}
		if err := showChange(inv, resp); err != nil {
			return err
		}
	}
	return nil
}

// showChange prints one change.
func showChange(inv *invocation.Invocation, resp *adminv1.WatchLeasesResponse) error {
	return inv.ShowOne(resp, func() error {
		l := resp.GetLease()
		status := output.None
		if l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_UNSPECIFIED {
			status = enumWord(l.GetStatus(), "LEASE_STATUS_")
		}
		return watchLine(inv, time.Now().Format(time.TimeOnly), enumWord(resp.GetChange(), "LEASE_CHANGE_"),
			l.GetAddress(), status, hardwareOf(l), output.LeaseUntil(l), output.OrNone(l.GetHostname()))
	})
}

// watchLine prints one row. The column widths are fixed, because later rows are not known yet.
func watchLine(inv *invocation.Invocation, at, change, address, status, hardware, until, hostname string,
) error {
	_, err := fmt.Fprintf(inv.Out, "%-8s  %-7s  %-23s  %-8s  %-17s  %-19s  %s\n", at, change, address, status,
		hardware, until, hostname)
	return err
}

// leaseRenew returns the command that asks clients to renew at once.
func leaseRenew(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.RenewLeasesRequest{}
	c := &cobra.Command{
		Use:   "renew [ADDRESS]",
		Short: "Ask clients to renew their leases now",
		Long: `Ask clients to renew their leases now, so that they get a changed configuration at once.
Otherwise they renew at their renewal time, by default after about half of the lease
time. Give an ADDRESS, --subnet or --all.

The node sends DHCPFORCERENEW (RFC 6704), which many clients do not support. The result
for each client is one of:

  renewed   the client has renewed
  silent    the client was asked several times, but did not renew
  unable    the client lacks support, or must renew once before it can be asked
  unsent    the node could not send the message; see the node's log

Ctrl-C stops the command. The exit code is 1 if any result is silent or unsent, or if
the result for ADDRESS is unable.

The messages go from port 67 to port 68 at the client's address, so firewalls must allow
them. To turn forced renewals off, set never-send: [forcerenew-nonce-capable] in the
configuration. While forced renewals are on, the client dhcpcd discards its lease when it
shuts down, and normally gets the same address at its next start.`,
		Example: "  dhcpctl lease renew 10.67.1.5\n  dhcpctl lease renew --subnet 10.67.0.0/16 --dry-run",
		Args:    cli.Between(0, "ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			req.Address, req.ValidateOnly = strings.Join(args, ""), inv.DryRun
			given := 0
			for _, is := range []bool{req.GetAddress() != "", req.GetSubnet() != "", req.GetAll()} {
				if is {
					given++
				}
			}
			if given != 1 {
				return cli.Usagef(c, "%s: exactly one of ADDRESS, --subnet and --all is required", c.CommandPath())
			}
			ctx, stop := untilStopped(c)
			defer stop()
			stream, err := inv.API(c).RenewLeases(ctx, req)
			if err != nil {
				return err
			}
			return printRenewals(inv, stream, req.GetAddress() != "")
		},
	}
	c.Flags().StringVar(&req.Subnet, "subnet", "", "ask the clients in this subnet or prefix")
	c.Flags().BoolVar(&req.All, "all", false, "ask all clients")
	c.Flags().Uint32Var(&req.PerSecond, "per-second", 0,
		"ask at most this many clients per second, up to 1000 (default 50)")
	return inv.Changes(c)
}

// printRenewals prints the result for each client, and then the number of clients with each result.
func printRenewals(inv *invocation.Invocation,
	stream grpc.ServerStreamingClient[adminv1.RenewLeasesResponse], single bool) error {
	counts := make(map[adminv1.RenewalResult]int)
	for {
		resp, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		counts[resp.GetResult()]++
		if err := inv.ShowOne(resp, func() error {
			l := resp.GetLease()
			_, err := fmt.Fprintf(inv.Out, "%-23s  %-7s  %s\n", l.GetAddress(),
				enumWord(resp.GetResult(), "RENEWAL_RESULT_"), output.LeaseOwner(l))
			return err
		}); err != nil {
			return err
		}
	}
	var parts []string
	for r := range adminv1.RenewalResult(len(adminv1.RenewalResult_name)) {
		if counts[r] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[r], enumWord(r, "RENEWAL_RESULT_")))
		}
	}
	if len(parts) == 0 {
		parts = []string{"no client has such a lease"}
	}
	fmt.Fprintln(inv.Err, strings.Join(parts, ", "))
	unable := single && counts[adminv1.RenewalResult_RENEWAL_RESULT_UNABLE] > 0
	if unable || counts[adminv1.RenewalResult_RENEWAL_RESULT_SILENT] > 0 ||
		counts[adminv1.RenewalResult_RENEWAL_RESULT_UNSENT] > 0 {
		return invocation.Exit(invocation.ExitRefused)
	}
	return nil
}
