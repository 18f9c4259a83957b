package backup

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestPrune_DoesNotCountExtraBackups(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for day := range 5 {
		m := Manifest{Cluster: "c1", Node: "n1", Created: time.Date(2026, 3, 1+day, 0, 0, 0, 0, time.UTC)}
		name := m.Name()
		if day%2 == 1 {
			name = m.ExtraName()
		}
		paths = append(paths, filepath.Join(dir, name))
		if err := os.WriteFile(paths[day], nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := Prune(paths[4], "c1", 2); err != nil {
		t.Fatal(err)
	}
	if left, err := list(dir, "c1", ""); err != nil || !slices.Equal(left, paths[2:]) {
		t.Errorf("left are %v, %v; want %v", left, err, paths[2:])
	}
}

func TestPruneExtras(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for minute := range extrasMax + 2 {
		m := Manifest{Cluster: "c1", Node: "n1", Created: time.Date(2026, 3, 1, 0, minute, 0, 0, time.UTC)}
		name := m.ExtraName()
		if minute == 0 {
			name = m.Name()
		}
		paths = append(paths, filepath.Join(dir, name))
		if err := os.WriteFile(paths[minute], nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := PruneExtras(dir, "c1"); err != nil {
		t.Fatal(err)
	}
	want := slices.Delete(paths, 1, 2)
	if left, err := list(dir, "c1", ""); err != nil || !slices.Equal(left, want) {
		t.Errorf("left are %v, %v; want %v", left, err, want)
	}
}
