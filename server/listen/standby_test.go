package listen

import (
	"context"
	"slices"
	"testing"
	"time"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/test/testenv"
)

// fixedStandby returns its datagrams at the third sweep.
type fixedStandby struct {
	sweeps int
	held   []server.Datagram
}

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

func TestPacer_PausesOnlyIfNoClientWaits(t *testing.T) {
	others := slices.Repeat([]bool{true}, pauseAfter)
	for name, c := range map[string]struct {
		standby []bool
		apart   time.Duration
		want    bool
	}{
		"messages for others":    {others, time.Millisecond, true},
		"too few of them":        {others[1:], time.Millisecond, false},
		"then one for this node": {append(others, false), time.Millisecond, false},
		"far apart":              {others, readPause, false},
	} {
		var p pacer
		began := time.Now()
		for i, standby := range c.standby {
			p.note(began.Add(time.Duration(i)*c.apart), standby)
		}
		if got := p.pauses(); got != c.want {
			t.Errorf("%s: pauses = %t, want %t", name, got, c.want)
		}
	}
}

func TestSweep_ServesPendingDatagramsBeforeTheListenerStops(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var served []byte
		l := &Listener{pending: make(chan struct{}, 1), gate: gate{runningMax: 1, activeMax: 1}, opt: Options{
			Standby: &fixedStandby{}, Serve: func(_ context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
				served = append(served, in.Payload[7])
				return outcome.Acknowledged, nil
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
