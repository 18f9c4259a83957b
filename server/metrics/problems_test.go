package metrics

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms/alarmid"
)

func TestProblemDetails(t *testing.T) {
	alarms := []*adminv1.Alarm{
		{Kind: "disk_full", Node: "n1"},
		{Kind: "disks_full"},
		{Kind: "disk_low", Node: "n2", Mute: &adminv1.AlarmMute{}},
		{Kind: "interface_unserved", Subject: "interface eth2 of n2", Node: "n2"},
		{Kind: "foreign_server", Subject: "DHCP server 10.67.0.9", Node: "n2"},
		{Kind: "foreign_server", Subject: "DHCP server 10.68.0.9", Mute: &adminv1.AlarmMute{}},
		{Kind: "receiver_failing", Receiver: "siem"},
		{Kind: "relay_refused", Outcome: "unknown_relay"},
		{Kind: "zone_failing", Zone: "a.example.org"},
		{Kind: "zone_failing", Zone: "b.example.org", Mute: &adminv1.AlarmMute{}},
	}
	seen := map[string][]server.ForeignServer{"n1": {
		{Addr: netip.MustParseAddr("10.67.0.9"), Interface: "eth0"},
		{Addr: netip.MustParseAddr("10.68.0.9"), Interface: "eth1"},
	}}
	const shared = "receiver_failing siem, relay_refused unknown_relay, zone_failing a.example.org"
	for node, want := range map[string]string{
		"n1": "disk_full, disks_full, " + shared + ", eth0 foreign_server",
		"n2": shared + ", eth2 interface_unserved",
	} {
		m := New(Options{
			Node: node, Problems: func() []*adminv1.Alarm { return alarms },
			Foreign: func() []server.ForeignServer { return seen[node] },
		})
		var series []string
		for _, labels := range selected(t, m, "port67_problem_details") {
			values := regexp.MustCompile(`severity=.* zone=|\w+=`).ReplaceAllString(labels, "")
			series = append(series, strings.Join(strings.Fields(values), " "))
		}
		if got := strings.Join(series, ", "); got != want {
			t.Errorf("%s: got %q, want %q", node, got, want)
		}
	}
}

func TestProblemDetails_Subjects(t *testing.T) {
	alarms := []*adminv1.Alarm{{Kind: "link_deserted", Subject: "link cellar", Node: "n3"}}
	for i := range int64(100) {
		alarms = append(alarms, &adminv1.Alarm{
			Kind: "pool_full", Subject: fmt.Sprint("pool ", i), StartTime: &timestamppb.Timestamp{Seconds: 1000 - i},
		})
	}
	alarms[1].Severity = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
	m := New(Options{Node: "n1", Problems: func() []*adminv1.Alarm { return alarms }})
	for subject, want := range map[string]int{
		"link cellar": 1, "pool 0": 1, "pool 1": 0, "pool 99": 1, "others": 1, "pool .*": 33,
	} {
		if got := selected(t, m, `port67_problem_details{subject=~"`+subject+`"}`); len(got) != want {
			t.Errorf("%s: got %q, want %d series", subject, got, want)
		}
	}
}

// The label interface does not depend on the texts for people, even if they mention another interface.
func TestProblemDetails_Reworded(t *testing.T) {
	seen := []server.ForeignServer{{Addr: netip.MustParseAddr("10.67.0.9"), Interface: "eth0"}}
	for _, text := range []string{"", "interface eth9 of n1", "DHCP server 10.68.0.9"} {
		for name, a := range map[string]*adminv1.Alarm{
			"eth0": {Kind: alarmid.ForeignServer, Subject: alarmid.ServerSubject(seen[0].Addr)},
			"eth1": {Kind: alarmid.InterfaceUnserved, Subject: alarmid.InterfaceSubject("eth1", "n1"), Node: "n1"},
			"eth2": {Kind: "link_deserted", Subject: alarmid.InterfaceSubject("eth2", "")},
			"":     {Kind: alarmid.InterfaceUnserved, Subject: alarmid.InterfaceSubject("", "n1"), Node: "n1"},
		} {
			a.Title = text
			a.Text = text
			a.Details = text
			a.Remedy = text
			m := New(Options{
				Node:     "n1",
				Problems: func() []*adminv1.Alarm { return []*adminv1.Alarm{a} },
				Foreign:  func() []server.ForeignServer { return seen },
			})
			if got := selected(t, m, `port67_problem_details{interface="`+name+`"}`); len(got) != 1 {
				t.Errorf("%s with the text %q: got %q, want one series for %q", a.GetSubject(), text, got, name)
			}
		}
	}
}
