package sim

import (
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"

	"port67/test/bulk"
)

var (
	seeds   = flag.Int("seeds", 60, "number of worlds to run")
	first   = flag.Uint64("seed", 0, "play this world alone")
	aimedAt = flag.String("aim", "", "with -seed: the subject that the world is aimed at")
	verbose = flag.Bool("lines", false, "with -seed: print all that happens, and do not shrink the world")
)

// TestSeeds runs a sample of worlds, checks that none violates a guarantee, and prints their statistics. make
// sim runs thousands more.
func TestSeeds(t *testing.T) {
	if *first != 0 {
		o := Options{Seed: *first, Aim: *aimedAt}
		if *verbose {
			o.Verbose = func(line string) { fmt.Println(line) }
		}
		v := Run(o)
		if *verbose && len(v.Failures) > 0 {
			t.Fatal(v.Failures[0])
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
				for seed := part + 1; seed <= bulk.Size(*seeds, 8); seed += 4 {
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

// TestAims runs a sample of the worlds of each aim.
func TestAims(t *testing.T) {
	for _, aim := range Aims() {
		t.Run(aim, func(t *testing.T) {
			bulk.OneIn(t, 2)
			t.Parallel()
			acks := 0
			for seed := range bulk.Size[uint64](8, 1) {
				v := Run(Options{Seed: seed + 1, Aim: aim})
				report(t, &v)
				acks += v.ACKs
			}
			if acks == 0 {
				t.Error("nobody was served: the worlds prove nothing")
			}
		})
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
	for seed := uint64(1); seed <= bulk.Size[uint64](20, 1); seed++ {
		a, b := Run(Options{Seed: seed}), Run(Options{Seed: seed})
		if a.Trace != b.Trace {
			t.Errorf("seed %d: traces %x and %x", seed, a.Trace, b.Trace)
		}
	}
}
