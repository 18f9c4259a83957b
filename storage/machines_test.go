package storage

import (
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
)

// renews is a renewal of aTerms by c, without a relay agent.
func renews(c Client) Bind {
	c.RelayInfo = ""
	return Bind{Client: c, Addr: addr(aTerms), Mode: Renewing}
}

// boots is a REQUEST of c for an offer of aTerms.
func boots(c Client) Bind { return Bind{Client: c, Link: link, Addr: addr(aTerms), Mode: Selecting} }

func TestRival_P18_V4_085(t *testing.T) {
	byCard := reserve(config.Reservation{Address: addr(aTerms), Hardware: texts(client(1).CHAddr)})
	for name, tt := range map[string]struct {
		config *config.Config
		steps  []Bind
		rival  Client // the zero Client if one machine explains the steps
	}{
		"clones renew in turn": {office(), []Bind{boots(twin(1)), boots(twin(2)), renews(twin(1))}, twin(2)},
		"clones boot in turn":  {office(), []Bind{boots(twin(1)), boots(twin(2)), boots(twin(1))}, twin(2)},
		"three clones": {
			office(), []Bind{boots(twin(1)), boots(twin(2)), boots(twin(3)), renews(twin(1))}, twin(3),
		},
		"a new card": {office(), []Bind{boots(twin(1)), boots(twin(2)), renews(twin(2))}, Client{}},
		"two systems of a reservation boot in turn": {
			office(byCard), []Bind{boots(system(1)), boots(child(1, 1)), boots(system(1))}, Client{},
		},
		"two systems of a reservation run at once": {
			office(byCard), []Bind{boots(system(1)), boots(child(1, 1)), renews(system(1))}, child(1, 1),
		},
		"devices take turns at a port": {
			office(oneDeviceAt("7")), []Bind{boots(at(1, "7")), boots(at(2, "7")), boots(at(1, "7"))}, Client{},
		},
		"the displaced device renews": {
			office(oneDeviceAt("7")), []Bind{boots(at(1, "7")), boots(at(2, "7")), renews(client(1))}, client(1),
		},
		"firmware runs on": {office(), []Bind{boots(rom(1)), boots(system(1)), renews(rom(1))}, rom(1)},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, tt.config)
			for _, b := range tt.steps {
				if _, _, ok, _ := w.view().Renewal(b.Addr, 0, &b.Client, 0, w.s.clock); ok && tt.rival.Key != "" {
					t.Errorf("a node renews the lease for %v, so the log does not learn of it", b.Client.Key)
				}
				w.after(1800, b)
			}
			l := w.restored().lease(aTerms)
			if got, _ := l.Rival(w.s.clock); got != (lease.Machine{Client: tt.rival.Key, CHAddr: tt.rival.CHAddr}) {
				t.Errorf("the other machine is %q, want %q at %q", got, tt.rival.Key, tt.rival.CHAddr)
			}
		})
	}
}

// TestBind_P1_OneReservationSharesOnlyItsAddress: a system that cannot use the reserved address gets a pool
// address, which another system of the reservation must not get.
func TestBind_P1_OneReservationSharesOnlyItsAddress(t *testing.T) {
	w := newWorld(t, office(reserve(config.Reservation{Address: addr(aTerms), Hardware: texts(client(1).CHAddr)})))
	w.must(boots(system(1)))
	w.must(Decline{Addr: addr(aTerms), Key: system(1).Key, HType: 1, CHAddr: client(1).CHAddr})
	if first, second := w.asks(system(1)), w.asks(child(1, 1)); first.Lease.Addr == second.Lease.Addr {
		t.Errorf("both systems get %v (%v, %v), want two addresses", first.Lease.Addr, first.Refusal, second.Refusal)
	}
}

// TestBind_P5_RenewalUnderAnotherIdentifierKeepsThePlace: where the hardware address decides, a client may
// renew with an identifier that it did not send before.
func TestBind_P5_RenewalUnderAnotherIdentifierKeepsThePlace(t *testing.T) {
	w := newWorld(t, office(reserve(config.Reservation{Address: addr(aTerms), CircuitID: texts("7")}),
		func(c *config.Config) { c.Identity.Match = config.MatchHardware }))
	w.must(boots(at(1, "7")))
	for range 6 {
		if r := w.after(1800, renews(system(1))); r.Refusal != Granted || r.Lease.RelayInfo != at(1, "7").RelayInfo {
			t.Fatalf("the renewal ends as %v at the place %q, want the lease at its place", r.Refusal, r.Lease.RelayInfo)
		}
	}
}

// TestRival_P1_EndsTakeovers has two devices at a port that is reserved with one-device.
func TestRival_P1_EndsTakeovers(t *testing.T) {
	w := newWorld(t, office(oneDeviceAt("7")))
	w.must(boots(at(1, "7")))
	w.must(boots(at(2, "7")))
	w.want(Reserved, renews(client(1)))
	for range 6 { // Longer than the booking of the displaced device.
		w.want(InUse, boots(at(1, "7")))
		w.after(1800, renews(client(2)))
	}
	l := w.lease(aTerms)
	if _, shared := l.Rival(w.s.clock); shared {
		t.Error("the lease shows a second machine after that machine's booking has ended")
	}
	w.after(3*hour, Tick{})
	w.must(boots(at(1, "7")))
	w.must(boots(at(2, "7"))) // The new lease is revocable again.
}
