package leadership

import (
	"cmp"
	"time"

	"port67/storage"
)

// strikesMax limits the doubling of the patience to about a minute.
const strikesMax = 5

// asFollower is the part of a Judge that decides about rejections.
type asFollower struct {
	// doubted is the time with doubts about this leader, minus a quarter of the time without. It exposes a
	// leader that fails often, but never for long.
	doubted time.Duration

	accused       storage.NodeID // the leader of the last rejection
	rejecting     bool
	rejectedUntil time.Time
	// strikes counts the rejections since the last result of a proposal, and struck is the end of the last one.
	strikes int
	struck  time.Time
}

// patience returns the time after which this follower is stalled. It doubles with each strike, because
// another leader has evidently not helped.
func (j *Judge) patience() time.Duration { return j.Patience << j.strikes }

// stalled reports whether this follower wants another leader: after one long wait, or after many short ones.
func (j *Judge) stalled(f *Facts, allowance time.Duration) bool {
	waited := min(f.Commits.Failing, f.Now.Sub(j.from)) - allowance
	return waited >= j.patience() || j.doubted >= j.patience()
}

// Rejects reports whether this node must refuse the Raft calls of a node, so that another leader is elected.
func (j *Judge) Rejects(id storage.NodeID, now time.Time) bool {
	return j.rejecting && j.accused == id && now.Before(j.rejectedUntil)
}

// reject returns the leader that this stalled node begins to reject, if any. A rejection helps only if the
// stalled voters are a majority, and can call each other to elect one of them. A node that sees such a
// majority decides for the others.
func (j *Judge) reject(f *Facts) (storage.NodeID, Reason) {
	leader := f.Leader
	for m := range f.others { // The leader's calls may not reach this node.
		if said := m.within(Fresh, f.Now); leader == "" && said.Stalled {
			leader = cmp.Or(said.Rejected, said.Leader)
		}
	}
	if j.rejecting || leader == "" || leader == f.Self || !f.member(f.Self).Voter {
		return "", ""
	}
	agreed, decided := 1, false
	for m := range f.others {
		if m.ID != leader && m.Voter && f.Now.Sub(m.Called) <= Fresh && f.Now.Sub(m.CalledBy) <= Fresh {
			said := m.last()
			agreed += oneIf(said.Stalled && (said.Leader == "" || said.Leader == leader))
			decided = decided || said.Rejected == leader
		}
	}
	if !decided && agreed < f.majority() {
		return "", ""
	}
	j.accused, j.rejecting, j.rejectedUntil = leader, true, f.Now.Add(j.Patience)
	return leader, Rejected
}
