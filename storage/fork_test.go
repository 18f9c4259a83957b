package storage

import (
	"bytes"
	"math/rand"
	"reflect"
	"testing"

	"port67/storage/lease"
)

func TestFork_DecidesLikeARestoredState(t *testing.T) {
	for seed := range int64(20) {
		r, w := rand.New(rand.NewSource(seed)), newWorld(t, office())
		next := func(w *world) Entry {
			w.n++
			return Entry{At: w.s.clock + lease.Instant(r.Intn(500)), Commands: []Command{randomCommand(r, w)}}
		}
		for range 60 {
			e := next(w)
			w.s.Apply(w.n, e)
		}
		before, restored := w.snapshot(), w.restored()
		fork, err := w.s.Freeze().Fork()
		if err != nil {
			t.Fatal(err)
		}
		for range 60 {
			e := next(restored)
			if got, want := fork.Apply(restored.n, e), restored.s.Apply(restored.n, e); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d: %+v: got %+v, want %+v", seed, e, got, want)
			}
		}
		if errs := Check(w.s); len(errs) > 0 || !bytes.Equal(before, w.snapshot()) {
			t.Fatalf("seed %d: the fork has changed the original: %v", seed, errs)
		}
	}
}
