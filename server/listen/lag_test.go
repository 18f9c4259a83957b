package listen

import (
	"slices"
	"testing"
	"time"
)

func TestLag_AStallIsNoStorm(t *testing.T) {
	type read struct{ heard, now time.Duration } // of a full batch, in milliseconds
	for name, c := range map[string]struct {
		reads []read
		want  []bool
	}{
		"a stall":    {[]read{{10, 450}, {150, 452}, {300, 454}}, []bool{false, false, false}},
		"two stalls": {[]read{{10, 250}, {240, 255}, {310, 550}}, []bool{false, false, false}},
		"a storm":    {[]read{{10, 220}, {120, 400}, {230, 600}}, []bool{false, false, true}},
		"the storm goes on": {
			[]read{{10, 220}, {230, 600}, {3000, 3001}, {3100, 3310}}, []bool{false, true, false, true},
		},
		"a stall after a storm": {
			[]read{{10, 220}, {230, 600}, {3000, 3001}, {9000, 9250}}, []bool{false, true, false, false},
		},
	} {
		var l lag
		var got []bool
		start := time.Unix(1_000_000, 0)
		for _, r := range c.reads {
			got = append(got, l.inStorm(true, start.Add(r.heard*time.Millisecond), start.Add(r.now*time.Millisecond)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
