package health

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/membership/condition"
)

const timeout = time.Second

// at returns the time ms milliseconds after the start of the tests.
func at(ms int) time.Time { return time.Unix(1_000_000, 0).Add(time.Duration(ms) * time.Millisecond) }

func TestTable_Report(t *testing.T) {
	type report struct {
		ms int
		Report
	}
	well := func(ms int, process string) report { return report{ms, Report{ID: "n2", Process: process}} }
	ill := func(ms int, process string) report {
		return report{ms, Report{ID: "n2", Process: process, Trouble: "ill"}}
	}
	for _, c := range []struct {
		name         string
		reports      []report
		last, stable int
		trouble      string
	}{
		{"the first", []report{well(5, "a")}, 5, 5, ""},
		{"one after the other", []report{well(5, "a"), well(505, "a"), well(1005, "a")}, 1005, 5, ""},
		{"after a silence", []report{well(5, "a"), well(1006, "a")}, 1006, 1006, ""},
		{"after a restart", []report{well(5, "a"), well(105, "b")}, 105, 105, ""},
		{"in trouble", []report{well(5, "a"), ill(105, "a")}, 105, 5, "ill"},
		{"a copy in trouble says nothing about the original", []report{well(5, "a"), ill(105, "b")}, 5, 5, ""},
		{"the same member in trouble after a restart", []report{well(5, "a"), ill(1105, "b")}, 1105, 1105, "ill"},
	} {
		t.Run(c.name, func(t *testing.T) {
			table := NewTable(timeout)
			for _, r := range c.reports {
				table.Report(r.Report, at(r.ms))
			}
			p := table.Peer("n2")
			if !p.LastContact.Equal(at(c.last)) || !p.StableSince.Equal(at(c.stable)) || p.Trouble != c.trouble {
				t.Errorf("last contact %v, stable since %v, trouble %q; want %v, %v, %q",
					p.LastContact, p.StableSince, p.Trouble, at(c.last), at(c.stable), c.trouble)
			}
		})
	}
}

func TestTable_RunsTwice(t *testing.T) {
	table := NewTable(timeout)
	for ms, process := range []string{"before the restart", "a", "a"} {
		table.Report(Report{ID: "n2", Process: process}, at(ms))
	}
	if table.RunsTwice("n2", at(1)) {
		t.Error("a restart before the moment counts as a copy")
	}
	table.Report(Report{ID: "n2", Process: "copy", Trouble: "went back"}, at(10))
	if table.RunsTwice("n2", at(5)) {
		t.Error("a copy counts though the original has been silent since")
	}
	table.Report(Report{ID: "n2", Process: "a"}, at(11))
	if !table.RunsTwice("n2", at(5)) {
		t.Error("original and copy report, and count as one")
	}
}

func TestTable_Answer(t *testing.T) {
	table := NewTable(timeout)
	table.Answer("n1", 70, []MemberHealth{
		{ID: "n2", Ago: 20 * time.Millisecond, Applied: 60, Trouble: "ill"}, {ID: "n3", Ago: -1},
	}, at(100))
	table.Answer("n1", 65, nil, at(200)) // Answers may overtake each other.
	for id, want := range map[string]Peer{
		"n1": {LastContact: at(200), Applied: 70}, "n2": {LastContact: at(80), Applied: 60, Trouble: "ill"}, "n3": {},
	} {
		if got := table.Peer(storage.NodeID(id)); got != want {
			t.Errorf("%s: %+v, want %+v", id, got, want)
		}
	}
}

func TestTable_Describe(t *testing.T) {
	table := NewTable(timeout)
	table.Report(Report{ID: "n2", Applied: 7, DiskLow: true}, at(100))
	table.Report(Report{ID: "n2", Applied: 8, DiskLow: true}, at(600))
	for _, c := range []struct {
		id        storage.NodeID
		listening int
		want      policy.Member
	}{
		{"n2", 600, policy.Member{Applied: 8, DiskLow: true, Silent: 100, Steady: 600, Heard: true}},
		{"n2", 601, policy.Member{Applied: 8, DiskLow: true, Silent: 100, Steady: 600}},
		{"n3", 0, policy.Member{Silent: policy.Never}},
	} {
		got := policy.Member{Node: storage.Node{ID: c.id}}
		table.Describe(&got, at(c.listening), at(700))
		got.Node, c.want.Node = storage.Node{}, storage.Node{}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s, listening from %d ms on: %+v, want %+v", c.id, c.listening, got, c.want)
		}
	}
}

func TestTable_Problem(t *testing.T) {
	table := NewTable(timeout)
	wants := func(step, want string) {
		t.Helper()
		c := table.Condition("n2")
		if got := c.Trouble(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", step, got, want)
		}
		if lagging := c.Has(condition.Lagging) && c.Answers(); lagging != strings.HasSuffix(want, "behind") {
			t.Errorf("%s: lagging is %t for %q", step, lagging, want)
		}
	}
	wants("never heard of", "")
	table.SetLagging("n2", "9000 behind")
	wants("lagging", "9000 behind")
	if table.SetLagging("n2", "9100 behind") {
		t.Error("the same twice is news")
	}
	table.SetStuck("n2", 50)
	wants("stuck", "log index 50")
	table.Report(Report{ID: "n2", Trouble: "its own words"}, at(0))
	wants("in trouble", "its own words")
	table.Report(Report{ID: "n2"}, at(1))
	table.SetKeepingUp("n2", 50)
	wants("still at the snapshot", "log index 50")
	table.SetKeepingUp("n2", 51)
	wants("well again", "")
}
