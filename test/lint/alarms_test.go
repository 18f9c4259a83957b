package lint

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// docs/alarms.md lists every Prometheus alert. The part before the alerts is written by hand.
func TestAlarms_Document(t *testing.T) {
	source, err := os.ReadFile("../../ops/monitor/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var alerts struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr, For    string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(source, &alerts); err != nil {
		t.Fatal(err)
	}
	const path, heading = "../../docs/alarms.md", "\n## Prometheus alerts\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	handwritten, _, ok := strings.Cut(string(page), heading)
	if !ok {
		t.Fatalf("docs/alarms.md: the heading %q is missing", heading)
	}
	var b strings.Builder
	b.WriteString(handwritten + heading +
		"\n[monitoring.md](operations/monitoring.md#alerts-and-dashboards) explains how to " +
		"set up these alerts. This section is generated from\n`ops/monitor/alerts.yaml` by `make docs`.\n\nThese alerts read the metric `port67_problems`, " +
		"and have the kind and the severity of their alarm as labels. A muted alarm fires no alert.\n" +
		"An alert about a node also has the labels of that node's target, such as `instance`. The labels `interface`, " +
		"`outcome`, `reason`, `receiver` and `zone` name the object or the cause.\n" +
		"`Port67DiskFull` is critical even for one disk, and `Port67ClientsUnserved` also fires if clients choose a foreign server.\n\n" +
		"| alert | kinds | after |\n| --- | --- | --- |\n")
	kinds := regexp.MustCompile(`:port67_problems:\w+\{(?:kind=~?"([^"]+)")?`)
	// A template variable is shown as its name in capitals.
	place := regexp.MustCompile(`{{ \$(?:labels\.)?(\w+)[^}]*}}`)
	named := func(s string) string { return strings.ToUpper(place.FindStringSubmatch(s)[1]) }
	for _, group := range alerts.Groups {
		for _, r := range group.Rules {
			if m := kinds.FindStringSubmatch(r.Expr); m != nil {
				fmt.Fprintf(&b, "| `%s` | %s | %s |\n", r.Alert,
					cmp.Or(strings.ReplaceAll(m[1], "|", ", "), "every other warning and critical alarm"), cmp.Or(r.For, "0s"))
				if r.Alert == "Port67Problem" {
					b.WriteString("\nThe following alerts need a view from outside, or over time.\n")
				}
			}
			if r.Alert == "" || kinds.MatchString(r.Expr) {
				continue
			}
			what, remedy := place.ReplaceAllStringFunc(r.Annotations["summary"], named), r.Annotations["description"]
			if what == "" || remedy == "" || r.Labels["severity"] == "" {
				t.Errorf("%s: an alert needs a summary, a severity and a description", r.Alert)
			}
			fmt.Fprintf(&b, "\n### %s\n\n%s (%s).\n\n*Effect and remedy:* %s\n\n*When:* `%s`", r.Alert, what, r.Labels["severity"],
				remedy, strings.Join(strings.Fields(r.Expr), " "))
			if r.For != "" {
				b.WriteString(" for " + r.For)
			}
			b.WriteByte('\n')
		}
	}
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != b.String() {
		t.Error("docs/alarms.md does not match alerts.yaml: run make docs")
	}
}

// make alerts compares all labels of the alerts in one test, so that test must have every alert.
func TestAlerts_LabelsArePinned(t *testing.T) {
	rules, err := os.ReadFile("../../ops/monitor/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := os.ReadFile("../../ops/monitor/alerts_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const name = "every alert keeps its labels"
	_, pinned, _ := strings.Cut(string(tests), "- name: "+name)
	pinned, _, _ = strings.Cut(pinned, "- name: ")
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !strings.Contains(pinned, `alertname="`+m[1]+`"`) {
			t.Errorf("alerts_test.yaml: %s does not fire in the test %q: add its series and labels", m[1], name)
		}
	}
}

// A rule that groups or matches series without the label cluster lets one cluster hide another.
func TestAlerts_KeepClustersApart(t *testing.T) {
	rules := load(t).text(t, "ops/monitor/alerts.yaml")
	for _, labels := range regexp.MustCompile(`\b(by|on)\s+\([^)]*\)`).FindAllString(rules, -1) {
		if !strings.Contains(labels, "(job, cluster") {
			t.Errorf("alerts.yaml: %s: begin the list with job and cluster", labels)
		}
	}
}
