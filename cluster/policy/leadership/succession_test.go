package leadership_test

import (
	"slices"
	"testing"
	"time"

	"port67/cluster/policy/leadership"
	"port67/storage"
)

// bereft is a cluster whose leader n1 has ended in term 7. Each follower has just told the others its Vitals.
type bereft struct {
	members []leadership.Member
	logs    map[storage.NodeID]leadership.LogEnd
	syncs   map[storage.NodeID]time.Duration
	// unaware followers still have a connection from the leader.
	unaware, down []storage.NodeID
	silent        bool          // the leader's machine has not refused a connection
	after         time.Duration // since the end
	toldAfter     time.Duration
}

func newBereft(ids ...storage.NodeID) *bereft {
	b := &bereft{
		members: []leadership.Member{{ID: "n1", Voter: true}},
		logs:    map[storage.NodeID]leadership.LogEnd{},
		syncs:   map[storage.NodeID]time.Duration{},
		after:   5 * time.Millisecond,
	}
	for _, id := range ids {
		b.members = append(b.members, leadership.Member{ID: id, Voter: true})
		b.logs[id] = leadership.LogEnd{Term: 7, Index: 100}
	}
	return b
}

func (b *bereft) decide(self storage.NodeID, told map[storage.NodeID]*leadership.Vitals) leadership.Verdict {
	ended := time.Unix(1_800_000_000, 0)
	f := leadership.Facts{
		Now: ended.Add(b.after), Self: self, Leader: "n1", Term: 7, Busy: true, Log: b.logs[self],
		Members: slices.Clone(b.members), Commits: leadership.Commits{Sync: b.syncs[self]},
	}
	if !slices.Contains(b.unaware, self) {
		f.Absence = leadership.Absence{Leader: "n1", Term: 7, Since: ended, Ended: !b.silent}
	}
	for i, m := range f.Members {
		if told[m.ID] != nil && m.ID != self {
			f.Members[i].Answered(told[m.ID], ended.Add(b.toldAfter))
		}
	}
	judge := leadership.Judge{Patience: 2 * time.Second, Slow: 300 * time.Millisecond}
	return judge.Decide(&f)
}

// candidates returns the followers that stand.
func (b *bereft) candidates() (all []storage.NodeID) {
	told := map[storage.NodeID]*leadership.Vitals{}
	for _, m := range b.members[1:] {
		if !slices.Contains(b.down, m.ID) {
			told[m.ID] = new(b.decide(m.ID, nil).Tell)
		}
	}
	for _, m := range b.members[1:] {
		if told[m.ID] != nil && b.decide(m.ID, told).Stand {
			all = append(all, m.ID)
		}
	}
	return all
}

func TestDecide_OneFollowerStandsWhenTheLeaderHasEnded(t *testing.T) {
	type ids = []storage.NodeID
	three, five := ids{"n2", "n3"}, ids{"n2", "n3", "n4", "n5"}
	for name, c := range map[string]struct {
		followers ids
		change    func(*bereft)
		want      ids
	}{
		"equal logs":     {three, func(*bereft) {}, ids{"n2"}},
		"a longer log":   {five, func(b *bereft) { b.logs["n4"] = leadership.LogEnd{Term: 7, Index: 101} }, ids{"n4"}},
		"an older term":  {three, func(b *bereft) { b.logs["n2"] = leadership.LogEnd{Term: 6, Index: 200} }, ids{"n3"}},
		"a witness":      {three, func(b *bereft) { b.members[1].Witness = true }, ids{"n3"}},
		"a drained node": {three, func(b *bereft) { b.members[1].Drained = true }, ids{"n3"}},
		"a slow disk":    {three, func(b *bereft) { b.syncs["n2"] = 100 * time.Millisecond }, ids{"n3"}},
		"a witness with the longest log": {three, func(b *bereft) {
			b.members[2].Witness = true
			b.logs["n3"] = leadership.LogEnd{Term: 7, Index: 101}
		}, ids{"n3"}},
		"a follower is down":     {five, func(b *bereft) { b.down = ids{"n2"} }, ids{"n3"}},
		"two followers are down": {five, func(b *bereft) { b.down = ids{"n2", "n3"} }, nil},
		"one of two voters":      {ids{"n2"}, func(*bereft) {}, nil},
		"a learner":              {ids{"n2", "n3", "n4"}, func(b *bereft) { b.members[1].Voter = false }, ids{"n3"}},
		"a learner is no majority": {ids{"n2", "n3", "n4"}, func(b *bereft) {
			b.members[1].Voter = false
			b.down = ids{"n4"}
		}, nil},
		"a voter may still agree": {five, func(b *bereft) { b.unaware = ids{"n2"} }, nil},
		"a voter does not agree": {five, func(b *bereft) {
			b.unaware = ids{"n2"}
			b.after = 60 * time.Millisecond
		}, ids{"n3"}},
		"a minority": {three, func(b *bereft) {
			b.unaware = ids{"n3"}
			b.after = 60 * time.Millisecond
		}, nil},
		"statements from before the end": {three, func(b *bereft) {
			b.toldAfter = -time.Millisecond
			b.after = 60 * time.Millisecond
		}, nil},
		"the usual election is near": {three, func(b *bereft) { b.after = 300 * time.Millisecond }, nil},
		"a silent machine":           {three, func(b *bereft) { b.silent = true }, nil},
	} {
		b := newBereft(c.followers...)
		c.change(b)
		if got := b.candidates(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v stand, want %v", name, got, c.want)
		}
	}
}

func TestDecide_AnAbsentLeaderGetsNoTimeForBeingBusy(t *testing.T) {
	b := newBereft("n2", "n3")
	b.silent = true
	b.unaware = []storage.NodeID{"n3"}
	if absent, present := b.decide("n2", nil).Silence, b.decide("n3", nil).Silence; absent != 0 || present == 0 {
		t.Errorf("an absent leader gets %v, and a present one %v; want only the second to get time", absent, present)
	}
}
