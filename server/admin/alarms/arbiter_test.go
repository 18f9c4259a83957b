package alarms

import (
	"strings"
	"testing"
	"time"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
	"port67/test/testenv"
)

// pairIn returns the status of a pair: r is ready, t has no ticket yet, f has a fault on n2, and d lacks n2.
func pairIn(state rune) *membership.Status {
	st := &membership.Status{Self: "n1", Leader: "n1", Level: feature.Tickets, Arbiter: membership.Arbiter{Used: true}}
	for _, name := range []string{"n1", "n2"} {
		node := storage.Node{ID: storage.NodeID(name), Name: name}
		st.Members = append(st.Members, membership.Member{Node: node, Voter: true, Alive: true, Leader: name == "n1"})
	}
	switch state {
	case 'r':
		st.Arbiter.Ready = true
	case 'f':
		st.Arbiter.Problems = []membership.ArbiterProblem{{Node: "n2", Fault: membership.ArbiterFails}}
	case 'd':
		st.Members[1].Alive = false
	}
	return st
}

// Each letter lasts 10 s. A stands for the alarm about the arbiter, and m for that about the margin alone.
func TestArbiterAlarm_IsSteady(t *testing.T) {
	for name, tt := range map[string]struct{ states, want string }{
		"a lasting fault":      {"rffffffr", "....AAA."},
		"single failed checks": {"rfrffrfr", "........"},
		"a new ticket":         {"rttr", "...."},
		"no ticket for long":   {"rtttttr", "....mm."},
		"a restart":            {"rddtfr", ".mmmm."},
		"a reboot in a fault":  {"ffffddddddttffr", "mmmAAAAAAAAAAA."},
		"a repair without one": {"ffffttttt", "mmmAAAAmm"},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			var ev Evaluator
			var got strings.Builder
			for _, state := range tt.states {
				st, alarms := pairIn(state), raised{}
				ev.addArbiter(alarms, st)
				ev.addMargin(alarms, st, NodesOf(*st), &Outlook{Site: redundancy.SiteOf(st.Members)})
				switch {
				case alarms[arbiterSubject] != nil:
					got.WriteByte('A')
				case alarms["margin"] != nil:
					got.WriteByte('m')
				default:
					got.WriteByte('.')
				}
				<-time.After(10 * time.Second)
			}
			if got.String() != tt.want {
				t.Errorf("%s: %s gives %s, want %s", name, tt.states, &got, tt.want)
			}
		})
	}
}

func TestRemedy_AnnouncesATakeOverOnlyWhileItIsPossible(t *testing.T) {
	for asks, want := range map[bool]string{true: "needs up to 10 s", false: "cannot take over automatically"} {
		st := pairIn('d')
		st.FailureTolerance = -1
		st.Arbiter.Asks = asks
		if got := remedyWithoutQuorum(st); !strings.Contains(got, want) {
			t.Errorf("asks is %t: got %q, want %q", asks, got, want)
		}
	}
}
