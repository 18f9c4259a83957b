package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// alarmMute returns the command that mutes a known problem.
func (t *tool) alarmMute() *cobra.Command {
	var duration, reason string
	c := &cobra.Command{
		Use: "mute ALARM", Short: "Keep a known problem out of the verdict for a limited time",
		Long: `Keep a known problem out of the verdict, the checks and the alerts for a limited time.
ALARM is the subject of an active alarm, or its kind if only one alarm has that kind.
dhcpctl alarm list -o wide shows both; the subject begins the column DETAILS.

The alarm stays visible as muted, and so do the alarms that only follow from it. It returns
when the time is over, or when it becomes more severe than it was when you muted it. The
mute of a node does not pass to its replacement. Event receivers are told that the alarm
is over. The command needs no quorum.`,
		Example: `  dhcpctl alarm mute "node n3" --for 2d --reason "waits for a new disk"
  dhcpctl alarm mute no_margin --for 90d --reason "a single node in the lab"`,
		Args: exactly("ALARM"),
		RunE: func(c *cobra.Command, args []string) error {
			if duration == "" || strings.TrimSpace(reason) == "" {
				return usagef(c, "%s: --for and --reason are required", c.CommandPath())
			}
			seconds, err := config.ParseSeconds(duration)
			if err != nil {
				return usagef(c, "--for %s: must be a number with a unit, as in 30m, 12h or 7d", duration)
			}
			resp, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient, adminv1.AlarmServiceClient.MuteAlarm,
				&adminv1.MuteAlarmRequest{
					Alarm: args[0], Duration: durationpb.New(time.Duration(seconds) * time.Second), Reason: reason,
					ValidateOnly: t.dryRun,
				})
			if err != nil {
				return err
			}
			return t.report(resp, "muted: %s", describeMute(resp.GetMute()))
		},
	}
	c.Flags().StringVar(&duration, "for", "", "how long the alarm is muted, at most 90d")
	c.Flags().StringVar(&reason, "reason", "", "why the alarm needs no attention")
	return t.changes(c)
}

// alarmUnmute returns the command that ends a mute.
func (t *tool) alarmUnmute() *cobra.Command {
	return t.changes(&cobra.Command{
		Use: "unmute ALARM", Short: "End a mute early",
		Long:    "End a mute early. ALARM is a subject or a kind, as in dhcpctl alarm mute.",
		Example: `  dhcpctl alarm unmute "node n3"`, Args: exactly("ALARM"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient, adminv1.AlarmServiceClient.UnmuteAlarm,
				&adminv1.UnmuteAlarmRequest{Alarm: args[0], ValidateOnly: t.dryRun})
			if err != nil {
				return err
			}
			return t.report(resp, "no longer muted: %s", resp.GetMute().GetSubject())
		},
	})
}

func describeMute(m *adminv1.AlarmMute) string {
	return fmt.Sprintf("%s (%s) until %s, by %s: %s", m.GetSubject(),
		enumWord(m.GetSeverity(), "ALARM_SEVERITY_"), clock(m.GetEndTime()), m.GetAuthor(), m.GetReason())
}
