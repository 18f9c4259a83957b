// Command play runs many worlds of package sim on all processors, and prints the results. make sim runs it.
//
// This package is test machinery.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"port67/test/sim"
)

func main() {
	seeds := flag.Uint64("seeds", 1000, "number of worlds to run")
	from := flag.Uint64("from", 1, "seed of the first world")
	aim := flag.String("aim", "", "aim all worlds at one of "+strings.Join(sim.Aims(), ", "))
	flag.Parse()
	if *aim != "" && !slices.Contains(sim.Aims(), *aim) {
		flag.Usage()
		os.Exit(2)
	}
	debug.SetGCPercent(-1) // Worlds are small and short-lived, so collecting rarely saves a fifth of the work.
	debug.SetMemoryLimit(1 << 30)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if failed := play(ctx, *from, *seeds, *aim); failed > 0 {
		os.Exit(1)
	}
}

// world returns the world of a seed. Unless an aim is given, every third world takes the next of all aims.
func world(seed uint64, aim string) sim.Options {
	if all := sim.Aims(); aim == "" && seed%3 == 0 {
		aim = all[seed/3%uint64(len(all))]
	}
	return sim.Options{Seed: seed, Aim: aim}
}

// shrunkMax is the maximum number of failed worlds that a run shrinks. The others are shrunk when they are
// replayed.
const shrunkMax = 3

// play runs the worlds until all are done or ctx ends, and returns the number of failures. Insufficient
// coverage counts as one failure. Worlds that are still running when ctx ends are ignored.
func play(ctx context.Context, from, seeds uint64, aim string) (failed int) {
	var next, shrunk atomic.Uint64
	verdicts := make(chan sim.Verdict)
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for n := next.Add(1); n <= seeds; n = next.Add(1) {
				v := sim.Run(world(from+n-1, aim))
				if len(v.Failures) > 0 && shrunk.Add(1) <= shrunkMax {
					v = sim.Shrink(v)
				}
				verdicts <- v
			}
		}()
	}
	var tally sim.Tally
	var replays []string
	began, ticker := time.Now(), time.NewTicker(10*time.Second)
	defer ticker.Stop()
	for uint64(tally.Worlds) < seeds && ctx.Err() == nil {
		select {
		case v := <-verdicts:
			tally.Add(&v)
			if len(v.Failures) > 0 {
				fmt.Println(v.Report())
				replays = append(replays, v.Replay()+"  # "+v.Failures[0])
			}
		case <-ticker.C:
			took, done := time.Since(began), time.Duration(max(tally.Worlds, 1))
			left := took / done * time.Duration(seeds-uint64(tally.Worlds))
			fmt.Fprintf(os.Stderr, "%d of %d worlds, %d failed; %v to go\n", tally.Worlds, seeds, len(replays),
				left.Round(time.Second))
		case <-ctx.Done():
		}
	}
	tally.Print(os.Stdout)
	took := time.Since(began).Round(time.Second)
	fmt.Printf("%d worlds from seed %d in %v, %d failed\n", tally.Worlds, from, took, len(replays))
	for _, r := range replays {
		fmt.Println(r)
	}
	if missing := len(tally.Missing()); missing > 0 && tally.Worlds >= sim.Enough && aim == "" {
		fmt.Printf("%d faults, outcomes or refusals never occurred\n", missing)
		return len(replays) + 1
	}
	return len(replays)
}
