package leadership

import (
	"cmp"
	"slices"
	"time"

	"port67/storage"
)

// Voters notice the end of a process at slightly different times. A voter that has not agreed yet gets
// noticeMax, and noticeTrips round trips to dial the leader and to tell the result.
const (
	noticeMax   = 50 * time.Millisecond
	noticeTrips = 3
)

// Absence is what a follower has found out about a leader that has stopped calling it.
type Absence struct {
	Leader storage.NodeID // empty: no leader is absent
	Term   uint64
	Since  time.Time // no call of the leader has arrived after this time
	// Ended is true if the leader's connections have ended, and its machine refuses new ones. Otherwise the
	// machine has accepted no connection within the usual timeout.
	Ended bool
}

// LogEnd is the position of the last entry in a log.
type LogEnd struct{ Term, Index uint64 }

// Vacancy is a follower's statement that the process of its leader has ended.
type Vacancy struct {
	Term uint64 // of that leader; 0: the follower states nothing
	Log  LogEnd // of the follower
}

// leaderAbsent reports whether the leader of the current term is absent.
func (f *Facts) leaderAbsent() bool { return f.Absence.Leader != "" && f.Absence.Term == f.Term }

// vacancy returns this node's statement. The statement ends after Slow, because the usual election begins
// about then.
func (j *Judge) vacancy(f *Facts) Vacancy {
	a := f.Absence
	if !a.Ended || !f.leaderAbsent() || a.Leader != f.Leader || f.Now.Sub(a.Since) >= j.Slow {
		return Vacancy{}
	}
	return Vacancy{Term: f.Term, Log: f.Log}
}

// stands reports whether this node, which states a vacancy, must begin an election now. A majority of the
// voters must state the same, because a firewall can make a running leader look dead to some of them. Of
// those voters, the one with the longest log stands, so all of them can vote for it.
//
// A voter that is in contact gets a moment to agree. Otherwise two majorities could each choose a candidate.
func (f *Facts) stands(own Vacancy) bool {
	self := f.member(f.Self)
	ownClaim := f.claim(self, own.Log, f.Commits.Sync)
	agreed := 1
	for m := range f.others {
		said := m.last()
		switch {
		case !m.Voter || m.ID == f.Leader:
		case said.Vacancy.Term == own.Term && !m.Heard().Before(f.Absence.Since):
			theirs := f.claim(m, said.Vacancy.Log, said.Sync)
			if theirs.compare(ownClaim) > 0 {
				return false
			}
			agreed++
		case m.Answers(f.Now) && f.Now.Sub(f.Absence.Since) < noticeMax+noticeTrips*m.RoundTrip:
			return false
		}
	}
	return self.Voter && agreed >= f.majority()
}

// claim says how good a candidate a voter is. It contains only what all voters know alike.
type claim struct {
	log      LogEnd
	roles    rank
	fastDisk bool
	id       storage.NodeID
}

func (f *Facts) claim(voter *Member, log LogEnd, sync time.Duration) claim {
	return claim{
		log:      log,
		roles:    f.rank(voter, func(*Member) bool { return false }),
		fastDisk: SlackFor(sync) == 0,
		id:       voter.ID,
	}
}

// compare returns a positive number if c is the better claim.
func (c claim) compare(other claim) int {
	return cmp.Or(
		cmp.Compare(c.log.Term, other.log.Term),
		cmp.Compare(c.log.Index, other.log.Index),
		slices.Compare(c.roles[:], other.roles[:]),
		oneIf(c.fastDisk)-oneIf(other.fastDisk),
		cmp.Compare(other.id, c.id),
	)
}
