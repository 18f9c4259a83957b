package server

import (
	"fmt"
	"testing"
	"time"

	"port67/server/dhcp/outcome"
)

type quorum struct {
	Timekeeper
	has bool
}

func (q *quorum) InTouch() bool { return q.has }

func endOf(client uint64, o outcome.Outcome, heard time.Time) *record {
	r := record{in: Datagram{Heard: heard}, outcome: o}
	r.exchange.Client = client
	return &r
}

func TestServedElsewhere_P1(t *testing.T) {
	type message struct {
		after   time.Duration
		accepts bool
		ends    outcome.Outcome
	}
	seeks, accepts := message{0, false, outcome.OutOfTouch}, message{0, true, outcome.NoQuorum}
	for name, c := range map[string]struct {
		messages []message
		want     bool
	}{
		"a client accepts an offer":            {[]message{seeks, accepts}, true},
		"two relay agents copy its request":    {[]message{seeks, accepts, accepts}, true},
		"it restarts later":                    {[]message{seeks, accepts, {time.Minute, false, outcome.OutOfTouch}}, true},
		"it only asks":                         {[]message{seeks, seeks}, false},
		"it accepts a second offer":            {[]message{seeks, accepts, {5 * time.Second, false, outcome.OutOfTouch}, accepts}, true},
		"it gets no ACK":                       {[]message{seeks, accepts, {4 * time.Second, true, outcome.NoQuorum}}, false},
		"its offer is from before the failure": {[]message{accepts}, false},
		"it prefers a foreign server":          {[]message{seeks, {0, true, outcome.OtherServer}}, false},
		"an earlier request ends later":        {[]message{seeks, {-time.Second, false, outcome.NoQuorum}, {2 * time.Second, true, outcome.NoQuorum}}, true},
		"an earlier acceptance ends later":     {[]message{seeks, {-2 * time.Second, true, outcome.NoQuorum}, {2 * time.Second, true, outcome.NoQuorum}}, true},
		"it has a booking":                     {[]message{seeks, {4 * time.Second, false, outcome.Offered}, accepts}, false},
	} {
		q, at := &quorum{}, time.Unix(1e9, 0)
		s := New(Options{Timekeeper: q})
		for _, m := range c.messages {
			at = at.Add(m.after)
			s.noteServedElsewhere(endOf(67, m.ends, at), "floor", m.accepts)
		}
		if got := s.ServedElsewhere(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		q.has = true
		if s.noteServedElsewhere(endOf(68, outcome.Offered, at), "floor", false); s.ServedElsewhere() {
			t.Errorf("%s: the sign outlasts the return of the quorum", name)
		}
	}
}

// A REQUEST ends after seconds, because its proposal waits for a leader. The clients that are turned away
// meanwhile must not displace it.
func TestServedElsewhere_OnEveryLinkOfALargeSite(t *testing.T) {
	const links, bootsPerSecond, waitingBoots = 4000, 500, 1250
	s := New(Options{Timekeeper: &quorum{}})
	began := time.Unix(1e9, 0)
	heard := func(boot int) time.Time { return began.Add(time.Duration(boot) * time.Second / bootsPerSecond) }
	for boot := range links + waitingBoots {
		s.noteServedElsewhere(endOf(uint64(boot), outcome.OutOfTouch, heard(boot)), fmt.Sprint(boot), false)
		if ended := boot - waitingBoots; ended >= 0 {
			s.noteServedElsewhere(endOf(uint64(ended), outcome.NoQuorum, heard(ended)), fmt.Sprint(ended), true)
		}
	}
	for link := range links {
		if !s.elsewhere.serves(fmt.Sprint(link), began.Add(time.Minute)) {
			t.Fatalf("link %d has no sign", link)
		}
	}
}
