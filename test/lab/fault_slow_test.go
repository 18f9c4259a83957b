//go:build lab

package lab

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"testing"
	"time"

	"port67/ops/load"
)

// The leader dies, and the majority that is left needs a disk that is slower than the timeouts.
func TestSlowDisk_G23(t *testing.T) {
	r := newPartialRig(t, Options{Build: []string{"-tags", "faults,grpcnotrace"}})
	leader := r.leader()
	r.must(r.Node(leader%3 + 1).Break(`{"SyncDelay": 450000000}`))
	r.bound(r.load.Add(load.Group{Clients: 16, Rate: 4, Plan: load.Plan{Silent: true}}), 16)
	r.must(r.Node(leader).Kill())
	// No healthy majority is left, so L1 does not apply.
	crowd := r.load.Add(load.Group{Clients: 24, Rate: 4, Via: []int{0}, Plan: load.Plan{Silent: true}})
	r.bound(crowd, 24)
	t.Logf("FIGURE the leader dies, and a follower's syncs take 450 ms: longest wait of a new client %v",
		slices.Max(crowd.Report().DORA).Round(100*time.Millisecond))
}

// Far more clients ask than nodes with a tenth of a core can serve. The leader stays.
//
//lab:alone
func TestStorm_G23(t *testing.T) {
	const clients = 16_000
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{
		via("10.70.0.1", 1, 2, 3),
	}})
	before, err := r.Status(t.Context(), 1)
	r.must(err)
	if err = r.Limit(10 * time.Millisecond); errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrPermission) {
		t.Skip(err)
	}
	r.must(err)
	began := time.Now()
	crowd := r.load.Add(load.Group{Clients: clients, Rate: 4000, Plan: load.Plan{Silent: true}})
	r.bound(crowd, clients/2)
	after, err := r.Status(t.Context(), 1)
	r.must(err)
	t.Logf("FIGURE half of a storm is served after %v, with %d elections", time.Since(began), after.Term-before.Term)
	if after.Term != before.Term {
		t.Errorf("%d elections, want none", after.Term-before.Term)
	}
}
