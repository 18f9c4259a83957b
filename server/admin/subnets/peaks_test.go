package subnets

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestPeaks_LastAWeekAndSurviveARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peaks.json")
	start := func() *Peaks {
		p := &Peaks{Path: path, Log: slog.New(slog.DiscardHandler)}
		p.Load()
		return p
	}
	subnet := netip.MustParsePrefix("10.67.0.0/16")
	monday := time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
	before := start()
	before.record(subnet, 90, monday)
	before.record(subnet, 10, monday.Add(time.Minute))
	before.record(subnet, 40, monday.Add(3*day))
	before.save(monday.Add(3*day), true)

	after := start()
	for _, c := range []struct {
		age        time.Duration
		used, want uint64
		at         time.Time
	}{
		{age: 4 * day, used: 5, want: 90, at: monday},
		{age: 4 * day, used: 95, want: 95, at: monday.Add(4 * day)},
		{age: 8 * day, used: 5, want: 40, at: monday.Add(3 * day)},
		{age: 11 * day, used: 5, want: 5, at: monday.Add(11 * day)},
	} {
		got := after.peak(subnet, c.used, monday.Add(c.age))
		if got.GetUsed() != c.want || !got.GetTime().AsTime().Equal(c.at) {
			t.Errorf("after %v with %d in use: got %v, want %d at %v", c.age, c.used, got, c.want, c.at)
		}
	}

	if err := os.WriteFile(path, []byte(`{"10.67.0.0/16": {"days": [{"used": 9`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := start().peak(subnet, 5, monday); got.GetUsed() != 5 {
		t.Errorf("with a damaged file: got %v, want the present usage", got)
	}
}
