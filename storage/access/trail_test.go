package access

import (
	"slices"
	"testing"
)

// trailOf returns a trail of n records.
func trailOf(n int) Trail {
	var t Trail
	for i := range n {
		t.Add(Record{
			Origin:  Origin{Author: "ada", Role: Editor, Method: "ConfigService/ApplyConfig", Subject: "config\nx", Wall: int64(i)},
			Outcome: "granted", Revision: uint64(i),
		})
	}
	return t
}

// Any change to a record, or to the order of records, is detected.
func TestVerify_NoticesWhatWasAltered(t *testing.T) {
	trail := trailOf(9)
	if n := Verify(trail.Records()); n != 0 {
		t.Fatalf("record %d does not follow, although nothing was altered", n)
	}
	for name, c := range map[string]struct {
		alter func([]Record) []Record
		want  uint64
	}{
		"author":  {func(r []Record) []Record { r[3].Author = "bert"; return r }, 4},
		"role":    {func(r []Record) []Record { r[3].Role++; return r }, 4},
		"source":  {func(r []Record) []Record { r[3].Source = "10.67.0.9"; return r }, 4},
		"method":  {func(r []Record) []Record { r[3].Method = ""; return r }, 4},
		"subject": {func(r []Record) []Record { r[3].Subject += "."; return r }, 4},
		"outcome": {func(r []Record) []Record { r[3].Outcome = "refused"; return r }, 4},
		"numbers": {func(r []Record) []Record { r[3].Revision++; return r }, 4},
		"clock":   {func(r []Record) []Record { r[3].At++; return r }, 4},
		"wall":    {func(r []Record) []Record { r[3].Wall++; return r }, 4},
		"altered with its hash": {func(r []Record) []Record {
			r[3].Author = "bert"
			r[3].Hash = r[3].Sum()
			return r
		}, 5},
		"left out": {func(r []Record) []Record { return slices.Delete(r, 3, 4) }, 5},
		"swapped":  {func(r []Record) []Record { r[3], r[4] = r[4], r[3]; return r }, 5},
		"twice":    {func(r []Record) []Record { return slices.Insert(r, 3, r[2]) }, 3},
	} {
		if got := Verify(c.alter(slices.Clone(trail.Records()))); got != c.want {
			t.Errorf("%s: noticed at %d, want %d", name, got, c.want)
		}
	}
}

// The oldest records are dropped, and the chain continues.
func TestTrail_KeepsTheNewest(t *testing.T) {
	trail := trailOf(trailMax)
	before := trail
	for range 3 {
		trail.Add(Record{Outcome: "granted"})
	}
	r := trail.Records()
	if len(r) != trailMax || r[0].Number != 4 || trail.Last().Number != trailMax+3 || Verify(r) != 0 {
		t.Errorf("%d records from %d to %d, broken at %d", len(r), r[0].Number, trail.Last().Number, Verify(r))
	}
	if before.Last().Number != trailMax || before.Records()[0].Number != 1 {
		t.Error("a copy from before has changed")
	}
	again := NewTrail(slices.Clone(r))
	if again.Last() != trail.Last() {
		t.Error("made anew, the last record is another one")
	}
}
