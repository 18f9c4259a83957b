package metrics

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/membership"
)

// reader is a server.Reader on one state.
type reader struct{ s *storage.State }

func (r reader) Read(f func(storage.View)) { f(storage.ViewOf(r.s)) }

func full(t *testing.T) *Metrics {
	t.Helper()
	m := New(Options{
		Version: "1.2.3", Reader: reader{office(t)},
		Probes: func() server.ProbeStats { return server.ProbeStats{Silent: 5, InUse: 2, Conflicts: 1} },
		Foreign: func() []server.ForeignServer {
			now := time.Now()
			return []server.ForeignServer{
				{Interface: "eth0", Heard: 3, Last: now}, {Interface: "eth0", Heard: 2, Named: 1, Last: now},
				{Interface: "eth0", Heard: 1, Last: now}, {Interface: "eth0", Heard: 2, Last: now},
				{Interface: "eth0", Named: 1, Last: now}, {Interface: "eth1", Heard: 1, Last: now, Known: true},
				{Interface: "eth1", Heard: 1, Last: now.Add(-2 * time.Hour)},
			}
		},
		Unserved: func() map[string]string { return map[string]string{"eth2": "it is not there"} },
		UnservedClients: func() []server.UnservedClients {
			return []server.UnservedClients{{UnservedCause: server.UnservedCause{Outcome: outcome.UnknownLink}}}
		},
		SharedAddresses: func() map[string]int { return map[string]int{"clones": 1} },
		Problems:        func() []*adminv1.Alarm { return []*adminv1.Alarm{{Kind: "no_margin"}} },
		Impairments:     func() map[string]int { return map[string]int{"commits": 1} },
		Stats: func() Stats {
			return Stats{
				Term: 7, CommitIndex: 12, AppliedIndex: 11, LagEntries: 1, Leader: true, LeaderKnown: true,
				Voters: 3, VotersAlive: 2, SnapshotAge: 90 * time.Second, DiskFree: 3 << 30, DiskSize: 9 << 30,
				CertificateLeft: 100 * 24 * time.Hour, CommitTime: time.Millisecond,
				Arbiter: membership.Arbiter{
					Used: true, TookOver: "n1", TookOverAt: time.Unix(900, 0),
					Problems: []membership.ArbiterProblem{{Node: "n2", Fault: membership.OtherTicket}},
				},
			}
		},
		Losses: func() []Loss { return []Loss{{Node: "n1", Subnets: 1}, {Room: "east", QuorumLost: true}} },
	})
	for _, o := range outcome.All() {
		for kind := range dhcp4.MessageType(14) {
			m.Ended(kind.Kind(), o, time.Millisecond)
		}
	}
	m.Dropped("interface_not_served")
	m.Overflowed(3)
	m.Committed(17, 2*time.Millisecond)
	m.Synced(time.Millisecond)
	m.LeaderChanged()
	m.Asked("NOERROR")
	m.Transferred("done")
	m.NamesWritten("example.org", "written", 2)
	m.EventsTold("ipam", "told", 2)
	m.EventsBehind("ipam", time.Second, false)
	m.NamesWaiting("example.org", 1)
	return m
}

// Other DHCP servers are counted by interface and evidence. Known servers, and servers that were last seen
// over an hour ago, are not counted.
func TestConflicts_ForeignServers(t *testing.T) {
	want := `
# HELP port67_foreign_servers Other DHCP servers seen within the last hour that are not in known-servers, by evidence: heard (they send replies), stray (one or two replies) or named (only clients mentioned them).
# TYPE port67_foreign_servers gauge
port67_foreign_servers{evidence="heard",interface="eth0"} 2
port67_foreign_servers{evidence="named",interface="eth0"} 1
port67_foreign_servers{evidence="stray",interface="eth0"} 2
`
	if err := testutil.GatherAndCompare(full(t).registry, strings.NewReader(want), "port67_foreign_servers"); err != nil {
		t.Error(err)
	}
}

func TestMetrics_NamesAreLinted(t *testing.T) {
	problems, err := testutil.GatherAndLint(full(t).registry)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

func TestMetrics_OursAreOfOurNamespace(t *testing.T) {
	families, err := full(t).registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		prefix, _, _ := strings.Cut(f.GetName(), "_")
		if prefix != "port67" && prefix != "go" && prefix != "process" {
			t.Errorf("metric %s has a foreign prefix", f.GetName())
		}
	}
}

func TestMetrics_Values(t *testing.T) {
	m := New(Options{
		Version: "1.2.3",
		Stats:   func() Stats { return Stats{Term: 7, Leader: true, FailureTolerance: -1, SnapshotAge: -1} },
	})
	m.Ended(dhcp4.Discover.Kind(), outcome.Offered, 3*time.Millisecond)
	m.Ended(dhcp4.Discover.Kind(), outcome.Offered, 3*time.Millisecond)
	m.Ended(dhcp4.Discover.Kind(), outcome.Exhausted, time.Millisecond)
	m.Ended(dhcp4.Release.Kind(), outcome.NoQuorum, time.Millisecond)
	m.Ended(dhcp.Kind{}, outcome.Malformed, 0)
	m.Ended(dhcp.Kind{}, outcome.BOOTPUnserved, 0)
	m.Ended(dhcp.Kind{}, outcome.AnsweredByBOOTP, 0)
	m.Ended(dhcp.Kind{Family: dhcp.RARP}, outcome.AnsweredByRARP, time.Millisecond)
	m.Ended(dhcp4.Request.Kind(), outcome.Overloaded, 0)
	m.Ended(dhcp.Kind{Family: dhcp.DHCPv6, Type: 11}, outcome.Overloaded, 0)
	m.Ended(dhcp.Kind{Family: dhcp.DHCPv6}, outcome.Malformed, 0)
	m.Overflowed(3)
	m.Overflowed(4)
	m.Ignored(2)
	m.Omitted(5)
	m.Irregular(outcome.ServerInDiscover)
	m.Irregular(outcome.ClonedClient)
	m.Irregular(outcome.SourceNotCIAddr)
	m.Irregular(outcome.SourceNotCIAddr)
	got := scrape(t, m)
	for _, line := range []string{
		`port67_packets_total{outcome="offered",type="discover"} 2`,
		`port67_packets_total{outcome="malformed",type="other"} 1`,
		`port67_packets_total{outcome="bootp_unserved",type="bootp"} 1`,
		`port67_packets_total{outcome="answered_by_bootp",type="bootp"} 1`,
		`port67_packets_total{outcome="answered_by_rarp",type="rarp"} 1`,
		`port67_packets_total{outcome="overloaded",type="request"} 1`,
		`port67_packets_total{outcome="overloaded",type="dhcpv6_information_request"} 1`,
		`port67_packets_total{outcome="malformed",type="dhcpv6_other"} 1`,
		`port67_exchange_seconds_bucket{type="discover",le="0.001"} 1`,
		`port67_exchange_seconds_count{type="discover"} 3`,
		`port67_allocation_failures_total{reason="exhausted"} 1`,
		`port67_allocation_failures_total{reason="overloaded"} 1`,
		`port67_allocation_failures_total{reason="no_quorum"} 0`, // Alerts need the series before the first failure.
		`port67_packets_total{outcome="panicked",type="request"} 0`,
		`port67_socket_overflows_total 7`,
		`port67_options_ignored_total 2`,
		`port67_options_omitted_total 5`,
		`port67_irregular_packets_total{kind="server_in_discover"} 1`, // V4-114
		`port67_irregular_packets_total{kind="source_not_ciaddr"} 2`,  // V4-153
		`port67_irregular_packets_total{kind="cloned_client"} 1`,      // V4-085
		`port67_raft_term 7`,
		`port67_raft_leader 1`,
		`port67_raft_failure_tolerance -1`,
	} {
		if !strings.Contains(got, line+"\n") {
			t.Errorf("scrape has no line %s", line)
		}
	}
	for _, part := range []string{
		`port67_exchange_seconds_count{type="inform"}`,
		"port67_raft_snapshot_age_seconds", "port67_state_index", "port67_arbiter", "port67_automatic",
	} {
		if strings.Contains(got, part) {
			t.Errorf("scrape has %s, which was never recorded", part)
		}
	}
}

func TestMetrics_Arbiter(t *testing.T) {
	_, got := get(t, full(t), "/metrics")
	for _, line := range []string{
		`port67_arbiter_ready 0`,
		`port67_arbiter_fault{fault="other_ticket",node="n2"} 1`,
		`port67_automatic_take_over_timestamp_seconds{node="n1"} 900`,
	} {
		if !strings.Contains(got, line+"\n") {
			t.Errorf("scrape has no line %s", line)
		}
	}
}

func get(t *testing.T, m *Metrics, path string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code, w.Body.String()
}

func scrape(t *testing.T, m *Metrics) string {
	t.Helper()
	code, body := get(t, m, "/metrics")
	if code != http.StatusOK {
		t.Fatalf("/metrics: %d %s", code, body)
	}
	return body
}

func TestHandler_Health(t *testing.T) {
	var trouble error
	unconfigured := errors.New("no configuration yet")
	m := New(Options{Ready: func() error { return trouble }})
	for _, tt := range []struct {
		name, path string
		trouble    error
		code       int
		body       string
	}{
		{"ready", "/readyz", nil, http.StatusOK, "ok\n"},
		{"not ready", "/readyz", unconfigured, http.StatusServiceUnavailable, "no configuration yet\n"},
		{"alive although not ready", "/healthz", unconfigured, http.StatusOK, "ok\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			trouble = tt.trouble
			if code, body := get(t, m, tt.path); code != tt.code || body != tt.body {
				t.Errorf("%s = %d %q, want %d %q", tt.path, code, body, tt.code, tt.body)
			}
		})
	}
	dying := New(Options{Alive: func() error { return errors.New("disk hung for 12s") }})
	code, body := get(t, dying, "/healthz")
	if code != http.StatusServiceUnavailable || body != "disk hung for 12s\n" {
		t.Errorf("/healthz = %d %q, want 503 and the reason", code, body)
	}
}

func TestHandler_ProfilesOnlyWhereWanted(t *testing.T) {
	for wanted, want := range map[bool]int{false: http.StatusNotFound, true: http.StatusOK} {
		if code, _ := get(t, New(Options{Profiles: wanted}), "/debug/pprof/heap"); code != want {
			t.Errorf("heap profile with profiles %t: status %d, want %d", wanted, code, want)
		}
	}
}

func TestRun_ServesUntilTheEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- New(Options{}).Run(ctx, l) }()
	response, err := http.Get("http://" + l.Addr().String() + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	response.Body.Close()
	if err != nil || string(body) != "ok\n" {
		t.Errorf("body = %q, %v; want ok", body, err)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("Run: %v", err)
	}
}
