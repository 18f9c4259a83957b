package arbitration

import (
	"testing"
	"time"
)

func TestVerdictOf(t *testing.T) {
	for stored, want := range map[string]Verdict{
		"5eed-a-1": Won,
		"5eed-a-2": Lost,
		"5eed-a":   Lost,
		"5eed":     Unknown,
		"":         Unknown,
		"01d-a-1":  Unknown,
		"01d-a-2":  Unknown,
	} {
		if got := VerdictOf("a-1", ticket, stored); got != want {
			t.Errorf("%q: got the verdict %d, want %d", stored, got, want)
		}
	}
}

func TestLog_Add(t *testing.T) {
	start := Log{Ticket: ticket}
	for name, test := range map[string]struct{ got, want Log }{
		"a committed ticket":     {start.Add("next", true), Log{Ticket: "next"}},
		"a stored ticket":        {start.Add("next", false), Log{Ticket: "next", Open: true}},
		"a committed withdrawal": {start.Add("", true), Log{}},
		"a stored withdrawal":    {start.Add("", false), Log{Ticket: ticket, Open: true}},
		"a ticket after a pause": {start.Add("", true).Add("next", false), Log{Ticket: "next", Open: true}},
		"two entries, both open": {start.Add("next", false).Add("", false), Log{Ticket: "next", Open: true}},
	} {
		if test.got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, test.got, test.want)
		}
	}
}

func TestAttempt_Holds(t *testing.T) {
	a := Attempt{Ticket: ticket, Deadline: time.Minute}
	for name, test := range map[string]struct {
		now           time.Duration
		log           Log
		leaving, want bool
	}{
		"in time":        {now: time.Minute, log: Log{Ticket: ticket}, want: true},
		"too late":       {now: time.Minute + 1, log: Log{Ticket: ticket}},
		"leaving":        {log: Log{Ticket: ticket}, leaving: true},
		"a newer ticket": {log: Log{Ticket: "next"}},
		"no ticket":      {},
		"an open entry":  {log: Log{Ticket: ticket, Open: true}},
	} {
		if got := a.Holds(test.now, time.Second, test.log, test.leaving); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

func TestAttempt_YieldsToALeaderThatStillCalls(t *testing.T) {
	a := Attempt{Ticket: ticket, Deadline: time.Minute}
	if a.Holds(0, time.Second-1, Log{Ticket: ticket}, false) {
		t.Error("the attempt holds, want that it does not")
	}
}

func TestByHand(t *testing.T) {
	known, open := Log{Ticket: ticket}, Log{Ticket: ticket, Open: true}
	for name, test := range map[string]struct {
		log              Log
		verdict          Verdict
		leaderless, wait time.Duration
		doubt, lasting   bool
	}{
		"no ticket":          {},
		"won":                {log: known, verdict: Won},
		"won an open ticket": {log: open, verdict: Won, wait: 75 * time.Second, doubt: true},
		"lost":               {log: known, verdict: Lost, doubt: true, lasting: true},
		"silent":             {log: known, leaderless: 5 * time.Second, wait: 70 * time.Second, doubt: true},
		"silent for long":    {log: known, leaderless: time.Hour, doubt: true},
	} {
		got := ByHand(test.log, test.verdict, test.leaderless, "n2")
		if got.Wait != test.wait || (got.Doubt != "") != test.doubt || got.Lasting != test.lasting {
			t.Errorf("%s: got %+v, want %+v", name, got, test)
		}
	}
}

func TestTerms_Covers(t *testing.T) {
	doubt := Terms{Doubt: "silent"}
	for name, test := range map[string]struct {
		first, later Terms
		want         bool
	}{
		"no terms":       {want: true},
		"the same doubt": {doubt, doubt, true},
		"less doubt":     {doubt, Terms{}, true},
		"a new doubt":    {Terms{}, doubt, false},
		"a new wait":     {doubt, Terms{Doubt: "silent", Wait: time.Second}, false},
	} {
		if got := test.first.Covers(test.later); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
