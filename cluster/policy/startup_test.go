package policy

import (
	"slices"
	"testing"

	"port67/storage"
)

func TestStartup_P15(t *testing.T) {
	set := func(ids ...storage.NodeID) map[storage.NodeID]bool {
		out := map[storage.NodeID]bool{}
		for _, id := range ids {
			out[id] = true
		}
		return out
	}
	all := []storage.NodeID{"n2", "n3"}
	for _, c := range []struct {
		name      string
		s         Startup
		now, late bool // whether the node may vote and serve
		silent    []storage.NodeID
	}{
		{name: "alone", s: Startup{Voters: set("n1")}, now: true, late: true},
		{name: "nobody has answered", s: Startup{Members: all, Voters: set("n1", "n2", "n3")}, silent: all},
		{
			name: "one of two", s: Startup{Members: all, Voters: set("n1", "n2", "n3"), Answered: set("n2")},
			late: true, silent: []storage.NodeID{"n3"},
		},
		{name: "both", s: Startup{Members: all, Voters: set("n1", "n2", "n3"), Answered: set("n2", "n3")}, now: true, late: true},
		{
			name: "a member without a vote is not waited for",
			s:    Startup{Members: all, Voters: set("n1", "n2"), Answered: set("n2")}, now: true, late: true,
			silent: []storage.NodeID{"n3"},
		},
		{
			name: "a member without a vote does not count", s: Startup{Members: all, Voters: set("n1", "n2"), Answered: set("n3")},
			silent: []storage.NodeID{"n2"},
		},
		{
			name: "voters that are not known here count",
			s:    Startup{Members: all[:1], Voters: set("n1", "n2", "n3", "n4", "n5"), Answered: set("n2")},
		},
		{
			name: "a node that has just joined waits for all", s: Startup{Members: all, Answered: set("n3")}, late: true,
			silent: []storage.NodeID{"n2"},
		},
		{
			name: "members that voted long ago are not waited for", s: Startup{
				Members: all, Voters: set("n1", "n2", "n4", "n5", "n6"), LogEnd: LogPosition{Term: 2, Index: 9},
				Answered: set("n3"), LatestEnd: LogPosition{Term: 3, Index: 70}, LatestVoters: set("n1", "n3"),
			}, now: true, late: true, silent: []storage.NodeID{"n2"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.s.Self = "n1"
			if got := c.s.Silent(); !slices.Equal(got, c.silent) {
				t.Errorf("silent: %q, want %q", got, c.silent)
			}
			if got := c.s.Confirmed(); got != c.now {
				t.Errorf("at once: %t, want %t", got, c.now)
			}
			c.s.Late = true
			if got := c.s.Confirmed(); got != c.late {
				t.Errorf("when it is late: %t, want %t", got, c.late)
			}
		})
	}
}
