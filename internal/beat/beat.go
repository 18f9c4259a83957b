// Package beat aligns periodic work. Waking an idle process costs more than most of its periodic tasks, so
// tasks whose intervals are multiples of each other should run at the same moments.
//
// This package is a shell.
package beat

import "time"

// Until returns the time until the next multiple of interval on the wall clock. The result is positive and
// at most interval, so a step of the wall clock changes only the phase.
func Until(interval time.Duration) time.Duration { return until(interval, 0) }

func until(interval, offset time.Duration) time.Duration {
	now := time.Now().Add(-offset)
	return interval - now.Sub(now.Truncate(interval))
}

// Round is the interval at which the nodes of a busy cluster work. A node that wakes up for each message
// spends more time on the wake-ups and on refilling the processor's caches than on its clients.
const Round = 50 * time.Millisecond

// Step is the time from the start of a Round to one kind of work. Nodes whose clocks differ have the same
// throughput, but their clients wait up to one Round longer.
type Step time.Duration

// The steps of a Round.
const (
	Read    = Step(0)                     // all nodes read their sockets and decide
	Forward = Step(12 * time.Millisecond) // followers forward their commands, and all nodes send notices
	Commit  = Step(16 * time.Millisecond) // the leader starts one entry with the commands of all nodes
)

// Until returns the time until the next occurrence of s.
func (s Step) Until() time.Duration { return until(Round, time.Duration(s)) }

// After returns a channel that receives at the next multiple of interval.
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }
