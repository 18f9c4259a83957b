package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/test/testenv"
)

// tree writes files into a new folder.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// Each way in which the real go test can fail gives one failed result, and its command fails again.
func TestGoTest_NamesEveryFailure(t *testing.T) {
	const head = "package p\nimport (\"os\"; \"testing\")\nvar _ = os.Exit\n"
	root := tree(t, map[string]string{
		"go.mod": "module m\ngo 1.26\n",
		"mixed/a_test.go": head + `func TestGood(t *testing.T) { t.Run("sub", func(*testing.T) {}) }
			func TestSkip(t *testing.T) { t.Skip("no disk") }
			func TestBad(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Error("got 1, want 2") }) }`,
		"crash/a_test.go":  head + `func TestCrash(*testing.T) { go panic("boom"); select {} }`,
		"broken/a_test.go": head + `func TestNone(*testing.T) { missing() }`,
		"exit/a_test.go":   head + `func TestMain(*testing.M) { println("no setup"); os.Exit(3) }`,
		"empty/a.go":       "package p",
	})
	want := map[string]result{
		"m/mixed TestGood":  {status: passed},
		"m/mixed TestSkip":  {status: skipped, output: "no disk"},
		"m/mixed TestBad":   {status: failed, output: "got 1, want 2"},
		"m/crash TestCrash": {status: failed, output: "panic: boom"},
		"m/broken":          {status: failed, output: "undefined: missing"},
		"m/exit":            {status: failed, output: "no setup"},
	}
	var log strings.Builder
	got := goTest{dir: root, packages: []string{"./..."}}.run(t.Context(), &log)
	if !regexp.MustCompile(`--- PASS: TestGood \([\d.]+s\)`).MatchString(log.String()) {
		t.Errorf("got the log\n%s\nwant the time of each test", &log)
	}
	if len(got) != len(want) {
		t.Errorf("%d results, want %d: %+v", len(got), len(want), got)
	}
	for _, r := range got {
		w, ok := want[r.name]
		if !ok || r.status != w.status || !strings.Contains(r.output, w.output) {
			t.Errorf("got %+v, want %+v", r, w)
		}
		if out, err := exec.Command("sh", "-c", r.repeat).CombinedOutput(); (err != nil) != (r.status == failed) {
			t.Errorf("%s: %v, but the status is %d\n%s", r.repeat, err, r.status, out)
		}
	}
	for _, packages := range []string{"./empty", "./missing"} {
		got := goTest{dir: root, packages: []string{packages}}.run(t.Context(), io.Discard)
		if count(got) != (tally{failed: 1}) {
			t.Errorf("%s: got %+v, want one failure", packages, got)
		}
	}
}

func TestSuite_Output(t *testing.T) {
	var out strings.Builder
	s := &suite{out: &out, logs: t.TempDir()}
	ok := s.play(t.Context(),
		step("good", "make good", []string{"echo", "only in the log"}),
		step("bad", "make bad", []string{"sh", "-c", "seq 50; echo '  a_test.go:7: got 1'; seq 50; exit 1"}),
		part{"advice", func(context.Context, io.Writer) []result { return []result{{status: skipped}} }})
	if green := s.summarize(time.Minute); ok || green {
		t.Errorf("play = %t, summarize = %t, want false for both", ok, green)
	}
	want := `(?s)^start  good\nok     good +\d+s\nstart  bad\nFAIL   bad +\d+s\nstart  advice\nskip .*` +
		`--- FAIL bad\n    1\n.*    20\n    \[30 more lines in \S+/bad.log\]\n +a_test.go:7: got 1\n` +
		`    \[31 more lines in \S+\]\n    32\n.*` +
		`\n  bad\n    \| a_test.go:7: got 1\n      make bad\n\ntook 1m0s\n1 passed, 1 failed, 1 skipped\n$`
	if !regexp.MustCompile(want).MatchString(out.String()) || strings.Contains(out.String(), "only in the log") {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
	if log, err := os.ReadFile(filepath.Join(s.logs, "good.log")); string(log) != "only in the log\n" {
		t.Errorf("log %q, %v", log, err)
	}
}

// The real Makefile runs with a script in place of go, so no database is queried.
func TestVulnerabilities_FindingFailsTheRun(t *testing.T) {
	t.Chdir("../..")
	t.Setenv("MAKEFLAGS", "") // Variables of an outer make would override the environment.
	t.Setenv("DB", "file://"+t.TempDir())
	for scanner, want := range map[string]result{
		"exit 0":                    {status: passed},
		"echo GO-2067-0001; exit 3": {status: failed, output: "GO-2067-0001"},
		"echo no database; exit 1":  {status: skipped, output: "were not checked"},
	} {
		folder := tree(t, map[string]string{"go": "[ $1 = tool ] || exit 0\n" + scanner})
		t.Setenv("GO", "sh "+filepath.Join(folder, "go"))
		got := vulnerabilities().run(t.Context(), io.Discard)[0]
		if got.status != want.status || !strings.Contains(got.output, want.output) {
			t.Errorf("%s: got %+v, want %+v", scanner, got, want)
		}
	}
}

func TestSuite_NamesMissingPrivilegesOnce(t *testing.T) {
	var out strings.Builder
	unprivileged := result{name: "TestA", status: skipped, output: "a_test.go:7: " + testenv.NotRoot}
	s := &suite{out: &out, results: []result{unprivileged, {name: "TestB"}, unprivileged}}
	green := s.summarize(time.Second)
	want := "\n--- skip 2 of the tests\n    " + testenv.NotRoot + "\n\ntook 1s\n1 passed, 0 failed, 2 skipped\n"
	if !green || out.String() != want {
		t.Errorf("green = %t with\n%s\nwant true with\n%s", green, &out, want)
	}
}

func TestSuite_StartsNothingAfterAnInterrupt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &suite{out: io.Discard, logs: t.TempDir()}
	if ok := s.play(ctx, step("late", "", []string{"true"})); ok || count(s.results) != (tally{skipped: 1}) {
		t.Errorf("play = %t with %+v, want false and one skipped part", ok, s.results)
	}
}

func TestUnchanged(t *testing.T) {
	root := tree(t, map[string]string{"etc/same": "a", "etc/gone": "a", "etc/mode": "a", "run/resolv": "a"})
	at := func(name string) string { return filepath.Join(root, name) }
	if err := os.Symlink("../run/resolv", at("etc/resolv.conf")); err != nil {
		t.Fatal(err)
	}
	check := unchanged([]string{at("etc"), at("leases")}, "")
	if r := check.run(t.Context(), io.Discard)[0]; r.status != passed {
		t.Errorf("without a change: %+v", r)
	}
	if err := errors.Join(os.Remove(at("etc/gone")), os.Chmod(at("etc/mode"), 0o700),
		os.WriteFile(at("etc/resolv.conf"), []byte("b"), 0o644), os.Mkdir(at("leases"), 0o755)); err != nil {
		t.Fatal(err)
	}
	r := check.run(t.Context(), io.Discard)[0]
	const want = "removed: /etc/gone\nchanged: /etc/mode\nchanged: /etc/resolv.conf\ncreated: /leases\n"
	if got := strings.ReplaceAll(r.output, root, ""); r.status != failed || !strings.HasPrefix(got, want) {
		t.Errorf("status %d with\n%s\nwant a failure with\n%s", r.status, got, want)
	}
}

// A lab test in another folder, or with another form of the tag, would never run.
func TestLab_FindsEveryTest(t *testing.T) {
	t.Chdir("../..")
	list := func(tags string) []string {
		out, err := exec.Command("go", "list", "-e", "-tags="+tags, "-f",
			`{{range .TestGoFiles}}{{$.Dir}}/{{.}}|{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}}|{{end}}`,
			"./...").Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.FieldsFunc(string(out), func(r rune) bool { return r == '|' || r == '\n' })
	}
	untagged, want := list(""), 0
	for _, file := range list("lab") {
		if !slices.Contains(untagged, file) {
			src, _ := os.ReadFile(file)
			want += strings.Count(string(src), "\nfunc Test") - strings.Count(string(src), "\nfunc TestMain(")
		}
	}
	tests, err := findLabTests(labPackages(), ".", false)
	if err != nil || len(tests) != want {
		t.Fatalf("%d tests, %v, want %d", len(tests), err, want)
	}
	if !tests[0].quick || tests[0].need != first {
		t.Errorf("the run begins with %+v, want the test that builds the programs", tests[0])
	}
	if _, err := findLabTests(labPackages(), "TestNoSuchName", false); err == nil {
		t.Error("a pattern that matches nothing is not an error")
	}
}

func TestLab_Directives(t *testing.T) {
	const head = "//go:build lab\npackage p\n"
	dir := tree(t, map[string]string{"a_test.go": head + "// TestA floods.\n//\n//lab:alone\n//lab:quick\n" +
		"func TestA() {}\nfunc TestB() {}\n//lab:heavy\nfunc TestC() {}\nfunc TestMain() {}\n"})
	a := labTest{dir, "TestA", alone, true}
	for quick, want := range map[bool][]labTest{
		false: {{dir, "TestC", heavy, false}, {dir, "TestB", light, false}, a}, true: {a},
	} {
		if got, err := findLabTests([]string{dir}, ".", quick); err != nil || !slices.Equal(got, want) {
			t.Errorf("quick %t: got %v, %v, want %v", quick, got, err, want)
		}
	}
	for _, wrong := range []string{"//lab:allone", "//lab:heavy\n//lab:alone"} {
		dir := tree(t, map[string]string{"a_test.go": head + wrong + "\nfunc TestA() {}"})
		if _, err := findLabTests([]string{dir}, ".", false); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

// Each test takes a minute of virtual time, and the work in the background takes ten.
func TestLab_StartsNoMoreThanTheMachineCarries(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		began, needs := time.Now(), []need{first, heavy, light, light, light, light, alone, alone}
		var tests []labTest
		for _, n := range needs {
			tests = append(tests, labTest{need: n})
		}
		l := labRun{jobs: 2 * labsPerProcessor, meanwhile: func() { <-time.After(10 * time.Minute) }}
		var got []string
		for _, r := range l.schedule(t.Context(), tests, func(labTest) result {
			defer func() { <-time.After(time.Minute) }()
			return result{name: fmt.Sprint(time.Since(began).Minutes())}
		}) {
			got = append(got, r.name)
		}
		if want := strings.Fields("0 1 1 1 1 2 11 12"); !slices.Equal(got, want) {
			t.Errorf("the tests start in the minutes %v, want %v", got, want)
		}
	})
}

// A second run repeats the results of the first, unless the caller wants every test to run.
func TestGoTest_UsesTheCacheOnlyIfAsked(t *testing.T) {
	root := tree(t, map[string]string{
		"go.mod": "module m\ngo 1.26\n", "a_test.go": "package p\nimport \"testing\"\nfunc TestA(*testing.T) {}",
	})
	goTest{dir: root, packages: []string{"."}, cached: true}.run(t.Context(), io.Discard)
	for _, cached := range []bool{true, false} {
		var log strings.Builder
		got := goTest{dir: root, packages: []string{"."}, cached: cached}.run(t.Context(), &log)
		if count(got) != (tally{passed: 1}) || strings.Contains(log.String(), "(cached)") != cached {
			t.Errorf("cached %t: got %+v with the log\n%s", cached, got, &log)
		}
	}
}

func TestLab_Judge(t *testing.T) {
	for _, c := range []struct {
		out  string
		err  error
		want status
	}{
		{"=== RUN   TestA\n--- PASS: TestA (1s)\nPASS\n", nil, passed},
		{"=== RUN   TestA\n--- SKIP: TestA (1s)\nPASS\n", nil, skipped},
		{"=== RUN   TestA\n--- FAIL: TestA (1s)\nFAIL\n", errors.New("exit status 1"), failed},
		{"=== RUN   TestA\n--- PASS: TestA (1s)\npanic: late\n", errors.New("exit status 2"), failed},
		{"testing: warning: no tests to run\nPASS\n", nil, failed},
	} {
		if got := judgeLabTest(labTest{dir: "test/lab", name: "TestA"}, c.out, c.err); got.status != c.want {
			t.Errorf("%q, %v: status %d, want %d", c.out, c.err, got.status, c.want)
		}
	}
}

func TestConcurrentPackages(t *testing.T) {
	got, err := concurrentPackages(tree(t, map[string]string{
		"shell/a.go": "// This package is a shell.\n", "shell/a_test.go": "", "shell/b_test.go": "",
		"pure/a.go": "// Package pure adds. This package is pure.\n", "pure/a_test.go": "",
		"codec/a.go": "// This package is a codec.\n", "codec/a_test.go": "",
		"untested/a.go": "", "shell/testdata/a_test.go": "",
	}))
	if err != nil || !slices.Equal(got, []string{"./shell"}) {
		t.Errorf("got %q, %v, want only ./shell", got, err)
	}
}

func TestSuite_ShowsProgress(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var out strings.Builder
		s := &suite{out: &out, logs: t.TempDir()}
		s.play(t.Context(), part{"slow", func(_ context.Context, log io.Writer) []result {
			io.WriteString(log, "first\nsecond\n")
			<-time.After(15 * time.Second)
			return []result{{}}
		}})
		if want := `^start  slow\n\.\.\. +slow +10s  second\nok `; !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("got\n%s\nwant\n%s", &out, want)
		}
	})
}

func TestDividePackages_EveryTestRunsWhole(t *testing.T) {
	got := dividePackages("port67/a [testing][]\nport67/b [][port67/test/bulk]\n" +
		"port67/c [pgregory.net/rapid][]\nport67/test/lab [testing][]\n")
	if !slices.Equal(got.quick, []string{"port67/a", "port67/b", "port67/c"}) ||
		!slices.Equal(got.bulk, []string{"port67/b", "port67/c", "port67/test/lab"}) {
		t.Errorf("got %+v, want a to c in make test, and all but a in make ci", got)
	}
}

func TestDividePackages_MakeTestHasTheWholeProduct(t *testing.T) {
	want := []string{
		"port67/cluster", "port67/client", "port67/cmd/dhcpctl/invocation", "port67/ops/capture",
		"port67/ops/importer/isc", "port67/ops/load", "port67/ops/rehearse", "port67/server/rehearsal/expectation",
	}
	got := dividePackages(strings.Join(want, " [testing][]\n") + " [testing][]\n")
	if !slices.Equal(got.quick, want) {
		t.Errorf("got %v in make test, want %v", got.quick, want)
	}
}

// A misspelt part must not give a green job that has checked nothing.
func TestCI_RefusesAnUnknownPart(t *testing.T) {
	s := &suite{out: io.Discard}
	s.ci(t.Context(), "lnit")
	if count(s.results) != (tally{failed: 1}) || !strings.Contains(s.results[0].output, "lint") {
		t.Errorf("got %+v, want one failure that names the parts", s.results)
	}
}

func TestMayUseCache_NotWithAnotherSeed(t *testing.T) {
	t.Setenv("CI", "")
	for seed, want := range map[string]bool{"": true, "0": false, "1234": false} {
		t.Setenv("RAPID_SEED", seed)
		if got := mayUseCache("test"); got != want {
			t.Errorf("RAPID_SEED=%s: got %t, want %t", seed, got, want)
		}
	}
}
