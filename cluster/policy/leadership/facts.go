// Package leadership decides whether the leader should go, and who should follow it (design/health.md). Read
// Judge.Decide first, and then the scripts in testdata.
//
// A wrong verdict costs an election. It cannot affect an address, because its only effects are refused Raft
// calls, early elections and transfers of leadership.
//
//	facts.go       the input: one table of members, and one reading of the commit path
//	verdict.go     the output, and Decide
//	follower.go    when followers reject their leader
//	succession.go  which follower stands when the leader's process has ended
//	leader.go      when the leader hands over, and to whom
//	timeouts.go    how measured delays lengthen Raft's timeouts
//
// Raft has no priorities, so the leader ranks itself against each voter. Differences that clients notice come
// first, such as a full disk, missing contacts or slow commits. Otherwise the leader prefers a voter that is
// neither a witness nor drained, and that reaches more members.
//
// A leader that is short of processor time hands over only if it cannot serve clients or lacks disk space,
// because the load would follow the leadership.
//
// This package is pure.
package leadership

import (
	"time"

	"port67/storage"
)

const (
	// CalmEvery is the interval between two calls to a member while no node has doubts, and between two
	// probes that measure a slow disk or leader.
	CalmEvery = time.Second
	// Fresh is the age up to which a member's measurements count in a verdict.
	Fresh = CalmEvery * 3 / 2
	// Lasting is the time after which a contact, a silence or a failure of calls counts as lasting.
	Lasting = 3 * time.Second
)

// Facts holds all that a node knows at one moment.
type Facts struct {
	Now     time.Time
	Self    storage.NodeID
	Leader  storage.NodeID // according to Raft; empty: none
	Term    uint64
	Members []Member // with this node, and with every voter
	Commits Commits
	// Sending is the time that this leader's current entries need on the slowest supported link.
	Sending time.Duration
	Busy    bool // the cluster is short of processor time
	Absence Absence
	Log     LogEnd // of this node; needed only if Absence.Ended
}

// Member is a row in the table of members. Followers learn Troubled, DiskLow and Applied from the leader.
type Member struct {
	ID                      storage.NodeID
	Voter, Witness, Drained bool
	Troubled                bool   // it serves no clients
	DiskLow                 bool   // its disk has too little free space for new leases
	Applied                 uint64 // the index of the last entry in its state
	Contact                        // zero for this node
}

// Contact describes the calls between this node and another member, in which they exchange their Vitals.
type Contact struct {
	Said *Vitals // the latest; nil before the first call
	// Called is this node's last successful call, and CalledBy the last call from the member.
	Called, CalledBy time.Time
	Since            time.Time     // since when there is contact in some direction
	Resumed          time.Time     // the last contact that followed a missed call, as after a quick restart
	FailingSince     time.Time     // zero if the last call succeeded
	RoundTrip        time.Duration // the usual one
}

// Vitals are the measurements and opinions that a node tells the other members.
type Vitals struct {
	Leader   storage.NodeID // the leader that it follows; empty: none
	Doubts   bool           // it has begun to wait for a commit, or for an answer of the leader
	Stalled  bool           // it has waited for so long that it wants another leader
	Rejected storage.NodeID // the leader whose Raft calls it refuses
	Leaves   Reason         // why it has just tried to hand over its leadership
	LeftTerm uint64         // the term in which it has tried that
	// Sync is the usual duration of a write to its log, and AsLeader the time that an entry would take if it
	// led. 0 means unknown. Sending is as in Facts.
	Sync, AsLeader, Sending time.Duration
	// Running lists the members with which it has a lasting contact, and Reaches those of them with which calls
	// succeed in both directions.
	Running, Reaches []storage.NodeID
	Vacancy          Vacancy
}

// Commits is a reading of this node's commit path.
type Commits struct {
	// Failing is the time for which the leader has not answered, or a proposal has had no result. Waiting
	// counts only the latter.
	Failing, Waiting time.Duration
	Result           time.Time // the last result of a proposal
	// Sync is the usual duration of a write to the log, and Entry that of an entry of this leader. Slowest is
	// the maximum of these and of their latest measurements.
	Sync, Entry, Slowest time.Duration
}

// Answered records a successful call to the member.
func (c *Contact) Answered(said *Vitals, now time.Time) {
	c.hear(said, now)
	c.Called, c.FailingSince = now, time.Time{}
}

// Failed records a call that began at a time, and got no answer.
func (c *Contact) Failed(began time.Time) {
	if c.FailingSince.IsZero() {
		c.FailingSince = began
	}
}

// Asked records a call from the member.
func (c *Contact) Asked(said *Vitals, now time.Time) {
	c.hear(said, now)
	c.CalledBy = now
}

func (c *Contact) hear(said *Vitals, now time.Time) {
	if now.Sub(c.Heard()) > Lasting {
		c.Since = now
	}
	if now.Sub(c.Heard()) > Fresh {
		c.Resumed = now
	}
	c.Said = said
}

// Heard returns the last contact in either direction.
func (c *Contact) Heard() time.Time { return later(c.Called, c.CalledBy) }

// Settled reports whether the contact is lasting, and still exists.
func (c *Contact) Settled(now time.Time) bool {
	return now.Sub(c.Heard()) < Lasting && c.Heard().Sub(c.Since) > Lasting
}

// Answers reports whether the latest call to the member has just succeeded.
func (c *Contact) Answers(now time.Time) bool {
	return now.Sub(c.Called) < Fresh && c.FailingSince.IsZero()
}

// MayAnswerSoon reports whether the member calls this node, and has not answered calls for only a short time
// since its last answer or its return.
func (c *Contact) MayAnswerSoon(now time.Time) bool {
	return !c.Answers(now) && now.Sub(later(c.Called, c.Resumed)) < Lasting
}

// linked reports whether calls succeed in both directions.
func (c *Contact) linked(now time.Time) bool { return c.Answers(now) && now.Sub(c.CalledBy) < Fresh }

// within returns what the member has said, if it was heard within a time. Otherwise it returns zero values.
func (c *Contact) within(age time.Duration, now time.Time) Vitals {
	if now.Sub(c.Heard()) >= age {
		return Vitals{}
	}
	return c.last()
}

// last returns what the member has said last, or zero values.
func (c *Contact) last() Vitals {
	if c.Said == nil {
		return Vitals{}
	}
	return *c.Said
}

// member returns the row of a member, or an empty row.
func (f *Facts) member(id storage.NodeID) *Member {
	for i := range f.Members {
		if f.Members[i].ID == id {
			return &f.Members[i]
		}
	}
	return &Member{}
}

// others yields the rows of the other members.
func (f *Facts) others(yield func(*Member) bool) {
	for i := range f.Members {
		if m := &f.Members[i]; m.ID != f.Self && !yield(m) {
			return
		}
	}
}

// majority returns the smallest majority of the voters.
func (f *Facts) majority() int {
	voters := 0
	for i := range f.Members {
		voters += oneIf(f.Members[i].Voter)
	}
	return voters/2 + 1
}

// callsMajority reports whether this node and the voters that answer its calls are a majority.
func (f *Facts) callsMajority() bool {
	return f.isMajority(func(m *Member) bool { return m.ID == f.Self || m.Answers(f.Now) })
}

// isMajority reports whether the voters among some members are a majority.
func (f *Facts) isMajority(among func(*Member) bool) bool {
	votes := 0
	for i := range f.Members {
		votes += oneIf(f.Members[i].Voter && among(&f.Members[i]))
	}
	return votes >= f.majority()
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
