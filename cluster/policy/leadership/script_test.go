package leadership_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"port67/cluster/health"
	"port67/cluster/policy/leadership"
	"port67/storage"
)

var update = flag.Bool("update", false, "write the results into the scripts")

const round = 250 * time.Millisecond

// node is a member in a story. Its conditions are the words of the command "NODE is".
type node struct {
	id       storage.NodeID
	judge    leadership.Judge
	gauge    health.CommitGauge
	contacts map[storage.NodeID]*leadership.Contact
	said     *leadership.Vitals
	is       map[string]bool
	sync     time.Duration
}

// story is a cluster in which calls take no time, and an election takes two rounds.
type story struct {
	nodes   []*node
	blocked map[string]bool // calls that fail, as in "n2 n1"
	busy    bool
	leader  *node
	term    uint64
	lost    int // the rounds for which no majority has followed the leader

	began, now time.Time
	out        strings.Builder
}

// Each file in testdata is a story. A line is a comment, a command, or a result, which is indented and has the
// time since the last command began. The commands are:
//
//	cluster NODE...         starts the nodes; the first one leads
//	NODE is [not] WORD      dead, stuck, troubled, full, drained or witness
//	NODE syncs in DURATION
//	block FROM TO, open FROM TO
//	busy                    the cluster is short of processor time
//	client at NODE          proposes a command
//	ask                     makes the leader hand over
//	wait DURATION
func TestDecide_Scripts(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("no scripts")
	}
	for _, file := range files {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := story{blocked: map[string]bool{}, now: time.Unix(1_800_000_000, 0), term: 1}
		for line := range strings.Lines(string(want)) {
			if strings.HasPrefix(line, " ") {
				continue
			}
			s.out.WriteString(line)
			if words := strings.Fields(line); len(words) > 0 && words[0] != "#" && !s.run(words) {
				t.Fatalf("%s: unknown command %q", file, line)
			}
		}
		if *update {
			err = os.WriteFile(file, []byte(s.out.String()), 0o600)
		} else if diff := cmp.Diff(string(want), s.out.String()); diff != "" {
			t.Errorf("%s differs; if that is intended, run the test with -update:\n%s", file, diff)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// run runs a command, and reports whether it is known.
func (s *story) run(words []string) bool {
	last := words[len(words)-1]
	span, _ := time.ParseDuration(last)
	switch s.began = s.now; words[0] {
	case "cluster":
		for _, id := range words[1:] {
			s.nodes = append(s.nodes, &node{
				id: storage.NodeID(id), judge: leadership.Judge{Patience: 2 * time.Second, Slow: 300 * time.Millisecond},
				contacts: map[storage.NodeID]*leadership.Contact{}, is: map[string]bool{}, sync: time.Millisecond,
			})
		}
		s.leader = s.nodes[0]
	case "block", "open":
		s.blocked[words[1]+" "+last] = words[0] == "block"
	case "busy":
		s.busy = true
	case "client":
		s.propose(s.node(storage.NodeID(last)))
	case "ask":
		s.handOver(leadership.Asked, s.leader.judge.Successors(s.facts(s.leader)))
	case "wait":
		for s.now.Sub(s.began) < span {
			s.round()
		}
	default:
		n := s.node(storage.NodeID(words[0]))
		if words[1] == "syncs" {
			n.sync = span
			return span > 0
		}
		n.is[last] = words[2] != "not"
		return slices.Contains(strings.Fields("dead stuck troubled full drained witness"), last)
	}
	return true
}

func (s *story) node(id storage.NodeID) *node {
	return s.nodes[slices.IndexFunc(s.nodes, func(n *node) bool { return n.id == id })]
}

func (s *story) say(format string, args ...any) {
	fmt.Fprintf(&s.out, "  %6.2f s  %s\n", s.now.Sub(s.began).Seconds(), fmt.Sprintf(format, args...))
}

func (s *story) calls(from, to *node) bool {
	return !from.is["dead"] && !to.is["dead"] && !s.blocked[fmt.Sprint(from.id, " ", to.id)]
}

// follows reports whether n accepts the Raft calls of a leader.
func (s *story) follows(n, leader *node) bool {
	return s.calls(leader, n) && !n.judge.Rejects(leader.id, s.now)
}

func (s *story) hasMajority(leader *node) bool {
	votes := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !s.follows(n, leader) })
	return len(votes) > len(s.nodes)/2
}

func (s *story) propose(n *node) {
	n.gauge.Asked(s.now)
	if s.calls(n, s.leader) && s.hasMajority(s.leader) && !s.leader.is["stuck"] {
		s.leader.gauge.Led(s.leader.sync, true)
		for _, each := range s.nodes {
			each.gauge.Synced(each.sync)
		}
		n.gauge.Answered(s.now, s.now)
	}
}

func (n *node) contact(with *node) *leadership.Contact {
	if n.contacts[with.id] == nil {
		n.contacts[with.id] = new(leadership.Contact)
	}
	return n.contacts[with.id]
}

func (s *story) facts(n *node) *leadership.Facts {
	f := &leadership.Facts{Now: s.now, Self: n.id, Term: s.term, Busy: s.busy}
	if s.follows(n, s.leader) && s.lost == 0 {
		if f.Leader = s.leader.id; s.calls(n, s.leader) {
			n.gauge.Reached(s.now)
		}
	}
	for _, m := range s.nodes {
		f.Members = append(f.Members, leadership.Member{
			ID: m.id, Voter: true, Witness: m.is["witness"], Drained: m.is["drained"] || m.is["witness"],
			Troubled: m.is["troubled"], DiskLow: m.is["full"], Contact: *n.contact(m),
		})
	}
	n.gauge.Read(f, 0)
	return f
}

func (s *story) call(from, to *node) {
	if !s.calls(from, to) {
		from.contact(to).Failed(s.now)
		return
	}
	to.contact(from).Asked(from.said, s.now)
	from.contact(to).Answered(to.said, s.now)
}

func (s *story) handOver(why leadership.Reason, to []storage.NodeID) {
	old := s.leader
	old.judge.Leaves(why, s.term, s.now)
	for _, id := range to {
		if next := s.node(id); s.follows(next, old) && !next.is["troubled"] {
			s.say("%s hands over to %s, because it %s", old.id, id, why)
			s.leader, s.term, old.said = next, s.term+1, &leadership.Vitals{Leaves: why, LeftTerm: s.term}
			s.call(old, next)
			return
		}
	}
}

// round lets each node judge, and then plays Raft.
func (s *story) round() {
	s.now = s.now.Add(round)
	for _, n := range s.nodes {
		if n.is["dead"] {
			continue
		}
		v := s.judge(n)
		for _, to := range s.nodes {
			if to != n && (v.Urgent || s.now.Nanosecond() == 0) {
				s.call(n, to)
			}
		}
	}
	if s.hasMajority(s.leader) {
		s.lost = 0
	} else if s.lost++; s.lost >= 2 {
		if i := slices.IndexFunc(s.nodes, s.hasMajority); i >= 0 {
			s.leader, s.term, s.lost = s.nodes[i], s.term+1, 0
			s.say("%s is elected", s.leader.id)
		}
	}
}

// judge carries out the verdict of a node.
func (s *story) judge(n *node) leadership.Verdict {
	v := n.judge.Decide(s.facts(n))
	if n.said = &v.Tell; v.Succeeded.Reason != "" {
		s.say("%s leads, because %s %s", n.id, v.Succeeded.Former, v.Succeeded.Reason)
	}
	if v.Reject != "" {
		s.say("%s rejects %s, which %s", n.id, v.Reject, v.Reason)
	}
	if len(v.HandOver) > 0 {
		s.handOver(v.Reason, v.HandOver)
	}
	if v.Probe {
		s.propose(n)
	}
	return v
}
