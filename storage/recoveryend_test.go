package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/lease"
)

// A long lease that has ended does not lengthen the recovery.
func TestRevive_IgnoresLeasesThatHaveEnded(t *testing.T) {
	old := newWorld(t, office(upToADay))
	young := revived(t, old.snapshot())
	long := selecting(4, "10.67.0.12")
	long.AskedLease = lease.Infinite
	ended := old.must(long).Lease
	old.after(old.s.clock.Until(ended.Reusable), Tick{})
	w := revived(t, old.snapshot())
	if got, want := w.view().Recovery()-w.s.clock, young.view().Recovery()-young.s.clock; got != want {
		t.Errorf("the recovery lasts %d s, want %d s", got, want)
	}
}

// Clients 5 to 7 have leases that the backup lacks, and renew them only after the pools have opened.
func TestEndRecovery_RunningClientsKeepTheirAddresses(t *testing.T) {
	for _, end := range []EndRecovery{{}, {Probe: true}} {
		old := newWorld(t, office())
		old.must(selecting(4, "10.67.0.12"))
		w := revived(t, old.snapshot())
		longest := w.view().Doubt()
		w.must(end)
		w = w.restored()
		w.must(Conflict{Addr: addr("10.67.0.11"), CHAddr: client(5).CHAddr})
		w.want(OutOfService, bindIn(Renewing, 6, "10.67.0.11")) // Another device has answered the probe.
		w.want(OutOfService, selecting(5, "10.67.0.11"))
		w.must(bindIn(Renewing, 5, "10.67.0.11"))
		w.must(Conflict{Addr: addr("10.67.0.14"), CHAddr: client(9).CHAddr})
		w.must(bindIn(InitReboot, 9, "10.67.0.14"))
		w.want(UnknownClient, bindIn(InitReboot, 7, "10.67.0.13"))
		w.must(bindIn(Renewing, 6, "10.67.0.12"))
		w.must(bindIn(Rebinding, 7, "10.67.0.13"))
		w.want(InUse, bindIn(Renewing, 8, "10.67.0.13"))
		w.after(w.s.clock.Until(longest), Tick{})
		w.want(UnknownClient, bindIn(Renewing, 8, "10.67.0.10"))
	}
}

// Members that return from images of the same moment agree with each other, and still lack leases.
func TestEndRecovery_P1_ProbesAfterTheReturn(t *testing.T) {
	w := newWorld(t, office())
	w.must(BeginRecovery{Term: 5})
	doubt := w.view().Doubt()
	w.must(EndRecovery{TookOver: 5})
	if v := w.view(); v.Recovery() != 0 || v.Doubt() != doubt || v.Unused() {
		t.Errorf("got recovery %d, doubt %d and unused %v, want 0, %d and false", v.Recovery(), v.Doubt(), v.Unused(), doubt)
	}
	w.must(selecting(1, "10.67.0.11"))
	w.must(bindIn(Renewing, 2, "10.67.0.12"))
}

func TestEndRecovery_AfterATakeOverAtLevel7(t *testing.T) {
	w := newWorldAt(t, feature.Recoveries, office())
	w.must(BeginRecovery{Term: 5})
	w = w.restored()
	w.must(EndRecovery{TookOver: 4})
	w.want(HolderWaits, selecting(1, "10.67.0.11"))
	w.must(EndRecovery{TookOver: 5})
	if v := w.view(); v.Doubt() != 0 || v.Unused() {
		t.Errorf("got probes until %d and unused %v, want the state from before the take-over", v.Doubt(), v.Unused())
	}
	w.must(selecting(1, "10.67.0.11"))
	w.want(UnknownClient, bindIn(Renewing, 2, "10.67.0.12"))
}

// The members that return after a take-over know nothing about the leases that a backup has lacked.
func TestEndRecovery_P1_ATakeOverAfterARestore(t *testing.T) {
	w := revived(t, newWorld(t, office()).snapshot())
	w.must(BeginRecovery{Term: 5})
	w.must(EndRecovery{TookOver: 5})
	w.want(HolderWaits, selecting(1, "10.67.0.11"))
	w.must(EndRecovery{Probe: true})
	w.after(10, BeginRecovery{Term: 6})
	doubt := w.view().Doubt()
	w.must(EndRecovery{TookOver: 6})
	if v := w.view(); v.Recovery() != 0 || v.Doubt() != doubt || !v.Unused() {
		t.Errorf("got recovery %d, doubt %d and unused %v, want 0, %d and true", v.Recovery(), v.Doubt(), v.Unused(), doubt)
	}
}

func TestUnused_EndsWithTheFirstLease(t *testing.T) {
	w := revived(t, newWorld(t, office()).snapshot())
	w.want(HolderWaits, selecting(1, "10.67.0.11"))
	w = w.restored()
	before := w.view().Unused()
	w.must(bindIn(Renewing, 1, "10.67.0.11"))
	if after := w.view().Unused(); !before || after {
		t.Errorf("got unused %v before the renewal and %v afterwards, want true and false", before, after)
	}
}

// Events wait for a client only after a restore, even if a take-over follows it.
func TestBackup_UnusedIgnoresTakeOvers(t *testing.T) {
	for want, w := range map[bool]*world{false: newWorld(t, office()), true: revived(t, newWorld(t, office()).snapshot())} {
		w.must(BeginRecovery{Term: 5})
		if _, _, got := w.view().Backup(); got != want {
			t.Errorf("got an unused restore: %v, want %v", got, want)
		}
	}
}
