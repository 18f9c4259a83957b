package condition

import (
	"strings"
	"testing"
)

// abilities lists the questions that m answers with yes.
func abilities(m Member) string {
	var yes []string
	names := strings.Fields("stores answers votes leads owns holds ready sound")
	for i, can := range []bool{
		m.Stores(), m.Answers(), m.MayVote(), m.MayLead(), m.MayOwn(), m.MayHold(), m.Ready(), m.Sound(),
	} {
		if can {
			yes = append(yes, names[i])
		}
	}
	return strings.Join(yes, " ")
}

func TestMember_Abilities(t *testing.T) {
	for f, want := range map[Findings]string{
		0:         "stores answers votes leads owns holds ready sound",
		Halted:    "",
		Deaf:      "",
		Absent:    "",
		Stranded:  "votes",
		Mute:      "votes",
		Lagging:   "stores answers votes owns holds",
		Joining:   "answers votes leads owns holds ready sound",
		Blocked:   "stores answers votes leads",
		Unreached: "stores answers votes leads owns holds sound",
		Doubted:   "stores answers votes leads owns ready sound",
		Withdrawn: "stores answers votes leads owns holds sound",
	} {
		m := Member{}.With(f, "why")
		if got, sent := abilities(m), abilities(Of(m.Findings(), m.Trouble())); got != want || sent != want {
			t.Errorf("%#x: got %q, and %q on another node; want %q", f, got, sent, want)
		}
	}
}

func TestMember_Text(t *testing.T) {
	m := Member{}.With(Withdrawn, "guess")
	if m.Text() != "guess" || m.Trouble() != "" {
		t.Errorf("got %q and the trouble %q, want a text that is no trouble", m.Text(), m.Trouble())
	}
	if got := m.With(Halted, "first").With(Blocked, "firewall").With(Halted, "second").Trouble(); got != "first" {
		t.Errorf("got %q, want the first text of the most important finding", got)
	}
}

func TestOf_TroubleWithoutAKnownFinding(t *testing.T) {
	const unknown Findings = 1 << 15
	if m := Of(unknown, "it is ill"); m.Findings() != unknown|Halted || m.Trouble() != "it is ill" {
		t.Errorf("got %#x and %q, want a halted member with its text", m.Findings(), m.Trouble())
	}
}
