package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// alarmHistory returns the command that lists past alarms.
func (t *tool) alarmHistory() *cobra.Command {
	var since string
	c := &cobra.Command{
		Use: "history", Short: "List past alarms and changes of the leader",
		Long: `List the alarms and the changes of the leader, the latest first. The nodes remember them
for 90 days, including the times without a quorum. The command needs no quorum.

An alarm that returned within an hour is one entry. TIMES counts its beginnings, and FOR is
the total time for which it was active. DEVICES is the highest number of devices that got
no address. SEEN BY names the nodes that found the problem.`,
		Example: "  dhcpctl alarm history\n  dhcpctl alarm history --since 18:00 -o wide", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			req, all := &adminv1.ListAlarmHistoryRequest{PageSize: 2000}, &adminv1.ListAlarmHistoryResponse{}
			if since != "" {
				if req.Since, err = parseTime(c, "since", since, time.Now()); err != nil {
					return err
				}
			}
			for more := true; more; more = req.GetPageToken() != "" {
				page, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient,
					adminv1.AlarmServiceClient.ListAlarmHistory, req)
				if err != nil {
					return err
				}
				all.Entries, all.Dropped = append(all.Entries, page.GetEntries()...), page.GetDropped()
				req.PageToken = page.GetNextPageToken()
			}
			return t.show(all, func(wide bool) error { return t.printAlarmHistory(all, wide) })
		},
	}
	c.Flags().StringVar(&since, "since", "",
		"only entries that lasted until this time or later, such as 12h, 18:00 or 2026-03-01")
	return c
}

func (t *tool) printAlarmHistory(all *adminv1.ListAlarmHistoryResponse, wide bool) error {
	table := columns{names: []string{
		"BEGAN", "ENDED", "FOR", "TIMES", "SEVERITY", "ALARM", "DEVICES", "SEEN BY", "+KIND", "+DETAILS",
	}}
	for _, e := range all.GetEntries() {
		a, ended, lasted := e.GetAlarm(), "active", shortSpan(e.GetDuration().AsDuration().Round(time.Second))
		if e.GetEndTime() != nil {
			ended = clock(e.GetEndTime())
		}
		if a.GetKind() == "leader_changed" {
			ended, lasted = none, none
		}
		table.add(clock(a.GetStartTime()), ended, lasted, e.GetCount(), severityWord(a), a.GetTitle(), devicesOf(a),
			orNone(strings.Join(a.GetSeenBy(), ",")), a.GetKind(), alarmText(a))
	}
	if n := all.GetDropped(); n > 0 {
		fmt.Fprintf(t.err, "warning: the history was full, so %d old entries of low severity were dropped\n", n)
	}
	return t.list(&table, wide, "no alarms in that time")
}
