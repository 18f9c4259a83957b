package main

import "testing"

// A comparison fails by its medians: one bad round of three passes, and two do not.
func TestCheckCentre_Comparisons(t *testing.T) {
	round := func(ours, waitMs float64) figures {
		return figures{Costs: []cost{{costOurs, ours}, {costPeer, 1000}, {rowWait, waitMs}}}
	}
	for i, limit := range []float64{500, 1000, 1250, 300, 300} {
		name := inCentre + comparisons()[i].name
		good := round(limit, 250)
		for _, bad := range []figures{round(limit+1, 250), round(limit, 251)} {
			if err := checkCentre(map[string][]figures{name: {good, bad, good}}); err != nil {
				t.Errorf("one round with %v: got %v, want no error", bad.Costs, err)
			}
			if checkCentre(map[string][]figures{name: {bad, good, bad}}) == nil {
				t.Errorf("%s: two rounds with %v: got no error, want one", name, bad.Costs)
			}
		}
	}
}
