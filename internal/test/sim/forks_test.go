package sim

import (
	"testing"

	"port67/internal/test/bulk"
)

// TestForks_P1 runs worlds in which survivors lack committed entries. Each reason for a recovery must occur.
func TestForks_P1(t *testing.T) {
	bulk.Postpone(t)
	t.Parallel()
	var tally Tally
	missing := func() (out []string) {
		for _, kind := range []string{afterImage, afterRestart, afterSign, afterDoubt, stops} {
			if tally.Faults[kind] == 0 {
				out = append(out, kind)
			}
		}
		return out
	}
	for seed := uint64(1); len(missing()) > 0 && !t.Failed(); seed++ {
		if seed > 300 {
			t.Fatalf("%q do not occur in %d worlds", missing(), tally.Worlds)
		}
		v := Run(Options{Seed: seed, Aim: "forks"})
		report(t, &v)
		tally.Add(&v)
	}
}
