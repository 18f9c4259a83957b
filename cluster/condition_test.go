package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/membership/condition"
	"port67/storage/membership/redundancy"
	"port67/storage/storagetest"
)

// decisions describes all that a leader decides about members with these conditions, as it receives them. The
// first member is the leader. The same seed gives the same votes and disks.
func decisions(seed uint64, conditions []condition.Member) string {
	random := rand.New(rand.NewPCG(seed, 1))
	view := policy.Cluster{Timing: policy.Timing{Contact: 1}}
	var members []membership.Member
	var out []any
	for i, c := range conditions {
		m := membership.Member{
			Node: storage.Node{ID: storage.NodeID(fmt.Sprint(i))}, Leader: i == 0, Voter: i == 0 || random.IntN(5) > 0,
			Alive: !c.Has(condition.Absent), DiskLow: random.IntN(3) == 0, Findings: c.Findings(), Trouble: c.Trouble(),
		}
		members = append(members, m)
		view.Members = append(view.Members, policy.Member{
			Node: m.Node, Self: m.Leader, HasLog: true, Voter: m.Voter, Heard: true, DiskLow: m.DiskLow,
			Findings: m.Findings, Trouble: m.Trouble,
		})
		successor := membership.Successor{Answers: m.Alive, Findings: m.Findings, Trouble: m.Trouble}
		out = append(out, successor.Unfit(), m.Condition().Sound(), m.Trouble)
	}
	site := redundancy.SiteOf(members)
	for i := range members {
		out = append(out, site.FullDisks(redundancy.Only(i)), site.Serving(redundancy.Only(i)))
	}
	return fmt.Sprint(out, site.Tolerance(), view.MostDisksLow(), new(policy.Promotions).Observe(&view, 0, 0),
		view.ShareBuckets([lease.Buckets]storage.NodeID{}))
}

// No guess, next to any facts, changes who stores, votes, leads, owns buckets or may restart.
func TestCondition_GuessesDecideNothing(t *testing.T) {
	facts := []condition.Findings{
		condition.Halted, condition.Stranded, condition.Lagging, condition.Deaf, condition.Mute, condition.Joining,
		condition.Absent, condition.Blocked, condition.Unreached,
	}
	guesses := []condition.Findings{0, condition.Doubted, condition.Withdrawn, condition.Doubted | condition.Withdrawn}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 2))
		var known, guessed []condition.Member
		for range 1 + random.IntN(5) {
			var c condition.Member
			for random.IntN(5) < 2 {
				c = c.With(facts[random.IntN(len(facts))], "a fact")
			}
			known = append(known, c)
			guessed = append(guessed, c.With(guesses[random.IntN(len(guesses))], "a guess"))
		}
		if got, want := decisions(seed, guessed), decisions(seed, known); got != want {
			t.Fatalf("%+v: got\n%s\nwant, as without the guesses,\n%s", guessed, got, want)
		}
	}
}

func TestCondition_ABlockedVoterStillHasADisk_L1(t *testing.T) {
	view := policy.Cluster{Timing: policy.Timing{Contact: 1}, Members: []policy.Member{
		{Self: true, Voter: true}, {Voter: true, Heard: true, DiskLow: true},
		{Voter: true, Heard: true, Findings: condition.Blocked, Trouble: "its interface is down"},
	}}
	if view.MostDisksLow() {
		t.Error("new leases stop, although two of three voters store them")
	}
}

// The lab plays the conditions that a network can cause. These are the others.
func TestCondition_AllNodesAgree(t *testing.T) {
	t.Parallel()
	halt := func(_, sick *member) { sick.halt(errors.New("its state differs")) }
	for name, test := range map[string]struct {
		leads bool
		cause func(leader, sick *member)
		want  condition.Findings
	}{
		"a halted leader":     {true, halt, condition.Halted},
		"a halted follower":   {false, halt, condition.Halted},
		"a stranded follower": {false, func(l, sick *member) { l.health.SetStuck(sick.id, 1<<40) }, condition.Stranded},
		"a lagging follower":  {false, func(l, sick *member) { l.health.SetLagging(sick.id, "slow") }, condition.Lagging},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := three(t)
			leader, others := leaderOf(t, all)
			sick := others[0]
			if test.leads {
				sick = leader
			}
			eventually(t, "all nodes show the condition with one text", func() bool {
				leader, _ = leaderOf(t, all)
				test.cause(leader, sick) // The leader soon finds that the node keeps up.
				var texts []string
				for _, asked := range all {
					for _, m := range asked.Status().Members {
						if m.Node.ID == sick.id && m.Condition().Has(test.want) {
							texts = append(texts, m.Trouble)
						}
					}
				}
				return len(texts) == len(all) && len(slices.Compact(texts)) == 1
			})
		})
	}
}

// A doubted member loses its service address, but no bucket. If all are doubted, the address stays.
func TestTryOtherHolders(t *testing.T) {
	conf, _ := configfile.Decode("dhcp.yaml", []byte("subnets: [{prefix: 10.67.0.0/24, service-address: 10.67.0.67}]"))
	s, a := storagetest.New(), netip.MustParseAddr("10.67.0.67")
	nodes := []storage.Node{
		storagetest.Member("n1", "10.67.0.1"), storagetest.Member("n2", "10.67.0.2"), storagetest.Member("n3", "10.9.0.3"),
	}
	if err := errors.Join(s.Found("site", nodes[0], nodes[1:]...), s.Must(storage.SetConfig{Config: conf})); err != nil {
		t.Fatal(err)
	}
	v, live := storage.ViewOf(s.State), []storage.NodeID{"n1", "n2", "n3"}
	first, epoch := v.Buckets()
	if err := s.Must(storage.SetBuckets{Epoch: epoch + 1, Owners: policy.Assign(first, live)}); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		doubted []storage.NodeID
		want    storage.NodeID
	}{{live[:1], "n2"}, {nil, "n2"}, {live[:2], "n2"}, {live[1:2], "n1"}, {live, "n1"}} {
		var members []policy.Member
		for _, n := range nodes {
			m := policy.Member{Node: n}
			if slices.Contains(step.doubted, n.ID) {
				m.Findings = condition.Doubted
			}
			members = append(members, m)
		}
		next, epoch := v.Buckets()
		tryOtherHolders(v, members, &next)
		if err := s.Must(storage.SetBuckets{Epoch: epoch + 1, Owners: next}); err != nil || policy.Assign(next, live) != next {
			t.Fatalf("%v doubted: the table is refused or uneven: %v", step.doubted, err)
		}
		if got, _ := v.ServiceHolder(a); got != step.want {
			t.Errorf("%v doubted: %s has the address, want %s", step.doubted, got, step.want)
		}
	}
}
