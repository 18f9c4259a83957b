//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// prometheus is a Prometheus server that monitors the lab's nodes with the alert rules in ops/monitor.
type prometheus struct{ url string }

// startPrometheus runs Prometheus until the test ends. The instance label is the node's name.
func startPrometheus(t *testing.T, l *Lab) *prometheus {
	t.Helper()
	rules, err := filepath.Abs("../../ops/monitor/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	conf := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%s]\n"+
		"scrape_configs:\n  - job_name: port67\n    static_configs:\n", rules)
	for _, n := range l.Nodes() {
		conf += fmt.Sprintf("      - {targets: [%q], labels: {instance: %s}}\n", forward(t, n, "127.0.0.1:6703"), n.Name)
	}
	file := filepath.Join(dir, "prometheus.yaml")
	if err := os.WriteFile(file, []byte(conf), 0o644); err != nil {
		t.Fatal(err)
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	c := exec.CommandContext(t.Context(), "prometheus", "--config.file="+file, "--storage.tsdb.path="+dir,
		"--web.listen-address="+free.Addr().String(), "--log.level=warn")
	c.Stdout, c.Stderr = t.Output(), t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Wait() }) // Cancelling the test's context has killed the process.
	return &prometheus{"http://" + free.Addr().String() + "/api/v1/"}
}

// ask calls the Prometheus API and decodes the result into data.
func (p *prometheus) ask(ctx context.Context, call string, data any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+call, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Error != "" {
		return fmt.Errorf("%s: %s", call, answer.Error)
	}
	return nil
}

// panels returns the queries of the dashboard, with its variables filled in.
func panels(t *testing.T) (queries []string) {
	t.Helper()
	text, err := os.ReadFile("../../ops/monitor/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	filled := strings.NewReplacer("$job", "port67", "$cluster", ".*", "$__rate_interval", "10s")
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, filled.Replace(target.Expr))
		}
	}
	return queries
}

// TestMonitor monitors a cluster with Prometheus. The metrics pass promtool, every dashboard panel has data,
// and every alert rule can be evaluated. There are no false alerts, and a node failure raises the expected
// alerts. The dashboard shows the failure of all nodes.
func TestMonitor(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	defer closeLab(t, l)
	host := addHost(t, l, "", LAN, "")
	client := startClient(t, l, host, Udhcpc, 3600)
	defer client.End()
	if _, err := client.Await(t.Context(), "bound", pageTime); err != nil {
		t.Fatal(err)
	}
	for _, n := range l.Nodes() {
		text, err := n.Metrics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		check := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
		check.Stdin = strings.NewReader(text)
		if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("promtool check metrics, of %s: %v\n%s", n.Name, err, out)
		}
	}

	p := startPrometheus(t, l)
	for _, query := range panels(t) {
		err := Poll(t.Context(), "something to show", pageTime, func(ctx context.Context) error {
			var answer struct{ Result []json.RawMessage }
			err := p.ask(ctx, "query?query="+url.QueryEscape(query), &answer)
			if err == nil && len(answer.Result) == 0 && !strings.HasSuffix(query, " > 0") {
				err = fmt.Errorf("%s: nothing", query)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}

	victim, err := l.Follower(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := p.raised(t, 0); len(got) > 0 {
		t.Errorf("all is well, but raised are %q", got)
	}
	if err := l.Node(victim).Kill(); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(p.raised(t, 2), " ")
	for _, want := range []string{"Port67NodeDown", "Port67NoMargin"} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is dead, and raised are %q, want %s", l.Node(victim).Name, got, want)
		}
	}

	for i := 1; i <= len(l.Nodes()); i++ {
		if i == victim {
			continue
		}
		if err := l.Node(i).Kill(); err != nil {
			t.Fatal(err)
		}
	}
	p.showsOutage(t)
}

// showsOutage waits until the panels of the overview show that no node responds.
func (p *prometheus) showsOutage(t *testing.T) {
	for metric, want := range map[string]string{
		"(port67_raft_failure_tolerance":    "-1",
		"(port67_raft_voters_alive":         "0",
		"(port67_problems":                  "",
		"(port67_foreign_servers":           "",
		"(port67_pool_used_addresses":       "",
		"(port67_allocation_failures_total": "",
	} {
		all := panels(t)
		query := all[slices.IndexFunc(all, func(q string) bool { return strings.Contains(q, metric) })]
		err := Poll(t.Context(), "the outage", pageTime, func(ctx context.Context) error {
			var answer struct{ Result []struct{ Value [2]any } }
			err := p.ask(ctx, "query?query="+url.QueryEscape(query), &answer)
			got := ""
			for _, r := range answer.Result {
				got += fmt.Sprint(r.Value[1])
			}
			if err == nil && got != want {
				err = fmt.Errorf("%s: got %q, want %q", query, got, want)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

// raised waits until at least the given number of alerts are pending or firing, and returns their names. The
// test fails if Prometheus cannot evaluate a rule.
func (p *prometheus) raised(t *testing.T, least int) (names []string) {
	t.Helper()
	err := Poll(t.Context(), "alerts", pageTime, func(ctx context.Context) error {
		var answer struct {
			Groups []struct {
				Rules []struct{ Name, State, Health, LastError string }
			}
		}
		if err := p.ask(ctx, "rules", &answer); err != nil {
			return err
		}
		names = nil
		for _, g := range answer.Groups {
			for _, r := range g.Rules {
				if r.Health != "ok" {
					return fmt.Errorf("rule %s: %s %s", r.Name, r.Health, r.LastError)
				}
				if r.State != "inactive" && r.State != "" { // A recording rule has no state.
					names = append(names, r.Name)
				}
			}
		}
		if len(answer.Groups) == 0 || len(names) < least {
			return fmt.Errorf("%d groups of rules; raised are %q", len(answer.Groups), names)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return names
}
