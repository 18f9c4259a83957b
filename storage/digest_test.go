package storage

import (
	"reflect"
	"testing"
)

// Check finds a missed change only in the caches that it resets.
func TestDigestCaches_AreComplete(t *testing.T) {
	want := 0
	for field := range reflect.TypeFor[State]().Fields() {
		if field.Type == reflect.TypeFor[cache]() {
			want++
		}
	}
	distinct := map[*cache]bool{}
	for _, c := range new(State).digestCaches() {
		distinct[c] = true
	}
	if len(distinct) != want {
		t.Errorf("Check resets %d caches, and the state has %d", len(distinct), want)
	}
}
