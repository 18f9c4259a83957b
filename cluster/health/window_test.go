package health

import (
	"testing"
	"time"
)

func TestWindow_CoversTenMinutes(t *testing.T) {
	var w Window
	want := map[int]uint64{0: 0, 300: 300, 600: 600, 900: 600, 1200: 300, 1500: 0}
	for second := range 1501 { // The counter grows by one per second for a quarter of an hour.
		got := w.Increase(uint64(min(second, 900)), time.Unix(int64(second), 0))
		if expected, ok := want[second]; ok && got != expected {
			t.Errorf("after %d s: %d, want %d", second, got, expected)
		}
	}
}
