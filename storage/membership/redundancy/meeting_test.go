package redundancy

import "testing"

func TestMeet_P1(t *testing.T) {
	returns := Half{Unseen: true, Served: 100}
	first := Half{Claims: true, Term: 5, LogTerm: 4, Began: 110, Unseen: true, Served: 150}
	second := Half{Claims: true, Term: 9, LogTerm: 4, Began: 160, Unseen: true, Served: 200}
	careful, followed := second, second
	careful.Careful = true
	followed.Unseen, followed.LogTerm = false, 6
	early := careful
	early.Began = 140
	unused, unusedLater := early, careful
	unused.Served, unusedLater.Served = 100, 100
	serving, whole := Half{Unseen: true, Served: 150}, Half{Unseen: true, Served: 200, Whole: true}
	running, usedBefore := returns, unused
	running.Running, usedBefore.Served = true, 130
	for name, c := range map[string]struct {
		own, other Half
		open, lost bool
		want       Meeting
	}{
		"an absent node returns":                    {returns, first, true, false, Accept},
		"it has entries that the survivors lack":    {returns, first, true, true, Outdone},
		"it has accepted the claim before":          {returns, first, false, true, Continue},
		"both have taken over":                      {first, second, true, false, Split},
		"the other's recovery covers its leases":    {first, careful, true, false, Outdone},
		"its recovery covers the other's leases":    {careful, first, true, false, Continue},
		"it has served during the other's recovery": {first, early, true, false, Split},
		"the other followed it before taking over":  {first, followed, true, false, Accept},
		"an unused copy meets the half that serves": {first, unused, true, true, Dismiss},
		"the same, in the view of the copy":         {unused, first, true, false, Yield},
		"an unused copy meets a node that served":   {serving, unused, true, true, Dismiss},
		"it meets a node that still renews":         {running, unused, true, true, Dismiss},
		"it has served alone before its recovery":   {first, usedBefore, true, true, Split},
		"it meets a node that was off":              {returns, unused, true, true, Outdone},
		"a used copy meets the whole cluster":       {whole, early, true, true, Dismiss},
		"a paused node believes in its old quorum":  {whole, early, true, false, Accept},
		"the earlier of two unused halves":          {unused, unusedLater, true, false, Outdone},
		"the later of two unused halves":            {unusedLater, unused, true, false, Continue},
	} {
		if got := c.own.Meet(c.other, c.open, c.lost); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
