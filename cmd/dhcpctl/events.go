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
	exec  eventScript
}

const eventsHelp = `Show lease, reservation, node and configuration events and alarms as they happen, one
per line, until you press Ctrl-C. -o json prints one object per line, for other
programs.

If the node fails or is cut off, dhcpctl continues with another node from --server without
missing an event. To resume after you have stopped the command, give the position of the
last event with --after; -o wide and -o json show positions. If the node no longer stores
all events since that position, dhcpctl reports this.

With --exec, dhcpctl runs a script for one event at a time. It omits alarms, because they
cannot be replayed. The script gets the event as JSON on its standard input, and in these
variables, which may be empty:

  EVENT_KIND        lease, reservation, node or config
  EVENT_ACTION      such as bound, renewed, released, expired, created or drained
  EVENT_ID          the same if an event is repeated
  EVENT_TEXT        the event in one line
  EVENT_ADDRESS     the IPv4 address, IPv6 address or prefix of a lease or reservation
  EVENT_HOSTNAME    the host name of a lease or reservation
  EVENT_HARDWARE, EVENT_CLIENT, EVENT_CIRCUIT_ID    the client of a lease

When the script has succeeded, dhcpctl saves the position in the state file, and the next
start resumes there. If the script fails, or runs longer than --timeout (default 1m), the
command exits with 1, and the next start repeats the event. After Ctrl-C or SIGTERM, the
running script may finish. Only one command at a time can use a state file.`

// eventsCommand returns the command that shows the cluster's events.
func eventsCommand(inv *invocation.Invocation) *cobra.Command {
	a := &eventWatch{req: &adminv1.WatchEventsRequest{}}
	var kinds []string
	var count int
	c := &cobra.Command{
		Use:   "events",
		Short: "Show events as they happen",
		Long:  eventsHelp,
		Example: `  dhcpctl events
  dhcpctl events --kind node,config,alarm
  dhcpctl events --after 4711.0@86400 -o json | jq -r .text
  dhcpctl events --kind lease --exec ./on-lease --state position`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return cli.Usagef(c, "--count %d: must not be negative", count)
			}
			if a.exec.program != "" && len(kinds) == 0 {
				kinds = slices.DeleteFunc(eventKinds(), func(kind string) bool { return kind == "alarm" })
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
			if a.exec.program != "" {
				return execEvents(inv, c, a)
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
	c.Flags().StringVar(&a.exec.program, "exec", "", "run this script for each event, instead of printing it")
	c.Flags().StringVar(&a.exec.state, "state", eventStateDefault, "file in which --exec saves its position")
	cli.Requires(c.Flags(), "state", "exec")
	cli.Excludes(c.Flags(), "exec", "output")
	return c
}

// eventKinds returns the values of --kind.
func eventKinds() []string { return []string{"lease", "reservation", "node", "config", "alarm"} }

// followEvents delivers events until the requested count is reached. If a node fails, it resumes at another
// node.
func followEvents(inv *invocation.Invocation, c *cobra.Command, a *eventWatch) error {
	ctx, stop := untilStopped(c)
	defer stop()
	for {
		err := receiveEvents(inv, ctx, c, a)
		switch {
		case errors.Is(err, errEventPending):
			return err
		case err == nil, ctx.Err() != nil:
			return nil
		case a.heard.IsZero(), !nodeLost(err):
			return err
		case time.Since(a.heard) > resumeMax:
			if a.exec.program == "" {
				fmt.Fprintf(inv.Err, "To continue later: dhcpctl events --after %s\n", a.req.GetAfter())
			}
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

// nodeLost reports whether a call ended because its node stopped or was silent for too long.
func nodeLost(err error) bool {
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.Canceled || code == codes.DeadlineExceeded ||
		errors.Is(err, io.EOF)
}

// receiveEvents prints the events from one node, or passes them to the script.
func receiveEvents(inv *invocation.Invocation, ctx context.Context, c *cobra.Command, a *eventWatch) error {
	streamCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(silenceMax, cancel)
	defer silence.Stop()
	deliver := func(e *adminv1.Event) error { return printEvent(inv, e) }
	if a.exec.program != "" {
		if err := a.exec.checkCluster(inv, streamCtx, c); err != nil {
			return err
		}
		deliver = func(e *adminv1.Event) error { return a.exec.deliver(inv, c, e) }
	}
	stream, err := inv.API(c).WatchEvents(streamCtx, a.req)
	if err != nil {
		return err
	}
	for a.left != 0 {
		resp, err := stream.Recv()
		if err != nil || ctx.Err() != nil {
			return err
		}
		silence.Stop() // A slow script or reader says nothing about the node.
		e := resp.GetEvent()
		if err := deliver(e); err != nil {
			return err
		}
		silence.Reset(silenceMax)
		// The next start repeats an event that has not moved the position, so --count must not stop there.
		repeats := a.exec.program != "" && e.GetPosition() == a.req.GetAfter()
		if e.GetKind() != adminv1.EventKind_EVENT_KIND_POSITION && !repeats {
			a.left--
		}
		a.req.After = e.GetPosition()
		a.heard = time.Now()
	}
	return nil
}

// printEvent prints an event, unless the message has only a position.
func printEvent(inv *invocation.Invocation, e *adminv1.Event) error {
	if e.GetKind() == adminv1.EventKind_EVENT_KIND_POSITION {
		return nil
	}
	return inv.ShowOne(e, func() error {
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
