package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// The stages of a UEFI boot over IPv6, all on card 1. The network stack and the PXE code share a DUID.
func uefiStages() (stack, pxe, loader, system Client) {
	stack, pxe, loader, system = onCard(1, 11, 1), onCard(1, 12, 1), onCard(2, 13, 1), onCard(3, 14, 1)
	pxe.Firmware, loader.Firmware = true, true
	return stack, pxe, loader, system
}

func rackByCard() *config.Config { return rack(config.Reservation{Hardware: texts(client(1).CHAddr)}) }

func TestProvisional_W_024_EachStageOfABootGetsTheReservedAddress(t *testing.T) {
	stack, pxe, loader, system := uefiStages()
	sameIA, nextStack := stack, onCard(1, 21, 1)
	sameIA.Firmware = true
	for name, stages := range map[string][]Client{
		"with a loader":           {stack, pxe, loader, system},
		"without a loader":        {stack, pxe, system},
		"with one IAID":           {stack, sameIA, loader, system},
		"with repeated requests":  {stack, stack, pxe, pxe, loader, system},
		"after a reset":           {stack, nextStack, pxe, loader, system},
		"after a boot that fails": {stack, pxe, loader, nextStack, pxe, loader, system},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, rackByCard())
			for i, c := range stages {
				if r := w.after(60, takeReserved(c)); r.Refusal != Granted {
					t.Fatalf("stage %d gets %v, want the address", i+1, r.Refusal)
				}
				w = w.restored()
			}
			w.want(InUse, takeReserved(onCard(4, 1, 1))) // A guest of the system.
		})
	}
}

// Once a node may have repeated a lease to its holder, firmware with the holder's DUID gets the address, but
// does not pass it on.
func TestProvisional_P6_AFirmLeaseGetsNoMark(t *testing.T) {
	stack, pxe, loader, _ := uefiStages()
	named, renewal := stack, takeReserved(stack)
	named.Hostname, renewal.Mode = "web1", Renewing
	for name, before := range map[string]func(w *world){
		"the time is over":    func(w *world) { w.must(takeReserved(stack)); w.after(provisionalTime-1, Tick{}) },
		"the holder renews":   func(w *world) { w.must(takeReserved(stack)); w.must(renewal) },
		"the holder is named": func(w *world) { w.must(takeReserved(named)) },
		"a firm booking runs": func(w *world) { w.must(takeReserved(named)); w.must(takeReserved(onCard(1, 21, 1))) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, rackByCard())
			before(w)
			w.must(takeReserved(pxe))
			w.want(InUse, takeReserved(loader))
		})
	}
}

func TestProvisional_P1_OnlyTheHoldersFirmwareEndsIt(t *testing.T) {
	stack, _, loader, system := uefiStages()
	w := newWorld(t, rackByCard())
	w.must(takeReserved(stack))
	w.want(InUse, takeReserved(loader))
	w.want(InUse, takeReserved(system))
}

// A node goes by the time of its own copy of the state: until that time has come, it may have missed the mark.
func TestProvisional_P8_RepeatedAtBootOnlyOnceItIsFirm(t *testing.T) {
	stack, _, _, _ := uefiStages()
	w := newWorld(t, rackByCard())
	b := takeReserved(stack)
	w.must(b)
	repeats := func() bool {
		_, ok := w.view().RestOfBooking(&stack, b.Link, b.Addr, 0, w.s.clock.Add(provisionalTime))
		return ok
	}
	w.after(provisionalTime-1, Tick{})
	if l := w.lease(reservedSix); repeats() || !w.view().Revocable(&l) || w.s.isFirmBooking(&l) {
		t.Error("a node or a restore trusts a provisional lease")
	}
	if _, _, ok, _ := w.view().Renewal(b.Addr, 0, &stack, 0, w.s.clock); !ok {
		t.Error("a node does not renew a provisional lease")
	}
	w.after(1, Tick{})
	if l := w.lease(reservedSix); !repeats() || w.view().Revocable(&l) || !w.s.isFirmBooking(&l) {
		t.Error("the lease has not become firm")
	}
}

func TestProvisional_P16_NeedsItsLevel(t *testing.T) {
	stack, pxe, loader, _ := uefiStages()
	w := newWorldAt(t, feature.Provisional-1, rackByCard())
	if l := w.must(takeReserved(stack)).Lease; l.Terms != lease.Firm || l.FirmUntil != 0 {
		t.Errorf("got terms %d until %d, want those of the older release", l.Terms, l.FirmUntil)
	}
	w.must(takeReserved(pxe))
	w.want(InUse, takeReserved(loader))
}
