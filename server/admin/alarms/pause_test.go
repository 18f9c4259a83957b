package alarms

import (
	"testing"
	"time"

	"port67/test/testenv"
)

func TestPauseWatch(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var w pauseWatch
		looked := time.Now()
		for i, step := range []struct {
			seconds  time.Duration
			settling bool
		}{{1, false}, {2, false}, {6, true}, {2, true}, {2, true}, {1, false}, {6, true}, {6, false}} {
			w.expect(time.Second)
			<-time.After(step.seconds * time.Second)
			if got := w.settling(looked); got != step.settling {
				t.Errorf("step %d: got %t, want %t", i, got, step.settling)
			}
			if !step.settling {
				looked = time.Now()
			}
		}
	})
}
