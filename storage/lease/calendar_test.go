package lease

import (
	"testing"
)

func TestWall_ThePastKeepsItsDates(t *testing.T) {
	var c *Calendar
	c = c.Note(100, 5000)
	if c.Note(150, 5052) != c || c.Note(150, 0) != c {
		t.Error("rounding or an unknown time has begun a period")
	}
	c = c.Note(200, 9000) // an outage
	c = c.Skip(300, 700)
	c = c.Note(800, 7) // a leader whose clock was reset
	c = c.Note(900, 9300)
	check := func() {
		t.Helper()
		for i, want := range map[Instant]int64{50: 4950, 199: 5099, 200: 9000, 500: 9100, 799: 9199, 901: 9301} {
			if got := c.Wall(i); got != want {
				t.Errorf("instant %d has the time %d, want %d", i, got, want)
			}
		}
	}
	check()
	const end = 1000 * (periodsMax + 200)
	for i := Instant(1000); i < end; i += 1000 { // years of drift
		c = c.Note(i, c.Wall(i)+3)
	}
	check()
	if len(c.periods) != periodsMax {
		t.Errorf("%d periods, want %d", len(c.periods), periodsMax)
	}
}
