package zone

import "testing"

// A serial number increases with each change in its subnet, and is otherwise constant. After a restore from a
// backup it is above all numbers of the old cluster.
func TestSerials(t *testing.T) {
	var s Serials
	s.Changed(1)
	s.ChangedAll()
	if s != (Serials{}) || len(s.Append(nil)) > 0 {
		t.Errorf("clients have no names: got %+v, want none", s)
	}
	const wall = 1_800_000_000
	s.Begin(wall)
	backup := s
	one, two := s.Of(1), s.Of(2)
	s.Changed(1)
	if s.Of(1) <= one || s.Of(2) != two {
		t.Errorf("after a change in subnet 1: %d and %d, want above %d, and %d", s.Of(1), s.Of(2), one, two)
	}
	for range 10_000 {
		s.Changed(1, 1+serialsMax)
	}
	told := s.Of(1)
	s.ChangedAll()
	if s.Of(2) <= told {
		t.Errorf("after a change in all: %d, want above %d", s.Of(2), told)
	}
	backup.Begin(wall + 3600)
	if backup.Of(1) <= s.Of(1) {
		t.Errorf("restored an hour later: %d, want above %d", backup.Of(1), s.Of(1))
	}
	before := backup.Of(1)
	backup.Begin(wall - 86400)
	if backup.Of(1) <= before {
		t.Errorf("a clock was set back: %d, want above %d", backup.Of(1), before)
	}
}

func TestSubnets_SerialsEqualThoseOfEachSubnet(t *testing.T) {
	has := func(n int) bool { return n < 200 && n%7 < 2 }
	var s Subnets
	for n := range 300 {
		if has(n) {
			s.Add(n)
		}
	}
	for first := range 300 {
		var want SerialSet
		for last := first; last < 300; last++ {
			if has(last) {
				want = want.With(last)
			}
			if got := s.Serials(first, last); got != want {
				t.Fatalf("subnets %d to %d: got %b, want %b", first, last, got, want)
			}
		}
	}
}
