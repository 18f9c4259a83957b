package metrics

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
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
			values := regexp.MustCompile(`severity=\w+|\w+=`).ReplaceAllString(labels, "")
			series = append(series, strings.Join(strings.Fields(values), " "))
		}
		if got := strings.Join(series, ", "); got != want {
			t.Errorf("%s: got %q, want %q", node, got, want)
		}
	}
}
