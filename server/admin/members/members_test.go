package members

import (
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/membership"
)

// membersOf returns one member per letter: Leader, follower, dead, in trouble, or without a vote.
func membersOf(letters string) (out []membership.Member) {
	for i, c := range letters {
		name := "n" + string(rune('1'+i))
		m := membership.Member{
			Node: storage.Node{ID: storage.NodeID(name), Name: name}, Leader: c == 'L', Voter: c != 'w',
			Alive: c != 'd',
		}
		if c == 't' {
			m.Trouble = "its disk is full"
		}
		out = append(out, m)
	}
	return out
}

func TestDryRun_Refusals(t *testing.T) {
	for _, c := range []struct {
		refusal refusalFunc
		members string
		id      storage.NodeID
		want    string
	}{
		{removalRefusal, "Lfd", "n3", ""},
		{removalRefusal, "Lfd", "n2",
			"only 1 of 2 voters would be alive, which is not a majority; start or remove n3"},
		{removalRefusal, "Lw", "n2", ""},
		{removalRefusal, "Lw", "n1", "last voter"},
		{removalRefusal, "Lt", "n1", "n2 does not serve"},
		{handoverRefusal, "L", "n1", ""},
		{handoverRefusal, "Ltd", "n2", ""},
		{handoverRefusal, "Ltd", "n1", "n3 is not responding"},
		{transferRefusal, "Ldf", "", ""},
		{transferRefusal, "Ldf", "n1", ""},
		{transferRefusal, "Ldf", "n2", "n2 is not responding"},
		{transferRefusal, "Lfw", "n3", "not a voter"},
		{transferRefusal, "Lw", "", "no other voter"},
	} {
		got := c.refusal(membersOf(c.members), c.id)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s, node %q: got %q, want %q", c.members, c.id, got, c.want)
		}
	}
}
