package metrics

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate docs/metrics.md")

// docs/metrics.md lists exactly the metrics that a node exports.
func TestDocument_IsUpToDate(t *testing.T) {
	families, err := full(t).registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	b.WriteString("# Metrics\n\n" +
		"If `metrics.listen` is set in its node file, a node serves Prometheus metrics at `/metrics`: the metrics below,\n" +
		"and the usual `go_*` and `process_*`. Outcomes are explained in " +
		"[outcomes.md](outcomes.md). This page is\n" +
		"generated from `server/metrics` by `make docs`.\n\n" +
		"For load balancers and supervisors: `/readyz` answers 200 while the node serves all clients, including new ones, and\n" +
		"is not drained. Otherwise it answers 503 with the reason. `/healthz` answers 200 as " +
		"long as the process runs,\n" +
		"because a node exits by itself after a fatal error.\n\n" +
		"Alerts and a dashboard are in `ops/monitor`: see [monitoring.md](operations/monitoring.md).\n\n" +
		"| metric | kind | labels | meaning |\n| --- | --- | --- | --- |\n")
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), namespace) {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.GetName(), strings.ToLower(f.GetType().String()),
			strings.Join(labels, ", "), f.GetHelp())
	}
	const path = "../../docs/metrics.md"
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != b.String() {
		t.Errorf("%s is not up to date (%v): run go test ./server/metrics -update", path, err)
	}
}
