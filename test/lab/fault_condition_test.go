//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"
)

// nodeView is what one node says about the conditions of all members.
type nodeView struct {
	unwell, alarmed, bucketless string // names of nodes, from the status and the alarms
	mayRestart                  bool
}

func (r *rig) viewOf(ctx context.Context, i int) (v nodeView, err error) {
	status, err := r.Status(ctx, i)
	if err != nil {
		return v, err
	}
	for _, m := range status.Members {
		if !m.Alive || m.Trouble != "" {
			v.unwell += m.Name
		}
		if m.Buckets == 0 {
			v.bucketless += m.Name
		}
	}
	out, err := r.Ctl(ctx, i, "alarm", "list", "-o", "json")
	if err != nil {
		return v, err
	}
	var list struct{ Alarms []struct{ Kind, Node string } }
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return v, err
	}
	for _, a := range list.Alarms {
		if a.Kind == "node_trouble" || a.Kind == "node_not_responding" {
			v.alarmed += a.Node
		}
	}
	_, refusal := r.Ctl(ctx, i, "cluster", "upgrade", "wait", "--steady", "1s", "--within", "3s")
	v.mayRestart = refusal == nil
	return v, nil
}

// agree waits until the asked nodes say that only the node out is out of service, and until only that node is
// not ready. With 0, all nodes must be in service.
func (r *rig) agree(out int, asked ...int) {
	r.t.Helper()
	want := nodeView{mayRestart: true}
	if out != 0 {
		name := r.Node(out).Name
		want = nodeView{unwell: name, alarmed: name, bucketless: name}
	}
	r.must(Poll(r.t.Context(), "all views agree", 90*time.Second, func(ctx context.Context) error {
		for _, i := range asked {
			if err := r.Node(i).Ready(ctx); (err != nil) != (i == out) {
				return fmt.Errorf("n%d is out of service, and the readiness of n%d is %v", out, i, err)
			}
			if got, err := r.viewOf(ctx, i); got != want || err != nil {
				return fmt.Errorf("n%d says %+v, %v; want %+v", i, got, err, want)
			}
		}
		return nil
	}))
}

// lead makes node i the leader.
func (r *rig) lead(i int) {
	r.t.Helper()
	_, err := r.Ctl(r.t.Context(), i, "cluster", "transfer", r.Node(i).Name)
	r.must(err)
	r.steady(i)
}

// serveDespite gives a node the defect of a site, and waits until new clients are served all the same.
func (r *resultRig) serveDespite(s *sickSite, sick int) (repair func()) {
	r.t.Helper()
	repair = r.afflict(s, sick)
	if !r.ask(s, 4)(time.Minute) {
		r.t.Fatalf("n%d has %s, and clients have no address: %+v", sick, s.defect, r.verdict(1))
	}
	return repair
}

func allBut(i int) []int {
	return slices.DeleteFunc([]int{1, 2, 3}, func(k int) bool { return k == i })
}

// TestCondition_AllViewsAgree plays a guess, a fact about the way to the clients, and facts about the log.
// It compares the status, the alarms, the readiness and upgrade wait on all nodes that get the leader's view.
//
//lab:long
func TestCondition_AllViewsAgree(t *testing.T) {
	for role, shift := range map[string]int{"leader": 0, "follower": 1} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			sites := []sickSite{{service: true, defect: lostReplies}, {agent: 1, service: true, defect: closedIn}}
			r := newResultRig(t, sites)
			choose := func() (sick, leader int) {
				sick = r.holderOf()
				leader = (sick-1+shift)%3 + 1
				r.lead(leader)
				return sick, leader
			}
			for i := range sites {
				sick, leader := choose()
				repair := r.serveDespite(&sites[i], sick)
				r.agree(map[string]int{lostReplies: 0, closedIn: sick}[sites[i].defect], 1, 2, 3)
				if got := r.leader(); got != leader {
					t.Errorf("after %s, n%d leads instead of n%d", sites[i].defect, got, leader)
				}
				repair()
				r.must(r.Node(sick).Kill())
				r.agree(sick, allBut(sick)...)
				r.restart(sick)
			}
			for _, cut := range []Cut{{What: Calls, In: true}, {What: Calls, Out: true}} {
				sick, _ := choose()
				r.must(r.Cut(ctx, sick, cut))
				r.agree(sick, allBut(sick)...)
				if r.Node(sick).Ready(ctx) == nil {
					t.Errorf("n%d is ready despite %+v", sick, cut)
				}
				r.must(r.Heal(ctx, sick))
				r.agree(0, 1, 2, 3)
			}
		})
	}
}
