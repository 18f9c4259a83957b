package sim

import (
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
)

var (
	seeds   = flag.Int("seeds", 60, "number of worlds to run")
	first   = flag.Uint64("seed", 0, "play this world alone")
	verbose = flag.Bool("lines", false, "with -seed: print all that happens")
)

// TestSeeds runs a sample of worlds, checks that none violates a guarantee, and prints their statistics. make
// sim runs thousands more.
func TestSeeds(t *testing.T) {
	if *first != 0 {
		v := Run(Options{Seed: *first})
		if *verbose {
			v.World.Verbose = func(line string) { fmt.Println(line) }
		}
		if len(v.Failures) == 0 {
			Run(v.World)
		}
		report(t, &v)
		return
	}
	var tally Tally
	var mu sync.Mutex
	t.Run("worlds", func(t *testing.T) {
		for part := range 4 {
			t.Run(fmt.Sprint(part), func(t *testing.T) {
				t.Parallel()
				for seed := part + 1; seed <= *seeds; seed += 4 {
					v := Run(Options{Seed: uint64(seed)})
					mu.Lock()
					report(t, &v)
					tally.Add(&v)
					mu.Unlock()
				}
			})
		}
	})
	var table strings.Builder
	tally.Print(&table)
	t.Log("\n" + table.String())
	if tally.ACKs == 0 || tally.Reuses == 0 {
		t.Error("nobody was served, or no address was ever used again: the worlds prove nothing")
	}
	if tally.StoodBy == 0 || tally.DuringHandover == 0 {
		t.Error("no node stood by, or no leader handed clients over")
	}
}

func report(t *testing.T, v *Verdict) {
	t.Helper()
	if len(v.Failures) > 0 {
		small := Shrink(*v)
		t.Error(small.Report())
	}
}

// TestRun_OneSeedIsOneWorld checks that two runs of a seed are identical.
func TestRun_OneSeedIsOneWorld(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		a, b := Run(Options{Seed: seed}), Run(Options{Seed: seed})
		if a.Trace != b.Trace {
			t.Errorf("seed %d: traces %x and %x", seed, a.Trace, b.Trace)
		}
	}
}
