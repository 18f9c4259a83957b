package main

import (
	"reflect"
	"testing"
)

func TestPlan_SameSeedSameSchedule(t *testing.T) {
	alone := func(kind int) bool { return kind == 3 }
	one, same, other := newPlan(67, 12, alone), newPlan(67, 12, alone), newPlan(68, 12, alone)
	differs := false
	for range 100 {
		v := one.next()
		if w := same.next(); !reflect.DeepEqual(v, w) {
			t.Fatalf("%+v and %+v under one seed", v, w)
		}
		differs = differs || !reflect.DeepEqual(v, other.next())
	}
	if !differs {
		t.Error("two seeds have one schedule")
	}
}

func TestPlan_EveryKindComes(t *testing.T) {
	p := newPlan(67, 12, func(kind int) bool { return kind == 3 })
	seen := map[int]int{}
	for drawn := 0; drawn < 24; {
		v := p.next()
		for _, b := range v.faults {
			seen[b.kind]++
			drawn++
			if b.kind == 3 && len(v.faults) > 1 {
				t.Errorf("kind 3 is to come alone, and came with %d others", len(v.faults)-1)
			}
		}
	}
	for kind := range 12 {
		if seen[kind] == 0 {
			t.Errorf("kind %d has not come among %v", kind, seen)
		}
	}
}
