package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// status is the verdict on one test.
type status int

const (
	passed status = iota
	failed
	skipped
)

// result is the result of one test, or of a part that has no separate tests.
type result struct {
	name   string
	status status
	output string // what a failed test printed, or why a test was skipped
	repeat string // the command that runs only this test
	log    string // the file with the full output of the part
	part   string

	settled bool   // the result is final; see settle
	kept    bool   // the result comes from an earlier run
	commit  string // of that run
}

// part is a step of a run with its own lines in the output and its own log.
type part struct {
	name string
	run  func(ctx context.Context, log io.Writer) []result
}

// suite is one run. Its methods may be called from several goroutines.
type suite struct {
	out  io.Writer
	logs string // folder
	jobs int
	// cached lets Go repeat the results of unit tests in packages that have not changed.
	cached bool
	// commit is the commit that make verify tests.
	commit string
	// again lets make verify keep the results of its earlier runs.
	again bool

	mu      sync.Mutex
	results []result
}

// play runs parts one after the other, and reports whether none of them has failed.
func (s *suite) play(ctx context.Context, parts ...part) bool {
	ok := true
	for _, p := range parts {
		if ctx.Err() != nil {
			s.record(result{name: p.name, status: skipped, output: interruption})
			ok = false
			continue
		}
		r := recorder{recorderOf(ctx).journal, p.name}
		// A skipped part has reached no verdict, so it has not run.
		earlier, found := r.earlier(p.name)
		if found && earlier.status == passed {
			earlier.part = p.name
			s.record(earlier)
			s.printf("kept   %s\n", p.name)
			continue
		}
		s.printf("start  %s\n", p.name)
		began := time.Now()
		results := s.logged(withRecorder(ctx, r), p)
		s.record(results...)
		s.printf("%s\n", endOfPart(p.name, results, time.Since(began)))
		ok = ok && count(results)[failed] == 0
	}
	return ok
}

// logged runs a part with its log file, and settles the results.
func (s *suite) logged(ctx context.Context, p part) []result {
	file := filepath.Join(s.logs, p.name+".log")
	_ = os.MkdirAll(s.logs, 0o755) // OpenFile reports a missing folder.
	mode := os.O_TRUNC
	if recorderOf(ctx).continues() {
		mode = os.O_APPEND // The log has the output of the kept results.
	}
	log, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|mode, 0o666)
	if err != nil {
		return []result{{name: p.name, status: failed, output: err.Error(), repeat: "sudo make clean"}}
	}
	defer log.Close()
	var last lastLine
	stop := s.showProgress(p.name, &last)
	results := p.run(ctx, io.MultiWriter(log, &last))
	stop()
	for i := range results {
		results[i] = settle(ctx, results[i])
		results[i].log = file
		results[i].part = p.name
	}
	return results
}

func (s *suite) record(results ...result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results = append(s.results, results...)
}

func (s *suite) printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.out, format, args...)
}

// together calls the functions at the same time and waits for all of them.
func together(lanes ...func()) {
	var all sync.WaitGroup
	for _, lane := range lanes {
		all.Go(lane)
	}
	all.Wait()
}

// command prepares a command that gets time to clean up when the run is interrupted.
func command(ctx context.Context, argv ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "NO_COLOR=1")
	// The signal goes to the process group, because neither make nor go passes it on.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = time.Minute
	return cmd
}

// lessCollection is the environment in which Go's tools and the tests need more memory and less time.
const lessCollection = "GOGC=400"

// computing prefixes a CPU-bound command. Its low priority leaves the processors to tests that run against
// the real clock.
func computing(argv ...string) []string {
	return append([]string{"nice", "-n", "10", "env", lessCollection}, argv...)
}

// makeArgs returns the command line that calls make with these targets and variables.
func makeArgs(args ...string) []string {
	return append([]string{"make", "--no-print-directory"}, args...)
}

// step is a part that consists of one command and counts as one test.
func step(name, repeat string, argv []string) part {
	return part{name, func(ctx context.Context, log io.Writer) []result {
		var out bytes.Buffer
		cmd := command(ctx, argv...)
		cmd.Stdout = io.MultiWriter(log, &out)
		cmd.Stderr = cmd.Stdout
		r := result{name: name, repeat: repeat}
		if err := cmd.Run(); err != nil {
			r.status, r.output = failed, out.String()+err.Error()
		}
		return []result{r}
	}}
}

// target is a step that runs one CPU-bound target of the Makefile.
func target(name string) part { return step(name, "make "+name, computing(makeArgs(name)...)) }
