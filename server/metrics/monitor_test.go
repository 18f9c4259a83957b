package metrics

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
)

// The alerts and the dashboard in ops/monitor use only metrics and labels that a node exports.
func TestMonitor_UsesExistingMetrics(t *testing.T) {
	families, err := full(t).registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	labels := make(map[string][]string)
	for _, f := range families {
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels[f.GetName()] = append(labels[f.GetName()], l.GetName())
		}
		labels[f.GetName()] = append(labels[f.GetName()], "instance", "job", "cluster", "le")
	}
	used := regexp.MustCompile(`port67_[a-z0-9_]+(\{[^}]*\})?`)
	label := regexp.MustCompile(`([a-z_]+)(=~|!=|!~|=)`)
	for _, file := range []string{"alerts.yaml", "alerts_test.yaml", "dashboard.json"} {
		text, err := os.ReadFile("../../ops/monitor/" + file)
		if err != nil {
			t.Fatal(err)
		}
		found := used.FindAllString(strings.ReplaceAll(string(text), `\"`, `"`), -1)
		if len(found) == 0 {
			t.Errorf("%s names no metric", file)
		}
		for _, use := range found {
			name, matchers, _ := strings.Cut(use, "{")
			if labels[name] == nil { // A histogram has three series names.
				name = regexp.MustCompile(`_(bucket|sum|count)$`).ReplaceAllString(name, "")
			}
			if labels[name] == nil {
				t.Errorf("%s: there is no metric %s", file, use)
			}
			for _, m := range label.FindAllStringSubmatch(matchers, -1) {
				ofTarget := file == "alerts_test.yaml" && m[1] == "site"
				if !ofTarget && !slices.Contains(labels[name], m[1]) {
					t.Errorf("%s: %s has no label %s", file, name, m[1])
				}
			}
		}
	}
}

func TestMonitor_DashboardIsValid(t *testing.T) {
	text, err := os.ReadFile("../../ops/monitor/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		UID    string
		Panels []struct {
			ID      int
			Title   string
			Type    string
			Targets []struct{ Instant bool }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	seen := make(map[int]bool)
	for _, p := range board.Panels {
		if seen[p.ID] || p.Title == "" || p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %d, %q: no title, no query, or a duplicate ID", p.ID, p.Title)
		}
		seen[p.ID] = true
		for _, target := range p.Targets {
			if !target.Instant && p.Type != "timeseries" {
				t.Errorf("%q keeps its last value after an outage, want an instant query", p.Title)
			}
		}
	}
	if board.UID == "" || len(seen) < 10 {
		t.Errorf("%q has %d panels", board.UID, len(seen))
	}
}

func TestPackets(t *testing.T) {
	m := New(Options{})
	m.Ended(dhcp4.Discover.Kind(), outcome.Offered, time.Millisecond)
	m.Ended(dhcp4.Discover.Kind(), outcome.Offered, time.Millisecond)
	var got []string
	m.Packets(func(kind, outcome string, count uint64) {
		got = append(got, fmt.Sprint(kind, " ", outcome, " ", count))
	})
	if !slices.Equal(got, []string{"discover offered 2"}) {
		t.Errorf("%q", got)
	}
}

// Messages that get no reply are not included in the response time.
func TestExchanges_TimeOfAnswers(t *testing.T) {
	m := New(Options{})
	m.Ended(dhcp4.Discover.Kind(), outcome.Offered, 3*time.Millisecond)
	m.Ended(dhcp4.Request.Kind(), outcome.Acknowledged, 5*time.Millisecond)
	m.Ended(dhcp4.Discover.Kind(), outcome.HandledElsewhere, time.Microsecond)
	if ended, answers, took := m.Exchanges(); ended != 3 || answers != 2 || took != 8*time.Millisecond {
		t.Errorf("%d exchanges, %d answers in %v, want 3, 2 in 8ms", ended, answers, took)
	}
}

// Kea dashboards find the metrics under the names of kea-exporter.
func TestKeaNames(t *testing.T) {
	w := httptest.NewRecorder()
	full(t).Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics/kea", nil))
	for _, want := range []string{
		`kea_dhcp4_packets_received_total{operation="discover"} `, `kea_dhcp4_packets_sent_total{operation="ack"} `,
		`kea_dhcp4_packets_sent_total{operation="offer"} `, `kea_dhcp4_packets_sent_total{operation="nak"} `,
		`kea_dhcp4_allocations_failed_total{context="subnet"} `, `kea_dhcp4_addresses_total{pool="10.`,
		`kea_dhcp4_addresses_assigned_total{pool="",subnet="10.`, `kea_dhcp4_addresses_total{pool="",subnet="10.`,
		`kea_dhcp4_addresses_declined_total{pool="",subnet="10.`,
		`kea_dhcp4_addresses_assigned_total{pool="10.`, `kea_dhcp4_addresses_declined_total{pool="10.`,
	} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s is not in\n%s", want, w.Body)
		}
	}
	if strings.Contains(w.Body.String(), "port67_") || w.Code != 200 {
		t.Errorf("%d: want status 200, and no port67_ metrics", w.Code)
	}
}

// Kea's statistic of failed allocations means that a subnet is full, so a recovery does not raise it.
func TestKea_RecoveryIsNoFailedAllocation(t *testing.T) {
	m := full(t)
	failed := func() string {
		w := httptest.NewRecorder()
		m.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics/kea", nil))
		return regexp.MustCompile(`(?m)^kea_dhcp4_allocations_failed_total.*`).FindString(w.Body.String())
	}
	for o, counts := range map[outcome.Outcome]bool{outcome.Exhausted: true, outcome.Recovering: false, outcome.RecoveringTold: false} {
		before := failed()
		m.Ended(dhcp4.Discover.Kind(), o, 0)
		if after := failed(); (after != before) != counts {
			t.Errorf("%v: %s, then %s; want a change: %t", o, before, after, counts)
		}
	}
}

// A pool of ten has two bound and three released addresses, and a reserved host outside the pool is bound.
func TestKea_CountsTheIPv4AddressesThatNobodyCanGet(t *testing.T) {
	gauge := func() *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "g"}, []string{"subnet", "subnet_id", "pool"})
	}
	k := keaMetrics{assigned: gauge(), total: gauge()}
	for _, subnet := range []string{"10.1.0.0/24", "2001:db8::/64"} {
		k.add("subnet_leases", map[string]string{"subnet": subnet, "status": "bound"}, 3)
		pool := map[string]string{"subnet": subnet, "pool": "p"}
		k.add("pool_addresses", pool, 10)
		k.add("pool_bound_addresses", pool, 2)
		k.add("pool_used_addresses", pool, 5)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(k.assigned)
	got := map[string]float64{}
	err := each(registry, func(_ string, labels map[string]string, value float64) {
		got[labels["subnet"]+" "+labels["pool"]] = value
	})
	if want := map[string]float64{"10.1.0.0/24 ": 6, "10.1.0.0/24 p": 5}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
