package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// alarmNoun returns the commands for alarms.
func (t *tool) alarmNoun() *cobra.Command {
	return noun("alarm", "Show the active alarms",
		`Show the alarms that the nodes have raised. See docs/alarms.md.`, t.alarmList())
}

func (t *tool) alarmList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the active alarms, the most urgent first",
		Long: `List the active alarms, the most urgent first, and say what to do about the first.
-o wide shows the remedy for each alarm. The command needs no quorum.

  critical  devices get no address or a wrong address now
  warning   devices get addresses, but the service is at risk or incomplete
  notice    at most a few devices are affected, which the configuration does not provide for

DEVICES is the number of devices that have asked in vain, or - if it is unknown. An AGE
with > means that the problem already existed when the nodes started.`,
		Example: "  dhcpctl alarm list\n  dhcpctl alarm list -o wide", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewAlarmServiceClient,
				adminv1.AlarmServiceClient.ListAlarms, &adminv1.ListAlarmsRequest{})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error { return t.printAlarms(resp.GetAlarms(), wide) })
		},
	}
}

func (t *tool) printAlarms(alarms []*adminv1.Alarm, wide bool) error {
	table := columns{names: []string{"SEVERITY", "ALARM", "DEVICES", "AGE", "+KIND", "+DETAILS", "+REMEDY"}}
	for _, a := range alarms {
		devices := none
		if a.DeviceCount != nil {
			devices = fmt.Sprint(a.GetDeviceCount())
		}
		table.add(enumWord(a.GetSeverity(), "ALARM_SEVERITY_"), a.GetTitle(),
			devices, alarmAge(a), a.GetKind(), a.GetSubject()+": "+a.GetText(), a.GetRemedy())
	}
	if err := t.list(&table, wide, "no alarms"); err != nil || wide || len(alarms) == 0 {
		return err
	}
	var first pairs
	first.add("first", alarms[0].GetSubject()+": "+alarms[0].GetText())
	first.add("remedy", alarms[0].GetRemedy())
	fmt.Fprintln(t.out)
	return first.print(t.out)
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
