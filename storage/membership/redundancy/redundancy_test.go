package redundancy

import (
	"fmt"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/membership"
)

// site reads one word per member: its name, and then w for a witness, l for a member without a vote, and x if it
// is down. Each cut names two members that are apart.
func site(members string, cuts ...string) *Site {
	var all []membership.Member
	for word := range strings.FieldsSeq(members) {
		name, flags := word[:1], word[1:]
		m := membership.Member{
			Node:  storage.Node{ID: storage.NodeID(name), Name: name, Witness: strings.Contains(flags, "w")},
			Voter: !strings.Contains(flags, "l"), Alive: !strings.Contains(flags, "x"),
		}
		for _, cut := range cuts {
			if strings.Contains(cut, name) {
				m.Apart = append(m.Apart, storage.NodeID(strings.Trim(cut, name)))
			}
		}
		all = append(all, m)
	}
	return SiteOf(all)
}

func (s *Site) set(names string) Set {
	return s.Where(func(m *membership.Member) bool { return strings.Contains(names, m.Node.Name) })
}

func TestTolerance(t *testing.T) {
	for name, tt := range map[string]struct {
		site *Site
		want int
	}{
		"one":                     {site("A"), 0},
		"two":                     {site("A B"), 0},
		"three":                   {site("A B Cw"), 1},
		"one is down":             {site("A B Cx"), 0},
		"one has no vote":         {site("A B Cl"), 0},
		"a line is down":          {site("A B C", "AB"), 0},
		"five":                    {site("A B C D E"), 2},
		"five, a line is down":    {site("A B C D E", "AB"), 2},
		"five, one reaches two":   {site("A B C D E", "AB", "AC"), 1},
		"two rooms are separated": {site("A B C D Ew", "AC", "AD", "BC", "BD"), 0},
	} {
		if got := tt.site.Tolerance(); got != tt.want {
			t.Errorf("%s: can lose %d, want %d", name, got, tt.want)
		}
	}
}

func TestServing(t *testing.T) {
	for _, tt := range []struct {
		site       *Site
		lost, want string
	}{
		{site("A B Cw"), "", "[[A B]]"},
		{site("A B Cw"), "A", "[[B]]"},
		{site("A B Cw", "AB"), "", "[[A B]]"},        // The witness leads.
		{site("A B"), "A", "[[B]]"},                  // after a take-over
		{site("A B C D E", "AB"), "CD", "[[A B E]]"}, // Only E has a majority.
		{site("A B C D E", "AB", "CD"), "E", "[[A C D] [B C D] [A B C] [A B D]]"},
	} {
		var got [][]string
		for _, set := range tt.site.Serving(tt.site.set(tt.lost)) {
			got = append(got, tt.site.Names(set))
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%v without %q: got %v, want %s", tt.site.Names(^Set(0)), tt.lost, got, tt.want)
		}
	}
}

func TestTakeOver_P2(t *testing.T) {
	for members, want := range map[string]string{
		"A Bx":          "B",
		"A B Dx Cx":     "C",
		"A Bx Cl":       "B",
		"A B":           "most of the nodes answer",
		"A B C Dx":      "most of the nodes answer",
		"A Bx Cx":       "minority",
		"A B Cx Dx Ex":  "minority",
		"A Bx Clx":      "minority", // C may have got a vote.
		"Al Bx":         "minority",
		"Aw Bx Cx":      "only witnesses",
		"Aw Bx":         "only witnesses",
		"A Bw Cx Dx El": "C",
	} {
		plan, refusal := site(members).TakeOver()
		got := string(plan.StandIn) + refusal
		if plan.Minority {
			got += "minority"
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

func TestDoubt_P1(t *testing.T) {
	for _, tt := range []struct{ followed, servedElsewhere, doubts bool }{
		{true, false, false}, {false, false, true}, {true, true, true}, {false, true, true},
	} {
		if got := Doubt("A", tt.followed, tt.servedElsewhere); (got != "") != tt.doubts {
			t.Errorf("got the doubt %q, want %+v", got, tt)
		}
	}
}
