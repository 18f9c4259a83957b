package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

// goTest describes a call of go test.
type goTest struct {
	dir      string   // of the module; empty for the main module
	flags    []string // also needed by the command that repeats a test
	only     string   // the pattern of -run, for top-level tests
	skip     string   // the pattern of -skip
	packages []string
	prefix   string // the prefix of the command that repeats a test, such as "sudo "
	short    bool   // bulk tests play a sample
	cached   bool   // Go may repeat the result of a package that has not changed

	mayBeEmpty bool // the call passes even if it runs no test
}

// part returns a part that consists of this call.
func (g goTest) part(name string) part { return part{name, g.run} }

// run returns one result for each top-level test.
func (g goTest) run(ctx context.Context, log io.Writer) []result {
	if recorderOf(ctx).continues() {
		return g.runRemaining(ctx, log)
	}
	return g.runAll(ctx, log)
}

// runAll calls go test, regardless of earlier results.
func (g goTest) runAll(ctx context.Context, log io.Writer) []result {
	// Many tests wait for clocks and disks, so four run at a time. The linter includes go vet.
	argv := slices.Concat([]string{"go", "test", "-json", "-vet=off", "-p=4", "-parallel=4", "-timeout=15m"},
		g.flags, []string{"-run=" + g.only, "-skip=" + g.skip}, g.packages)
	if slices.Contains(g.flags, "-race") {
		// The detector makes tests compute instead of wait, so further packages would only starve their timers.
		argv[slices.Index(argv, "-p=4")] = "-p=2"
	}
	if !g.cached {
		argv = slices.Insert(argv, 2, "-count=1")
	}
	if g.short {
		// Samples mostly wait, and the compiler and the linker use that time.
		argv[slices.Index(argv, "-p=4")] = fmt.Sprint("-p=", max(6, runtime.GOMAXPROCS(0)))
		argv = slices.Insert(argv, 2, "-short", "-toolexec=nice -n 19 env GOMAXPROCS=1")
	} else {
		g.compile(ctx, log)
	}
	cmd := g.command(ctx, argv)
	events := &eventReader{
		call:    g,
		log:     log,
		settle:  func(r result) result { return settle(ctx, r) },
		running: map[testID]*strings.Builder{},
	}
	cmd.Stdout, cmd.Stderr = events, events
	return events.finish(cmd.Run())
}

// compile fills the build cache, so that no compiler runs next to tests with real clocks.
func (g goTest) compile(ctx context.Context, log io.Writer) {
	argv := slices.Concat([]string{"go", "list", "-v", "-export", "-deps", "-test"}, g.flags, g.packages)
	cmd := g.command(ctx, computing(argv...))
	cmd.Stderr = log
	_ = cmd.Run() // A package that does not compile fails again in go test.
}

// command prepares a go command for the module and the flags of g.
func (g goTest) command(ctx context.Context, argv []string) *exec.Cmd {
	cmd := command(ctx, argv...)
	cmd.Dir = g.dir
	if slices.Contains(g.flags, "-race") {
		// By default, each test program sleeps for a second before it exits.
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=50")
	} else {
		cmd.Env = append(cmd.Env, lessCollection)
	}
	if g.short {
		cmd.Env = append(cmd.Env, thriftyRuntime())
	}
	return cmd
}

// thriftyRuntime returns the environment in which programs record no heap profile, which no test reads, and
// reuse freed pages without page faults. Such pages still count as resident, so the lab, which measures
// memory, must not use it. The caller's settings come last, so they win.
func thriftyRuntime() string {
	return "GODEBUG=memprofilerate=0,madvdontneed=0," + os.Getenv("GODEBUG")
}

// repeat returns the command that runs one test of a package, or all tests if test is empty.
func (g goTest) repeat(pkg, test string) string {
	words := []string{g.prefix + "go", "test"}
	if g.dir != "" {
		words = append(words, "-C", g.dir)
	}
	if g.short {
		words = append(words, "-short")
	}
	words = slices.Concat(words, []string{"-count=1"}, g.flags, []string{pkg})
	if test != "" {
		words = append(words, "-run", "'^"+test+"$'")
	}
	return strings.Join(words, " ")
}

// event is a line of go test -json; see go doc test2json.
type event struct{ Action, Package, Test, Output, FailedBuild string }

// testID names a top-level test, or a whole package if test is empty.
type testID struct{ pkg, test string }

// String returns the name of the test's result.
func (id testID) String() string { return strings.TrimSpace(id.pkg + " " + id.test) }

// eventReader is a writer that turns the output of go test -json into results and a plain log.
type eventReader struct {
	call    goTest
	log     io.Writer
	settle  func(result) result
	partial []byte                      // the start of the next line
	running map[testID]*strings.Builder // the output so far
	other   strings.Builder             // the output of the go command and the compiler
	results []result
	blamed  []string // packages with a failed test
}

// Write implements io.Writer.
func (r *eventReader) Write(p []byte) (int, error) {
	r.partial = append(r.partial, p...)
	for {
		line, rest, complete := bytes.Cut(r.partial, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		r.partial = rest
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Output: string(line) + "\n"}
		}
		r.read(e)
	}
}

func (r *eventReader) read(e event) {
	if e.Package == "" {
		fmt.Fprint(io.MultiWriter(r.log, &r.other), e.Output)
		return
	}
	top, _, sub := strings.Cut(e.Test, "/")
	id := testID{e.Package, top}
	if r.running[id] == nil {
		r.running[id] = &strings.Builder{}
	}
	passedSubtest := sub && strings.HasPrefix(strings.TrimSpace(e.Output), "--- PASS")
	if !strings.HasPrefix(e.Output, "=== ") && !passedSubtest {
		r.running[id].WriteString(e.Output)
	}
	status, ended := map[string]status{"pass": passed, "fail": failed, "skip": skipped}[e.Action]
	switch {
	case !ended || sub:
	case top != "":
		r.end(id, status)
	default:
		r.endPackage(e, status)
	}
}

// endPackage finds the cause of a failed package: a test that did not end because of a panic or the time
// limit, or else the package itself.
func (r *eventReader) endPackage(e event, s status) {
	whole := testID{e.Package, ""}
	byName := func(a, b testID) int { return strings.Compare(a.test, b.test) }
	for _, id := range slices.SortedFunc(maps.Keys(r.running), byName) {
		if s == failed && id.pkg == e.Package && id != whole {
			r.running[id].WriteString(r.running[whole].String())
			r.end(id, failed)
		}
	}
	if s == failed && !slices.Contains(r.blamed, e.Package) {
		if e.FailedBuild != "" {
			r.running[whole].WriteString(r.other.String())
		}
		r.end(whole, failed)
		return
	}
	fmt.Fprint(r.log, r.running[whole])
	delete(r.running, whole)
}

// end records a result, and writes the output of the test to the log in one piece.
func (r *eventReader) end(id testID, s status) {
	res := result{name: id.String(), status: s}
	res.repeat = r.call.repeat(id.pkg, id.test)
	if s != passed {
		res.output = r.running[id].String()
	}
	if s == failed {
		r.blamed = append(r.blamed, id.pkg)
	}
	fmt.Fprint(r.log, r.running[id])
	delete(r.running, id)
	r.results = append(r.results, r.settle(res))
}

// finish returns the results. err is the error from go test. A call that fails without a failed test is a
// failure, and so is a call that runs no test.
func (r *eventReader) finish(err error) []result {
	if len(r.blamed) > 0 || err == nil && (len(r.results) > 0 || r.call.mayBeEmpty) {
		return r.results
	}
	why := "no test has run"
	if err != nil {
		why = err.Error()
	}
	all := strings.Join(r.call.packages, " ")
	return append(r.results, result{
		name: "go test", status: failed, output: r.other.String() + why, repeat: r.call.repeat(all, ""),
	})
}
