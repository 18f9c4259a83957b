package main

import (
	"regexp"
	"slices"
	"time"
)

const (
	// stallMin is the shortest duration of an exchange that indicates a stalled node. A node waits at most
	// half as long for its turn.
	stallMin = time.Second
	// stallMargin extends a stall to the time before and after the slow exchange.
	stallMargin = 2 * time.Second
)

// slowExchange matches the log line of an exchange that took a second or more, with its end and its duration.
var slowExchange = regexp.MustCompile(`(?m)^time=(\S+) \S+ msg=exchange .* took=([0-9m.]*[0-9]s) `)

// stalls returns the times, counted from start, in which a node's log shows that the node was stalled.
func stalls(log string, start time.Time) (spans []span) {
	for _, m := range slowExchange.FindAllStringSubmatch(log, -1) {
		end, badEnd := time.Parse(time.RFC3339, m[1])
		took, badTook := time.ParseDuration(m[2])
		if badEnd == nil && badTook == nil && took >= stallMin {
			spans = append(spans, span{end.Sub(start) - took - stallMargin, end.Sub(start) + stallMargin})
		}
	}
	return spans
}

// wasStalled reports whether a node was stalled at one of the moments of the load's time; 0 is not a moment.
// A busy machine stalls nodes as the scheduled faults do: they fall behind, and ignore a DECLINE that has
// waited.
func (s *experiment) wasStalled(moments ...time.Duration) bool {
	for _, m := range s.members {
		for _, stall := range stalls(m.Log(), s.load.Checker().Start) {
			within := func(at time.Duration) bool { return at > 0 && stall.from <= at && at < stall.to }
			if slices.ContainsFunc(moments, within) {
				return true
			}
		}
	}
	return false
}
