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
		{"three nodes", []time.Duration{1900, 700, 1500}, true},
		{"three nodes", []time.Duration{1600, 700, 1501}, false},
		{six + "three nodes", []time.Duration{1600, 1700, 1400}, false},
		{keaPair, []time.Duration{0, 0, 0}, true},
	} {
		found := map[string][]figures{}
		for _, ms := range c.milliseconds {
			found[c.subject] = append(found[c.subject], figures{Failover: ms * time.Millisecond})
		}
		err := checkFailover(found)
		if (err == nil) != c.ok {
			t.Errorf("%s, %d ms: got %v, want ok = %t", c.subject, c.milliseconds, err, c.ok)
		}
	}
}

func TestLongestPause_CountsAFailoverThatNeverEnds(t *testing.T) {
	for _, c := range []struct {
		acked []time.Duration
		want  time.Duration
	}{
		{[]time.Duration{1, 2, 3, 5, 6, 7, 9}, 2},
		{[]time.Duration{1, 2, 3}, 5},
	} {
		got := longestPause(c.acked, 8)
		if got != c.want {
			t.Errorf("ACKs at %d, and load until 8: got %d, want %d", c.acked, got, c.want)
		}
	}
}
