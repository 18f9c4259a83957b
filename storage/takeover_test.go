package storage

import (
	"bytes"
	"testing"

	"port67/storage/lease"
)

// TestBeginRecovery_P1_LastReservations: the last entries before a take-over may never have been committed, so
// the other side may have given an address that they reserve to any client.
func TestBeginRecovery_P1_LastReservations(t *testing.T) {
	const a = "10.67.0.12"
	for name, reserve := range map[string]Command{
		"configuration": SetConfig{Expected: 1, Config: office(printer(a))},
		"record":        change(recordOf(1, a)),
	} {
		for age, want := range map[lease.Seconds]Refusal{1: HolderWaits, 2 * lease.Seconds(uncommittedMax): Granted} {
			w := newWorld(t, office())
			w.must(reserve)
			w.after(age, Tick{})
			begin, _ := w.view().AfterTakeOver(3, 0)
			w.must(begin)
			duid := w.view().ServerDUID()
			if w = w.restored(); !bytes.Equal(w.view().ServerDUID(), duid) {
				t.Errorf("%s: got the DUID %x from a snapshot, want %x", name, w.view().ServerDUID(), duid)
			}
			if got := w.do(selecting(1, a)).Refusal; got != want {
				t.Errorf("%s, %d s before the last entry: got %v, want %v", name, age, got, want)
			}
		}
	}
}

// TestBeginRecovery_P1_LongerLeasesApplied: an old disk has shorter leases than the other side has granted, and
// the operator applies the current configuration.
func TestBeginRecovery_P1_LongerLeasesApplied(t *testing.T) {
	w := newWorld(t, modelConfig())
	begin, _ := w.view().AfterTakeOver(3, 0)
	w.must(begin)
	end := w.view().Recovery()
	w.after(5, SetConfig{Expected: 1, Config: modelConfig()})
	if got := w.view().Recovery(); got != end {
		t.Errorf("with the same leases, the recovery ends at %d, want %d", got, end)
	}
	longer := modelConfig()
	longer.Lease.Default = ptrTo(lease.Seconds(50 * modelLease))
	w.must(SetConfig{Expected: w.view().Revision(), Config: longer})
	if got := w.view().Recovery() - w.s.clock; got < 50*modelLease {
		t.Errorf("the recovery lasts for %d s, want at least %d", got, 50*modelLease)
	}
}
