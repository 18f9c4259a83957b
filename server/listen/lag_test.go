package listen

import (
	"slices"
	"testing"
	"time"
)

func TestLag_AStallIsNoStorm(t *testing.T) {
	type read struct{ heard, now time.Duration } // of a full batch, in milliseconds
	for name, c := range map[string]struct {
		reads []read // The workers are idle before the first read, and have a queue afterwards.
		want  []bool
	}{
		"a stall":      {[]read{{10, 450}, {150, 452}, {300, 454}}, []bool{false, false, false}},
		"two stalls":   {[]read{{10, 250}, {240, 255}, {310, 550}}, []bool{false, false, false}},
		"a long stall": {[]read{{10, 11}, {20, 21}, {30, 2000}, {900, 2002}}, []bool{false, false, false, false}},
		"a storm":      {[]read{{10, 220}, {120, 400}, {230, 600}}, []bool{false, false, true}},
		"a storm that only the workers cannot follow": {
			[]read{{10, 11}, {1200, 1201}, {1210, 1420}}, []bool{false, false, true},
		},
		"the storm goes on": {
			[]read{{10, 220}, {230, 600}, {800, 801}, {3100, 3310}}, []bool{false, true, false, true},
		},
		"a stall after a storm": {
			[]read{{10, 220}, {230, 600}, {800, 801}, {9000, 9250}}, []bool{false, true, false, false},
		},
	} {
		var l lag
		var got []bool
		start := time.Unix(1_000_000, 0)
		for i, r := range c.reads {
			heard, now := start.Add(r.heard*time.Millisecond), start.Add(r.now*time.Millisecond)
			got = append(got, l.inStorm(true, i > 0, heard, now))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
