package redundancy

import (
	"math/rand/v2"
	"testing"
)

// with returns a changed copy of s.
func (s Side) with(change func(*Side)) Side {
	change(&s)
	return s
}

func TestMeet_P1(t *testing.T) {
	returns := Side{Unseen: true, Served: 100}
	first := Side{Claims: true, Term: 5, LogTerm: 4, Began: 110, Unseen: true, Served: 150}
	second := Side{Claims: true, Term: 9, LogTerm: 4, Began: 160, Unseen: true, Served: 200, Seconds: 40}
	followed := second.with(func(s *Side) { s.Unseen, s.LogTerm = false, 6 })
	minority := second.with(func(s *Side) { s.Minority, s.Careful = true, true })
	unused := minority.with(func(s *Side) { s.Served, s.Seconds = 100, 0 })
	serves := func(seconds int64) func(*Side) { return func(s *Side) { s.Seconds = seconds } }
	rebuilt := func(s *Side) { s.Rebuilt = true }
	running := returns.with(func(s *Side) { s.Running = true })
	whole := returns.with(func(s *Side) { s.Whole = true })
	for name, c := range map[string]struct {
		own, other Side
		open, lost bool
		want       Meeting
	}{
		"an absent node returns":                    {returns, first, true, false, Accept},
		"it has entries that the survivors lack":    {returns, first, true, true, Outdone},
		"it has accepted the claim before":          {returns, first, false, false, Continue},
		"it knows nothing against a minority":       {returns, minority, true, false, Outdone},
		"the other has taken over later":            {first, second, true, false, Outdone},
		"the later side does not judge":             {second, first.with(serves(99)), true, false, Continue},
		"it has served all the time":                {first.with(serves(37)), second, true, false, Dismiss},
		"it was switched off soon afterwards":       {first.with(serves(5)), second, true, false, Outdone},
		"the other followed it before taking over":  {first, followed, true, false, Accept},
		"an abandoned survivor returns":             {returns.with(serves(900)), minority, true, false, Dismiss},
		"that survivor has been rebuilt":            {returns.with(serves(900)), minority.with(rebuilt), true, false, Outdone},
		"an unused side meets a node that renews":   {running, unused, true, false, Dismiss},
		"it meets a node that was off":              {returns, unused, true, false, Outdone},
		"a used side meets a node that only renews": {running, minority, true, false, Outdone},
		"a used copy meets the whole cluster":       {whole, minority, true, false, Dismiss},
		"a paused node believes in its old quorum":  {whole, second, true, false, Accept},
	} {
		if got := c.own.Meet(c.other, c.open, c.lost); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestMeet_P1_ExactlyOneSideJudges(t *testing.T) {
	r := rand.New(rand.NewPCG(67, 1))
	draw := func(id uint64) Side {
		return Side{
			Claims: true, ID: id, Unseen: true, Careful: r.IntN(2) == 0, Minority: r.IntN(2) == 0, Began: r.Int64N(3),
			Served: r.Int64N(4), Seconds: r.Int64N(3), Rebuilt: r.IntN(4) == 0, Running: r.IntN(2) == 0,
		}
	}
	for range 10_000 {
		a, b := draw(1), draw(2)
		here, there := a.Meet(b, true, r.IntN(2) == 0), b.Meet(a, true, r.IntN(2) == 0)
		if (here == Continue) == (there == Continue) || here == Accept || there == Accept {
			t.Fatalf("%+v and %+v: got %d and %d, want a winner from one of them", a, b, here, there)
		}
	}
}

func TestServedApart_P1(t *testing.T) {
	for name, c := range map[string]struct {
		side Side
		want int64
	}{
		"no claim":                      {Side{Served: 100}, 100},
		"no record":                     {Side{}, 1},
		"an unused recovery":            {Side{Claims: true, Careful: true, Began: 110, Served: 100}, 0},
		"a used recovery":               {Side{Claims: true, Careful: true, Began: 110, Served: 120}, 120},
		"open pools, and an early loss": {Side{Claims: true, Began: 110, Served: 100}, 110},
	} {
		if got := c.side.ServedApart(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
