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
	"google.golang.org/protobuf/proto"

	"port67/client/failover"
	"port67/internal/apijson"
	adminv1 "port67/proto/admin/v1"
)

// leaseWatch returns the command that shows lease changes as they happen.
func (t *tool) leaseWatch() *cobra.Command {
	req := &adminv1.WatchLeasesRequest{}
	var count int
	var family string
	c := &cobra.Command{
		Use:   "watch",
		Short: "Show lease changes as they happen",
		Long: `Show lease changes as they happen, one per line, until you press Ctrl-C. -o json prints
one object per line. Each line shows a lease that was added, changed or removed.

dhcpctl events shows more kinds of events, and continues with another node if a node
fails or is cut off. This command then ends with exit code 3.`,
		Example: "  dhcpctl lease watch --subnet 10.67.0.0/16\n  dhcpctl lease watch -o json | jq .lease.address",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return usagef(c, "--count %d: must not be negative", count)
			}
			var err error
			if req.Family, err = parseFamily(c, family); err != nil {
				return err
			}
			ctx, stop := untilStopped(c)
			defer stop()
			client, err := t.leases(c)
			if err != nil {
				return err
			}
			stream, err := client.WatchLeases(ctx, req)
			if err == nil {
				err = t.watch(stream, count)
			}
			if ctx.Err() != nil || errors.Is(err, io.EOF) {
				return nil
			}
			if errors.Is(err, failover.ErrLeft) { // A watch has no position, so it cannot continue without a gap.
				fmt.Fprintln(t.err, "dhcpctl: the node has lost its quorum, so changes are missing: repeat the "+
					"command to watch another node, or use dhcpctl events, which misses nothing")
				return &doneError{exitUnreachable}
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
	ctx := c.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
}

// watch prints changes from the stream. It stops after the given number of changes; 0 means no limit.
func (t *tool) watch(stream grpc.ServerStreamingClient[adminv1.WatchLeasesResponse], changes int) error {
	// If the server refuses the watch, it sends no headers, and the first Recv returns the error.
	if md, err := stream.Header(); err == nil && md != nil && t.format != "json" && t.format != "yaml" {
		err := t.watchLine("TIME", "CHANGE", "ADDRESS", "STATUS", "HARDWARE", "BOOKED-UNTIL", "HOSTNAME")
		if err != nil {
			return err
		}
	}
	for n := 0; changes == 0 || n < changes; n++ {
		resp, err := stream.Recv()
		if err != nil {
			return err
		}
		if err := t.showChange(resp); err != nil {
			return err
		}
	}
	return nil
}

// showOne prints one message of a stream as JSON or YAML, or calls people for table output.
func (t *tool) showOne(m proto.Message, people func() error) error {
	switch t.format {
	case "json":
		_, err := t.out.Write(append(apijson.Append(nil, m.ProtoReflect()), '\n'))
		return err
	case "yaml":
		if _, err := fmt.Fprintln(t.out, "---"); err != nil {
			return err
		}
		return writeYAML(t.out, fieldsOf(m.ProtoReflect()))
	}
	return people()
}

// showChange prints one change.
func (t *tool) showChange(resp *adminv1.WatchLeasesResponse) error {
	return t.showOne(resp, func() error {
		l := resp.GetLease()
		status := none
		if l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_UNSPECIFIED {
			status = enumWord(l.GetStatus(), "LEASE_STATUS_")
		}
		return t.watchLine(time.Now().Format(time.TimeOnly), enumWord(resp.GetChange(), "LEASE_CHANGE_"),
			l.GetAddress(), status, hardwareOf(l), leaseUntil(l), orNone(l.GetHostname()))
	})
}

// watchLine prints one row. The column widths are fixed, because later rows are not known yet.
func (t *tool) watchLine(at, change, address, status, hardware, until, hostname string) error {
	_, err := fmt.Fprintf(t.out, "%-8s  %-7s  %-23s  %-8s  %-17s  %-19s  %s\n", at, change, address, status,
		hardware, until, hostname)
	return err
}

// leaseRenew returns the command that asks clients to renew at once.
func (t *tool) leaseRenew() *cobra.Command {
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
the result for ADDRESS is unable.`,
		Example: "  dhcpctl lease renew 10.67.1.5\n  dhcpctl lease renew --subnet 10.67.0.0/16 --dry-run",
		Args:    between(0, "ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			req.Address, req.ValidateOnly = strings.Join(args, ""), t.dryRun
			given := 0
			for _, is := range []bool{req.GetAddress() != "", req.GetSubnet() != "", req.GetAll()} {
				if is {
					given++
				}
			}
			if given != 1 {
				return usagef(c, "%s: exactly one of ADDRESS, --subnet and --all is required", c.CommandPath())
			}
			ctx, stop := untilStopped(c)
			defer stop()
			client, err := t.leases(c)
			if err != nil {
				return err
			}
			stream, err := client.RenewLeases(ctx, req)
			if err != nil {
				return err
			}
			return t.renewals(stream, req.GetAddress() != "")
		},
	}
	c.Flags().StringVar(&req.Subnet, "subnet", "", "ask the clients in this subnet or prefix")
	c.Flags().BoolVar(&req.All, "all", false, "ask all clients")
	c.Flags().Uint32Var(&req.PerSecond, "per-second", 0,
		"ask at most this many clients per second, up to 1000 (default 50)")
	return t.changes(c)
}

// renewals prints the result for each client, and then the number of clients with each result.
func (t *tool) renewals(stream grpc.ServerStreamingClient[adminv1.RenewLeasesResponse], single bool) error {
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
		if err := t.showOne(resp, func() error {
			l := resp.GetLease()
			_, err := fmt.Fprintf(t.out, "%-23s  %-7s  %s\n", l.GetAddress(),
				enumWord(resp.GetResult(), "RENEWAL_RESULT_"), leaseOwner(l))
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
	fmt.Fprintln(t.err, strings.Join(parts, ", "))
	unable := single && counts[adminv1.RenewalResult_RENEWAL_RESULT_UNABLE] > 0
	if unable || counts[adminv1.RenewalResult_RENEWAL_RESULT_SILENT] > 0 ||
		counts[adminv1.RenewalResult_RENEWAL_RESULT_UNSENT] > 0 {
		return &doneError{exitRefused}
	}
	return nil
}
