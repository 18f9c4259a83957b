package delivery

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// Followers answer about every two minutes at any rate of clients, and two nodes agree on which clients these are,
// although their clocks and the delays of the messages differ.
func TestPauses(t *testing.T) {
	for _, mean := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		var leader, follower Pauses
		dice, path := rand.New(rand.NewPCG(67, 0)), Path{Relay: netip.MustParseAddr("10.70.0.1")}
		began, turns, disputes := time.Unix(1_800_000_000, 0), 0, 0
		for now := began; now.Sub(began) < 24*time.Hour; {
			now = now.Add(time.Duration(dice.ExpFloat64() * float64(mean)))
			theirs := now.Add(time.Hour + time.Duration(dice.IntN(200))*time.Microsecond)
			leader.Note(path, now)
			follower.Note(path, theirs)
			bucket := uint8(dice.IntN(256))
			if leader.Handover(now, 0).Has(bucket) {
				turns++
			}
			if leader.Handover(now, 0).Has(bucket) != follower.Handover(theirs, 0).Has(bucket) {
				disputes++
			}
		}
		if turns < 24*10 || turns > 24*36 || disputes > 0 {
			t.Errorf("a client every %v: %d turns and %d disputes in a day, want a turn every 2 to 6 minutes", mean, turns, disputes)
		}
	}
}

func TestPauses_NoTurnWithoutAKnownPause(t *testing.T) {
	var p Pauses
	now := time.Unix(1_800_000_000, 0)
	for _, step := range []struct {
		what  string
		reset bool
		turn  bool
	}{
		{"the first client", false, false}, {"a pause", false, true}, {"a node has connected", true, false},
	} {
		if now = now.Add(time.Hour); step.reset {
			p.Reset()
		}
		p.Note(Path{}, now)
		if got := p.Handover(now, 0); (got == bucketsMax) != step.turn || got != 0 && !step.turn {
			t.Errorf("%s: %d buckets are handed over", step.what, got)
		}
		if got := p.Handover(now, bucketsMax+1); got != bucketsMax+1 {
			t.Errorf("%s: a busy leader hands over %d buckets, want %d", step.what, got, bucketsMax+1)
		}
	}
}
