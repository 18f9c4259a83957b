package diskspace

import "testing"

// While a disk fills up, the node warns, pauses optional files, limits the history, and stops new leases, in
// that order. ZFS reports the files of a dataset plus the free space as the size, so that size shrinks.
func TestThresholds_G4_Order(t *testing.T) {
	for _, needed := range []uint64{Needed(192<<20, 0), Needed(192<<20, 810<<20)} {
		for size := uint64(16 << 20); size < 1<<50; size += size / 2 {
			for _, shrinks := range []bool{false, true} {
				var reached [4]uint64
				for free := size; free > 1<<20; free -= free / 50 {
					total := size
					if shrinks {
						total = 20<<20 + free
					}
					for i, is := range []bool{
						Tight(free, total), Scarce(free, total, needed),
						NearlyExhausted(free, total, needed), Exhausted(free, total, needed),
					} {
						if is {
							reached[i] = max(reached[i], free)
						}
					}
				}
				if reached[0] <= reached[1] || reached[1] <= reached[2] || reached[2] < reached[3] || reached[3] == 0 {
					t.Errorf("%d MiB, shrinks %t: got the thresholds %d, want them to descend", size>>20, shrinks, reached)
				}
			}
		}
	}
}

func TestScarce_NothingPausesWhileTheDiskHasRoom(t *testing.T) {
	for _, total := range []uint64{0, 1 << 30, 8 << 30, 100 << 30, 1 << 50} {
		if Scarce(320<<20, total, Needed(192<<20, 0)) {
			t.Errorf("disk of %d GiB: optional files pause with 320 MiB free", total>>30)
		}
	}
}
