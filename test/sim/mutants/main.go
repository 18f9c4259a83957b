// Command mutants proves that the simulator finds bugs. It plants bugs in the product, one at a time, and
// runs worlds until a guarantee is violated. It prints the guarantee, the world and the time taken. The exit
// code is 1 if a bug goes undetected.
//
// The bugs are listed in mutants.txt. The source tree is not changed, because the compiler reads modified
// copies.
//
// This package is test machinery.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

func main() {
	worlds := flag.Uint64("play", 0, "run this number of worlds, until the first failure")
	aim := flag.String("aim", "", "with -play: the subject that the worlds are aimed at")
	seeds := flag.Uint64("seeds", 1000, "maximum number of worlds per bug")
	only := flag.String("only", "", "plant only bugs whose name matches this regular expression")
	every := flag.Int("every", 1, "plant all bugs, but test only every n-th, and no harmless change")
	flag.Parse()
	if *worlds > 0 {
		play(*worlds, *aim)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *seeds, *only, *every); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run plants the bugs whose names match only, and tests one per processor at a time. It prints the results in
// order, each as early as possible.
func run(ctx context.Context, seeds uint64, only string, every int) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	mutants, err := parse(list)
	if err != nil {
		return err
	}
	mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return !wanted.MatchString(m.name) })
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, err := compile(ctx, dir, mutants)
	if err != nil {
		return err
	}
	if every > 1 {
		mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return m.id%every != 0 || m.harmless })
	}
	began := time.Now()
	fates := make([]chan mutantResult, len(mutants))
	for i := range fates {
		fates[i] = make(chan mutantResult, 1)
	}
	var next atomic.Int64
	for range runtime.NumCPU() {
		go func() {
			for i := next.Add(1) - 1; i < int64(len(mutants)); i = next.Add(1) - 1 {
				fates[i] <- programs.judge(ctx, mutants[i], seeds)
			}
		}()
	}
	line := func(mark, name, by, world, took, wrong string) {
		fmt.Printf("%1s %-33s %-8s %5s %8s  %s\n", mark, name, by, world, took, wrong)
	}
	line("", "mutant", "broke", "world", "after", "what is wrong with it")
	unexpected := 0
	for _, c := range fates {
		f := <-c
		if f.err != nil {
			return f.err
		}
		mark := ""
		if f.caught() == f.harmless {
			mark = "!"
			unexpected++
		}
		line(mark, f.name, f.broke, f.world, f.took.Round(100*time.Millisecond).String(), f.wrong)
	}
	took := time.Since(began).Round(time.Second)
	fmt.Printf("%d planted in %v, %d not as expected\n", len(fates), took, unexpected)
	if unexpected > 0 {
		return errors.New("a line with ! shows a gap in the checks, the clients' behaviour or the faults")
	}
	return nil
}
