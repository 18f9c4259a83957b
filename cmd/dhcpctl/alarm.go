package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// The severities that decide an exit code.
const (
	warning  = adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING
	critical = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
)

// alarmNoun returns the commands for alarms.
func (t *tool) alarmNoun() *cobra.Command {
	return noun("alarm", "Show active and past alarms, and mute known ones",
		`Show the alarms that the nodes have raised, and mute known ones. See docs/alarms.md.`,
		t.alarmList(), t.alarmHistory(), t.alarmMute(), t.alarmUnmute())
}

func (t *tool) alarmList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the active alarms, the most urgent first",
		Long: `List the active alarms, the most urgent first, and say what to do about the first.
-o wide shows the remedy for each alarm. The command needs no quorum.

  critical  devices get no address or a wrong address now
  warning   devices get addresses, but the service is at risk or incomplete
  notice    at most a few devices are affected, which the configuration does not provide for
  muted     an operator has muted the alarm, so it does not count for the verdict

DEVICES is the number of devices that have got no address, or - if it is unknown. An AGE
with > means that the problem already existed when the nodes started.`,
		Example: "  dhcpctl alarm list\n  dhcpctl alarm list -o wide", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient,
				adminv1.AlarmServiceClient.ListAlarms, &adminv1.ListAlarmsRequest{})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error { return t.printAlarms(resp, wide) })
		},
	}
}

func (t *tool) printAlarms(list *adminv1.ListAlarmsResponse, wide bool) error {
	table := columns{names: []string{
		"SEVERITY", "ALARM", "DEVICES", "AGE", "+KIND", "+DETAILS", "+REMEDY", "+CAUSE",
	}}
	for _, a := range list.GetAlarms() {
		table.add(severityWord(a), a.GetTitle(), devicesOf(a), alarmAge(a), a.GetKind(),
			alarmText(a), a.GetRemedy(), orNone(a.GetCause()))
	}
	if err := t.list(&table, wide, "no alarms"); err != nil {
		return err
	}
	var below pairs
	if all := list.GetAlarms(); len(all) > 0 && !wide && all[0].GetMute() == nil {
		below.add("first", alarmText(all[0]))
		below.add("remedy", all[0].GetRemedy())
	}
	for _, m := range list.GetMutes() {
		below.add("muted", describeMute(m))
	}
	if len(below) > 0 {
		fmt.Fprintln(t.out)
	}
	return below.print(t.out)
}

// alarmText returns the subject of an alarm and its text. The text about a lost quorum names its subject.
func alarmText(a *adminv1.Alarm) string {
	if a.GetKind() == "quorum_lost" {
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
		return none
	}
	return fmt.Sprint(a.GetDeviceCount())
}

func alarmAge(a *adminv1.Alarm) string {
	age := a.GetAge().AsDuration()
	text := roughSpan(age)
	if age < time.Minute {
		text = age.Truncate(time.Second).String()
	}
	if a.GetMayBeOlder() {
		return ">" + text
	}
	return text
}

// bootAlarms returns the alarms of nodes that lack boot files.
func (t *tool) bootAlarms(c *cobra.Command) ([]*adminv1.Alarm, error) {
	resp, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient,
		adminv1.AlarmServiceClient.ListAlarms, &adminv1.ListAlarmsRequest{})
	return slices.DeleteFunc(resp.GetAlarms(),
		func(a *adminv1.Alarm) bool { return a.GetKind() != "boot_files_missing" }), err
}

func alarmWithRemedy(a *adminv1.Alarm) string {
	return cmp.Or(a.GetDetails(), alarmText(a)) + ": " + a.GetRemedy()
}
