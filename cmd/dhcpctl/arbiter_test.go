//go:build linux

package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
)

// pair reduces the cluster to n1 and n2, which have a working arbiter until change is called.
func pair(change func(*membership.Status)) cause {
	return seen(func(st *membership.Status) {
		st.Members, st.FailureTolerance, st.Yields = st.Members[:2], 0, true
		st.Arbiter = membership.Arbiter{
			Used: true, Ready: true, Checked: 20 * time.Second,
			CanWin: []storage.NodeID{st.Members[0].Node.ID, st.Members[1].Node.ID},
		}
		change(st)
	})
}

// readOnlyArbiter keeps n2 from writing. n2 already has the alarm, so n1 raises it without a delay.
func readOnlyArbiter(c *troubled) {
	pair(func(st *membership.Status) {
		st.Arbiter.Ready, st.Arbiter.CanWin = false, st.Arbiter.CanWin[:1]
		st.Arbiter.Problems = []membership.ArbiterProblem{{Node: "n2", Fault: membership.ArbiterUnwritable, Detail: "read-only"}}
	})(c)
	reported(alarms.NodeReport{Details: []*adminv1.Alarm{{Subject: "arbiter", Kind: "arbiter_failing", Age: durationpb.New(time.Minute)}}})(c)
}

func cutOff(winner string) cause {
	return pair(func(st *membership.Status) {
		st.Leader, st.FailureTolerance, st.Members[1].Alive = "", -1, false
		st.Arbiter = membership.Arbiter{Used: true, Obstacle: "n2 is not responding", Winner: winner}
	})
}

func TestViews_OfAPair(t *testing.T) {
	const survives = `survives the loss of either node \(arbiter checked 20 s ago\)`
	const pause = `new clients wait up to 10 s for the automatic take-over`
	for name, tt := range map[string]struct {
		cause             cause
		all, status, none string // patterns for all views, for cluster status, and for no view
	}{
		"ready": {pair(func(*membership.Status) {}), survives, `if lost +n1 or n2: ` + pause, `(?i)warning|cluster take-over|no more nodes`},
		"one node cannot write": {
			readOnlyArbiter, `n2 cannot write to the arbiter \(read-only\)`,
			`(?s)if lost +n1: no new leases anywhere\nif lost +n2: ` + pause + `.*if n1 fails, new clients get no address`, survives,
		},
		"both nodes cannot reach it": {
			pair(func(st *membership.Status) {
				st.Arbiter = membership.Arbiter{Used: true, Problems: []membership.ArbiterProblem{
					{Node: "n1", Fault: membership.ArbiterFails, Detail: "hangs"}, {Node: "n2", Fault: membership.ArbiterFails, Detail: "refused"},
				}}
			}),
			`n1 and n2 cannot reach the arbiter`, `arbiter \(hangs; refused\)`, survives,
		},
		"no key": {
			pair(func(st *membership.Status) { st.Arbiter = membership.Arbiter{} }),
			`add a witness .* or set arbiter`, `quorum +can lose no more nodes\n`, `automatic`,
		},
		"the winner": {
			pair(func(st *membership.Status) {
				st.Members[1].Alive, st.Members[1].Voter = false, false
				st.Arbiter = membership.Arbiter{Used: true, Obstacle: "n2 is not responding", TookOver: "n1", TookOverAt: time.Unix(1e9, 0)}
			}),
			`n1 took over automatically on 2001-09-0. at \d\d:\d\d`, `can lose no more nodes: n2 is not responding`, `cluster take-over`,
		},
		"the loser": {
			cutOff("n2"), `n2 has won the automatic take-over, and may be serving .* only if n2 is switched off`,
			`quorum lost: n2 has won`, `--restore`,
		},
		"undecided": {cutOff(""), `take-over here only if n2 is switched off`, `quorum lost`, `loses no lease`},
	} {
		c := newTroubled(t)
		tt.cause(c)
		v := c.views()
		for _, command := range []string{"status", "cluster status", "check cluster", "doctor"} {
			got, _ := v.run(strings.Fields(command)...)
			if command == "cluster status" { // It prints the remedy for a lost quorum to standard error.
				if !regexp.MustCompile(tt.status).MatchString(got) {
					t.Errorf("%s: %s lacks %s:\n%s", name, command, tt.status, got)
				}
			} else if !regexp.MustCompile(tt.all).MatchString(got) {
				t.Errorf("%s: %s lacks %s:\n%s", name, command, tt.all, got)
			}
			if found := regexp.MustCompile(tt.none).FindString(got); found != "" {
				t.Errorf("%s: %s says %q:\n%s", name, command, found, got)
			}
		}
	}
}

func TestTakeOver_HasItsDateUnlessItWasToday(t *testing.T) {
	zone := time.FixedZone("", 5*3600)
	at := time.Date(2030, 5, 6, 3, 12, 0, 0, zone)
	st := &adminv1.GetStatusResponse{Arbiter: &adminv1.ArbiterStatus{TakeOverNode: "n1", TakeOverTime: timestamppb.New(at)}}
	for later, want := range map[time.Duration]string{
		20 * time.Hour: "n1 took over automatically at 03:12",
		21 * time.Hour: "n1 took over automatically on 2030-05-06 at 03:12",
	} {
		if got := checks.DescribeTakeOver(st, at.Add(later)); got != want {
			t.Errorf("after %v: got %q, want %q", later, got, want)
		}
	}
}

func TestTakeOver_IsAnEventAndAnAuditRecord(t *testing.T) {
	c := newTroubled(t)
	st := c.Status()
	c.must(storage.SetTicket{Ticket: "t"})
	c.must(storage.Audited{
		Command: storage.SetTicket{TookOver: storage.TakeOver{Node: st.Self, Wall: 1e9}},
		Origin:  access.Origin{Author: "node n1", Method: "Cluster/AutomaticTakeOver", Subject: "the cluster without n2", Wall: time.Now().Unix()},
	})
	v := c.views()
	if got, _ := v.run("audit", "list"); !strings.Contains(got, "automatically took over the cluster without n2") {
		t.Errorf("the audit trail lacks the take-over:\n%s", got)
	}
	got, _ := v.run("events", "--kind", "node", "--count", "1", "--after", fmt.Sprint(st.AppliedIndex))
	if !strings.Contains(got, "node n1 took over automatically") {
		t.Errorf("the first event is not the take-over:\n%s", got)
	}
}
