package takeover

import (
	"testing"

	"google.golang.org/protobuf/proto"

	peerv1 "port67/proto/peer/v1"
)

// survivor returns node n1, which has taken over without n2.
func survivor(t *testing.T, n *fakeNode) *Taker {
	t.Helper()
	saved, err := proto.Marshal(&peerv1.TakeOverRecord{Claim: &peerv1.TakeOverClaim{
		Id: 7, Absent: []string{"n2"}, Term: 3, LogTerm: 3, Positions: []*peerv1.HighWaterMark{{Id: "n1"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	taker, err := New(Options{
		Self: "n1", Log: n, Leadership: n, Members: n, Peers: n, Fence: n, Service: n,
		Save: func([]byte) error { return nil },
	}, saved)
	if err != nil {
		t.Fatal(err)
	}
	return taker
}

// An absent member gets no Raft calls until it has accepted the claim against it.
func TestAdmits_OnlyAfterTheClaimIsAccepted(t *testing.T) {
	for accepted, want := range map[uint64]bool{6: false, 7: true} {
		taker := survivor(t, &fakeNode{theirs: &peerv1.Standing{Accepted: []uint64{accepted}}})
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
		taker := survivor(t, &fakeNode{mark: 36})
		taker.record.Store(&peerv1.TakeOverRecord{Accepted: []uint64{accepted}})
		taker.o.Self = "n2"
		taker.Meet("n1", &peerv1.Standing{Claim: claim(9, 40, claim(7, 18, nil))}, true)
		if taker.Stopped() != stops {
			t.Errorf("after accepting claim %d: got stopped %t, want %t", accepted, taker.Stopped(), stops)
		}
	}
}

// n2 has accepted the claim of n1, and has its vote again. Before the claim has ended, n1 takes over once more.
// n2 must judge that take-over too, by the position that n1 has now.
func TestPlan_P2_TheSameNodeIsAbsentAgain(t *testing.T) {
	n1 := survivor(t, &fakeNode{})
	_, _, request, err := n1.plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		accepted, mark uint64 // mark is the position at which n2 has last seen n1
		stops          bool
	}{{7, 40, false}, {7, 41, true}, {1, 20, true}} {
		n2 := survivor(t, &fakeNode{halted: true, mark: c.mark})
		n2.record.Store(&peerv1.TakeOverRecord{Accepted: []uint64{c.accepted}})
		n2.o.Self = "n2"
		n2.Meet("n1", &peerv1.Standing{Claim: request.GetClaim()}, true)
		if n2.Stopped() != c.stops {
			t.Errorf("%+v: got stopped %t", c, n2.Stopped())
		}
	}
}
