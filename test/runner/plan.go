package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"port67/test/testenv"
)

// test runs make test: the unit tests of the product. Some of them create network namespaces, if they may.
func (s *suite) test(ctx context.Context) {
	if os.Geteuid() == 0 && !s.play(ctx, install("packages-test")) {
		return
	}
	if !testenv.IsRoot() {
		s.play(ctx, s.quickUnit(), scriptTestsIfPossible())
		return
	}
	host := unchanged(watched(), "sudo make test")
	s.play(ctx, s.quickUnit(), scriptTestsIfPossible(), host)
}

// scriptTestsIfPossible runs the tests of the console's JavaScript, and skips them if Node.js is missing.
func scriptTestsIfPossible() part {
	const name = "script-tests"
	if _, err := exec.LookPath("node"); err == nil {
		return target(name)
	}
	return part{name, func(context.Context, io.Writer) []result {
		const why = "the tests of the console need Node.js 26 or later: install it; make ci requires them"
		return []result{{name: name, status: skipped, output: why}}
	}}
}

// ci runs make ci, which checks every change together with make test. Nothing computes next to the tests that
// run against the real clock. If only is set, ci runs just the part of that name.
func (s *suite) ci(ctx context.Context, only string) {
	selected := slices.DeleteFunc(s.ciParts(), func(p part) bool { return p.name != only })
	if only != "" && len(selected) == 0 {
		why := fmt.Sprintf("%q is not a part of make ci: use one of %s", only, strings.Join(s.ciNames(), ", "))
		s.record(result{name: "ci", status: failed, output: why, repeat: "make ci-parts"})
		return
	}
	if !s.needRoot("ci") || !s.play(ctx, install("packages-ci")) {
		return
	}
	host := unchanged(watched(), "sudo make ci")
	if only == "" {
		together(func() { s.play(ctx, staticChecks()...) }, func() { s.play(ctx, target("race-build")) })
		selected = s.ciTests()
	}
	s.play(ctx, append(selected, host)...)
}

// ciParts returns the parts of make ci. The GitHub workflow starts a job for each, so a new check belongs in
// staticChecks or in ciTests.
func (s *suite) ciParts() []part { return slices.Concat(staticChecks(), s.ciTests()) }

func (s *suite) ciNames() (names []string) {
	for _, p := range s.ciParts() {
		names = append(names, p.name)
	}
	return names
}

// ciTests returns the parts of make ci that need the machine for themselves.
func (s *suite) ciTests() []part {
	lab := &labRun{pattern: ".", jobs: s.jobs, quick: true, echo: io.Discard}
	return []part{bulkUnit(), race(true), {"lab", lab.run}}
}

// staticChecks returns the linters, the type checks, the compatibility check, and the tests of the console's
// JavaScript, of the alerts and of the OpenAPI file.
func staticChecks() []part {
	return []part{target("formatted"), target("lint"), target("scripts"), target("script-tests"),
		target("compat"), target("alerts"), target("openapi")}
}

// verify runs make verify, and records the results. The packages are checked in every run, because a later
// commit may need more of them.
func (s *suite) verify(ctx context.Context) {
	if !s.needRoot("verify") {
		return
	}
	s.commit = currentCommit(".")
	j, err := openJournal(journalFile, s.commit, s.again)
	if err == nil {
		if s.play(ctx, install("packages-verify")) {
			s.everything(withRecorder(ctx, recorder{journal: j}))
		}
		err = j.close()
	}
	if err != nil {
		s.record(result{name: journalFile, status: failed, output: err.Error(), repeat: "sudo make verify AGAIN=1"})
	}
}

// everything plays the parts of make verify. Most lab tests wait for much of their time, and the parts that
// only compute use that time at a low priority. Tests with tight limits get the machine for themselves.
func (s *suite) everything(ctx context.Context) {
	host := unchanged(watched(), "sudo make verify")
	s.play(ctx, goTest{packages: []string{"./..."}}.part("unit"))
	s.play(ctx, part{"lab", (&labRun{pattern: ".", jobs: s.jobs, echo: io.Discard, meanwhile: func() {
		s.play(ctx, staticChecks()...)
		s.play(ctx, target("race-build"), target("tofu"), target("manifests"), target("laptops"),
			someMutants(), terraform(), vulnerabilities())
	}}).run})
	together(func() { s.play(ctx, chaos("67")) }, func() { s.play(ctx, chaos("68")) })
	// The part inputs writes into the source tree for a moment, where other parts would find its files.
	s.play(ctx, race(false), target("inputs"), host)
}

// labAlone runs make lab. It prints a line for each test.
func (s *suite) labAlone(ctx context.Context, pattern string) {
	if !s.needRoot("lab") || !s.play(ctx, install("packages-verify")) {
		return
	}
	host := unchanged(watched(), "sudo make lab")
	s.play(ctx, part{"lab", (&labRun{pattern: pattern, jobs: s.jobs, echo: s.out}).run}, host)
}

// needRoot reports whether this process may create network namespaces, and records a failure otherwise.
func (s *suite) needRoot(target string) bool {
	if !testenv.IsRoot() {
		s.record(result{name: target, status: failed, output: testenv.NotRoot, repeat: "sudo make " + target})
	}
	return testenv.IsRoot()
}

// install runs a target that installs Debian packages.
func install(target string) part { return step("packages", "sudo make "+target, makeArgs(target)) }

// chaos is three minutes of faults. With an odd seed the nodes are on one link, with an even seed in three
// racks.
func chaos(seed string) part {
	args := []string{"chaos", "SEED=" + seed, "TIME=3m"}
	return step("chaos-"+seed, "sudo make "+strings.Join(args, " "), makeArgs(args...))
}

// someMutants tests a sample of the planted bugs, because all of them take a quarter of an hour.
func someMutants() part {
	return step("mutants", "make mutants EVERY=4", computing(makeArgs("mutants", "EVERY=4")...))
}

// vulnerabilities fails if the programs call code with a known vulnerability. The database is on the
// internet, so the part has a time limit, and is skipped if it gets no verdict.
func vulnerabilities() part {
	const name = "vulnerabilities"
	const found = "known vulnerabilities were found" // The Makefile prints this, because make hides exit codes.
	scan := step(name, "make "+name, append([]string{"timeout", "5m"}, computing(makeArgs(name)...)...))
	return part{name, func(ctx context.Context, log io.Writer) []result {
		r := scan.run(ctx, log)[0]
		if r.status == failed && !strings.Contains(r.output, found) {
			r.status = skipped
		}
		return []result{r}
	}}
}

func terraform() part {
	const path = `PATH="$PATH:$PWD/build/bin" ` // make tofu installs there.
	return goTest{dir: "ops/terraform", prefix: path, packages: []string{"./..."}}.part("terraform")
}

// bulky matches the tests that repeat the paths of smaller tests with many seeds or much data.
const bulky = "^Test(Writer_ModelOfClientsServersAndLeaders|Writer_ManyClientsOfOneName|Stories|" +
	"Notifier_GoesOnWithTheNextLeader|Lent_InParts|ImportReservations_InSteps|Source_BlockedChain)$"

// race runs the unit tests under the race detector, except for tests in which it can find nothing. A quick
// run also leaves out the bulky tests, the test tools and dhcpctl, which would take half of its time.
func race(quick bool) part {
	return part{"race", func(ctx context.Context, log io.Writer) []result {
		concurrent, err := concurrentPackages(".")
		if err != nil {
			return []result{{name: "race", status: failed, output: err.Error(), repeat: "make race"}}
		}
		flags := []string{"-race"}
		// These tests derive keys from passphrases, which takes minutes under the race detector.
		const passphrases = "^TestScripts$/^backup$|^TestRestore_ByPassphrase$"
		skip := passphrases
		if quick {
			skip, concurrent = skip+"|"+bulky, slices.DeleteFunc(concurrent, outsideNode.MatchString)
		}
		// The package storage is pure, but these tests read its state while it changes.
		const readers = "^Test(Views_BesideEachOther|Apply_AnyHistory)_"
		return slices.Concat(
			goTest{flags: flags, skip: skip, packages: concurrent}.run(ctx, log),
			goTest{flags: flags, only: readers, packages: []string{"./storage"}}.run(ctx, log))
	}}
}

// outsideNode matches dhcpctl, and the packages that only tests and benchmarks run.
var outsideNode = regexp.MustCompile(`^\./(cmd/dhcpctl|test|ops/rehearse)(/|$)`)

// sequential matches the comment of a package that may not start goroutines; test/lint enforces that
// rule.
var sequential = regexp.MustCompile(`(?m)^//.* This package is (pure|a codec)\.$`)

// concurrentPackages returns the packages of the module at root that have tests and may start goroutines. It
// leaves out the simulator and the tests of the repository itself, which run the product in one goroutine or
// not at all.
func concurrentPackages(root string) ([]string, error) {
	var tested []string
	excluded := []string{"./test/sim", "./test/lint", "./test/sim/mutants"}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{".git", "build", "testdata", "terraform"}, d.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		src, err := os.ReadFile(filepath.Join(root, path))
		switch pkg := "./" + filepath.Dir(path); {
		case strings.HasSuffix(path, "_test.go"):
			tested = append(tested, pkg)
		case sequential.Match(src):
			excluded = append(excluded, pkg)
		}
		return err
	})
	slices.Sort(tested)
	isExcluded := func(pkg string) bool { return slices.Contains(excluded, pkg) }
	return slices.DeleteFunc(slices.Compact(tested), isExcluded), err
}
