package health

import (
	"testing"
	"time"
)

func TestProgress_Waiting_G16(t *testing.T) {
	var g CommitGauge
	at := func(seconds int64) time.Time { return time.Unix(1_800_000_000+seconds, 0) }
	g.Asked(at(0))
	g.Sent(at(0))
	g.Answered(at(0), at(1)) // A full disk refuses a proposal, while an earlier entry still waits.
	if got := g.Progress(at(5)).Waiting; got != 5*time.Second {
		t.Errorf("after a refusal: waiting for %v, want 5s", got)
	}
	g.Asked(at(5)) // This proposal is abandoned, and its node halts.
	g.Moved(at(6))
	if got := g.Progress(at(60)).Waiting; got != 0 {
		t.Errorf("after a commit: waiting for %v, want 0", got)
	}
}
