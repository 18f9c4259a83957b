package listen

import (
	"context"
	"slices"
	"testing"
	"time"

	"port67/internal/beat"
	"port67/internal/bubble"
	"port67/server"
	"port67/server/outcome"
)

// fixedStandby returns its datagrams at the third sweep.
type fixedStandby struct {
	busy   bool
	sweeps int
	held   []server.Datagram
}

func (s *fixedStandby) Busy() bool { return s.busy }

func (s *fixedStandby) StandBy(in server.Datagram) bool {
	s.held = append(s.held, in)
	return true
}

func (s *fixedStandby) Sweep() ([]server.Datagram, bool) {
	if s.sweeps++; s.sweeps < 3 {
		return nil, true
	}
	return s.held, false
}

func TestPacer_PausesOnlyIfNoClientWaitsOrTheClusterIsBusy(t *testing.T) {
	others := slices.Repeat([]bool{true}, pauseAfter)
	for name, c := range map[string]struct {
		standby []bool
		apart   time.Duration
		busy    bool
		want    time.Duration
	}{
		"messages for others":    {others, time.Millisecond, false, readPause},
		"too few of them":        {others[1:], time.Millisecond, false, 0},
		"then one for this node": {append(others, false), time.Millisecond, false, 0},
		"far apart":              {others, readPause, true, 0},
		"a busy cluster":         {[]bool{false, false}, time.Millisecond, true, beat.Round},
	} {
		bubble.Test(t, func(t *testing.T) {
			var p pacer
			began := time.Now()
			for i, standby := range c.standby {
				p.note(began.Add(time.Duration(i)*c.apart), standby)
			}
			if got := p.pause(&fixedStandby{busy: c.busy}); got != c.want {
				t.Errorf("%s: pause of %v, want %v", name, got, c.want)
			}
			// Only the pause of a busy cluster is long enough to look like load.
			if got := p.paused(began.Add(time.Millisecond)); (c.want == beat.Round) != (got == beat.Round-time.Millisecond) {
				t.Errorf("%s: a datagram has waited %v for the end of the pause", name, got)
			}
		})
	}
}

func TestSweep_ServesPendingDatagramsBeforeTheListenerStops(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var served []byte
		l := &Listener{pending: make(chan struct{}, 1), gate: gate{runningMax: 1, activeMax: 1}, opt: Options{
			Standby: &fixedStandby{}, Serve: func(_ context.Context, in server.Datagram) outcome.Outcome {
				served = append(served, in.Payload[7])
				return outcome.Acknowledged
			},
		}}
		l.standBy(message(3, false, 1))
		l.standBy(message(3, false, 2))
		close(l.pending)
		l.sweep(t.Context())
		l.pool.dismiss()
		l.workers.Wait()
		if !slices.Equal(served, []byte{1, 2}) {
			t.Errorf("served %v, want [1 2]", served)
		}
	})
}
