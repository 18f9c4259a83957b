package main

import (
	"strings"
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

// A cluster of an earlier release with a quorum is not OK if its node lacks an interface, or if a link has no subnet.
func TestCheckCluster_CountsWhatClientsGet(t *testing.T) {
	refused := func(outcome string) []*adminv1.UnservedClients {
		return []*adminv1.UnservedClients{{Outcome: outcome, Text: outcome}}
	}
	for want, c := range map[string]struct {
		st    *adminv1.GetStatusResponse
		level level
	}{
		"eth0":         {&adminv1.GetStatusResponse{Unserved: []*adminv1.ServedInterface{{Name: "eth0", Trouble: "gone"}}}, levelCritical},
		"unknown_link": {&adminv1.GetStatusResponse{UnservedClients: refused("unknown_link")}, levelWarning},
		"other_server": {&adminv1.GetStatusResponse{UnservedClients: refused("other_server")}, levelWarning},
		"0 nodes":      {&adminv1.GetStatusResponse{UnservedClients: refused("no_open_pool")}, levelOK},
	} {
		c.st.HasQuorum, c.st.LossesBearable, c.st.Revision = true, 1, 1
		c.st.Problems = problemsOfOlderNode(c.st, nil, true)
		if got := clusterResult(c.st); got.level != c.level || !strings.Contains(got.text, want) || strings.Contains(got.text, "more") {
			t.Errorf("got %+v, want %v with %q", got, c.level, want)
		}
	}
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
