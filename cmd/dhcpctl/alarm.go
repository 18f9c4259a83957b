package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/storage/config"
)

// The severities that decide an exit code.
const (
	warning  = adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING
	critical = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
)

// alarmNoun returns the commands for alarms.
func alarmNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("alarm", "Show active and past alarms, and mute known ones",
		`Show the alarms that the nodes have raised, and mute known ones. See docs/alarms.md.`,
		alarmList(inv), alarmHistory(inv), alarmMute(inv), alarmUnmute(inv))
}

func alarmList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the active alarms, the most urgent first",
		Long: `List the active alarms, the most urgent first, and say what to do about the first.
-o wide shows the remedy for each alarm. The command needs no quorum.

  critical  devices get no address or a wrong address now
  warning   devices get addresses, but the service is at risk or incomplete
  notice    affects at most a few devices, and none that the configuration is meant to serve
  muted     an operator has muted the alarm, so it does not count for the verdict

DEVICES is the number of devices that have got no address, or - if it is unknown. An AGE
with > means that the problem already existed when the nodes started.`,
		Example: "  dhcpctl alarm list\n  dhcpctl alarm list -o wide", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListAlarms(c.Context(), &adminv1.ListAlarmsRequest{})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error { return printAlarms(inv, resp, wide) })
		},
	}
}

func printAlarms(inv *invocation.Invocation, list *adminv1.ListAlarmsResponse, wide bool) error {
	table := output.Table{Columns: []string{
		"SEVERITY", "ALARM", "DEVICES", "AGE", "+KIND", "+DETAILS", "+REMEDY", "+CAUSE",
	}}
	for _, a := range list.GetAlarms() {
		table.Add(severityWord(a), a.GetTitle(), devicesOf(a), alarmAge(a), a.GetKind(),
			alarmText(a), a.GetRemedy(), output.OrNone(a.GetCause()))
	}
	if err := inv.List(&table, wide, "no alarms"); err != nil {
		return err
	}
	var below output.Pairs
	if all := list.GetAlarms(); len(all) > 0 && !wide && all[0].GetMute() == nil {
		below.Add("first", alarmText(all[0]))
		below.Add("remedy", all[0].GetRemedy())
	}
	for _, m := range list.GetMutes() {
		below.Add("muted", describeMute(m))
	}
	if len(below) > 0 {
		fmt.Fprintln(inv.Out)
	}
	return below.Print(inv.Out)
}

// alarmText returns the subject of an alarm and its text. The text about a lost quorum names its subject.
func alarmText(a *adminv1.Alarm) string {
	if a.GetKind() == alarmid.QuorumLost {
		return a.GetText()
	}
	return a.GetSubject() + ": " + a.GetText()
}

// severityWord returns the severity that the node has given an alarm, or "muted".
func severityWord(a *adminv1.Alarm) string {
	if a.GetMute() != nil {
		return "muted"
	}
	return enumWord(a.GetSeverity(), "ALARM_SEVERITY_")
}

func devicesOf(a *adminv1.Alarm) string {
	if a.DeviceCount == nil {
		return output.None
	}
	return fmt.Sprint(a.GetDeviceCount())
}

func alarmAge(a *adminv1.Alarm) string {
	age := a.GetAge().AsDuration()
	text := humanize.DurationInTwoUnits(age)
	if age < time.Minute {
		text = age.Truncate(time.Second).String()
	}
	if a.GetMayBeOlder() {
		return ">" + text
	}
	return text
}

// bootAlarms returns the alarms of nodes that lack boot files.
func bootAlarms(inv *invocation.Invocation, c *cobra.Command) ([]*adminv1.Alarm, error) {
	resp, err := inv.API(c).ListAlarms(c.Context(), &adminv1.ListAlarmsRequest{})
	return slices.DeleteFunc(resp.GetAlarms(),
		func(a *adminv1.Alarm) bool { return a.GetKind() != alarmid.BootFilesMissing }), err
}

func alarmWithRemedy(a *adminv1.Alarm) string {
	return cmp.Or(a.GetDetails(), alarmText(a)) + ": " + a.GetRemedy()
}

// alarmHistory returns the command that lists past alarms.
func alarmHistory(inv *invocation.Invocation) *cobra.Command {
	var since string
	c := &cobra.Command{
		Use: "history", Short: "List past alarms and changes of the leader",
		Long: `List the alarms and the changes of the leader, the latest first. The nodes remember them
for 90 days, including the times without a quorum. The command needs no quorum.

An alarm that returned within an hour is one entry. TIMES is how often it was raised, and
FOR is the total time for which it was active. DEVICES is the highest number of devices
that got no address. SEEN BY names the nodes that found the problem.`,
		Example: "  dhcpctl alarm history\n  dhcpctl alarm history --since 18:00 -o wide", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			req, all := &adminv1.ListAlarmHistoryRequest{PageSize: 2000}, &adminv1.ListAlarmHistoryResponse{}
			if since != "" {
				if req.Since, err = parseTime(c, "since", since, time.Now()); err != nil {
					return err
				}
			}
			for more := true; more; more = req.GetPageToken() != "" {
				page, err := inv.API(c).ListAlarmHistory(c.Context(), req)
				if err != nil {
					return err
				}
				all.Entries, all.Dropped = append(all.Entries, page.GetEntries()...), page.GetDropped()
				req.PageToken = page.GetNextPageToken()
			}
			return inv.Show(all, func(wide bool) error { return printAlarmHistory(inv, all, wide) })
		},
	}
	c.Flags().StringVar(&since, "since", "",
		"only entries that lasted until this time or later, such as 12h, 18:00 or 2026-03-01")
	return c
}

func printAlarmHistory(inv *invocation.Invocation, all *adminv1.ListAlarmHistoryResponse, wide bool) error {
	table := output.Table{Columns: []string{
		"BEGAN", "ENDED", "FOR", "TIMES", "SEVERITY", "ALARM", "DEVICES", "SEEN BY", "+KIND", "+DETAILS",
	}}
	for _, e := range all.GetEntries() {
		a, ended, lasted := e.GetAlarm(), "active",
			humanize.Duration(e.GetDuration().AsDuration().Round(time.Second))
		if e.GetEndTime() != nil {
			ended = output.Clock(e.GetEndTime())
		}
		if a.GetKind() == alarmid.LeaderChanged {
			ended, lasted = output.None, output.None
		}
		table.Add(output.Clock(a.GetStartTime()), ended, lasted, e.GetCount(), severityWord(a), a.GetTitle(),
			devicesOf(a), output.OrNone(strings.Join(a.GetSeenBy(), ",")), a.GetKind(), alarmText(a))
	}
	if n := all.GetDropped(); n > 0 {
		fmt.Fprintf(inv.Err, "warning: the history was full, so %d old entries of low severity were dropped\n", n)
	}
	return inv.List(&table, wide, "no alarms in that time")
}

// alarmMute returns the command that mutes a known problem.
func alarmMute(inv *invocation.Invocation) *cobra.Command {
	var duration, reason string
	c := &cobra.Command{
		Use: "mute ALARM", Short: "Keep a known problem out of the verdict for a limited time",
		Long: `Keep a known problem out of the verdict, the checks and the alerts for a limited time.
ALARM is the subject of an active alarm, or its kind if only one alarm has that kind.
dhcpctl alarm list -o wide shows both; the column DETAILS begins with the subject.

The alarm stays visible as muted, and so do the alarms that only follow from it. It returns
when the time is over, or when it becomes more severe than it was when you muted it. The
mute of a node does not pass to its replacement. Event receivers are told that the alarm
is over. The command needs no quorum.`,
		Example: `  dhcpctl alarm mute "node n3" --for 2d --reason "waits for a new disk"
  dhcpctl alarm mute no_margin --for 90d --reason "a single node in the lab"`,
		Args: cli.Exactly("ALARM"),
		RunE: func(c *cobra.Command, args []string) error {
			if duration == "" || strings.TrimSpace(reason) == "" {
				return cli.Usagef(c, "%s: --for and --reason are required", c.CommandPath())
			}
			seconds, err := config.ParseSeconds(duration)
			if err != nil {
				return cli.Usagef(c, "--for %s: must be a number with a unit, as in 30m, 12h or 7d", duration)
			}
			resp, err := inv.API(c).MuteAlarm(c.Context(), &adminv1.MuteAlarmRequest{
				Alarm: args[0], Duration: durationpb.New(time.Duration(seconds) * time.Second), Reason: reason,
				ValidateOnly: inv.DryRun,
			})
			if err != nil {
				return err
			}
			return inv.Report(resp, "muted: %s", describeMute(resp.GetMute()))
		},
	}
	c.Flags().StringVar(&duration, "for", "", "how long the alarm is muted, at most 90d")
	c.Flags().StringVar(&reason, "reason", "", "why the alarm needs no attention")
	return inv.Changes(c)
}

// alarmUnmute returns the command that ends a mute.
func alarmUnmute(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use: "unmute ALARM", Short: "End a mute early",
		Long:    "End a mute early. ALARM is a subject or a kind, as in dhcpctl alarm mute.",
		Example: `  dhcpctl alarm unmute "node n3"`, Args: cli.Exactly("ALARM"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).UnmuteAlarm(c.Context(),
				&adminv1.UnmuteAlarmRequest{Alarm: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "no longer muted: %s", resp.GetMute().GetSubject())
		},
	})
}

func describeMute(m *adminv1.AlarmMute) string {
	return fmt.Sprintf("%s (%s) until %s, by %s: %s", m.GetSubject(),
		enumWord(m.GetSeverity(), "ALARM_SEVERITY_"), output.Clock(m.GetEndTime()), m.GetAuthor(), m.GetReason())
}
