package humanize

import (
	"fmt"
	"strings"
	"time"
)

const day = 24 * time.Hour

// Duration returns the exact duration without the zero parts at its end: 1h, not 1h0m0s.
func Duration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// DurationInTwoUnits returns a duration for a table, rounded down to at most two units: 3d4h, 5h20m, 12m.
func DurationInTwoUnits(d time.Duration) string {
	if d < day {
		return Duration(d.Truncate(time.Minute))
	}
	text := fmt.Sprintf("%dd", d/day)
	if hours := d % day / time.Hour; hours > 0 {
		text += fmt.Sprintf("%dh", hours)
	}
	return text
}

// DurationInOneUnit returns a duration for a sentence, rounded down to one unit: 90 s, 12 min, 3 days.
func DurationInOneUnit(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", max(0, d/time.Second))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/day)
}

// WaitInMinutes returns a wait in seconds, rounded up to minutes: 59m, 1h0m, 50h20m.
func WaitInMinutes(seconds int64) string {
	minutes := (seconds + 59) / 60
	if minutes < 60 {
		return fmt.Sprintf("%dm", minutes)
	}
	return fmt.Sprintf("%dh%dm", minutes/60, minutes%60)
}

// WaitInMinutesOrHours is like WaitInMinutes, but shorter. It rounds up to hours from two days on: 90m, 2h,
// 2h5m, 51h.
func WaitInMinutesOrHours(seconds int64) string {
	switch minutes := (seconds + 59) / 60; {
	case minutes < 120:
		return fmt.Sprintf("%dm", minutes)
	case minutes%60 == 0 || minutes >= 48*60:
		return fmt.Sprintf("%dh", (minutes+59)/60)
	}
	return WaitInMinutes(seconds)
}
