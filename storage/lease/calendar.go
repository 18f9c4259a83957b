package lease

import (
	"encoding/binary"
	"slices"
	"sort"
)

// This file gives dates to past instants of cluster time, which stands still during an outage and
// jumps with advance-time (design/time.md#dates). No decision about an address may use it. All wall times are
// seconds since 1970.

const (
	// rounding is the number of seconds by which two readings of the clocks differ without a cause.
	rounding = 2
	// periodsMax is the maximum number of periods.
	periodsMax = 1024
)

// period is a part of cluster time that has passed like wall time, unless it was skipped.
type period struct {
	from    Instant
	wall    int64 // the wall time of from
	skipped bool  // all instants of the period have that wall time
}

func (p period) wallOf(i Instant) int64 {
	if p.skipped && i > p.from {
		return p.wall
	}
	return p.wall + int64(i-p.from)
}

// Calendar holds at least one period. It never changes. A nil Calendar knows no dates.
type Calendar struct {
	periods []period // ascending; the first period also covers all earlier instants
}

func (c *Calendar) periodOf(i Instant) period {
	later := sort.Search(len(c.periods), func(n int) bool { return c.periods[n].from > i })
	return c.periods[max(0, later-1)]
}

// Wall returns the wall time of an instant. c must not be nil.
func (c *Calendar) Wall(i Instant) int64 { return c.periodOf(i).wallOf(i) }

// Began returns the instant of the first date, or Never if c is nil.
func (c *Calendar) Began() Instant {
	if c == nil {
		return Never
	}
	return c.periods[0].from
}

// SteadySince returns the instant since which cluster time has passed like wall time, or 0 if it always has.
func (c *Calendar) SteadySince() Instant {
	if c == nil || len(c.periods) == 1 {
		return 0
	}
	return c.periods[len(c.periods)-1].from
}

// Paused returns the seconds for which cluster time stood still between two instants, minus the seconds that
// it skipped.
func (c *Calendar) Paused(from, to Instant) int64 {
	if c == nil || from >= c.SteadySince() || to == Never {
		return 0
	}
	return c.Wall(to) - c.Wall(from) - int64(to-from)
}

// SeenFrom returns the instant whose distance from now is the age of instant i in wall time. wall is the wall
// time of now. An unset instant stays 0.
func (c *Calendar) SeenFrom(i, now Instant, wall int64) Instant {
	if i == 0 || c.Paused(i, now) == 0 {
		return i
	}
	return now - Instant(max(0, wall-c.Wall(i)))
}

// Behind returns the seconds by which c is behind a clock that shows wall at instant now. It returns 0 if
// they agree, or if one of them is unknown.
func (c *Calendar) Behind(now Instant, wall int64) int64 {
	if c == nil || wall <= 0 || abs(wall-c.Wall(now)) <= rounding {
		return 0
	}
	return wall - c.Wall(now)
}

// Lacks reports whether Note would change c.
func (c *Calendar) Lacks(now Instant, wall int64) bool {
	return c == nil && wall > 0 || c.Behind(now, wall) != 0
}

// Note returns a calendar in which instant now has the time wall. Earlier instants keep their dates.
func (c *Calendar) Note(now Instant, wall int64) *Calendar {
	if !c.Lacks(now, wall) {
		return c
	}
	return c.with(period{from: now, wall: wall})
}

// Skip returns a calendar in which no wall time passes between two instants.
func (c *Calendar) Skip(from, to Instant) *Calendar {
	if c == nil {
		return nil
	}
	wall := c.Wall(from)
	return c.with(period{from: from, wall: wall, skipped: true}).with(period{from: to, wall: wall})
}

// with returns a copy of c that ends with p. If c is full, the copy lacks the period that matters least.
func (c *Calendar) with(p period) *Calendar {
	var all []period
	if c != nil {
		all = slices.Clone(c.periods)
	}
	all = append(all, p)
	if len(all) <= periodsMax {
		return &Calendar{all}
	}
	loss := func(n int) int64 { // The error at the end of period n, if its predecessor replaces it.
		return abs(all[n].wallOf(all[n+1].from) - all[n-1].wallOf(all[n+1].from))
	}
	least := 1
	for n := 2; n < len(all)-1; n++ {
		if loss(n) < loss(least) {
			least = n
		}
	}
	return &Calendar{slices.Delete(all, least, least+1)}
}

func abs(n int64) int64 { return max(n, -n) }

// Append appends the encoding of c to b. It appends nothing if c is nil.
func (c *Calendar) Append(b []byte) []byte {
	if c == nil {
		return b
	}
	b = binary.AppendVarint(b, int64(len(c.periods)))
	for _, p := range c.periods {
		var skipped int64
		if p.skipped {
			skipped = 1
		}
		b = binary.AppendVarint(b, int64(p.from))
		b = binary.AppendVarint(b, p.wall)
		b = binary.AppendVarint(b, skipped)
	}
	return b
}

// ParseCalendar reads what Append wrote. next returns the next number.
func ParseCalendar(next func() int64) *Calendar {
	var all []period
	for range min(next(), periodsMax) {
		all = append(all, period{from: Instant(next()), wall: next(), skipped: next() != 0})
	}
	if all == nil {
		return nil
	}
	return &Calendar{all}
}
