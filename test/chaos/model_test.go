package main

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestContent_ReadsWhatItWrote(t *testing.T) {
	for _, c := range []content{{}, {mark: 17, reserved: 1<<reservable - 1}, {mark: 2, reserved: 5}} {
		if got, err := read(c.text()); err != nil || got != c {
			t.Errorf("%+v came back as %+v, %v", c, got, err)
		}
	}
	if _, err := read("subnets: []"); err == nil {
		t.Error("a configuration without a mark was read")
	}
}

// The model rejects forbidden histories of the API, and accepts permitted histories.
func TestPromise(t *testing.T) {
	first := revisionModel{1, content{mark: 1}}
	second := content{mark: 2, reserved: 1}
	applied := porcupine.Operation{
		Input: request{verb: apply, expected: 1, content: second}, Output: answer{revision: 2}, Call: 1, Return: 3,
	}
	read := func(w answer, from, to int64) porcupine.Operation {
		return porcupine.Operation{ClientId: 1, Input: request{verb: show}, Output: w, Call: from, Return: to}
	}
	change := func(w request, said answer) porcupine.Operation {
		return porcupine.Operation{ClientId: 2, Input: w, Output: said, Call: 4, Return: 5}
	}
	for _, c := range []struct {
		name string
		then porcupine.Operation
		want bool
	}{
		{"read beside the change: before it", read(answer{revision: 1, content: first.content}, 2, 4), true},
		{"read beside the change: after it", read(answer{revision: 2, content: second}, 2, 4), true},
		{"read after the change", read(answer{revision: 2, content: second}, 4, 5), true},
		{"stale read", read(answer{revision: 1, content: first.content}, 4, 5), false},
		{"half a change", read(answer{revision: 2, content: content{mark: 2}}, 4, 5), false},
		{"a change that the cluster lost", change(request{verb: apply, content: second}, answer{revision: 2}), false},
		{"an older revision expected", change(request{verb: apply, expected: 1}, answer{moved: true}), true},
		{"the present revision refused", change(request{verb: apply, expected: 2}, answer{moved: true}), false},
		{"back to what was", change(request{verb: restore, content: first.content}, answer{revision: 3}), true},
		{"back to what is", change(request{verb: restore, content: second}, answer{revision: 2, same: true}), true},
		{"back, and nothing done", change(request{verb: restore}, answer{revision: 2, same: true}), false},
		{"reserved twice", change(request{verb: reserve}, answer{revision: 3}), false},
		{"reserved already", change(request{verb: reserve}, answer{no: true}), true},
		{"another reserved", change(request{verb: reserve, which: 1}, answer{revision: 3}), true},
		{"given up", change(request{verb: unbook}, answer{revision: 3}), true},
		{"given up and not known", change(request{verb: unbook}, answer{no: true}), false},
	} {
		if got := porcupine.CheckOperations(promise(first), []porcupine.Operation{applied, c.then}); got != c.want {
			t.Errorf("%s: passes: %v, want %v", c.name, got, c.want)
		}
	}
}
