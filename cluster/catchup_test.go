package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"port67/cluster/clustertime"
)

// pausedClock is the clock of a machine that a test pauses without waiting.
type pausedClock struct{ pause atomic.Int64 }

func (c *pausedClock) CheapNow() time.Time { return time.Now().Add(time.Duration(c.pause.Load())) }

func (c *pausedClock) Now() clustertime.Reading {
	now, pause := MachineClock{}.Now(), time.Duration(c.pause.Load())
	return clustertime.Reading{Raw: now.Raw + pause, Boot: now.Boot + pause, Wall: now.Wall + pause}
}

// A node that returns must not act on its state while it lacks even one entry, which may have moved its service
// address. The node's disk holds the entry back until the leader has answered several reports.
func TestInTouch_NotBeforeTheMissedEntriesAreApplied(t *testing.T) {
	t.Parallel()
	for _, absence := range []string{"restart", "pause"} {
		t.Run(absence, func(t *testing.T) {
			t.Parallel()
			leader, others := leaderOf(t, three(t))
			late, disk, clock := others[0], &brokenDisk{}, &pausedClock{}
			late.options = Options{Timing: quick(), DiskFault: disk.write, Clock: clock}
			late.options.Timing.DiskSlow, late.options.Timing.DiskHung = time.Hour, time.Hour
			late.options.Timing.ElectionTimeout = patience // It must not lead.
			late.restart()
			eventually(t, "the node is in touch", late.InTouch)

			gate := make(chan struct{})
			release := sync.OnceFunc(func() { close(gate) })
			defer release()
			if absence == "restart" {
				_ = late.kill()
				leader.mustPropose(bind(1))
				late.opened = func() { disk.hung.Store(&gate) }
				late.relisten()
				late.start()
			} else {
				disk.hung.Store(&gate)
				leader.mustPropose(bind(1))
				clock.pause.Store(int64(5 * time.Second))
			}
			for range 2 {
				eventually(t, "the leader answers a report", func() bool {
					late.reporter.reportOnce(patient(t))
					return late.fence.IsOpen() && late.clusterClock.InTouch()
				})
			}
			if late.InTouch() {
				t.Errorf("in touch at index %d, want index %d first", late.replica.position().index,
					leader.replica.position().index)
			}
			release()
			eventually(t, "the node is in touch again", late.InTouch)
		})
	}
}
