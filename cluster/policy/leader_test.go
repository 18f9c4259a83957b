package policy

import (
	"strings"
	"testing"

	"port67/storage/membership"
)

func TestSuccessor_WhyNot_G15(t *testing.T) {
	for want, s := range map[string]membership.Successor{
		"":                       {Answers: true, Behind: 3},
		"is not responding":      {Trouble: "differs", Behind: 1000},
		"does not serve: differ": {Answers: true, Trouble: "differs"},
		"500 log entries behind": {Answers: true, Behind: 500},
	} {
		if got := s.Unfit(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}

func TestStandstill_G16(t *testing.T) {
	const election = 300
	stands := Leadership{Followed: true, Wanted: true, Progress: 7}
	for _, c := range []struct {
		name  string
		at    func(i int64) Leadership // the i-th observation, 300 ms after the previous one
		ends  int64                    // the observation at which the node exits; 0: never
		fresh bool                     // the process has never committed anything
	}{
		{"followed, and nothing moves", func(int64) Leadership { return stands }, 20, false},
		{"the same from the start of the process on", func(int64) Leadership { return stands }, 200, true},
		{"nobody wants anything", func(int64) Leadership { return Leadership{Followed: true} }, 0, false},
		{"the quorum is gone", func(int64) Leadership { return Leadership{Wanted: true} }, 0, false},
		{"the quorum comes and goes", func(i int64) Leadership {
			return Leadership{Wanted: true, Followed: i%19 != 0}
		}, 0, false},
		{"one entry in five seconds", func(i int64) Leadership {
			return Leadership{Wanted: true, Followed: true, Progress: uint64(i / 17)}
		}, 0, false},
		{"it moves, and then no more", func(i int64) Leadership {
			return Leadership{Wanted: true, Followed: true, Progress: uint64(min(i, 50))}
		}, 70, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s StallDetector
			ended := int64(0)
			for i := int64(0); i < 1000 && ended == 0; i++ {
				l := c.at(i)
				l.At = i * election
				if StallIsFinal(s.Observe(l), election, !c.fresh) {
					ended = i
				}
			}
			if ended != c.ends {
				t.Errorf("ends at look %d, want %d", ended, c.ends)
			}
		})
	}
	t.Run("the process was stopped again and again", func(t *testing.T) {
		var s StallDetector
		for at := int64(0); at < 600_000; at += 2000 {
			stands.At = at
			if lasts := s.Observe(stands); lasts > 0 {
				t.Fatalf("after %d ms: stands still for %d ms", at, lasts)
			}
		}
	})
}
