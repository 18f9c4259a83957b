package takeover

import (
	"context"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// survivor returns node n1, which has taken over without n2.
func survivor(t *testing.T) *Taker {
	t.Helper()
	saved, err := proto.Marshal(&peerv1.TakeOverRecord{Claim: &peerv1.TakeOverClaim{
		Id: 7, Absent: []string{"n2"}, Term: 3, LogTerm: 3, Positions: []*peerv1.HighWaterMark{{Id: "n1"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	taker, err := New(Options{
		Leader: func() storage.NodeID { return "" }, Served: func() int64 { return 0 },
		Doubt: func(bool) string { return "" }, Seconds: func(int64) int64 { return 0 },
		Others: func() []storage.Node { return nil }, Voters: func() map[storage.NodeID]bool { return nil },
		InTouch: func() bool { return false },
		Self:    "n1", Save: func([]byte) error { return nil }, Serving: func() bool { return true },
		Member:           func(id storage.NodeID) (storage.Node, bool) { return storage.Node{ID: id}, true },
		TakeOverStatusOf: func(storage.NodeID) (*peerv1.Standing, bool) { return &peerv1.Standing{}, true },
	}, saved)
	if err != nil {
		t.Fatal(err)
	}
	return taker
}

// An absent member gets no Raft calls until it has accepted the claim against it.
func TestAdmits_OnlyAfterTheClaimIsAccepted(t *testing.T) {
	for accepted, want := range map[uint64]bool{6: false, 7: true} {
		taker := survivor(t)
		taker.o.TakeOverStatusOf = func(storage.NodeID) (*peerv1.Standing, bool) {
			return &peerv1.Standing{Accepted: []uint64{accepted}}, true
		}
		if got := taker.Admits("n2"); got != want {
			t.Errorf("after accepting claim %d: got admitted %t, want %t", accepted, got, want)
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
		taker := survivor(t)
		taker.record.Store(&peerv1.TakeOverRecord{Accepted: []uint64{accepted}})
		taker.o.Self = "n2"
		taker.o.Lost = func(p *peerv1.HighWaterMark) bool { return p.GetIndex() < 36 }
		taker.o.Rejoin, taker.o.Recheck = func(error) {}, func() {}
		taker.Meet("n1", &peerv1.Standing{Claim: claim(9, 40, claim(7, 18, nil))}, true)
		if taker.Stopped() != stops {
			t.Errorf("after accepting claim %d: got stopped %t, want %t", accepted, taker.Stopped(), stops)
		}
	}
}

// n2 has accepted the claim of n1, and has its vote again. Before the claim has ended, n1 takes over once more.
// n2 must judge that take-over too, by the position that n1 has now.
func TestPlan_P2_TheSameNodeIsAbsentAgain(t *testing.T) {
	n1, no := survivor(t), func() bool { return false }
	n1.o.Leads, n1.o.InTouch, n1.o.Now = no, no, time.Now
	n1.o.Members = func(context.Context) ([]membership.Member, error) {
		return []membership.Member{
			{Node: storage.Node{ID: "n1", Name: "n1"}, Voter: true, Alive: true},
			{Node: storage.Node{ID: "n2", Name: "n2"}, Voter: true},
		}, nil
	}
	n1.o.Committed = func(uint64) (uint64, bool) { return 40, true }
	n1.o.Terms = func() (uint64, uint64) { return 9, 8 }
	n1.o.Position = func() *peerv1.HighWaterMark { return &peerv1.HighWaterMark{Id: "n1", Index: 40} }
	n1.o.Others, n1.o.Doubt = func() []storage.Node { return nil }, func(bool) string { return "" }
	_, _, request, err := n1.plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		accepted, mark uint64 // mark is the position at which n2 has last seen n1
		stops          bool
	}{{7, 40, false}, {7, 41, true}, {1, 20, true}} {
		n2 := survivor(t)
		n2.record.Store(&peerv1.TakeOverRecord{Accepted: []uint64{c.accepted}})
		n2.o.Self, n2.o.Serving, n2.o.Rejoin, n2.o.Recheck = "n2", no, func(error) {}, func() {}
		n2.o.Lost = func(p *peerv1.HighWaterMark) bool { return p.GetIndex() < c.mark }
		if n2.Meet("n1", &peerv1.Standing{Claim: request.GetClaim()}, true); n2.Stopped() != c.stops {
			t.Errorf("%+v: got stopped %t", c, n2.Stopped())
		}
	}
}
