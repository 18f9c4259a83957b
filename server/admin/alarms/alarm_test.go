package alarms_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/membership"
	"port67/test/testenv"
)

func wantRows(t *testing.T, opt admin.Options, want ...string) []*adminv1.Alarm {
	t.Helper()
	got, alarms := admintest.AlarmRows(t, opt)
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	return alarms
}

// troubledSite has a full subnet with two waiting devices, and a laptop behind a relay agent without a subnet.
func troubledSite(t *testing.T) *admintest.RelaySite {
	s := admintest.NewRelaySite(t)
	s.FillCameras()
	for _, s.Ago = range []time.Duration{20 * time.Second, 10 * time.Second, 0} {
		s.Send(1, "10.70.0.1", outcome.Exhausted)
		s.Send(2, "10.70.0.1", outcome.Exhausted)
		s.Send(3, "10.71.0.1", outcome.UnknownLink)
	}
	return s
}

func TestListAlarms_Ranked(t *testing.T) {
	s := troubledSite(t)
	opt := s.Answers().For(statusOverride{s.Cluster, func(st *membership.Status) {
		st.Members[2].Alive, st.Members[2].LastSeen = false, time.Hour
	}})
	got := wantRows(t, opt, "CRITICAL Subnet cameras is full (2)", "WARNING Node n3 is not responding",
		"WARNING One more failure stops new leases", "NOTICE No subnet for the devices behind 10.71.0.1 (1)")
	if got[0].GetSubnet() != "10.70.0.0/24" || got[1].GetNode() != "n3" || got[3].GetSuggestedPrefix() != "10.71.0.0/24" {
		t.Errorf("got %v, want references to the subnet, the node and the new subnet", got)
	}
	if age := got[1].GetAge().AsDuration(); age.Truncate(time.Minute) != time.Hour || got[1].GetMayBeOlder() {
		t.Errorf("got %v, want the age of the last contact", got[1])
	}

	for n := range byte(4) {
		s.Send(10+n, "10.71.0.1", outcome.UnknownLink)
	}
	s.Lose(storage.ErrNoLeader)
	wantRows(t, s.Answers().For(s.Cluster),
		"CRITICAL The quorum is lost (7)", "CRITICAL Subnet cameras is full (2)",
		"WARNING Node n2 is not responding", "WARNING Node n3 is not responding",
		"NOTICE No subnet for the devices behind 10.71.0.1 (5)")
}

// Several nodes count the same devices.
func TestListAlarms_OfOtherNodes(t *testing.T) {
	s := troubledSite(t)
	fewer := s.UnservedNow()
	s.Send(4, "10.70.0.1", outcome.Exhausted)
	report := admintest.Unstarted(t, admintest.Answers{
		UnservedClients: s.UnservedNow(),
		WaitingDevices:  s.WaitingNow(),
		Unserved: func() map[string]string {
			return map[string]string{"eth7": "it is gone"}
		},
	}.For(s.Cluster)).NodeReport()
	answer := func(r alarms.NodeReport) func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
		return func(context.Context, storage.NodeID) (alarms.NodeReport, error) { return r, nil }
	}
	wantRows(t, admintest.Answers{UnservedClients: fewer, AskNode: answer(report)}.For(s.Cluster),
		"CRITICAL Subnet cameras is full (3)", "WARNING Interface eth7 of n1 is not served",
		"NOTICE No subnet for the devices behind 10.71.0.1 (1)")
}

// The age does not depend on callers, and a node that starts later learns it from the others.
func TestAlarms_Age(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const subject = "subnet 10.70.0.0/24"
		s := admintest.NewRelaySite(t)
		small := strings.Replace(admintest.Campus, "[10.70.0.10]", "[10.70.0.9-10.70.0.10]", 1)
		s.Reconfigure(small)
		s.Apply(admintest.Bind(admintest.Client(98, ""), "10.70.0.0/24", "10.70.0.9"))
		var second atomic.Pointer[admin.Server]
		first := admintest.Serve(t, admintest.Answers{
			AskNode: func(context.Context, storage.NodeID) (r alarms.NodeReport, _ error) {
				if other := second.Load(); other != nil {
					r = other.NodeReport()
				}
				return r, nil
			},
		}.For(s.Cluster))
		want := func(who string, node *admin.Server, age time.Duration, older bool) {
			t.Helper()
			a := node.EventSource().Alarm(subject)
			if (a.GetAge().AsDuration()-age).Abs() > time.Second || a == nil || a.GetMayBeOlder() != older {
				t.Errorf("%s: got %v, want the age %v, and as a minimum: %t", who, a, age, older)
			}
		}
		<-time.After(time.Minute)
		s.FillCameras()
		<-time.After(10 * time.Minute)
		want("nobody was watching", first, 10*time.Minute, false)

		alone := admintest.Serve(t, admin.Options{Cluster: s.Cluster})
		second.Store(admintest.Serve(t, admintest.Answers{
			AskNode: func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
				return first.NodeReport(), nil
			},
		}.For(s.Cluster)))
		<-time.After(time.Minute)
		want("a node that started later", second.Load(), 11*time.Minute, false)
		want("a node that can ask nobody", alone, time.Minute, true)

		s.Reconfigure(strings.Replace(admintest.Campus, "[10.70.0.10]", "[10.70.0.10-10.70.0.11]", 1))
		<-time.After(3 * time.Second)
		s.Reconfigure(small)
		<-time.After(time.Minute)
		want("the second time", first, time.Minute, false)
		want("the second time, on the other node", second.Load(), time.Minute, false)
	})
}

// The event at the end of an alarm has the same kind and severity as the event at its beginning.
func TestWatchEvents_AlarmFields(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	l, _ := admintest.WatchEvents(t, admintest.Connect(t, c), &adminv1.WatchEventsRequest{Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_ALARM}})
	for _, trouble := range []string{"its disk is full", ""} {
		c.Trouble("n3", trouble)
		a := l.Hear().GetAlarm()
		if a.GetKind() != "node_trouble" || a.GetSeverity() != adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING ||
			a.GetNode() != "n3" || a.GetStartTime() == nil || a.GetOver() != (trouble == "") {
			t.Errorf("trouble %q: got %v", trouble, a)
		}
	}
}

// A pool that waits for the end of a recovery is not reported as full, in either protocol.
func TestRecovery_IsNotExhaustion(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Reconfigure(admintest.Campus6)
	s.Restore()
	for n := range byte(3) {
		s.Send(n, "10.73.0.1", outcome.Recovering)
		s.Ask6(10+n, "2001:db8:70::1", admintest.Solicit6, admintest.IANA, outcome.RecoveringTold)
		s.Ask6(20+n, "2001:db8:71::1", admintest.Solicit6, admintest.IAPD, outcome.RecoveringTold)
	}
	s.Send(5, "10.72.0.1", outcome.NoOpenPool)
	wantRows(t, s.Answers().For(s.Cluster),
		"CRITICAL Pools are closed to new devices during a recovery (9)", "WARNING One more failure stops new leases")
	found, _ := s.Look()
	for _, f := range found {
		if text := f.GetText() + f.GetOutcome(); strings.Contains(text, "free") || strings.Contains(text, "exhausted") {
			t.Errorf("the doctor says: %v", f)
		}
	}
	s.Apply(storage.EndRecovery{})
	wantRows(t, s.Answers().For(s.Cluster), "WARNING One more failure stops new leases")
}

// The alarm about the quorum counts the devices of the whole cluster. Until a device has asked, the number is
// unknown.
func TestAlarms_DevicesWithoutQuorum(t *testing.T) {
	c := admintest.Sample(t)
	c.Lose(storage.ErrNoLeader)
	for _, count := range []int{0, 55} {
		var devices []waiting.Device
		for i := range count {
			devices = append(devices, waiting.Device{Hardware: fmt.Sprint("till ", i)})
		}
		answers := admintest.Answers{WaitingDevices: func() []waiting.Device { return devices }}
		a := admintest.Unstarted(t, answers.For(c)).Alarms()[0]
		if a.GetKind() != "quorum_lost" || int(a.GetDeviceCount()) != count || (a.DeviceCount == nil) != (count == 0) {
			t.Errorf("%d devices wait: got %v", count, a)
		}
	}
}

// busyMachine delays every read of the state.
type busyMachine struct{ *admintest.Cluster }

func (c busyMachine) Read(f func(storage.View)) {
	<-time.After(3 * time.Millisecond)
	c.Cluster.Read(f)
}

func TestListAlarms_IsCurrentOnABusyMachine(t *testing.T) {
	t.Parallel()
	c := admintest.Sample(t)
	alarms := adminv1.NewAlarmServiceClient(admintest.Connect(t, busyMachine{c}))
	for _, trouble := range []string{"its disk is full", "its state is wrong"} {
		c.Trouble("n3", trouble)
		list, err := alarms.ListAlarms(admintest.Deadline(t), &adminv1.ListAlarmsRequest{})
		if got := list.String(); !strings.Contains(got, trouble) {
			t.Errorf("got %s (%v), want an alarm with %q", got, err, trouble)
		}
	}
}
