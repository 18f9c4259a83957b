package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// resumeMax is the time for which dhcpctl tries to resume the stream at any node. resumePause is the pause
	// between two attempts.
	resumeMax   = time.Minute
	resumePause = time.Second
	// silenceMax is the time without a message after which a node is considered down. Nodes send a message every
	// 10 s.
	silenceMax = 25 * time.Second
)

// eventWatch holds the filter and the progress of an event stream.
type eventWatch struct {
	req   *adminv1.WatchEventsRequest
	left  int       // number of events still to print; negative: no limit
	heard time.Time // time of the last message from a node
}

// eventsCommand returns the command that shows the cluster's events.
func eventsCommand(inv *invocation.Invocation) *cobra.Command {
	a := &eventWatch{req: &adminv1.WatchEventsRequest{}}
	var kinds []string
	var count int
	c := &cobra.Command{
		Use:   "events",
		Short: "Show events as they happen",
		Long: `Show lease, reservation, node and configuration events and alarms as they happen, one
per line, until you press Ctrl-C. -o json prints one object per line, for other
programs.

If the node fails or is cut off, dhcpctl continues with another node from --server without
missing an event. To resume after you have stopped the command, give the position of the
last event with --after; -o wide and -o json show positions. If the node no longer stores
all events since that position, dhcpctl reports this.`,
		Example: `  dhcpctl events
  dhcpctl events --kind node,config,alarm
  dhcpctl events --after 4711.0@86400 -o json | jq -r .text`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return cli.Usagef(c, "--count %d: must not be negative", count)
			}
			for _, k := range kinds {
				if !slices.Contains(eventKinds(), k) {
					return cli.Usagef(c, "--kind %s: must be one of %s", k, output.Join(eventKinds()))
				}
				kind := adminv1.EventKind_value["EVENT_KIND_"+strings.ToUpper(k)]
				a.req.Kinds = append(a.req.Kinds, adminv1.EventKind(kind))
			}
			if a.left = count; count == 0 {
				a.left = -1
			}
			return followEvents(inv, c, a)
		},
	}
	c.Flags().StringVar(&a.req.After, "after", "",
		"start after the event at this position; 0: start with the node's oldest event (default: now)")
	c.Flags().StringSliceVar(&kinds, "kind", nil, "only these kinds of events: "+output.Join(eventKinds()))
	c.Flags().StringVar(&a.req.Subnet, "subnet", "", "limit lease events to addresses in this subnet")
	c.Flags().StringVar(&a.req.Search, "search", "", "limit lease events to those that contain this text")
	c.Flags().IntVar(&count, "count", 0, "stop after this many events (default never)")
	return c
}

// eventKinds returns the values of --kind.
func eventKinds() []string { return []string{"lease", "reservation", "node", "config", "alarm"} }

// followEvents prints events until the requested count is reached. If a node fails, it resumes at another
// node.
func followEvents(inv *invocation.Invocation, c *cobra.Command, a *eventWatch) error {
	ctx, stop := untilStopped(c)
	defer stop()
	for {
		err := printEvents(inv, ctx, inv.API(c), a)
		switch {
		case err == nil, ctx.Err() != nil:
			return nil
		case a.heard.IsZero(), !nodeLost(err):
			return err
		case time.Since(a.heard) > resumeMax:
			fmt.Fprintf(inv.Err, "To continue later: dhcpctl events --after %s\n", a.req.GetAfter())
			return err
		}
		inv.Disconnect() // The machine at the other end may be down.
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(resumePause):
		}
	}
}

// nodeLost reports whether a stream ended because its node stopped or was silent for too long.
func nodeLost(err error) bool {
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.Canceled || errors.Is(err, io.EOF)
}

// printEvents prints the events from one node.
func printEvents(inv *invocation.Invocation, ctx context.Context, client adminv1.EventServiceClient,
	a *eventWatch) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceMax, cancel)
	defer silence.Stop()
	stream, err := client.WatchEvents(ctx, a.req)
	for err == nil && a.left != 0 {
		var resp *adminv1.WatchEventsResponse
		if resp, err = stream.Recv(); err != nil {
			break
		}
		silence.Reset(silenceMax)
		e := resp.GetEvent()
		a.req.After, a.heard = e.GetPosition(), time.Now()
		if e.GetKind() == adminv1.EventKind_EVENT_KIND_POSITION {
			continue
		}
		a.left--
		err = inv.ShowOne(e, func() error {
			line := fmt.Sprintf("%s  %-6s  %s", output.Clock(e.GetTime()), enumWord(e.GetKind(), "EVENT_KIND_"),
				e.GetText())
			if guid := guidOf(e.GetLease()); !strings.Contains(line, guid) {
				line += ", GUID " + guid
			}
			if class := e.GetLease().GetVendorClass(); class != "" {
				line += fmt.Sprintf(", vendor class %q", class)
			}
			if inv.Format == "wide" {
				line = fmt.Sprintf("%-20s  %s", e.GetPosition(), line)
			}
			_, err := fmt.Fprintln(inv.Out, line)
			return err
		})
	}
	return err
}

// guidOf returns the GUID in the identifier of the client of an event, or "".
func guidOf(e *adminv1.LeaseEvent) string {
	hardware, id := reservationapi.IdentifiersOf(e.GetClient(), e.GetHardwareAddress())
	digits, isDUID := strings.CutPrefix(id, reservationapi.DUIDMark)
	octets, _ := hex.DecodeString(digits) // The node has written the digits.
	key := lease.ClientIDKey(octets)
	if isDUID {
		key = lease.DUIDKey(octets)
	}
	return config.FormatHardware([]byte(lease.GUIDOf(key, hardware)))
}
