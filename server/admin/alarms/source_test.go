package alarms

import "testing"

// The log stores this trouble, so nodes must recognise the words of every release.
func TestUnfinished_KeepsItsWords(t *testing.T) {
	const stored = "node n2 has begun a table of 1024 KiB, and has not finished it"
	if got := Unfinished("n2", 1<<20); got != stored || !IsUnfinished(stored) {
		t.Errorf("got %q and %t, want %q and true", got, IsUnfinished(stored), stored)
	}
}
