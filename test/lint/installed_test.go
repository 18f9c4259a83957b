package lint

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Every page that a message names is installed at the path that the message gives. The test runs make install
// with empty programs; the packages use the same script, ops/deploy/pages.
func TestInstall_PagesThatMessagesName(t *testing.T) {
	installed := filepath.Join(makeInstall(t), "usr/local/share/doc/port67")
	page := regexp.MustCompile(`[\w./-]*\w\.md\b`)
	named := 0
	for place, text := range allMessages(t) {
		for _, name := range page.FindAllString(text, -1) {
			named++
			_, err := os.Stat(filepath.Join(installed, name))
			if err != nil && !strings.HasPrefix(name, "docs/") { // Texts that are copied into docs use relative links.
				_, err = os.Stat(filepath.Join(installed, "docs", name))
			}
			if err != nil {
				t.Errorf("%s names %s, which is not installed: correct the path, or put the page into docs", place, name)
			}
		}
	}
	if named == 0 {
		t.Error("no message names a page: the search is broken")
	}
}

// make install gives a complete service, whose unit starts the installed program.
func TestInstall_Service(t *testing.T) {
	prefix := filepath.Join(makeInstall(t), "usr/local")
	for file, want := range map[string]string{
		"lib/systemd/system/port67.service":        "\nExecStart=/usr/local/bin/port67d run\n",
		"lib/sysusers.d/port67.conf":               "u port67 ",
		"share/man/man8/port67d.8":                 "",
		"share/doc/port67/examples/node.yaml":      "peer:",
		"share/doc/port67/examples/fabric.yaml":    "relay-trust:",
		"share/doc/port67/examples/alerts.yaml":    "alert:",
		"share/doc/port67/examples/dashboard.json": "panels",
	} {
		if text, err := os.ReadFile(filepath.Join(prefix, file)); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v, want a file with %q", file, err, want)
		}
	}
}

// makeInstall runs make install without building anything, and returns DESTDIR.
func makeInstall(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir -p bin build/man/man1 build/man/man8
touch bin/port67d bin/dhcpctl build/man/man1/dhcpctl.1 build/man/man8/port67d.8
ln -s "$0/ops" ops
MAKEFLAGS= make -f "$0/Makefile" --old-file=build install DESTDIR=root PREFIX=/usr/local`, root)
	c.Dir = t.TempDir()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("make install: %v\n%s", err, out)
	}
	return filepath.Join(c.Dir, "root")
}

// allMessages returns the texts that users can see, by their place: the strings of the product, the console, the
// description of the API, the alert rules, the dashboard and the example configuration.
func allMessages(t *testing.T) map[string]string {
	t.Helper()
	r := load(t)
	texts := map[string]string{}
	for _, f := range r.files {
		if f.test() || r.kindOf(f.dir()) == machinery {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if s, ok := n.(*ast.BasicLit); ok && s.Kind == token.STRING {
				texts[r.fset.Position(s.Pos()).String()], _ = strconv.Unquote(s.Value)
			}
			return true
		})
	}
	for _, top := range []string{
		"server/console/static", "proto/admin/v1/rest/openapi.json", "ops/monitor", "storage/configfile/reference.yaml",
	} {
		err := filepath.WalkDir(filepath.Join(r.root, top), func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(name)
			texts[name] = strings.ReplaceAll(string(text), `\n`, " ")
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// The manifest keeps the choices that its comments explain, and Prometheus can reach the pods.
func TestKubernetes_Choices(t *testing.T) {
	manifest := load(t).text(t, "ops/deploy/kubernetes/port67.yaml")
	for _, want := range []string{
		"podManagementPolicy: Parallel", "updateStrategy: {type: OnDelete", `PORT67_METRICS_LISTEN, value: ":6703"`,
	} {
		if !strings.Contains(manifest, want) {
			t.Errorf("port67.yaml lacks %s", want)
		}
	}
}

// Kubernetes gives a node's machine to no other pod: see ops/deploy/kubernetes/port67.yaml.
func TestKubernetes_KeepsTheNodes(t *testing.T) {
	manifest := load(t).text(t, "ops/deploy/kubernetes/port67.yaml")
	for _, want := range []string{
		"priorityClassName: system-node-critical",
		"{scopeName: PriorityClass, operator: In, values: [system-node-critical]}",
		"/disk-pressure, operator: Exists, effect: NoSchedule}",
		"/memory-pressure, operator: Exists, effect: NoSchedule}",
		"/pid-pressure, operator: Exists, effect: NoSchedule}",
		"/not-ready, operator: Exists}",
		"/unreachable, operator: Exists, effect: NoExecute}",
	} {
		if !strings.Contains(manifest, want) {
			t.Errorf("port67.yaml lacks %s", want)
		}
	}
	if strings.Contains(manifest, "/unschedulable") {
		t.Error("port67.yaml tolerates unschedulable, so a pod would return to a drained machine")
	}
}
