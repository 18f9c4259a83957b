package main

import (
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// A pool is critical when its clients get no address, even if its usage is low.
func TestCheckPools_CountsWhatClientsGet(t *testing.T) {
	ranges := []string{"10.5.0.10-10.5.0.19"}
	subnet := &adminv1.Subnet{Pools: []*adminv1.Pool{{Range: ranges[0], Usage: &adminv1.Usage{Size: 10, Free: 10}}}}
	check := func(when string, st *adminv1.GetStatusResponse, want level) {
		if got := (thresholds{80, 95}).pools([]*adminv1.Subnet{subnet}, st); got.level != want {
			t.Errorf("%s: got %+v, want %v", when, got, want)
		}
	}
	check("free", nil, levelOK)
	check("on offer", &adminv1.GetStatusResponse{UnservedClients: []*adminv1.UnservedClients{{Pools: ranges}}}, levelCritical)
	subnet.Shortages = []*adminv1.Shortage{{Pools: ranges}}
	check("in recovery", nil, levelCritical)
}

// A warning that explains a critical alarm stands above it, but the check must say why it is critical.
func TestCheckCluster_NamesTheWorstAlarm(t *testing.T) {
	got := clusterResult(&adminv1.GetStatusResponse{Problems: &adminv1.ListAlarmsResponse{
		Severity: critical,
		Alarms: []*adminv1.Alarm{
			{Severity: warning, Details: "the disk is slow", Remedy: "replace the disk"},
			{Severity: critical, Details: "nothing is committed", Remedy: "replace the disk"},
		},
	}})
	if want := "nothing is committed: replace the disk (and 1 more: dhcpctl status)"; got.text != want {
		t.Errorf("got %q, want %q", got.text, want)
	}
}
