package storage

import (
	"testing"

	"port67/internal/feature"
)

// A router that has a /60 asks for a /52. Logs of level 8 must replay unchanged.
func TestBind_V6_100_HintAgainstAnEarlierPrefix(t *testing.T) {
	for level, want := range map[uint32]uint8{
		feature.LengthHints - 1: 60, feature.LengthHints: 52, Level: 52,
	} {
		w := newWorldAt(t, level, office())
		w.serve6(delegated("2001:db8:1000::/56", 60), delegated("2001:db8:2000::/48", 52))
		old := w.must(rapid6(router(1), "::", 60)).Lease
		if got := w.must(rapid6(router(1), "::", 52)).Lease.Bits; got != want {
			t.Errorf("level %d: got a /%d, want a /%d", level, got, want)
		}
		if l := w.lease(old.Addr.String()); l.Client != old.Client || l.Booked < old.Booked {
			t.Errorf("level %d: P3: the old lease %+v has become %+v", level, old, l)
		}
	}
}

func TestBind_V6_100_HintsDrainNoPool(t *testing.T) {
	w := new6(t, delegated("2001:db8:1000::/48", 64), delegated("2001:db8:2000::/48", 60),
		delegated("2001:db8:3000::/48", 56), delegated("2001:db8:4000::/48", 52))
	for i := range uint8(40) {
		w.must(rapid6(router(1), "::", 64-i%16))
	}
	if got := len(w.view().Held(router(1).Key)); got != addressesPerClient {
		t.Errorf("the router has %d prefixes, want %d", got, addressesPerClient)
	}
}

// Events are numbered within their entry, so nodes of level 8 and 9 must count the same commands.
func TestBatch_MarksARepeatedGrant(t *testing.T) {
	for level, want := range map[uint32]bool{
		feature.SingleEvents - 1: false, feature.SingleEvents: true, Level: true,
	} {
		w := newWorldAt(t, level, office())
		w.serve6(hosts("2001:db8:67::/64"))
		again := rapid6(host(1), "2001:db8:67::5", 0)
		parts := w.must(Batch{Commands: []Command{again, again, rapid6(host(1, 2), "", 0)}}).Parts
		if parts[0].Repeated || parts[1].Repeated != want || parts[2].Repeated {
			t.Errorf("level %d: got %+v, want only the second part repeated: %t", level, parts, want)
		}
	}
}
