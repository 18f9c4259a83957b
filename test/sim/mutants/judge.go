package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"port67/test/sim"
)

// programs are the executables that detect mutants. They are compiled with all mutants in them.
type programs struct{ dir, overlay string }

// compile builds the simulator and the required test programs in dir.
func compile(ctx context.Context, dir string, mutants []mutant) (*programs, error) {
	files, err := plant(".", mutants)
	if err != nil {
		return nil, err
	}
	list, err := overlay(dir, files)
	if err != nil {
		return nil, err
	}
	p := &programs{dir, list}
	done := map[string]bool{}
	for _, m := range mutants {
		args := []string{"build", "-overlay", list, "-o", p.of(&m), "./test/sim/mutants"}
		if m.tests[0] != "" {
			args = []string{"test", "-c", "-vet=off", "-overlay", list, "-o", p.of(&m), "./" + m.tests[0]}
		}
		if done[p.of(&m)] {
			continue
		}
		done[p.of(&m)] = true
		if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("mutants do not compile: %w\n%s", err, out)
		}
	}
	return p, nil
}

// of returns the program that must detect m.
func (p *programs) of(m *mutant) string {
	if m.tests[0] == "" {
		return filepath.Join(p.dir, "play")
	}
	return filepath.Join(p.dir, strings.ReplaceAll(m.tests[0], "/", "-")+".test")
}

// mutantResult is the result of testing a mutant.
type mutantResult struct {
	mutant
	broke string // the violated guarantee, or the failed step; empty if the mutant was not detected
	world string // the world in which it was detected, "tests" or "story"
	took  time.Duration
	err   error
}

func (f *mutantResult) caught() bool { return f.broke != "" }

// judge tests m in at most seeds worlds.
func (p *programs) judge(ctx context.Context, m mutant, seeds uint64) mutantResult {
	f := mutantResult{mutant: m}
	if m.harmless { // All its worlds run to the end, which takes minutes.
		seeds /= 4
	}
	run := exec.CommandContext(ctx, p.of(&m), "-play", fmt.Sprint(seeds), "-aim", m.aim)
	if m.tests[0] != "" {
		run = exec.CommandContext(ctx, p.of(&m), "-test.failfast", "-test.run", m.tests[1])
		run.Dir = m.tests[0]
	}
	run.Env = append(os.Environ(), fmt.Sprintf("%s=%d", variable, m.id))
	// A failed world of real nodes saves its files in the temporary folder.
	run.Env = append(run.Env, "TMPDIR="+p.dir)
	if m.real { // Such a world takes seconds.
		run.Args = append(run.Args, "-test.cpu=1", "-worlds", fmt.Sprint(max(seeds/5, 1)))
	}
	began := time.Now()
	out, err := run.CombinedOutput()
	f.took = time.Since(began)
	var ended *exec.ExitError
	failed := regexp.MustCompile(`--- FAIL: \w+_([PG]\d+|HA_\d+)`).FindSubmatch(out)
	seen := regexp.MustCompile(`world (\d+): line .*?: (twice|lost|silence|unserved): `).FindSubmatch(out)
	step := regexp.MustCompile(`\.story .*\n.*: line \d+ \(([a-z-]+)`).FindSubmatch(out)
	switch {
	case step != nil:
		f.broke, f.world = string(step[1]), "story"
	case m.real && seen != nil:
		f.broke, f.world = string(seen[2]), string(seen[1])
	case failed != nil:
		f.broke, f.world = string(failed[1]), "tests"
	case m.tests[0] != "" && strings.Contains(string(out), "--- FAIL: "): // Its name has no guarantee.
		f.broke, f.world = "a test", "tests"
	case errors.As(err, &ended) && ended.ExitCode() == exitBroken:
		f.world, f.broke, _ = strings.Cut(string(out), " ")
		f.broke, _, _ = strings.Cut(strings.TrimSpace(f.broke), ":")
	case err != nil:
		f.err = fmt.Errorf("%s: %w\n%s", m.name, err, out)
	}
	return f
}

// exitBroken is the exit code if a guarantee was violated in a world.
const exitBroken = 3

// play runs worlds until a guarantee is violated, and prints the world and the guarantee.
func play(worlds uint64, aim string) {
	for seed := uint64(1); seed <= worlds; seed++ {
		if broken := first(sim.Options{Seed: seed, Aim: aim}); broken != "" {
			fmt.Println(seed, broken)
			os.Exit(exitBroken)
		}
	}
}

// first returns the first guarantee that is violated in a world. A panic is also a violation.
func first(o sim.Options) (broken string) {
	defer func() {
		if cause := recover(); cause != nil {
			broken = fmt.Sprintf("panic: %v", cause)
		}
	}()
	if v := sim.Run(o); len(v.Failures) > 0 {
		return v.Failures[0]
	}
	return ""
}
