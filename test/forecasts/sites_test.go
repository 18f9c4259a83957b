package forecasts

import (
	"flag"
	"slices"
	"testing"
)

var (
	sites = flag.Uint64("sites", 50, "number of sites for each test")
	from  = flag.Uint64("sites-from", 1, "seed of the first site")
)

// try runs the trials of the flags, and those of some seeds with rare situations.
func try(t *testing.T, trial func(*Score, uint64) error, rare ...uint64) {
	var s Score
	var seeds []uint64
	for i := range *sites {
		seeds = append(seeds, *from+i)
	}
	seeds = append(seeds, rare...)
	slices.Sort(seeds)
	for _, seed := range slices.Compact(seeds) {
		if err := trial(&s, seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Log("FIGURE", &s)
	if faults := s.Faults(); faults != "" {
		t.Error(faults)
	}
	// A forecast that warns everybody is never too optimistic.
	if s.Sites >= 50 && (s.Noticed == 0 || s.FalseAlarms > (s.Devices-s.Noticed)/20) {
		t.Error("want devices that notice the change, and false alarms for at most 5 % of the others")
	}
}

func TestForecast_Edits(t *testing.T) { try(t, (*Score).Edit, 1092) }

func TestForecast_Moves(t *testing.T) {
	try(t, func(s *Score, seed uint64) error { return s.Move(seed, nil) }, 254, 334, 658)
}
