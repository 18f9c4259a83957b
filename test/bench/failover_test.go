package main

import (
	"testing"
	"time"
)

func TestCheckFailover_JudgesTheMedian(t *testing.T) {
	for _, c := range []struct {
		subject      string
		milliseconds []time.Duration
		ok           bool
	}{
		{"three nodes" + inFailovers, []time.Duration{900, 40, 100}, true},
		{"three nodes" + inFailovers, []time.Duration{160, 40, 101}, false},
		{six + "three nodes" + inFailovers, []time.Duration{160, 170, 90}, false},
		{"three nodes" + besideFailovers, []time.Duration{900, 900, 900}, true},
	} {
		found := map[string][]figures{}
		for _, ms := range c.milliseconds {
			results := []failoverResult{{Pause: ms * time.Millisecond}}
			found[c.subject] = append(found[c.subject], figures{Failovers: results})
		}
		err := checkFailover(found)
		if (err == nil) != c.ok {
			t.Errorf("%s, %d ms: got %v, want ok = %t", c.subject, c.milliseconds, err, c.ok)
		}
	}
}

func TestCheckFailover_CountsEveryFailoverOfARound(t *testing.T) {
	const silent = 2
	for _, c := range []struct {
		milliseconds []time.Duration
		ok           bool
	}{
		{[]time.Duration{790, 600, 610}, true},
		{[]time.Duration{600, 790, 780}, false},
	} {
		var round figures
		for _, ms := range c.milliseconds {
			round.Failovers = append(round.Failovers, failoverResult{Fault: silent, Pause: ms * time.Millisecond})
		}
		err := checkFailover(map[string][]figures{"three nodes" + inFailovers: {round}})
		if (err == nil) != c.ok {
			t.Errorf("%d ms: got %v, want ok = %t", c.milliseconds, err, c.ok)
		}
	}
}

func TestLongestPause_CountsOnlyTheTimeOfTheFailover(t *testing.T) {
	for name, c := range map[string]struct {
		acked []time.Duration
		want  time.Duration
	}{
		"a failover":             {[]time.Duration{9, 10, 12, 13, 14, 15, 16, 17, 18}, 2},
		"it never ends":          {[]time.Duration{9, 10, 11}, 7},
		"an earlier pause":       {[]time.Duration{1, 9, 12, 15, 18}, 3},
		"a later retransmission": {[]time.Duration{9, 12, 15, 18, 40}, 3},
	} {
		got := longestPause(c.acked, 10, 18)
		if got != c.want {
			t.Errorf("%s: ACKs at %d, and a failover from 10 to 18: got %d, want %d", name, c.acked, got, c.want)
		}
	}
}
