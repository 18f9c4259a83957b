package admin_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/activity"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/membership"
	"port67/test/testenv"
)

// night is the sample cluster in virtual time. Its nodes n1 and n2 have servers, each with its own file.
type night struct {
	*admintest.Cluster
	t      *testing.T
	folder string

	mu     sync.Mutex
	nodes  [2]*admin.Server
	stops  [2]func()
	strays int  // devices behind an unknown relay agent
	cutOff bool // n2 has no contact

	status   func(*membership.Status) // changes the status of all nodes; may be nil
	third    func(*membership.Member) // changes the status of n3; may be nil
	reported *adminv1.Alarm           // by the other nodes; may be nil
}

// nightNode is the cluster as one node sees it.
type nightNode struct {
	*night
	id storage.NodeID
}

func (n nightNode) Self() storage.NodeID { return n.id }

func (n nightNode) Status() membership.Status {
	st := n.Cluster.Status()
	n.mu.Lock()
	defer n.mu.Unlock()
	if st.Self = n.id; n.cutOff && n.id != admintest.Self {
		st.Leader, st.FailureTolerance = "", -1
	}
	if n.status != nil {
		n.status(&st)
	}
	if n.third != nil {
		n.third(&st.Members[2])
	}
	return st
}

func newNight(t *testing.T) *night {
	n := &night{Cluster: admintest.Sample(t), t: t, folder: t.TempDir()}
	n.start(0)
	n.start(1)
	t.Cleanup(func() { n.stop(0); n.stop(1) })
	<-time.After(time.Minute)
	return n
}

func (n *night) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *night) start(i int) {
	members := n.Cluster.Status().Members
	s, err := admin.NewServer(admintest.Answers{
		Work:    func() activity.Work { return activity.Work{Leases: uint64(time.Now().Unix())} },
		AskNode: n.report,
		AskReport: func(ctx context.Context, id storage.NodeID, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
			var other *admin.Server
			if n.change(func() { other = n.nodes[1-i] }); other == nil || id != members[1-i].Node.ID {
				return nil, errors.New("no answer")
			}
			return other.Report(ctx, req)
		},
		WaitingDevices: func() (list []waiting.Device) {
			why := waiting.Cause{Outcome: outcome.UnknownLink, Addr: netip.MustParseAddr("10.71.0.1")}
			n.change(func() {
				for k := range n.strays {
					list = append(list, waiting.Device{Cause: why, Hardware: fmt.Sprint(k)})
					if k >= 2 && k < 5 { // So five strays or more are a warning.
						list[k].Weight = waiting.Stranger
					}
				}
			})
			return list
		},
		UnservedClients: func() (list []server.UnservedClients) {
			n.change(func() {
				if u := (server.UnservedClients{Devices: n.strays}); u.Devices > 0 && i == 0 {
					u.Outcome, u.Addr = outcome.UnknownLink, netip.MustParseAddr("10.71.0.1")
					list = append(list, u)
				}
			})
			return list
		},
	}.Fill(admin.Options{
		Cluster: nightNode{n, members[i].Node.ID},
		Memory:  filepath.Join(n.folder, fmt.Sprint(i)),
	}))
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) }) // It has no listener that could fail.
	n.change(func() { n.nodes[i], n.stops[i] = s, func() { cancel(); running.Wait() } })
}

func (n *night) report(context.Context, storage.NodeID) (r alarms.NodeReport, _ error) {
	n.change(func() {
		if a := n.reported; a != nil {
			r.Alarms, r.Details = map[string]string{a.GetSubject(): a.GetText()}, []*adminv1.Alarm{a}
		}
	})
	return r, nil
}

func (n *night) stop(i int) {
	var stop func()
	n.change(func() { stop, n.nodes[i] = n.stops[i], nil })
	stop()
}

// wantHistory compares the history of a node, except for single nodes and leaders, with want.
func (n *night) wantHistory(when string, i int, want ...string) {
	n.t.Helper()
	resp, err := admin.AlarmsOf(n.nodes[i]).ListAlarmHistory(n.t.Context(), nil)
	var got []string
	for _, e := range resp.GetEntries() {
		if a := e.GetAlarm(); a.GetKind() != "leader_changed" && a.GetText() != "not responding" {
			got = append(got, fmt.Sprintf("%s: %d times, %v, %d devices, %v, active: %t", a.GetKind(), e.GetCount(),
				e.GetDuration().AsDuration().Round(time.Minute), a.GetDeviceCount(), a.GetSeenBy(), e.GetEndTime() == nil))
		}
	}
	if err != nil || !slices.Equal(got, want) {
		n.t.Errorf("%s: got %v\n%s\nwant\n%s", when, err, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The history has a flapping problem once, includes a lost quorum, and survives the restart of all nodes and the
// loss of the node that saw a problem.
func TestAlarmHistory_OfANight(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		for devices := range 3 {
			n.change(func() { n.strays = 1 + devices })
			<-time.After(time.Minute)
			n.change(func() { n.strays = 0 })
			<-time.After(2 * time.Minute)
		}
		const strays = "unknown_link: 3 times, 3m0s, 3 devices, [n1], active: false"
		n.Lose(storage.ErrNoLeader)
		<-time.After(4 * time.Minute)
		n.wantHistory("without a quorum", 0, "quorum_lost: 1 times, 4m0s, 0 devices, [n1], active: true", strays)
		n.Lose(nil)
		<-time.After(time.Minute)
		const quorum = "quorum_lost: 1 times, 4m0s, 0 devices, [n1 n2], active: false"

		n.stop(0)
		n.stop(1)
		<-time.After(29 * 24 * time.Hour)
		n.start(1)
		<-time.After(time.Minute)
		n.wantHistory("a month later, without n1", 1, "backup_missing: 1 times, 1m0s, 0 devices, [n2], active: true",
			"all_stopped: 1 times, 696h0m0s, 0 devices, [], active: false", quorum, strays)
	})
}

// A node that was cut off believed that the quorum was lost. The history knows better.
func TestAlarmHistory_ACutOffNodeIsNoOutage(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		n.change(func() { n.cutOff = true })
		<-time.After(2 * time.Minute)
		n.change(func() { n.cutOff = false })
		<-time.After(time.Minute)
		n.wantHistory("afterwards", 1)
		resp, _ := admin.AlarmsOf(n.nodes[1]).ListAlarmHistory(t.Context(), nil)
		if first := resp.GetEntries()[len(resp.GetEntries())-1]; first.GetAlarm().GetTitle() != "Node n1 became the leader" {
			t.Errorf("got %v, want the first leader", first)
		}
	})
}

func TestActivity_OfADaySurvivesRestarts(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		<-time.After(3 * time.Minute)
		n.stop(0)
		n.stop(1)
		<-time.After(23 * time.Hour)
		n.start(1)
		resp, err := admin.ClusterOf(n.nodes[1]).GetActivity(t.Context(), &adminv1.GetActivityRequest{Day: true})
		// Each node grants one lease per second.
		if s := resp.GetSamples(); err != nil || len(s) < 3 || s[2].GetLeases() != 120 || s[2].GetNodes() != 2 {
			t.Errorf("got %v, %v, want minutes with 120 leases of two nodes", resp, err)
		}
	})
}

// A mute outlasts its alarm and a restart. It ends with its time, and when the alarm becomes more severe.
func TestMute_Ends(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		after := func(when string, devices int, muted bool) {
			t.Helper()
			n.change(func() { n.strays = devices })
			<-time.After(10 * time.Second)
			list, _ := admin.AlarmsOf(n.nodes[0]).ListAlarms(t.Context(), nil)
			there, _ := admin.AlarmsOf(n.nodes[1]).ListAlarms(t.Context(), nil)
			if got := list.GetAlarms(); devices > 0 && (got[0].GetMute() != nil) != muted || (len(there.GetMutes()) > 0) != muted {
				t.Errorf("%s: got %v, and %v on the other node, want muted: %t", when, got, there.GetMutes(), muted)
			}
		}
		mute := func() {
			t.Helper()
			if _, err := admin.AlarmsOf(n.nodes[0]).MuteAlarm(t.Context(),
				&adminv1.MuteAlarmRequest{Alarm: "unknown_link", Duration: durationpb.New(2 * time.Minute), Reason: "a printer"}); err != nil {
				t.Fatal(err)
			}
		}
		after("at first", 1, false)
		mute()
		after("muted", 2, true)
		after("while the alarm is over", 0, true)
		n.stop(0)
		n.stop(1)
		n.start(0)
		n.start(1)
		after("after a restart", 1, true)
		<-time.After(2 * time.Minute)
		after("after its time", 1, false)
		mute()
		after("as a warning", 5, false)
		after("as a notice again", 1, false)
		after("with more devices", 10, false)
		mute()
		after("with twice as many", 20, true)
		after("with more than twice as many", 21, true)
	})
}

// Two outages that different nodes have seen are two episodes, and the time between them is no outage.
func TestAlarmHistory_EpisodesOfDifferentNodes(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		for i := range 2 {
			n.stop(i)
			n.Lose(storage.ErrNoLeader)
			<-time.After(time.Minute)
			n.Lose(nil)
			n.start(i)
			<-time.After(3 * time.Minute)
		}
		n.wantHistory("afterwards", 0, "quorum_lost: 2 times, 2m0s, 0 devices, [n1 n2], active: false")
	})
}

// A node that has stopped seems to run for some seconds, and seems to lead if it was the leader.
func TestAlarmHistory_BlamesTheNetworkOnlyForALastingFault(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		during := func(d time.Duration, status func(*membership.Status)) {
			n.change(func() { n.status = status })
			<-time.After(d)
		}
		unreached := func(st *membership.Status) { st.Leader, st.LeaderOfOthers = "", st.Members[2].Node.ID }
		leaderless := func(st *membership.Status) { st.Leader = "" }
		during(3*time.Second, unreached)
		during(8*time.Second, leaderless)
		during(time.Minute, func(st *membership.Status) { st.Leader, st.FailureTolerance = "", -1 })
		during(time.Minute, nil)
		const lost = "quorum_lost: 1 times, 1m0s, 0 devices, [n1 n2], active: false"
		n.wantHistory("after two stops", 0, lost)
		during(time.Minute, unreached)
		during(time.Minute, nil)
		during(8*time.Second, leaderless)
		during(time.Minute, nil)
		n.wantHistory("after faults of the network", 0, "no_leader: 1 times, 0s, 0 devices, [n1 n2], active: false",
			"calls_fail: 1 times, 1m0s, 0 devices, [n1 n2], active: false", lost)
	})
}

func (n *night) mute(alarm string) {
	n.t.Helper()
	req := &adminv1.MuteAlarmRequest{Alarm: alarm, Duration: durationpb.New(time.Hour), Reason: "known"}
	if _, err := admin.AlarmsOf(n.nodes[0]).MuteAlarm(n.t.Context(), req); err != nil {
		n.t.Fatal(err)
	}
}

func (n *night) wantMuted(when string, want bool) {
	n.t.Helper()
	for _, node := range n.nodes {
		list, _ := admin.AlarmsOf(node).ListAlarms(n.t.Context(), nil)
		if got := list.GetAlarms(); len(got) == 0 || (got[0].GetMute() != nil) != want {
			n.t.Errorf("%s: got %v, want muted: %t", when, got, want)
		}
	}
}

// fullFor lets time pass in which a subnet is full. The alarm is critical if devices wait.
func (n *night) fullFor(d time.Duration, devices uint32) {
	a := &adminv1.Alarm{
		Kind: "subnet_full", Subject: "subnet 10.90.0.0/24", Area: "pools", Text: "full", DeviceCount: &devices,
		Severity: adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING,
	}
	if devices > 0 {
		a.Severity = adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL
	}
	n.change(func() { n.reported = a })
	<-time.After(d)
}

func TestMute_OfAPoolThatIsFullByDesign(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		n.fullFor(20*time.Second, 3)
		n.mute("subnet_full")
		for _, devices := range []uint32{0, 400, 0} {
			n.fullFor(20*time.Second, devices)
			n.wantMuted(fmt.Sprint(devices, " devices wait"), true)
		}
		n.change(func() {
			n.reported = &adminv1.Alarm{Kind: "pool_low", Subject: n.reported.GetSubject(), Severity: n.reported.GetSeverity()}
		})
		<-time.After(20 * time.Second)
		n.wantMuted("an address is free", true)
		n.mute("pool_low")
		n.fullFor(20*time.Second, 7)
		n.wantMuted("after an extension while nobody waited", true)
	})
}

func TestMute_DoesNotPassToAReplacement(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		n.change(func() { n.third = func(m *membership.Member) { m.Alive = false } })
		n.mute("node n3")
		n.wantMuted("the broken node", true)
		n.change(func() { n.third = func(m *membership.Member) { m.Alive, m.Node.ID = false, "another" } })
		n.wantMuted("its replacement", false)
	})
}

func TestAlarmHistory_ShowsWhenAnAlarmWasCritical(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		for range 2 {
			n.fullFor(2*time.Minute, 0)
			n.fullFor(time.Minute, 12)
		}
		n.fullFor(time.Minute, 0)
		n.wantHistory("afterwards", 0, "subnet_full: 2 times, 2m0s, 12 devices, [n1 n2 n3], active: false",
			"subnet_full: 3 times, 5m0s, 0 devices, [n1 n2 n3], active: true")
	})
}

func TestAlarmHistory_AFailureBetweenPlannedStops(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		for _, drained := range []bool{true, false, true} {
			n.change(func() { n.third = func(m *membership.Member) { m.Alive, m.Node.Drained = false, drained } })
			<-time.After(20 * time.Second)
			n.change(func() { n.third = nil })
			<-time.After(20 * time.Second)
		}
		resp, _ := admin.AlarmsOf(n.nodes[0]).ListAlarmHistory(t.Context(), nil)
		var got []string
		for _, e := range resp.GetEntries() {
			if e.GetAlarm().GetNode() == "n3" {
				got = append(got, fmt.Sprint(e.GetAlarm().GetTitle(), ": ", e.GetCount()))
			}
		}
		if want := []string{"Node n3 is not responding: 1", "Node n3 is not responding (planned): 2"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMute_OfStuckDevicesFollowsTheLink(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		n := newNight(t)
		report := func(kind, subject string) {
			n.change(func() { n.reported = &adminv1.Alarm{Kind: kind, Subject: subject, Area: "clients", Severity: 1} })
			<-time.After(20 * time.Second)
		}
		report("offers_lost", "relay agent 10.1.0.1 for lab")
		n.mute("offers_lost")
		report("devices_stuck", "relay agent 10.1.0.1 and 10.1.0.2 for lab")
		n.wantMuted("fewer devices, and a second router", true)
		report("offers_lost", "relay agent 10.2.0.1 for office")
		n.wantMuted("another link", false)
	})
}
