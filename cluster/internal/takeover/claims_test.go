package takeover

import (
	"testing"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// survivor returns node n1, which has taken over without n2. earlier is true if n2 runs an earlier release.
func survivor(t *testing.T, earlier bool) *Taker {
	t.Helper()
	saved, err := proto.Marshal(&peerv1.TakeOverRecord{Claim: &peerv1.TakeOverClaim{
		Id: 7, Absent: []string{"n2"}, Term: 3, LogTerm: 3, Positions: []*peerv1.HighWaterMark{{Id: "n1"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	taker, err := New(Options{
		Self: "n1", Save: func([]byte) error { return nil },
		Member: func(id storage.NodeID) (storage.Node, bool) { return storage.Node{ID: id}, true },
		StandingOf: func(storage.NodeID) (*peerv1.Standing, bool, bool) {
			return &peerv1.Standing{}, earlier, true
		},
	}, saved)
	if err != nil {
		t.Fatal(err)
	}
	return taker
}

// A member of an earlier release follows the survivors without judging their claim. After its upgrade, it
// must not take the entries that it has got from them for entries that they lack.
func TestAdmitUnjudged(t *testing.T) {
	for earlier, positions := range map[bool]int{true: 0, false: 1} {
		taker := survivor(t, earlier)
		taker.admitUnjudged("n2")
		if got := len(taker.Claim().GetPositions()); got != positions || taker.Admits("n2") != earlier {
			t.Errorf("earlier release: %v: %d positions, want %d; admitted: %v", earlier, got, positions,
				taker.Admits("n2"))
		}
	}
}

// The survivors have taken over twice, and lacked entries of n2 only the first time. n2 must stop, unless it
// has accepted that claim, and has its entries from the survivors.
func TestMeet_P2_AReplacedClaim(t *testing.T) {
	claim := func(id, index uint64, earlier *peerv1.TakeOverClaim) *peerv1.TakeOverClaim {
		return &peerv1.TakeOverClaim{
			Id: id, Absent: []string{"n2"}, Positions: []*peerv1.HighWaterMark{{Id: "n1", Index: index}}, Earlier: earlier,
		}
	}
	for accepted, stops := range map[uint64]bool{1: true, 7: false} {
		saved, err := proto.Marshal(&peerv1.TakeOverRecord{Accepted: []uint64{accepted}})
		if err != nil {
			t.Fatal(err)
		}
		taker, err := New(Options{
			Self: "n2", Save: func([]byte) error { return nil }, Serving: func() bool { return true },
			Member: func(id storage.NodeID) (storage.Node, bool) { return storage.Node{ID: id}, true },
			Lost:   func(p *peerv1.HighWaterMark) bool { return p.GetIndex() < 36 },
			Halt:   func(error) {}, Recheck: func() {},
		}, saved)
		if err != nil {
			t.Fatal(err)
		}
		if taker.Meet("n1", &peerv1.Standing{Claim: claim(9, 40, claim(7, 18, nil))}); taker.Stopped() != stops {
			t.Errorf("after accepting claim %d: got stopped %t, want %t", accepted, taker.Stopped(), stops)
		}
	}
}
