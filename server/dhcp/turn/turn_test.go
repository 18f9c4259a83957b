package turn_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/server/dhcp"
	"port67/server/dhcp/turn"
	"port67/storage"
	"port67/storage/lease"
)

var update = flag.Bool("update", false, "write the results into the stories")

// bucket is the bucket of the client in all stories. It belongs to the second of three nodes.
const bucket = 1

// story is a cluster whose first node leads. A condition is stored as "NODE WORD".
type story struct {
	t     *testing.T
	nodes []storage.NodeID
	is    map[string]bool
	out   strings.Builder
}

func (s *story) has(id storage.NodeID, word string) bool { return s.is[string(id)+" "+word] }

func (s *story) Unanswered(dhcp.Exchange) bool              { return s.has("client", "repeating") }
func (s *story) Silent(_ dhcp.Path, id storage.NodeID) bool { return s.has(id, "deaf") }
func (s *story) Busy(id storage.NodeID) bool                { return s.has(id, "busy") }
func (s *story) Previous(dhcp.Exchange) dhcp.Previous       { return dhcp.Previous{} }
func (s *story) ServedElsewhere(string) bool                { return false }

// Each file in testdata is a story. A line is a comment, a command, or an indented result. The commands are:
//
//	cluster NODE...        starts the nodes; the first one leads
//	NODE is [not] WORD     deaf, busy, drained, sharing its clients, cut-off, or bootless
//	client is [not] WORD   repeating, patient, firmware, or probed
//	broadcast [NODE]       prints the turn of each node; the client names NODE as its server
//	unicast                the same for a message that reaches one node alone
func TestOf_Stories(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("no stories")
	}
	for _, file := range files {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := story{t: t, is: map[string]bool{}}
		for line := range strings.Lines(string(want)) {
			if strings.HasPrefix(line, " ") {
				continue
			}
			s.out.WriteString(line)
			if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
				s.run(words)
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

func (s *story) run(words []string) {
	switch {
	case words[0] == "cluster":
		for _, id := range words[1:] {
			s.nodes = append(s.nodes, storage.NodeID(id))
		}
	case len(words) > 2 && words[1] == "is":
		s.is[words[0]+" "+words[len(words)-1]] = words[2] != "not"
	case words[0] == "broadcast" || words[0] == "unicast":
		for _, id := range s.nodes {
			if !s.has(id, "deaf") {
				s.receive(id, words[0], storage.NodeID(strings.Join(words[1:], "")))
			}
		}
	default:
		s.t.Fatalf("unknown command %q", words)
	}
}

// receive prints the turn of one node, and checks that a node that stands by would wait for the same node.
func (s *story) receive(id storage.NodeID, how string, named storage.NodeID) {
	f := turn.Facts{
		Turn: dhcp.Turn{Node: id, Leader: s.nodes[0], Peers: s}, View: s.view(), Bucket: bucket, Named: named,
		Private: how == "unicast", Probed: s.has("client", "probed"),
		NoQuorum:    s.has(id, "cut-off"),
		NoBootFiles: s.has(id, "bootless") && s.has("client", "firmware"),
	}
	if s.has("client", "patient") {
		f.Trying = turn.Patience
	}
	if s.has(s.nodes[0], "sharing") {
		f.Handover = bucket + 1
	}
	v := turn.Of(&f)
	if len(v.Ahead) > 0 && turn.Awaited(&f) != v.First {
		s.t.Errorf("%s stands by for %q, but %s is first", id, turn.Awaited(&f), v.First)
	}
	words := v.Why.String()
	if v.Why == turn.Behind {
		words = fmt.Sprint("it waits for ", v.Ahead)
	} else if len(v.Ahead) > 0 {
		words += fmt.Sprint(", and then waits for ", v.Ahead)
	}
	if v.Waits() {
		f.Waited = true
		if v = turn.Of(&f); v.Waits() {
			s.t.Errorf("%s waits twice", id)
		} else if v.Why == turn.NoQuorum {
			words += "; then " + v.Why.String()
		}
	}
	fmt.Fprintf(&s.out, "  %s: %s\n", id, words)
}

// view returns a state in which the nodes that are not drained share the buckets.
func (s *story) view() storage.View {
	var commands []storage.Command
	for _, id := range s.nodes {
		commands = append(commands, storage.PutNode{Node: storage.Node{ID: id, Name: string(id), Level: storage.Level}})
	}
	commands[0] = storage.Found{ClusterID: "test", Node: commands[0].(storage.PutNode).Node}
	serving := slices.DeleteFunc(slices.Clone(s.nodes), func(id storage.NodeID) bool { return s.has(id, "drained") })
	buckets := storage.SetBuckets{Epoch: 1}
	for i := range buckets.Owners {
		buckets.Owners[i] = serving[i%len(serving)]
	}
	state := storage.New()
	for i, r := range state.Apply(1, storage.Entry{At: lease.Genesis, Commands: append(commands, buckets)}) {
		if r.Refusal != storage.Granted {
			s.t.Fatalf("command %d: %s", i, r.Detail)
		}
	}
	for level := storage.ViewOf(state).Level() + 1; level <= storage.Level; level++ {
		state.Apply(uint64(level), storage.Entry{At: lease.Genesis, Commands: []storage.Command{storage.SetLevel{Level: level}}})
	}
	return storage.ViewOf(state)
}

func TestReason_NumbersAreStored(t *testing.T) {
	stored := []turn.Reason{
		turn.Private, turn.IsFirst, turn.Waited, turn.Repeated, turn.OthersSilent, turn.Behind,
		turn.NoBootFiles, turn.NoQuorum,
	}
	for i, r := range stored {
		if int(r) != i+1 || r.String() == "" {
			t.Errorf("reason %d has the number %d and the words %q", i+1, r, r)
		}
	}
}
