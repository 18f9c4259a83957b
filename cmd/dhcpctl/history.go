package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/lease"
)

// historyLimit is the default number of events to show.
const historyLimit = 100

// leaseHistory returns the command that shows the history of an address or a client.
func leaseHistory(inv *invocation.Invocation) *cobra.Command {
	var at, since, node string
	var limit int
	c := &cobra.Command{
		Use:   "history ADDRESS|CLIENT",
		Short: "Show the history of an address or a client",
		Long: `Show the history of an address or a client, newest event first. With --at, show who had
the address at that time, or which addresses the client had.

If ADDRESS lies in a prefix that was delegated to a router, the history of that prefix
is shown. CLIENT is a hardware address, a DUID as in duid:HEX, a client as shown by
lease list -o wide, or any text for which dhcpctl device finds one device. If several
devices have had the same name, CLIENT means the device that has the name now. If --at or
--since refers to an earlier time, the command lists all these devices instead.

TIME is a time such as '2026-11-24 14:02' or 14:02, or a duration before now, such as
90m or 2h. Times are in the local time zone unless they include a zone, as in
2026-11-24T14:02:00Z.

BOOKED-UNTIL is the latest time at which the client may still have had the address. The
journal records a renewal only if the renewal changes the stored lease, for example by
extending the booking. The journal does not record that a client has disappeared. A time
marked with ~ is an estimate.

Each node keeps its own journal of limited size, and answers without a quorum. The
output shows when the journal begins and where there are gaps. To fill a gap, ask
another node with --node.`,
		Example: `  dhcpctl lease history 10.67.1.5
  dhcpctl lease history 10.67.1.5 --at '2026-11-24 14:02'
  dhcpctl lease history 02:67:00:00:00:05 --since 24h
  dhcpctl lease history id:01026700000005 -o json | jq '.events[].address'`,
		Args: cli.Exactly("ADDRESS or CLIENT"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.ListLeaseHistoryRequest{Client: args[0]}
			first, _, _ := strings.Cut(args[0], "/") // A prefix is followed by its length.
			if _, ok := config.ParseAddress(first); ok {
				req.Address, req.Client = args[0], ""
			}
			if limit < 0 {
				return cli.Usagef(c, "--limit %d: must not be negative", limit)
			}
			if err := switchToNode(inv, c, node); err != nil {
				return err
			}
			if c.Flags().Changed("at") {
				return printHoldings(inv, c, req, at, since)
			}
			var err error
			if since != "" {
				if req.Since, err = parseTime(c, "since", since, time.Now()); err != nil {
					return err
				}
			}
			all, err := allHistory(inv, c, req, limit)
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error { return historyTable(inv, all, wide) })
		},
	}
	c.Flags().StringVar(&at, "at", "",
		"show who had the address, or which addresses the client had, at this TIME")
	c.Flags().StringVar(&since, "since", "", "only events after this TIME")
	c.Flags().IntVar(&limit, "limit", historyLimit, "show at most this many events; 0: all")
	cli.Excludes(c.Flags(), "at", "limit")
	c.Flags().StringVar(&node, "node", "",
		"use the journal of this node (default: the node that dhcpctl is connected to)")
	return c
}

// parseTime parses the value of a flag as a date, a time of day, or a duration before now.
func parseTime(c *cobra.Command, flag, text string, now time.Time) (*timestamppb.Timestamp, error) {
	if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
		return timestamppb.New(now.Add(-ago)), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return timestamppb.New(at), nil
	}
	for _, layout := range []string{time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return timestamppb.New(at), nil
		}
	}
	for _, layout := range []string{"15:04:05", "15:04"} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			y, m, d := now.Date()
			then := time.Date(y, m, d, at.Hour(), at.Minute(), at.Second(), 0, time.Local)
			if then.After(now) { // After midnight, 23:50 means yesterday.
				then = time.Date(y, m, d-1, at.Hour(), at.Minute(), at.Second(), 0, time.Local)
			}
			return timestamppb.New(then), nil
		}
	}
	return nil, cli.Usagef(c,
		"--%s %s: must be a time, as in '2026-11-24 14:02', 14:02, or 2h for two hours ago",
		flag, text)
}

// allHistory fetches all pages of the history, up to limit events; 0 means no limit.
func allHistory(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListLeaseHistoryRequest, limit int,
) (*adminv1.ListLeaseHistoryResponse, error) {
	var all *adminv1.ListLeaseHistoryResponse
	for {
		req.PageSize = leasePage
		if limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(all.GetEvents())))
		}
		page, err := askHistory(inv, c, req)
		if err != nil {
			return nil, err
		}
		if all != nil {
			page.Events = append(all.GetEvents(), page.GetEvents()...)
			page.Gaps = append(all.GetGaps(), page.GetGaps()...)
		}
		all = page
		if page.GetNextPageToken() == "" || limit > 0 && len(page.GetEvents()) >= limit {
			return all, nil
		}
		req.PageToken = page.GetNextPageToken()
	}
}

func askHistory(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListLeaseHistoryRequest,
) (*adminv1.ListLeaseHistoryResponse, error) {
	return inv.APIWithin(c, invocation.WaitLong).ListLeaseHistory(c.Context(), req)
}

// historyTable prints events in human-readable form, followed by the gaps in the journal.
func historyTable(inv *invocation.Invocation, all *adminv1.ListLeaseHistoryResponse, wide bool) error {
	if len(all.GetEvents()) > 0 {
		table := output.Table{Columns: []string{
			"TIME", "EVENT", "ADDRESS", "CLIENT", "HOSTNAME", "BOOKED-UNTIL", "+HARDWARE", "+LEASE", "+SINCE",
			"+CIRCUIT", "+REMOTE", "+AUTHOR", "+INDEX", "+VENDOR-CLASS",
		}}
		for _, e := range all.GetEvents() {
			told := output.None
			if e.GetLeaseTime() != nil {
				told = output.Span(e.GetLeaseTime())
			}
			table.Add(eventTime(e), enumWord(e.GetKind(), "LEASE_EVENT_KIND_"), e.GetAddress(),
				output.OrNone(cmp.Or(e.GetClient(), e.GetHardwareAddress())), output.OrNone(e.GetHostname()),
				eventUntil(e), output.OrNone(e.GetHardwareAddress()), told,
				output.OrNone(output.Clock(e.GetStartTime())), output.OrNone(relayValue(e.GetCircuitId())),
				output.OrNone(relayValue(e.GetRemoteId())), output.OrNone(e.GetAuthor()), e.GetLogIndex(),
				output.OrNone(e.GetVendorClass()))
		}
		if err := table.Print(inv.Out, wide); err != nil {
			return err
		}
	}
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(inv.Err, "there are older events: use a higher --limit")
	}
	if len(all.GetEvents()) == 0 {
		fmt.Fprintln(inv.Err, "no events are known")
	}
	journalNotes(inv, all)
	return nil
}

// eventTime returns the time of an event, marked with ~ if it is an estimate.
func eventTime(e *adminv1.LeaseEvent) string {
	if e.GetTimeReckoned() {
		return output.Clock(e.GetTime()) + " ~"
	}
	return output.Clock(e.GetTime())
}

// eventUntil returns the end of the booking after an event, if the client still has the address after the
// event.
func eventUntil(e *adminv1.LeaseEvent) string {
	switch e.GetKind() {
	case adminv1.LeaseEventKind_LEASE_EVENT_KIND_BOUND, adminv1.LeaseEventKind_LEASE_EVENT_KIND_RENEWED,
		adminv1.LeaseEventKind_LEASE_EVENT_KIND_IMPORTED:
		if e.GetPermanent() {
			return "forever"
		}
		return output.OrNone(output.Clock(e.GetBookedTime()))
	}
	return output.None
}

// journalNotes prints which node's journal was used, when the journal begins, and where it has gaps.
func journalNotes(inv *invocation.Invocation, all *adminv1.ListLeaseHistoryResponse) {
	node := nameOr(all.GetNodeName(), all.GetNodeId())
	if all.GetBeginTime() == nil {
		fmt.Fprintf(inv.Err, "the journal of node %s is empty\n", node)
		return
	}
	fmt.Fprintf(inv.Err, "from the journal of node %s, which begins %s\n", node,
		output.Clock(all.GetBeginTime()))
	for _, g := range all.GetGaps() {
		why := map[adminv1.HistoryGapReason]string{
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_SNAPSHOT: "the node received a snapshot",
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_DISK:     "its disk was full or too slow",
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_DAMAGE:   "the journal is damaged",
		}[g.GetReason()]
		from, to := "before", ""
		if g.GetBeginTime() != nil {
			from = "from " + output.Clock(g.GetBeginTime()) + " to"
		}
		to = output.Clock(g.GetEndTime())
		if to == "" {
			to = "an unknown time"
		}
		fmt.Fprintf(inv.Err, "no events are known %s %s: %s; ask another node with --node\n", from, to, why)
	}
}

// printHoldings prints which client had the address, or which addresses the client had, at a given time.
func printHoldings(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListLeaseHistoryRequest, at,
	since string) error {
	if since != "" {
		return cli.Usagef(c, "--at and --since cannot be used together")
	}
	var err error
	if req.At, err = parseTime(c, "at", at, time.Now()); err != nil {
		return err
	}
	resp, err := askHistory(inv, c, req)
	if err != nil {
		return err
	}
	return inv.Show(resp, func(bool) error {
		subject := req.GetAddress() + req.GetClient()
		fmt.Fprintf(inv.Out, "%s at %s:\n", subject, output.Clock(req.GetAt()))
		var held, past []string
		for _, h := range resp.GetHoldings() {
			line := "  " + holdingLine(h, req.GetAddress() != "")
			if h.GetHeld() {
				held = append(held, line)
			} else {
				past = append(past, line)
			}
		}
		if len(held) == 0 {
			held = append(held, "  "+describeNoHolding(req, resp))
		}
		_, err := fmt.Fprintln(inv.Out, strings.Join(append(held, past...), "\n"))
		if resp.GetMoreHoldings() {
			fmt.Fprintf(inv.Err, "the client had more addresses: only the %d with the newest events are shown\n",
				len(resp.GetHoldings()))
		}
		journalNotes(inv, resp)
		return err
	})
}

// describeNoHolding says what it means that the journal shows no holder at the time of the request.
func describeNoHolding(req *adminv1.ListLeaseHistoryRequest, resp *adminv1.ListLeaseHistoryResponse) string {
	at := req.GetAt().GetSeconds()
	inGap := slices.ContainsFunc(resp.GetGaps(), func(g *adminv1.HistoryGap) bool {
		return g.GetBeginTime().GetSeconds() <= at && (g.GetEndTime() == nil || at < g.GetEndTime().GetSeconds())
	})
	switch {
	case resp.GetBeginTime() == nil || at < resp.GetBeginTime().GetSeconds():
		return "not known, because the journal begins later"
	case inGap:
		return "not known, because the journal has a gap at that time"
	case req.GetClient() != "":
		return "had no address, as far as the journal shows"
	}
	return "nobody had it, as far as the journal shows"
}

// holdingLine describes a current or past holder of an address in one line.
func holdingLine(h *adminv1.LeaseHolding, ofAddress bool) string {
	e := h.GetEvent()
	who := e.GetAddress()
	if ofAddress {
		who = cmp.Or(e.GetClient(), lease.UnknownDevice)
		if e.GetHostname() != "" {
			who = e.GetHostname() + " (" + who + ")"
		}
	}
	doubt := ""
	if h.GetUncertain() {
		doubt = "; uncertain, the journal has a gap after that"
	}
	last := enumWord(e.GetKind(), "LEASE_EVENT_KIND_") + " " + eventTime(e)
	switch {
	case h.GetHeld() && e.GetPermanent():
		return fmt.Sprintf("%s, since %s, booked permanently%s", who, output.Clock(e.GetStartTime()), doubt)
	case h.GetHeld():
		return fmt.Sprintf("%s, since %s, booked until %s%s", who, output.Clock(e.GetStartTime()),
			output.Clock(h.GetUntilTime()), doubt)
	case h.GetUntilTime() != nil:
		return fmt.Sprintf("no longer: %s, booked until %s (last event: %s)%s", who,
			output.Clock(h.GetUntilTime()), last, doubt)
	}
	return fmt.Sprintf("no longer: %s (last event: %s)%s", who, last, doubt)
}
