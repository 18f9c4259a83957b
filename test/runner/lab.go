package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// labRun is one run of lab tests. Each test is a process with its own namespaces, so tests do not affect each
// other.
type labRun struct {
	pattern string // as in go test -run
	jobs    int
	quick   bool      // only the tests of make ci
	echo    io.Writer // gets a line for each test, with the figures that the test has measured
	// meanwhile is optional work for the processors while tests wait. It starts when the programs are built, and
	// the tests that run alone wait for its end.
	meanwhile func()

	folder string // contains the test programs, port67d and dhcpctl
	mu     sync.Mutex
}

// run compiles the tests and runs them.
func (l *labRun) run(ctx context.Context, log io.Writer) []result {
	top, _, _ := strings.Cut(l.pattern, "/")
	tests, err := findLabTests(labPackages(), top, l.quick)
	kept, tests := splitTests(ctx, tests, labTest.resultName)
	if err == nil {
		// The name lets the next lab remove the folder if this process is killed.
		l.folder, err = os.MkdirTemp("", fmt.Sprintf("p67-%d-programs-", os.Getpid()))
		defer os.RemoveAll(l.folder)
	}
	if err == nil && len(tests) > 0 {
		err = l.compile(ctx, tests)
	}
	if err != nil {
		return append(kept, result{name: "lab", status: failed, output: err.Error(), repeat: "sudo make lab"})
	}
	return append(kept, l.schedule(ctx, tests, func(t labTest) result { return l.runTest(ctx, t, log) })...)
}

// schedule runs the tests in their order, as many at a time as their weights allow.
func (l *labRun) schedule(ctx context.Context, tests []labTest, run func(labTest) result) []result {
	results := make([]result, len(tests))
	slots := semaphore.NewWeighted(int64(l.jobs))
	var all, background sync.WaitGroup
	start := sync.OnceFunc(func() {
		if l.meanwhile != nil {
			background.Go(l.meanwhile)
		}
	})
	for i, t := range tests {
		weight := t.need.weight(l.jobs)
		if slots.Acquire(ctx, weight) != nil {
			results[i] = result{name: t.resultName(), status: skipped, output: interruption}
			continue
		}
		if t.need != first {
			start()
		}
		if t.need == alone {
			background.Wait()
		}
		all.Go(func() {
			defer slots.Release(weight)
			results[i] = run(t)
		})
	}
	all.Wait()
	start() // An earlier run may have left no test that starts this work.
	background.Wait()
	return results
}

// compile writes the test program of each package that has one of the tests.
func (l *labRun) compile(ctx context.Context, tests []labTest) error {
	argv := []string{"go", "test", "-c", "-vet=off", "-ldflags=-w", "-tags=lab,grpcnotrace", "-o=" + l.folder}
	for _, t := range tests {
		if !slices.Contains(argv, "./"+t.dir) {
			argv = append(argv, "./"+t.dir)
		}
	}
	if out, err := command(ctx, computing(argv...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s%w", out, err)
	}
	return nil
}

// runTest runs one test and writes its output to the log in one piece.
func (l *labRun) runTest(ctx context.Context, t labTest, log io.Writer) result {
	pattern := "^" + t.name + "$"
	if _, subtests, ok := strings.Cut(l.pattern, "/"); ok {
		pattern += "/" + subtests
	}
	timeout := "-test.timeout=15m"
	if os.Getenv("LAB_FULL") != "" {
		timeout = "-test.timeout=45m"
	}
	// Parallel subtests are clients that wait, so their number does not depend on the processors.
	cmd := command(ctx, filepath.Join(l.folder, filepath.Base(t.dir)+".test"), "-test.v", timeout,
		"-test.parallel=16", "-test.run="+pattern)
	cmd.Dir, cmd.Env = t.dir, append(cmd.Env, "LAB_PROGRAMS="+l.folder)
	began := time.Now()
	out, err := cmd.CombinedOutput()
	took := time.Since(began).Round(time.Second)
	r := settle(ctx, judgeLabTest(t, string(out), err))

	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(log, "%s\n", out)
	fmt.Fprintf(l.echo, "  %-4s %s  %v\n", count([]result{r}).word(), t.name, took)
	for line := range strings.Lines(string(out)) {
		if _, figure, ok := strings.Cut(line, "FIGURE "); ok {
			fmt.Fprintf(l.echo, "         %s", figure)
		}
	}
	return r
}

// judgeLabTest returns the result of a test from its verbose output and from how its process has ended.
func judgeLabTest(t labTest, out string, err error) result {
	r := result{name: t.resultName(), repeat: `sudo make lab LAB='` + t.name + `\b'`}
	switch {
	case err == nil && strings.Contains(out, "\n--- PASS: "+t.name+" "):
		return r
	case err == nil && strings.Contains(out, "\n--- SKIP: "+t.name+" "):
		r.status = skipped
	default:
		r.status = failed
	}
	for line := range strings.Lines(out) {
		text := strings.TrimSpace(line)
		if !strings.HasPrefix(text, "lab: ") && !strings.HasPrefix(text, "=== ") {
			r.output += line
		}
	}
	if err != nil {
		r.output += err.Error()
	}
	return r
}
