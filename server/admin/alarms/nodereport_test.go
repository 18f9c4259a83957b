package alarms_test

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/test/testenv"
)

// The alarms of a node include those of the other nodes, which are asked only every ten seconds.
func TestAlarms_OfOtherNodes(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		s := admintest.NewRelaySite(t)
		for n := range byte(3) {
			s.Send(n, "10.71.0.1", outcome.UnknownLink)
		}
		follower := admintest.Unstarted(t, admintest.Answers{UnservedClients: s.Server.UnservedClients}.For(s.Cluster))
		var calls atomic.Int32
		var failure error
		leader := admintest.Unstarted(t, admintest.Answers{
			AskNode: func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
				if calls.Add(1); failure != nil {
					return alarms.NodeReport{}, failure
				}
				return follower.NodeReport(), nil
			},
		}.For(s.Cluster)).EventSource()
		want := func(when string, after time.Duration, raised bool, rounds int32) {
			t.Helper()
			<-time.After(after)
			alarms := leader.Alarms()
			if strings.HasSuffix(alarms["link 10.71.0.1 (unknown_link)"], "no subnet contains 10.71.0.1") != raised || calls.Load() != 2*rounds {
				t.Errorf("%s: %v after %d calls, want the alarm: %t, and %d calls", when, alarms, calls.Load(), raised, 2*rounds)
			}
		}
		want("at once", 0, true, 1)
		want("within ten seconds", 9*time.Second, true, 1)
		failure = errors.New("timeout")
		want("the nodes give no answer", time.Second, true, 2)
		failure = nil
		s.Reconfigure(admintest.Campus + "  - {prefix: 10.71.0.0/24, pools: [10.71.0.10]}\n")
		want("the subnet is added", time.Second, false, 3)
	})
}

// A caller without the right to examine other nodes also gets their findings about clients.
func TestListFindings_ClientsOfOtherNodes(t *testing.T) {
	conn := admintest.ConnectWith(t, admintest.Answers{
		AskNode: func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
			return alarms.NodeReport{
				Alarms: map[string]string{"link 10.71.0.1 (unknown_link)": "no subnet"},
				Details: []*adminv1.Alarm{{
					Subject: "link 10.71.0.1 (unknown_link)", Kind: "unknown_link", Area: "clients", Text: "no subnet",
					Details: "asked in vain", Severity: adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING,
				}},
				UnservedClients: []*adminv1.UnservedClients{{Outcome: "unknown_link", LinkAddress: "10.71.0.1", Text: "asked in vain"}},
			}, nil
		},
	}.For(admintest.Sample(t)))
	resp, err := adminv1.NewDoctorServiceClient(conn).ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{})
	if err != nil || resp.GetFindings()[0].GetText() != "asked in vain" || strings.Contains(resp.GetFindings()[1].GetText(), "in vain") {
		t.Errorf("got %v, %v, want the finding of the other nodes once", resp, err)
	}
}

// A stray reply of another server is only a notice.
func TestAlarms_StrayReply(t *testing.T) {
	for heard, want := range map[uint64]adminv1.Verdict{1: adminv1.Verdict_VERDICT_WARNING, 3: adminv1.Verdict_VERDICT_PROBLEM} {
		opt := admintest.Answers{
			Foreign: func() []server.ForeignServer {
				return []server.ForeignServer{{Addr: netip.MustParseAddr("10.67.0.9"), Interface: "eth0", Heard: heard}}
			},
		}.For(admintest.Sample(t))
		resp, err := adminv1.NewDoctorServiceClient(admintest.ConnectWith(t, opt)).ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{Nodes: true})
		raised := admintest.Unstarted(t, opt).EventSource().Alarm("DHCP server 10.67.0.9").GetKind() == "foreign_server"
		if got := admintest.FindingWith(resp, "the DHCP server 10.67.0.9").GetVerdict(); err != nil || got != want || raised != (heard > 1) {
			t.Errorf("%d replies: got %v, %v and an alarm: %t, want %v", heard, got, err, raised, want)
		}
	}
}
