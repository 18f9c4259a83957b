package sim

import (
	"time"

	"port67/cluster/clustertime"
)

// ppmMax is the maximum rate error of a clock: half of the 1 % by which the clocks of clients and nodes may
// differ (safety.md §2).
const ppmMax = 5000

// clocks are the clocks of a node's machine.
type clocks struct {
	w *world
	// ppm is the rate error; positive is fast. All three clocks have the same error, because they share a
	// quartz.
	ppm int64
	// raw, boot and wall are the readings at the moment since.
	raw, boot, wall time.Duration
	since           time.Duration
	// still means that the whole machine is paused, so no clock advances.
	still bool
	// sleeps means that the machine is suspended, and slept is the time when it was suspended.
	sleeps bool
	slept  time.Duration
	// odd is the true time of the last irregularity of the clocks.
	odd time.Duration
}

// wallStart is the wall time at which worlds begin.
const wallStart = 490_000 * time.Hour

func newClocks(w *world) *clocks {
	c := &clocks{w: w, ppm: w.ppm(), wall: wallStart + w.between(-time.Minute, time.Minute)}
	c.reboot()
	return c
}

// Now implements clustertime.Clock.
func (c *clocks) Now() clustertime.Reading {
	passed := c.passed()
	return clustertime.Reading{Raw: c.raw + passed, Boot: c.boot + passed, Wall: c.wall + passed}
}

// CheapNow implements clustertime.Clock.
func (c *clocks) CheapNow() time.Time { return time.Unix(0, 0).Add(c.Now().Wall) }

// passed returns the time that the clocks have counted since they were set.
func (c *clocks) passed() time.Duration {
	if c.still {
		return 0
	}
	return scaled(c.w.now-c.since, c.ppm)
}

// settle adds the elapsed time to the stored readings.
func (c *clocks) settle() {
	passed := c.passed()
	c.raw, c.boot, c.wall, c.since = c.raw+passed, c.boot+passed, c.wall+passed, c.w.now
}

// reboot restarts the clocks from an arbitrary value.
func (c *clocks) reboot() {
	c.settle()
	c.raw, c.boot = c.w.between(0, time.Hour), c.w.between(time.Hour, 2*time.Hour)
}

// drift changes the rate error of the clocks.
func (c *clocks) drift() {
	c.settle()
	c.ppm = c.w.ppm()
}

// step moves the wall clock.
func (c *clocks) step(d time.Duration) {
	c.settle()
	c.wall += d
	c.odd = c.w.now
}

// stand stops or resumes all clocks.
func (c *clocks) stand(still bool) {
	c.settle()
	c.still, c.odd = still, c.w.now
}

// sleep suspends the machine until it wakes.
func (c *clocks) sleep() {
	c.stand(true)
	if !c.sleeps {
		c.sleeps, c.slept = true, c.w.now
	}
}

// wake resumes the clocks. Some of them have advanced while the machine slept.
func (c *clocks) wake() {
	c.stand(false)
	if c.sleeps {
		c.boot += c.w.now - c.slept
		c.wall += c.w.now - c.slept
		c.sleeps = false
	}
}

// wallTime returns the time for server.Clock.
func (c *clocks) wallTime() time.Time { return time.Unix(0, int64(c.Now().Wall)) }

// scaled returns the time that a clock with the rate error ppm counts during the true duration d.
func scaled(d time.Duration, ppm int64) time.Duration {
	return d + d/1_000_000*time.Duration(ppm) + d%1_000_000*time.Duration(ppm)/1_000_000
}
