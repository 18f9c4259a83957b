// Command runner runs the parts of make test, ci, verify and lab. It prints one line when a part starts,
// one line when the part ends, and a summary with a command that repeats each failed test. The full output of
// each part is in build/logs.
//
//	main.go       the command line
//	plan.go       which parts there are, and which of them run at the same time
//	part.go       runs one part, and the commands in it
//	progress.go   shows how far a part has got
//	unit.go       divides the unit tests between make test and make ci
//	gotest.go     reads the results of go test
//	journal.go    records the results of make verify, so that a later run can continue
//	remaining.go  finds the tests that such a run still needs
//	labtests.go   finds the tests of the lab, and what each needs
//	lab.go        runs the tests of the lab, several at a time
//	host.go       checks that the tests have not changed the machine
//	summary.go    the end of the output
//
// # Continuing make verify
//
// Each result is written to build/verify.jsonl and synced as soon as its test ends, together with the commit
// at which the run began. A plain "make verify" empties the file. "make verify AGAIN=1" adds to it.
//
// This package is test machinery.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// usualSeed makes the property tests play the same cases in every run. RAPID_SEED=0 draws new cases.
const usualSeed = "67"

// mayUseCache reports whether a target may repeat results from Go's cache. The cache does not notice another
// seed, because the library reads it before the tests begin.
func mayUseCache(target string) bool {
	return target == "test" && os.Getenv("CI") == "" && os.Getenv("RAPID_SEED") == ""
}

func main() {
	// Unlike NumCPU, GOMAXPROCS knows the limit of a container.
	jobs := flag.Int("jobs", min(labsPerProcessor*runtime.GOMAXPROCS(0), 16),
		"how many light tests of the lab run at the same time")
	only := flag.String("run", ".", "with lab: only the tests that match this `pattern`, as in go test -run")
	again := flag.Bool("again", false, "with verify: only what has failed or has not run")
	onePart := flag.String("part", "", "with ci: only the part of this `name`")
	flag.Parse()
	s := &suite{out: os.Stdout, logs: "build/logs", jobs: max(*jobs, 1), again: *again}
	if flag.Arg(0) == "ci-parts" {
		names, _ := json.Marshal(s.ciNames()) // Strings cannot fail.
		fmt.Printf("%s\n", names)
		return
	}
	s.cached = mayUseCache(flag.Arg(0))
	if os.Getenv("RAPID_SEED") == "" {
		_ = os.Setenv("RAPID_SEED", usualSeed) // The name and the value are valid.
	}
	plan := map[string]func(context.Context){
		"test":   s.test,
		"ci":     func(ctx context.Context) { s.ci(ctx, *onePart) },
		"verify": s.verify,
		"race":   func(ctx context.Context) { s.play(ctx, race(false)) },
		"lab":    func(ctx context.Context) { s.labAlone(ctx, *only) },
	}[flag.Arg(0)]
	misplaced := *again && flag.Arg(0) != "verify" || *onePart != "" && flag.Arg(0) != "ci"
	if plan == nil || flag.NArg() != 1 || misplaced {
		fmt.Fprintln(os.Stderr, "usage: suite [-jobs N] TARGET\n"+
			"targets: test, [-part NAME] ci, ci-parts, [-again] verify, race, [-run PATTERN] lab")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// Tests create Unix sockets in the temporary folder, and the path of a socket has at most 107 bytes.
	if len(os.TempDir()) > len("/var/tmp") {
		_ = os.Unsetenv("TMPDIR") // It cannot fail on Linux.
	}
	began := time.Now()
	plan(ctx)
	interrupted := ctx.Err() != nil
	stop()
	if !s.summarize(time.Since(began)) || interrupted {
		os.Exit(1)
	}
}
