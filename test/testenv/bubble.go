package testenv

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// This file runs tests in virtual time, in a bubble of testing/synctest, without crashing the race
// detector.
//
// All timers of a bubble share one context of the race detector. If two threads fire such timers
// at the same moment, they corrupt the context, and the process ends with "ThreadSanitizer: CHECK failed" (Go
// issue 78156). With one processor, only one timer fires at a time. The race detector still finds data races,
// because it compares the order of memory accesses and not their times.

// Bubble is synctest.Test on one processor. The limit applies to the whole process, so t must not be
// parallel.
func Bubble(t *testing.T, f func(*testing.T)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, f)
}
