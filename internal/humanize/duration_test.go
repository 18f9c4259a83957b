package humanize

import (
	"testing"
	"time"
)

func TestDurations(t *testing.T) {
	for seconds, want := range map[int64][5]string{
		0:      {"0s", "0s", "0 s", "0m", "0m"},
		90:     {"1m30s", "1m", "90 s", "2m", "2m"},
		3600:   {"1h", "1h", "60 min", "1h0m", "60m"},
		7200:   {"2h", "2h", "2 h", "2h0m", "2h"},
		7441:   {"2h4m1s", "2h4m", "2 h", "2h5m", "2h5m"},
		86400:  {"24h", "1d", "24 h", "24h0m", "24h"},
		181200: {"50h20m", "2d2h", "2 days", "50h20m", "51h"},
	} {
		d := time.Duration(seconds) * time.Second
		got := [5]string{
			Duration(d), DurationInTwoUnits(d), DurationInOneUnit(d), WaitInMinutes(seconds), WaitInMinutesOrHours(seconds),
		}
		if got != want {
			t.Errorf("%d s: got %q, want %q", seconds, got, want)
		}
	}
}

func TestDuration_DropsZeroParts(t *testing.T) {
	for d, want := range map[time.Duration]string{
		time.Hour: "1h", 90 * time.Minute: "1h30m", time.Minute: "1m", 61 * time.Second: "1m1s",
		5 * time.Second: "5s",
		0:               "0s", 10 * time.Hour: "10h", 20 * time.Minute: "20m", time.Hour + time.Second: "1h0m1s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("Duration(%v) = %q, want %q", d, got, want)
		}
	}
}
