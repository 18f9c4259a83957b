package ratelog

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"port67/test/testenv"
)

func TestLimiter_OncePerMinuteAndCause(t *testing.T) {
	var l Limiter
	now := time.Unix(1_000_000, 0)
	for _, c := range []struct {
		name    string
		cause   Cause
		after   time.Duration
		want    bool
		leftOut uint64
	}{
		{"the first", Cause{"unknown link", "eth0"}, 0, true, 0},
		{"the second", Cause{"unknown link", "eth0"}, time.Second, false, 0},
		{"the third", Cause{"unknown link", "eth0"}, time.Second, false, 0},
		{"another trouble", Cause{"exhausted", "eth0"}, time.Second, true, 0},
		{"another interface", Cause{"unknown link", "eth1"}, time.Second, true, 0},
		{"a minute later", Cause{"unknown link", "eth0"}, Every, true, 2},
		{"the clock stepped back", Cause{"unknown link", "eth0"}, -time.Hour, true, 0},
	} {
		leftOut, got := l.Due(c.cause, now.Add(c.after))
		if got != c.want || leftOut != c.leftOut {
			t.Errorf("%s: %v with %d left out, want %v with %d", c.name, got, leftOut, c.want, c.leftOut)
		}
	}
}

// Forged relay agents cannot fill the log.
func TestLimiter_SoManyPlacesAMinute(t *testing.T) {
	var l Limiter
	now, warned := time.Unix(1_000_000, 0), 0
	for i := range 1000 {
		if _, due := l.Due(Cause{"unknown link", fmt.Sprint(i)}, now.Add(time.Duration(i)*time.Millisecond)); due {
			warned++
		}
	}
	if warned != PlacesMax {
		t.Errorf("%d warnings of a thousand places within a second, want %d", warned, PlacesMax)
	}
	if _, due := l.Due(Cause{"unknown link", "999"}, now.Add(2*Every)); !due {
		t.Error("no warning of a place that was left out, two minutes later")
	}
}

func TestLimit_TheTextAndAPlaceAreTheCause(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var out strings.Builder
		log := Limit(slog.New(slog.NewTextHandler(&out, nil)), slog.LevelWarn)
		for i := range 3 {
			log.Warn("disk slow", "took", time.Duration(i))
			log.Warn("no history", "error", errors.New(strings.Repeat("x", i+1)))
			log.Warn("node lost", "node", "n1")
			log.With("from", "raft").Warn("node lost", "node", "n2")
			log.Info("still there")
		}
		<-time.After(Every)
		log.Error("node lost", "node", "n2")
		want := []string{
			`"disk slow" took=0s`, `"no history" error=x`, `"node lost" node=n1`, `"node lost" from=raft node=n2`,
			`"still there"`, `"still there"`, `"still there"`, `"node lost" node=n2 left_out=2`,
		}
		got := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(got) != len(want) {
			t.Fatalf("%d lines, want %d:\n%s", len(got), len(want), &out)
		}
		for i := range want {
			if !strings.HasSuffix(got[i], "msg="+want[i]) {
				t.Errorf("line %d is %s, want it to end with %s", i, got[i], want[i])
			}
		}
	})
}
