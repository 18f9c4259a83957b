package diskspace

import "testing"

func TestScarce_G4_OptionalFilesStopBeforeNewLeases(t *testing.T) {
	needed := Needed(192<<20, 81<<20) // a million leases
	for total := uint64(100 << 20); total < 4<<40; total += total / 2 {
		free := total
		for !Scarce(free, total) {
			free -= free / 100
		}
		if Exhausted(free-free/10, total, needed) {
			t.Errorf("disk of %d MiB: optional files leave only %d MiB", total>>20, free>>20)
		}
	}
}

func TestScarce_AWarningOnALargeDiskPausesNothing(t *testing.T) {
	const free, total = 14 << 30, 100 << 30
	if !Tight(free, total) || Scarce(free, total) {
		t.Errorf("tight %t, scarce %t, want only tight", Tight(free, total), Scarce(free, total))
	}
}
