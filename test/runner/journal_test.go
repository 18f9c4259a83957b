package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// verifier plays parts as make verify does. Each of its runs has only the file of the journal in common with
// the earlier runs.
type verifier struct {
	t       *testing.T
	folder  string
	summary string // of the last run
}

func newVerifier(t *testing.T) *verifier { return &verifier{t: t, folder: t.TempDir()} }

func (v *verifier) path() string { return filepath.Join(v.folder, "verify.jsonl") }

// run plays the parts, and returns the sorted names of the results that were not kept.
func (v *verifier) run(ctx context.Context, commit string, again bool, parts ...part) string {
	v.t.Helper()
	j, err := openJournal(v.path(), commit, again)
	if err != nil {
		v.t.Fatal(err)
	}
	var out strings.Builder
	s := &suite{out: &out, logs: v.folder, commit: commit}
	s.play(withRecorder(ctx, recorder{journal: j}), parts...)
	s.summarize(0)
	v.summary = out.String()
	must(v.t, j.close())
	var names []string
	for _, r := range s.results {
		if !r.kept {
			names = append(names, r.name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// again continues the earlier runs, and checks which tests run.
func (v *verifier) again(commit, want string, parts ...part) {
	v.t.Helper()
	got := v.run(v.t.Context(), commit, true, parts...)
	if got != want {
		v.t.Errorf("AGAIN=1 ran %q, want %q\n%s", got, want, v.summary)
	}
}

func (v *verifier) says(want string) {
	v.t.Helper()
	if !strings.Contains(v.summary, want) {
		v.t.Errorf("got\n%s\nwant %q in it", v.summary, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixed returns a part without tests that always has one status.
func fixed(name string, s status) part {
	return part{name, func(context.Context, io.Writer) []result { return []result{{name: name, status: s}} }}
}

func TestAgain_Parts(t *testing.T) {
	v := newVerifier(t)
	v.again("c1", "bad, good, offline", fixed("good", passed), fixed("bad", failed), fixed("offline", skipped))
	v.says("sudo make verify AGAIN=1")
	parts := []part{fixed("good", passed), fixed("bad", passed), fixed("offline", passed), fixed("new", passed)}
	v.again("c2", "bad, new, offline", parts...)
	v.again("c2", "", parts...)
	v.says("  from c1 (an earlier commit): good 1\n  from c2 (this commit): bad 1, new 1, offline 1\n")
	v.says("4 passed, 0 failed, 0 skipped")

	got := v.run(t.Context(), "c3", false, parts[0])
	if got != "good" {
		t.Errorf("a plain run ran %q, want good", got)
	}
	v.again("c3", "bad, new, offline", parts...)
}

func TestAgain_SingleTests(t *testing.T) {
	const head = "package p\nimport (\"os\"; \"testing\")\nvar _ = os.Exit\n"
	const good = `func TestGood(*testing.T) {}
		func TestBadge(*testing.T) {}
		func TestSkip(t *testing.T) { t.Skip("no disk") }
		func TestOmitted(*testing.T) {}
		func FuzzGood(f *testing.F) { f.Fuzz(func(*testing.T, int) {}) }
		func Testify() {}
		func Example_unplayed() {}
		`
	root := tree(t, map[string]string{
		"go.mod":          "module m\ngo 1.26\n",
		"mixed/a_test.go": head + good + "func TestBad(t *testing.T) { t.Fail() }\nfunc TestGone(*testing.T) {}",
		"leak/a_test.go":  head + "func TestLeak(*testing.T) {}\nfunc TestMain(m *testing.M) { m.Run(); os.Exit(1) }",
		"untested/a.go":   "package p\nvar _ = missing",
	})
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644)) }
	call := goTest{dir: root, packages: []string{"./..."}, skip: "^TestGood$/^sub$|^TestOmitted$"}
	unit := call.part("unit")
	v := newVerifier(t)
	v.run(t.Context(), "c1", false, unit)
	v.says("5 passed, 3 failed, 1 skipped")

	write("mixed/a_test.go", head+good+"func TestBad(*testing.T) {}\nfunc TestNew(*testing.T) {}\n"+
		"func Example() {\n// Output:\n}")
	write("leak/a_test.go", head+"func TestLeak(*testing.T) {}")
	v.again("c2", "m/leak TestLeak, m/mixed Example, m/mixed TestBad, m/mixed TestNew, m/untested", unit)
	write("untested/a.go", "package p")
	v.again("c2", "", unit)
	v.says("no disk")
	v.says("from c1 (an earlier commit): unit 4\n")
	v.says("7 passed, 0 failed, 1 skipped")

	call.only = "^TestGood$"
	call.packages = []string{"./mixed"}
	v.again("c2", "m/mixed TestGood", call.part("race"))
}

// writerFunc is a function as an io.Writer.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// The signal comes while the second of three tests runs. A copy of the journal at that instant stands for
// SIGKILL, and half a line at its end for a power cut.
func TestAgain_AfterAnInterruption(t *testing.T) {
	root := tree(t, map[string]string{
		"go.mod": "module m\ngo 1.26\n",
		"a_test.go": `package p
			import ("os"; "testing"; "time")
			func TestEarly(*testing.T) {}
			func TestMark(*testing.T) {}
			func TestSlow(*testing.T) { if os.Getenv("HANG") != "" { time.Sleep(10 * time.Minute) } }
			func TestLate(*testing.T) {}`,
	})
	call := goTest{dir: root, packages: []string{"."}}
	v := newVerifier(t)
	killed := newVerifier(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	log := writerFunc(func(p []byte) (int, error) {
		if !strings.Contains(string(p), "--- PASS: TestMark") {
			return len(p), nil
		}
		interrupt()
		text, err := os.ReadFile(v.path())
		text = append(text, `{"commit":"c1","part":"unit","name":"m TestSlow","result":"ok`...)
		return len(p), errors.Join(err, os.WriteFile(killed.path(), text, 0o644))
	})
	t.Setenv("HANG", "1")
	watched := part{"unit", func(ctx context.Context, _ io.Writer) []result { return call.run(ctx, log) }}
	v.run(ctx, "c1", false, fixed("before", passed), watched, fixed("after", passed))
	v.says("2 passed, 0 failed")
	v.says("stop   unit")
	v.says(interruption)

	t.Setenv("HANG", "")
	parts := []part{fixed("before", passed), call.part("unit"), fixed("after", passed)}
	for _, v := range []*verifier{v, killed} {
		v.again("c1", "after, m TestLate, m TestMark, m TestSlow", parts...)
		v.again("c1", "", parts...)
	}
}

// The static checks run next to the lab, and must run even if the lab has no test left.
func TestAgain_LabWithoutRemainingTests(t *testing.T) {
	t.Chdir("../..")
	tests, err := findLabTests(labPackages(), ".", false)
	must(t, err)
	v := newVerifier(t)
	v.run(t.Context(), "c1", false, part{"lab", func(context.Context, io.Writer) (results []result) {
		for _, test := range tests {
			results = append(results, judgeLabTest(test, "\n--- PASS: "+test.name+" ", nil))
		}
		return results
	}})
	ran := false
	lab := &labRun{pattern: ".", jobs: 1, echo: io.Discard, meanwhile: func() { ran = true }}
	v.again("c1", "", part{"lab", lab.run})
	if !ran {
		t.Error("the work next to the lab has not run")
	}
}

func TestCurrentCommit(t *testing.T) {
	root := tree(t, map[string]string{"a": ""})
	t.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(root))
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	archive := currentCommit(root)
	cmd := exec.Command("sh", "-ec",
		"git init -q; git add a; git -c user.name=ada -c user.email=ada@example.org commit -qm a; git rev-parse HEAD")
	cmd.Dir = root
	head, err := cmd.Output()
	must(t, err)
	clean := currentCommit(root)
	must(t, os.WriteFile(filepath.Join(root, "new_test.go"), nil, 0o644))
	got := []string{archive, clean, currentCommit(root)}
	want := []string{"unknown", string(head[:12]), string(head[:12]) + "-dirty"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDescribeCommit(t *testing.T) {
	for _, c := range []struct{ commit, current, want string }{
		{"a", "a", "this commit"},
		{"a", "b", "an earlier commit"},
		{"a-dirty", "b", "an earlier commit"},
		{"a", "a-dirty", "this commit, without the uncommitted changes"},
		{"a-dirty", "a-dirty", "this commit, with uncommitted changes that may have differed"},
		{"unknown", "unknown", "possibly an earlier commit"},
	} {
		got := describeCommit(c.commit, c.current)
		if got != c.want {
			t.Errorf("%s at %s: got %q, want %q", c.commit, c.current, got, c.want)
		}
	}
}

// The test that has changed the files has passed, so it does not run again.
func TestAgain_ChangedFilesStayAFailure(t *testing.T) {
	etc := t.TempDir()
	careless := part{"lab", func(context.Context, io.Writer) []result {
		must(t, os.WriteFile(filepath.Join(etc, "resolv.conf"), nil, 0o644))
		return []result{{name: "lab"}}
	}}
	v := newVerifier(t)
	for range 2 {
		v.run(t.Context(), "c1", true, careless, unchanged([]string{etc}, ""))
		v.says("1 passed, 1 failed")
	}
	v.run(t.Context(), "c2", false, unchanged([]string{etc}, ""))
	v.says("1 passed, 0 failed")
}
