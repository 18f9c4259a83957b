package main

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
)

// historyLimit is the default number of events to show.
const historyLimit = 100

// leaseHistory returns the command that shows the history of an address or a client.
func (t *tool) leaseHistory() *cobra.Command {
	var at, since, node string
	var limit int
	c := &cobra.Command{
		Use:   "history ADDRESS|CLIENT",
		Short: "Show the history of an address or a client",
		Long: `Show the history of an address or a client, newest event first. With --at, show who had
the address at that time, or which addresses the client had.

If ADDRESS lies in a prefix that was delegated to a router, the history of that prefix
is shown. CLIENT is a hardware address, a DUID as in duid:HEX, a client as shown by
lease list -o wide, or any text for which dhcpctl device finds one device. A name that
several devices have had means the present one. With an earlier --at or --since, the
command lists these devices instead.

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
		Args: exactly("ADDRESS or CLIENT"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.ListLeaseHistoryRequest{Client: args[0]}
			first, _, _ := strings.Cut(args[0], "/") // A prefix is followed by its length.
			if _, err := netip.ParseAddr(first); err == nil {
				req.Address, req.Client = args[0], ""
			}
			if limit < 0 {
				return usagef(c, "--limit %d: must not be negative", limit)
			}
			if err := t.switchToNode(c, node); err != nil {
				return err
			}
			if c.Flags().Changed("at") {
				return t.holdings(c, req, at, since)
			}
			var err error
			if since != "" {
				if req.Since, err = parseTime(c, "since", since, time.Now()); err != nil {
					return err
				}
			}
			all, err := t.allHistory(c, req, limit)
			if err != nil {
				return err
			}
			return t.show(all, func(wide bool) error { return t.historyTable(all, wide) })
		},
	}
	c.Flags().StringVar(&at, "at", "",
		"show who had the address, or which addresses the client had, at this TIME")
	c.Flags().StringVar(&since, "since", "", "only events after this TIME")
	c.Flags().IntVar(&limit, "limit", historyLimit, "show at most this many events; 0: all")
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
	return nil, usagef(c, "--%s %s: must be a time, as in '2026-11-24 14:02', 14:02, or 2h for two hours ago",
		flag, text)
}

// allHistory fetches all pages of the history, up to limit events; 0 means no limit.
func (t *tool) allHistory(c *cobra.Command, req *adminv1.ListLeaseHistoryRequest, limit int,
) (*adminv1.ListLeaseHistoryResponse, error) {
	var all *adminv1.ListLeaseHistoryResponse
	for {
		req.PageSize = leasePage
		if limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(all.GetEvents())))
		}
		page, err := t.askHistory(c, req)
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

func (t *tool) askHistory(c *cobra.Command, req *adminv1.ListLeaseHistoryRequest,
) (*adminv1.ListLeaseHistoryResponse, error) {
	return call(t, c, waitLong, adminv1.NewLeaseServiceClient, adminv1.LeaseServiceClient.ListLeaseHistory, req)
}

// historyTable prints events in human-readable form, followed by the gaps in the journal.
func (t *tool) historyTable(all *adminv1.ListLeaseHistoryResponse, wide bool) error {
	if len(all.GetEvents()) > 0 {
		table := columns{names: []string{
			"TIME", "EVENT", "ADDRESS", "CLIENT", "HOSTNAME", "BOOKED-UNTIL", "+HARDWARE", "+LEASE", "+SINCE",
			"+CIRCUIT", "+REMOTE", "+AUTHOR", "+INDEX",
		}}
		for _, e := range all.GetEvents() {
			told := none
			if e.GetLeaseTime() != nil {
				told = span(e.GetLeaseTime())
			}
			table.add(eventTime(e), enumWord(e.GetKind(), "LEASE_EVENT_KIND_"), e.GetAddress(), e.GetClient(),
				orNone(e.GetHostname()), eventUntil(e), orNone(e.GetHardwareAddress()), told,
				orNone(clock(e.GetStartTime())), orNone(relayValue(e.GetCircuitId())),
				orNone(relayValue(e.GetRemoteId())),
				orNone(e.GetAuthor()), e.GetLogIndex())
		}
		if err := table.print(t.out, wide); err != nil {
			return err
		}
	}
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(t.err, "there are older events: use a higher --limit")
	}
	if len(all.GetEvents()) == 0 {
		fmt.Fprintln(t.err, "no events are known")
	}
	t.journalNotes(all)
	return nil
}

// eventTime returns the time of an event, marked with ~ if it is an estimate.
func eventTime(e *adminv1.LeaseEvent) string {
	if e.GetTimeReckoned() {
		return clock(e.GetTime()) + " ~"
	}
	return clock(e.GetTime())
}

// eventUntil returns the end of the booking after an event, if the client still has the address after the
// event.
func eventUntil(e *adminv1.LeaseEvent) string {
	switch e.GetKind() {
	case adminv1.LeaseEventKind_LEASE_EVENT_KIND_BOUND, adminv1.LeaseEventKind_LEASE_EVENT_KIND_RENEWED:
		if e.GetPermanent() {
			return "forever"
		}
		return orNone(clock(e.GetBookedTime()))
	}
	return none
}

// journalNotes prints which node's journal was used, when the journal begins, and where it has gaps.
func (t *tool) journalNotes(all *adminv1.ListLeaseHistoryResponse) {
	node := nameOr(all.GetNodeName(), all.GetNodeId())
	if all.GetBeginTime() == nil {
		fmt.Fprintf(t.err, "the journal of node %s is empty\n", node)
		return
	}
	fmt.Fprintf(t.err, "from the journal of node %s, which begins %s\n", node, clock(all.GetBeginTime()))
	for _, g := range all.GetGaps() {
		why := map[adminv1.HistoryGapReason]string{
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_SNAPSHOT: "the node received a snapshot",
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_DISK:     "its disk was full or too slow",
			adminv1.HistoryGapReason_HISTORY_GAP_REASON_DAMAGE:   "the journal is damaged",
		}[g.GetReason()]
		from, to := "before", ""
		if g.GetBeginTime() != nil {
			from = "from " + clock(g.GetBeginTime()) + " to"
		}
		if to = clock(g.GetEndTime()); to == "" {
			to = "an unknown time"
		}
		fmt.Fprintf(t.err, "no events are known %s %s: %s; ask another node with --node\n", from, to, why)
	}
}

// holdings prints which client had the address, or which addresses the client had, at a given time.
func (t *tool) holdings(c *cobra.Command, req *adminv1.ListLeaseHistoryRequest, at, since string) error {
	if since != "" {
		return usagef(c, "--at and --since cannot be used together")
	}
	var err error
	if req.At, err = parseTime(c, "at", at, time.Now()); err != nil {
		return err
	}
	resp, err := t.askHistory(c, req)
	if err != nil {
		return err
	}
	return t.show(resp, func(bool) error {
		subject := req.GetAddress() + req.GetClient()
		fmt.Fprintf(t.out, "%s at %s:\n", subject, clock(req.GetAt()))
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
			nobody := "  nobody had it, as far as the journal shows"
			if req.GetClient() != "" {
				nobody = "  had no address, as far as the journal shows"
			}
			held = append(held, nobody)
		}
		_, err := fmt.Fprintln(t.out, strings.Join(append(held, past...), "\n"))
		if resp.GetMoreHoldings() {
			fmt.Fprintf(t.err, "the client had more addresses: only the %d with the newest events are shown\n",
				len(resp.GetHoldings()))
		}
		t.journalNotes(resp)
		return err
	})
}

// holdingLine describes a current or past holder of an address in one line.
func holdingLine(h *adminv1.LeaseHolding, ofAddress bool) string {
	e := h.GetEvent()
	who := e.GetAddress()
	if ofAddress {
		who = e.GetClient()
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
		return fmt.Sprintf("%s, since %s, booked permanently%s", who, clock(e.GetStartTime()), doubt)
	case h.GetHeld():
		return fmt.Sprintf("%s, since %s, booked until %s%s", who, clock(e.GetStartTime()),
			clock(h.GetUntilTime()), doubt)
	case h.GetUntilTime() != nil:
		return fmt.Sprintf("no longer: %s, booked until %s (last event: %s)%s", who, clock(h.GetUntilTime()), last,
			doubt)
	}
	return fmt.Sprintf("no longer: %s (last event: %s)%s", who, last, doubt)
}
