package main

import (
	"go/format"
	"path/filepath"
	"testing"
)

// TestMutants_CanBePlanted keeps the list up to date: the code that a mutant changes must occur exactly once,
// and the result must parse.
func TestMutants_CanBePlanted(t *testing.T) {
	mutants, err := parse(list)
	if err != nil {
		t.Fatal(err)
	}
	if len(mutants) < 30 {
		t.Errorf("%d mutants, want 30 and more", len(mutants))
	}
	seen := map[string]bool{}
	for _, m := range mutants {
		if seen[m.name] || m.wrong == "" {
			t.Errorf("%s: stands twice in the list, or says not what is wrong", m.name)
		}
		seen[m.name] = true
	}
	files, err := plant(filepath.Join("..", "..", ".."), mutants)
	if err != nil {
		t.Error(err)
	}
	for path, text := range files {
		if _, err := format.Source([]byte(text)); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}
