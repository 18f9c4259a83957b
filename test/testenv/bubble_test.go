package testenv

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// With synctest.Test instead of Bubble, these timers crash the race detector in about every second run.
func TestTest_TimersFireOnOneProcessor(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Bubble(t, func(t *testing.T) {
		if n := runtime.GOMAXPROCS(0); n != 1 {
			t.Errorf("%d processors in the bubble, want 1", n)
		}
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				for range 5000 {
					<-time.After(0)
				}
			})
		}
		all.Wait()
	})
	if after := runtime.GOMAXPROCS(0); after != before {
		t.Errorf("%d processors after the test, want %d", after, before)
	}
}
