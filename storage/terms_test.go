package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

const aTerms = "10.67.0.12"

func oneDeviceAt(circuit string) func(*config.Config) {
	return reserve(config.Reservation{Address: addr(aTerms), CircuitID: texts(circuit), OneDevice: true})
}

// TestTerms_P6_ASettingAffectsOnlyLaterGrants turns a setting on while a firm booking runs. A node that is cut
// off may repeat that booking, so the address stays with its client, even if the client renews meanwhile.
func TestTerms_P6_ASettingAffectsOnlyLaterGrants(t *testing.T) {
	first, second := selecting(1, aTerms), selecting(2, aTerms)
	first.Client, second.Client = at(1, "7"), at(2, "7")
	for name, setting := range map[string]func(*config.Config){
		"early-reuse": earlyReuse, "one-device": oneDeviceAt("7"),
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, office())
			firm := w.must(first).Lease.Reusable
			w.must(SetConfig{Expected: 1, Config: office(setting)})
			next := func() Refusal {
				trial := w.restored()
				trial.must(ReleaseLease{Addr: addr(aTerms)})
				return trial.do(second).Refusal
			}
			for w.s.clock+1000 < firm {
				if got := next(); got != InUse {
					t.Fatalf("%d s before the firm booking ends, another client gets %v", firm-w.s.clock, got)
				}
				w.after(1000, first)
			}
			w.after(1000, first)
			w.after(10, Tick{})
			if got := next(); got != Granted {
				t.Errorf("after the firm booking, another client gets %v, want the address", got)
			}
		})
	}
}

// TestTerms_P8_OnlyTheLogGrantsARevocableLeaseAtBoot also turns the setting off, which a node that is cut off
// may be the only one to believe.
func TestTerms_P8_OnlyTheLogGrantsARevocableLeaseAtBoot(t *testing.T) {
	c := client(1)
	w := newWorld(t, office(earlyReuse))
	w.must(selecting(1, aTerms))
	w.must(SetConfig{Expected: 1, Config: office()})
	if _, _, ok, left := w.view().Reboot(addr(aTerms), &c, 0, w.s.clock); ok || left > 0 {
		t.Errorf("a node repeats a revocable lease in INIT-REBOOT: %t, %d s", ok, left)
	}
	if _, _, ok, _ := w.view().Renewal(addr(aTerms), 0, &c, 0, w.s.clock); !ok {
		t.Error("a node does not renew a revocable lease")
	}
	w.must(bindIn(Renewing, 1, aTerms))
	if _, _, ok, _ := w.view().Reboot(addr(aTerms), &c, 0, w.s.clock); !ok {
		t.Error("the next grant is not firm")
	}
}

func TestTerms_P16_RaisingTheLevelStatesTheTerms(t *testing.T) {
	w := newWorldAt(t, feature.FirmLeases-1, office(oneDeviceAt("7")))
	placed := selecting(1, aTerms)
	placed.Client = at(1, "7")
	w.must(placed)
	pooled := w.must(selecting(2, "10.67.0.13")).Lease
	if pooled.Terms != lease.Unstated {
		t.Errorf("below level 5 a lease has the terms %d, which older releases cannot read", pooled.Terms)
	}
	w.must(PutNode{Node: Node{ID: nodeA, Name: "a", Level: Level}})
	w.must(SetLevel{Level: Level})
	pooled.Terms = lease.Firm
	w = w.restored()
	if got := w.lease("10.67.0.13"); got != pooled {
		t.Errorf("got %+v, want %+v", got, pooled)
	}
	placed.Client = at(3, "7")
	w.must(placed) // one-device keeps working for the running booking.
}

func TestPoolUsage_CountsFirmReleasedLeasesAsHeld(t *testing.T) {
	w := newWorld(t, office())
	w.must(selecting(1, aTerms))
	w.must(SetConfig{Expected: 1, Config: office(earlyReuse)})
	w.must(selecting(2, "10.67.0.13"))
	w.must(ReleaseLease{Addr: addr(aTerms)})
	w.must(ReleaseLease{Addr: addr("10.67.0.13")})
	if u := w.view().PoolUsage(w.s.poolOf(addr(aTerms))); u.Held != 1 || u.Released != 1 {
		t.Errorf("%d held and %d released, want 1 and 1", u.Held, u.Released)
	}
}

func TestTerms_P6_ASettingThatIsOffRevokesNothing(t *testing.T) {
	w := newWorld(t, office(earlyReuse))
	w.must(selecting(1, aTerms))
	w.must(SetConfig{Expected: 1, Config: office()})
	w.must(ReleaseLease{Addr: addr(aTerms)})
	w.want(InUse, selecting(2, aTerms))
}

// TestDeleteLease_P1_OnlyAsSeen lets the device boot between the release and the deletion.
func TestDeleteLease_P1_OnlyAsSeen(t *testing.T) {
	w := newWorld(t, office())
	w.must(selecting(1, aTerms))
	released := w.must(ReleaseLease{Addr: addr(aTerms)}).Lease
	deletion := DeleteLease{Addr: addr(aTerms), Force: true, Seen: StageOf(&released)}
	w.restored().must(deletion)
	w.must(bindIn(InitReboot, 1, aTerms))
	w.want(StillBooked, deletion)
}
